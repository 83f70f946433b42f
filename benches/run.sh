#!/usr/bin/env bash
# Runs the benchmarks of benches/RESULTS.md on throwaway servers.
#   run.sh incidents [OPTION…]      grades the verdict on healthy and broken queues
#   run.sh backlog NAME [OPTION…]   measures the dashboard on large backlogs
#   run.sh peers [OPTION…]          compares the worker with other queues
#   run.sh [quick] [PART…]          measures speed
# The first three list their options with --help.
# Parts: figures (the dashboard), drain (the worker), producers, worker_limits (time limits), peers (other queues,
# installed into target/peers). All parts run by default. `quick` shortens drain, producers and peers.
set -euo pipefail
caller=$PWD
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

if [[ ${1:-} == peers && ${2:-} == -* ]]; then
    exec "$root/benches/peers/prepare_and_run.sh" "${@:2}"
fi
cd "$root"
if [[ ${1:-} == incidents || ${1:-} == backlog ]]; then
    exec python3 -B -m benches "$caller" "$1.main" "${@:2}"
fi

quick=()
parts=()
for word in "$@"; do
    case $word in
    quick) quick=(quick) ;;
    figures | drain | producers | worker_limits | peers) parts+=("$word") ;;
    incidents | backlog)
        echo "run.sh: $word runs alone, so name it first: run.sh $word [OPTION…]" >&2
        exit 2
        ;;
    -h | --help)
        sed -n '2,9s/^# //p' benches/run.sh
        exit 0
        ;;
    *)
        echo "run.sh: no benchmark is called '$word'; run.sh --help lists them" >&2
        exit 2
        ;;
    esac
done
((${#parts[@]})) || parts=(figures drain producers peers worker_limits)

echo "$(uname -sm), $(nproc) cores, $(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo 2>/dev/null | head -1), $(date -u +%F)"
for part in "${parts[@]}"; do
    printf '\n== %s\n' "$part"
    case $part in
    peers)
        few=()
        ((${#quick[@]})) && few=(--jobs 20000 --rounds 1)
        benches/peers/prepare_and_run.sh ${few[@]+"${few[@]}"}
        ;;
    figures) cargo bench --quiet --locked --bench figures ;;
    worker_limits) cargo bench --quiet --locked --bench worker_limits ;;
    *) cargo bench --quiet --locked --bench "$part" -- ${quick[@]+"${quick[@]}"} ;;
    esac
done

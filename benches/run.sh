#!/usr/bin/env bash
# Runs the benchmarks of benches/RESULTS.md on throwaway servers.
#   run.sh incidents [OPTION…]      grades the verdict on healthy and broken queues
#   run.sh backlog NAME [OPTION…]   measures the dashboard on large backlogs
#   run.sh history PROGRAM          measures the history, its readers and replay
#   run.sh peers [OPTION…]          compares the worker with other queues, installed into target/peers
#   run.sh figures                  measures the dashboard's speed and memory
#   run.sh [quick] producers        measures the commits of producers
#   run.sh row_lock                 compares the worker's row locks with a plain SQL loop
#   run.sh worker_limits            reports each time limit of the worker as held or missed
# The first four list their options with --help.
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
if [[ ${1:-} == history ]]; then
    exec python3 -B -m benches "$caller" history "${@:2}"
fi

list() {
    sed -n '2,11s/^# //p' benches/run.sh
    exit 0
}

quick=()
parts=()
for word in "$@"; do
    case $word in
    quick) quick=(quick) ;;
    figures | producers | row_lock | worker_limits | peers) parts+=("$word") ;;
    incidents | backlog | history)
        echo "run.sh: $word runs alone, so name it first: run.sh $word [OPTION…]" >&2
        exit 2
        ;;
    -h | --help) list ;;
    *)
        echo "run.sh: no benchmark is called '$word'; run.sh --help lists them" >&2
        exit 2
        ;;
    esac
done
((${#parts[@]})) || list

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

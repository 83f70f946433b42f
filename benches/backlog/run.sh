#!/usr/bin/env bash
# Measures pgwake on large backlogs and busy queues: drain, cost, give-up and busy.
# `run.sh --help` lists the options. The README here explains the method.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' || {
    echo "run.sh: this needs python3, version 3.11 or newer" >&2
    exit 1
}
command -v tmux >/dev/null || {
    echo "run.sh: this needs tmux, to open the dashboard" >&2
    exit 1
}
# The libraries and their drivers come from benches/incidents, and the throwaway server from benches/peers.
PYTHONPATH=$here/../incidents:$here/../peers PYTHONDONTWRITEBYTECODE=1 exec python3 "$here/main.py" "$@"

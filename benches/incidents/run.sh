#!/usr/bin/env bash
# Runs healthy workloads and faults against real workers of five queues, and scores what pgwake says.
# `run.sh --help` lists the options. The README here explains the method.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' || {
    echo "run.sh: this needs python3, version 3.11 or newer" >&2
    exit 1
}
# The throwaway server comes from benches/peers.
PYTHONPATH=$here/../peers PYTHONDONTWRITEBYTECODE=1 exec python3 "$here/main.py" "$@"

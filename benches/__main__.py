"""Starts a benchmark for run.sh: python3 -m benches FOLDER MODULE [ARGUMENT…]

Python finds this package only from the repository's root. Paths in the arguments are relative to FOLDER.
"""

import os
import runpy
import sys

if sys.version_info < (3, 15):  # noqa: UP036
    sys.exit("run.sh: this needs python3, version 3.15 or newer")

folder, module = sys.argv[1:3]
del sys.argv[1:3]
os.chdir(folder)
runpy.run_module(f"benches.{module}", run_name="__main__", alter_sys=True)

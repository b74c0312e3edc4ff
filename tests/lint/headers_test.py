"""Every header compiles alone. The release build cannot show this, because it compiles many files as one unit.

usage: headers_test.py BUILD_DIR
"""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tree
from linters_test import complaints, preprocessor_flags


def findings(root):
    command = ["clang++-19", "-std=c++23", "-fsyntax-only", "-w", "-xc++", *preprocessor_flags(Path(sys.argv[1]))]
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return sum(pool.map(lambda header: complaints(root, command, [header]), tree.paths(root, ".h")), [])


if __name__ == "__main__":
    tree.run(findings)

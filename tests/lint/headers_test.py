"""Every header compiles alone. The release build cannot show this, because it compiles many files as one unit.

Most of that work would parse the same includes again. So some widely used headers are precompiled, and each header starts from one
that it includes anyway, which cannot hide a missing include.

usage: headers_test.py BUILD_DIR
"""

import functools
import os
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tree
from linters_test import complaints, preprocessor_flags

LIBRARY_HEADER_COST = 10  # relative to parsing one of ours
PRECOMPILING_COST = 1.5  # relative to parsing


def reached_by_each(root, headers):
    """For each header: itself, and what it includes, directly or through other headers of the tree."""
    ours = set(headers)

    @functools.cache
    def reached(name):
        includes = tree.Source(root, name).includes() if name in ours else []
        return {name}.union(*(reached(included) for _, _, included in includes))

    return {header: reached(header) for header in headers}


def group_by_base(reached):
    """The headers by the one to precompile for them, or by None. Takes the base that saves the most, until none saves anything."""
    cost = {header: sum(1 if name in reached else LIBRARY_HEADER_COST for name in names) for header, names in reached.items()}
    users = {base: [header for header in reached if base in reached[header]] for base in reached}
    base_of = dict.fromkeys(reached)

    def gain(base, header):
        return max(0, cost[base] - cost.get(base_of[header], 0))

    def saving(base):
        return sum(gain(base, header) for header in users[base]) - PRECOMPILING_COST * cost[base]

    while saving(best := max(reached, key=saving)) > 0:
        base_of.update({header: best for header in users[best] if gain(best, header)})
    groups = defaultdict(list)
    for header, base in base_of.items():
        groups[base].append(header)
    return groups


def check_headers(root, flags):
    compiler = ["clang++-19", "-std=c++23", "-w", *flags]
    run = functools.partial(complaints, root, compiler, GLIBC_TUNABLES="glibc.malloc.hugetlb=1")

    def check(base, headers):
        with tempfile.TemporaryDirectory() as folder:
            precompiled = f"{folder}/base.pch"
            if base and (found := run(["-fpch-instantiate-templates", "-xc++-header", base, "-o", precompiled])):
                return found
            start = ["-include-pch", precompiled] if base else []
            return sum((run([*start, "-fsyntax-only", "-xc++", header]) for header in headers if header != base), [])

    groups = group_by_base(reached_by_each(root, tree.paths(root, ".h")))
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return sum(pool.map(check, groups, groups.values()), [])


def findings(root):
    return check_headers(root, preprocessor_flags(Path(sys.argv[1])))


if __name__ == "__main__":
    tree.run(findings)

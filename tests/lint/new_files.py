"""Which files are new, and so must pass the linters: all but those that exempt_files.txt lists.

The list replaces git history, which a shallow clone or a source archive lacks. A listed file stays exempt when it moves to
another folder under the same name, so moving a folder needs no change to the list.
"""

import posixpath
import re
from collections import defaultdict

import tree

EXEMPT_LIST = "tests/lint/exempt_files.txt"

SUFFIXES = {".h": "c++", ".cc": "c++", ".py": "python", ".sh": "shell", ".js": "javascript", ".mjs": "javascript", ".cjs": "javascript",
            ".go": "go", ".java": "java"}
INTERPRETERS = {"python3": "python", "sh": "shell", "bash": "shell", "dash": "shell", "node": "javascript"}
SHEBANG = re.compile(rb"#! *\S*/(?:env +)?(\w+)")


def language_of(root, path):
    """By the suffix, or else by the interpreter that the first line names; None for other files."""
    suffix = posixpath.splitext(path)[1]
    if suffix or not (root / path).is_file():
        return SUFFIXES.get(suffix)
    with open(root / path, "rb") as file:
        shebang = SHEBANG.match(file.readline(100))
    return INTERPRETERS.get(shebang[1].decode()) if shebang else None


def exempt_paths(root):
    lines = (root / EXEMPT_LIST).read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def without_exempt(paths, exempt):
    """A listed path that is gone exempts one unlisted file of the same name: the one with the most folders in common."""
    unlisted = defaultdict(list)
    for path in sorted(set(paths) - set(exempt)):
        unlisted[posixpath.basename(path)].append(path)
    moves = [(len(set(old.split("/")) ^ set(new.split("/"))), old, new)
             for old in set(exempt) - set(paths) for new in unlisted[posixpath.basename(old)]]
    matched = set()
    for _, old, new in sorted(moves):
        if old not in matched and new not in matched:
            matched |= {old, new}
    return sorted(set(paths) - set(exempt) - matched)


def new_files(root, language):
    """Relative to the root, in order."""
    return [path for path in without_exempt(tree.paths(root, ""), exempt_paths(root)) if language_of(root, path) == language]

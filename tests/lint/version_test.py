"""CMakeLists.txt states the version. The files that are used without CMake repeat it, and must agree."""

import re

import tree

COPIES = {
    "client/include/eddy/eddy.h": r'#define EDDY_VERSION "(.*)"',
    "client/python/pyproject.toml": r'(?m)^version = "(.*)"',
    "client/python/eddy_client/__init__.py": r'__version__ = "(.*)"',
    "client/javascript/package.json": r'"version": "(.*)"',
    "client/java/pom.xml": r"<version>(.*)</version>",
    "client/java/README.md": r"eddy:eddy-client:([\d.]+)",
    "package.json": r'"version": "(.*)"',
    "CHANGELOG.md": r"(?m)^## (\d\S*)",
}


def findings(root):
    def stated(path, pattern):
        return re.search(pattern, (root / path).read_text(encoding="utf-8"))[1]

    version = stated("CMakeLists.txt", r"project\(eddy VERSION (\S+)")
    for path, pattern in COPIES.items():
        if stated(path, pattern) != version:
            yield f"{path}: says version {stated(path, pattern)}, and CMakeLists.txt says {version}"


if __name__ == "__main__":
    tree.run(findings)

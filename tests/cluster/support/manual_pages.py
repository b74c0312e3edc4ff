"""The code blocks of the manual, for the tests that run them as they are printed."""

import os
import pathlib
import re
import textwrap

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])


def blocks(page):
    """The language and the text of each block."""
    text = (ROOT / page).read_text(encoding="utf-8")
    return [(language, textwrap.dedent(code)) for language, code in re.findall(r"(?ms)^ *```(\w*)\n(.*?)^ *```", text)]


def program(page, language):
    """All blocks of one language."""
    return "\n".join(code for each, code in blocks(page) if each == language)


def promised(code):
    """The output that the comments after a program's print calls show."""
    return "".join(f"{line}\n" for line in re.findall(r"(?:print|console\.log)\(.*\);?\s+(?:#|//) (.*)", code))


def commands(console):
    """Each command of a console block, with a pattern for its output. In that, white space is one blank, and ... is any text."""
    for example in re.split(r"(?m)^\$ ", console)[1:]:
        command, shown = re.split(r"(?<![|\\])\n", example, maxsplit=1)
        yield command, ".*".join(map(re.escape, " ".join(shown.split()).split("...")))


def with_addresses(code, nodes):
    """Replaces 127.0.0.1 to 127.0.0.3 with the addresses of the first three nodes."""
    return re.sub(r"127\.0\.0\.([123])\b", lambda found: nodes[int(found[1]) - 1].address, code)

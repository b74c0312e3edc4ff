"""What the benchmarks have in common at the terminal: options, tables, notes, and an end that leaves nothing behind."""

import argparse
import contextlib
import json
import os
import shutil
import signal
import sys
import tempfile


class Failure(SystemExit):
    """Ends a benchmark with a line that says why, unless it can go on without what failed."""


def named(text):
    """With the name of the program that runs: bench or soak."""
    return "%s: %s" % (os.path.basename(sys.argv[0]).removesuffix(".py"), text)


def fail(text):
    raise Failure(named(text))


def say(options, text):
    if not options.quiet:
        print(named(text), file=sys.stderr, flush=True)


def show(header, rows):
    lines = [header, ["---"] * len(header), *rows]
    widths = [max(map(len, column)) for column in zip(*lines)]
    for cells in lines:
        print("| %s |" % " | ".join(cell.ljust(width) for cell, width in zip(cells, widths)))


def show_json(value):
    print(json.dumps(value, indent=1))


def count(number):
    return "{:,}".format(round(number))


def list_of(kind, allowed=None):
    def parse(text):
        values = [kind(word) for word in text.split(",")]
        if allowed and not set(values) <= set(allowed):
            raise argparse.ArgumentTypeError("only %s are known" % ", ".join(allowed))
        return values
    return parse


def positive(text):
    if int(text) < 1:
        raise ValueError
    return int(text)


def parser_of(program, description):
    """A parser with the options that every benchmark has."""
    parser = argparse.ArgumentParser(prog=program, description=description,
                                     formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("bin", help=argparse.SUPPRESS)
    parser.add_argument("--quick", action="store_true", help="a short run")
    parser.add_argument("--json", action="store_true", help="print JSON instead of a table")
    parser.add_argument("--quiet", action="store_true", help="print no progress")
    parser.add_argument("--dir", help="where the data goes, which decides what a sync costs [the system's temporary folder]")
    parser.add_argument("--eddyd", action="append", default=[], metavar="FLAG", help="an additional flag for eddyd, as --eddyd=--flag")
    return parser


def check_programs(options, *names):
    for name in names:
        if not os.access(os.path.join(options.bin, name), os.X_OK):
            fail("there is no %s in %s: ./dev build first" % (name, options.bin))
    if options.dir and not os.path.isdir(options.dir):
        fail("--dir: there is no folder %s: make it first" % options.dir)


def check_writable(name):
    """Nobody shall wait for a measurement that has nowhere to go."""
    if name and not os.access(name if os.path.exists(name) else os.path.dirname(name) or ".", os.W_OK):
        fail("--svg: cannot write %s: name a file in an existing folder" % name)


@contextlib.contextmanager
def folder_of(options):
    """For the data of servers; gone afterwards."""
    folder = tempfile.mkdtemp(prefix="eddy-bench-", dir=options.dir)
    try:
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def run(main, arguments):
    """When it is interrupted or told to end, what was started goes."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main(arguments)
    except KeyboardInterrupt:
        sys.exit(130)

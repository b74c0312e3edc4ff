#!/usr/bin/env python3
"""Runs more seeds of the model than its test does, or finds a seed that catches a wrong rule."""

import argparse
import collections
import sys

from log import Log
from paxos import Paxos
from quorums import Quorums
from tombstones import Tombstones
from world import Violation, World
from wrong_rules import Wrong

SUBJECTS: dict[str, type[World]] = {
    "quorums": Quorums, "paxos": Paxos, "log": Log, "tombstones": Tombstones}


def explore(subject: type[World], seeds: range,
            wrong: Wrong | None = None) -> collections.Counter[str]:
    """Returns how often the notable events happened. Raises the first violation."""
    events: collections.Counter[str] = collections.Counter()
    for seed in seeds:
        world = subject(seed, wrong)
        try:
            world.run()
        except Violation as violation:
            raise Violation(f"seed {seed}: {violation}") from violation
        events += world.events
    return events


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="wrong rules:\n" + "\n".join(f"  {rule.name:28} {rule.value}" for rule in Wrong))
    parser.add_argument("subject", choices=SUBJECTS)
    parser.add_argument("--seeds", type=int, default=1000, help="how many (default: 1000)")
    parser.add_argument("--first", type=int, default=1, help="the first seed (default: 1)")
    parser.add_argument("--wrong", choices=Wrong.__members__, metavar="RULE",
                        help="follow this wrong rule")
    options = parser.parse_args()
    seeds = range(options.first, options.first + options.seeds)
    try:
        events = explore(SUBJECTS[options.subject], seeds, options.wrong and Wrong[options.wrong])
    except Violation as violation:
        print(violation)
        return 1
    counts = ", ".join(f"{count} {event}" for event, count in sorted(events.items()))
    print(f"no violation in {len(seeds)} seeds: {counts}")
    return 0


if __name__ == "__main__":
    sys.exit(main())

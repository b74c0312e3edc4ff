"""The arguments, cost and differences of each Redis command, for tools/reference.py.

Names, arities and flags come from a running node, and scopes from the rows in model/types/. reference_commands.toml adds what the
command table lacks. It is checked against the table, so that a new or changed command cannot leave it stale."""

import re
import tomllib
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

NOTES = Path(__file__).resolve().with_suffix(".toml")
ROWS = Path(__file__).resolve().parents[1] / "model" / "types"
# The scopes (model/types/reach.h) with which a command may read more than a few chunks.
COSTLY_SCOPES = {"kWhole": "whole collection", "kRanks": "score order", "kRankOfFirst": "score order", "kRankOfCentre": "score order",
                 **dict.fromkeys(("kRemoval", "kPosition", "kPivot"), "up to the last match")}


@dataclass(frozen=True)
class Command:
    """One entry of the reply to COMMAND."""

    name: str
    arity: int
    flags: Sequence[str]
    has_subcommands: bool


def commands_of(reply: Sequence[Any]) -> Iterator[Command]:
    for name, arity, flags, *_, subcommands in reply:
        yield Command(name.upper().replace("|", " "), arity, flags, bool(subcommands))
        yield from commands_of(subcommands)


def required_words(arguments: str) -> int:
    """The fewest words that match a syntax."""
    def shortest(text: str) -> int:
        return min(len(choice.replace("...", "").split()) for choice in text.split("|"))

    def replace(group: re.Match[str]) -> str:
        return " word " * shortest(group[2]) if group[1] == "<" else ""

    replaced = 1
    while replaced:
        arguments, replaced = re.subn(r"([<[])([^][<>]*)[]>]", replace, arguments)
    return shortest(arguments)


class Notes:
    def __init__(self, command_reply: Sequence[Any]) -> None:
        notes = tomllib.loads(NOTES.read_text(encoding="utf-8"))
        source = "".join(path.read_text(encoding="utf-8") for path in sorted(ROWS.rglob("*.cc")))
        self.commands = {command.name: command for command in commands_of(command_reply)}
        self.scopes = {name.replace("|", " "): scope for name, scope in re.findall(r'\{"([A-Z_.|]+)", -?\d+,[^"]*?Scope::(\w+)', source)}
        self.arguments: Mapping[str, str] = notes["arguments"]
        self.costs = {name: entry["text"] for entry in notes["cost"] for name in entry["commands"]}
        self.differences: dict[str, list[str]] = defaultdict(list)
        for entry in notes["difference"]:
            for name in entry["commands"]:
                self.differences[name].append(entry["text"])

    def problems(self) -> Iterator[str]:
        if not self.scopes:
            yield f"no row in {ROWS} has a scope: adapt {Path(__file__).name} to their format"
        for name in sorted({*self.arguments, *self.costs, *self.differences} - self.commands.keys()):
            yield f"{name} is not a command: remove it from {NOTES}"
        for name, command in self.commands.items():
            words = len(name.split()) + required_words(self.arguments.get(name, ""))
            # A handler may need more words than a negative arity, as in Redis.
            fits = words == command.arity if command.arity > 0 else name in self.arguments and words >= -command.arity
            if not fits and not command.has_subcommands:
                yield f"the arguments of {name} do not match its arity of {command.arity}: correct them in {NOTES}"

    def syntax(self, name: str) -> str:
        return f"{name} {self.arguments.get(name, '')}".strip()

    def cost(self, name: str, group: str) -> str:
        command = self.commands[name]
        if name in self.costs or command.has_subcommands:
            return str(self.costs.get(name, ""))
        path = "leader" if "write" in command.flags else "read" if "readonly" in command.flags else "local"
        scope = None if group == "string" else COSTLY_SCOPES.get(self.scopes.get(name, ""))
        return f"{path}, {scope}" if scope else path

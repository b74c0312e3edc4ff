"""What the cluster has acknowledged to the soak test's applications, and which replies that allows. No I/O and no clocks.
Each `judge` method returns what is wrong, or None."""

import array
import dataclasses
import enum
from collections.abc import Collection, Mapping

# The time of a replicated log can lag behind the clock.
EXPIRY_MARGIN_SECONDS = 1


class Outcome(enum.Enum):
    DONE = enum.auto()
    REFUSED = enum.auto()
    UNKNOWN = enum.auto()  # it may take effect, even after later writes


class Versions:
    """Keys numbered from 0, each of which holds the version of its last write. Version 0 means that the key is absent."""

    def __init__(self, keys: int) -> None:
        self.acknowledged = array.array("Q", bytes(8 * keys))
        self._unknown: dict[int, set[int]] = {}

    def note(self, key: int, version: int, outcome: Outcome) -> None:
        if outcome is Outcome.DONE:
            self.acknowledged[key] = version
        elif outcome is Outcome.UNKNOWN:
            self._unknown.setdefault(key, set()).add(version)

    def judge(self, key: int, version: int) -> str | None:
        if version == self.acknowledged[key] or version in self._unknown.get(key, ()):
            return None
        found = f"has version {version}" if version else "is missing"
        return f"key {key} {found}, but version {self.acknowledged[key]} was acknowledged"

    def judge_group(self, group: int, groups: int, shown: Mapping[int, int]) -> str | None:
        """`shown`: the versions, by key, that an index on `version % groups` has returned for `group`."""
        for key, version in shown.items():
            if version % groups != group:
                return f"key {key} is listed in group {group}, but belongs to group {version % groups}"
            if wrong := self.judge(key, version):
                return wrong
        for key, version in enumerate(self.acknowledged):
            if version and version % groups == group and key not in shown:
                if all(other % groups == group for other in self._unknown.get(key, ())):
                    return f"key {key} is missing from group {group}"
        return None


class Jobs:
    """A queue of ascending numbers. Each acknowledged job must be delivered once, and in order."""

    def __init__(self) -> None:
        self.waiting: set[int] = set()
        self._unknown: set[int] = set()
        self._last_taken = 0

    def note(self, job: int, outcome: Outcome) -> None:
        if outcome is not Outcome.REFUSED:
            (self.waiting if outcome is Outcome.DONE else self._unknown).add(job)

    def judge_taken(self, job: int) -> str | None:
        if job in self._unknown:
            self._unknown.remove(job)
            return None
        if job not in self.waiting:
            return f"job {job} was delivered twice, or although it was refused"
        self.waiting.remove(job)
        before, self._last_taken = self._last_taken, job
        return f"job {job} was delivered after job {before}" if job < before else None

    def judge_remaining(self, stored: Collection[int]) -> str | None:
        lost = self.waiting.difference(stored)
        return f"acknowledged jobs are lost: {len(lost)}, such as job {min(lost)}" if lost else None


@dataclasses.dataclass(frozen=True)
class Session:
    """An acknowledged key with a time to live. Its write took some time, so it expires between two moments."""

    number: int
    expires_from: float
    expires_by: float

    def judge(self, exists: bool, asked_at: float, answered_at: float) -> str | None:
        if exists and asked_at > self.expires_by + EXPIRY_MARGIN_SECONDS:
            return f"session {self.number} still exists {asked_at - self.expires_by:.1f} s after its expiry"
        if not exists and answered_at < self.expires_from - EXPIRY_MARGIN_SECONDS:
            return f"session {self.number} is missing {self.expires_from - answered_at:.1f} s before its expiry"
        return None

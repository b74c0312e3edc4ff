"""The exceptions. Each can be pickled, so that it reaches the parent of a multiprocessing worker."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


class EddyError(Exception):
    """An operation failed. `code` is for programs, such as "unavailable", and the message says what to do."""

    def __init__(self, code: str, text: str):
        super().__init__(text)
        self.code = code

    def __reduce__(self) -> tuple[Any, ...]:
        return Exception.__new__, (type(self), *self.args), self.__dict__


class UnknownOutcome(EddyError):
    """The write may be stored. Read the key, or write again if applying the write twice does no harm."""


class Conflict(EddyError):
    """Nothing was written, because a key has changed or a condition does not hold.

    After a failed condition, `version` is the key's current version, or None if the key does not exist. After an outdated
    context it is None. In a transaction, `bucket` and `key` name the key."""

    def __init__(self, text: str, version: str | None, bucket: bytes | None = None, key: bytes | None = None):
        super().__init__("conflict", text)
        self.version = version
        self.bucket = bucket
        self.key = key


class BatchError(EddyError):
    """Part of a batch failed. `results` has a result or an EddyError for each key, with the code "skipped" if no node responded.

    `code` is "unknown-outcome" if that is the code of any key, and otherwise the code of the first key that failed."""

    def __init__(self, results: list[Any]):
        errors = [result for result in results if isinstance(result, EddyError)]
        worst = min(errors, key=lambda error: (error.code != "unknown-outcome", error.code == "skipped"))
        super().__init__(worst.code, f"{len(errors)} of {len(results)} keys failed or were skipped; {worst}")
        self.results = results


def error_from_json(body: Mapping[str, Any]) -> EddyError:
    code, text = str(body["error"]["code"]), str(body["error"]["text"])
    if code == "conflict":
        return Conflict(text, None)
    return UnknownOutcome(code, text) if code == "unknown-outcome" else EddyError(code, text)

"""Moments for `eddyctl backup restore --at`."""

import time

from harness import wait_until

# The manual's precision, for clocks that agree.
PRECISION_SECONDS = 2


def mark_moment() -> int:
    """A Unix second that has all earlier writes, and none that follows this call."""
    moment = int(time.time()) + 1 + PRECISION_SECONDS
    wait_until(lambda: time.time() > moment + 1, "the moment to pass")
    return moment


def iso(second: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))

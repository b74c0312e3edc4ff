"""Reads a node's region and lag from its metrics, which need no login and which the node serves without asking its peers.

/readyz?lag= would not do: it names no region, and fails for as long as any third region is down."""

from __future__ import annotations

import re

from ._region_choice import Report

PATH = "/metrics"

_READY = re.compile(r"^eddy_ready (\d)$", re.MULTILINE)
_LINK = re.compile(r'^eddy_(region_lag_known|region_lag_seconds|outbox_bytes)\{from="(.*)",to="(.*)"\} ([\d.]+)$', re.MULTILINE)


def report_from_metrics(text: str) -> Report | None:
    """None if the text is not a node's metrics."""
    ready = _READY.search(text)
    if not ready:
        return None
    links = _LINK.findall(text)
    # A node has an outbox only for the links from its own region.
    region = next((source for metric, source, _, _ in links if metric == "outbox_bytes"), None)
    lags = {source: float(value) for metric, source, to, value in links if metric == "region_lag_seconds" and to == region}
    return Report(ready[1] == "1", frozenset(name for _, source, to, _ in links for name in (source, to)), region, lags)

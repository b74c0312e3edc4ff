"""The addresses of nodes, as a program gives them: HOST, HOST:PORT, or an http or https URL, whose path is a proxy's prefix."""

from __future__ import annotations

import re
import ssl
import urllib.parse
from collections.abc import Sequence

_PORTS = {"http": 80, "https": 443}
_PREFIX = re.compile(r"[!-~]*")


def read_addresses(nodes: str | Sequence[str], tls: ssl.SSLContext | bool | None) -> tuple[list[str], ssl.SSLContext | bool | None]:
    """Each node as HOST or HOST:PORT with its prefix, and the value of `tls` that the URLs imply."""
    addresses, schemes = [], set()
    for node in nodes.split(",") if isinstance(nodes, str) else nodes:
        address = node.strip()
        if "://" in address:
            url = urllib.parse.urlsplit(address)
            if "@" in url.netloc:
                raise ValueError("an address cannot have a login: pass user and password")
            if url.scheme not in _PORTS or not url.hostname or not _PREFIX.fullmatch(url.path) or url.query or url.fragment:
                raise ValueError(f"{address!r} is not an address: give HOST, HOST:PORT or http://HOST:PORT")
            schemes.add(url.scheme)
            address = url.netloc if url.port else f"{url.netloc.rstrip(':')}:{_PORTS[url.scheme]}"
            address += url.path.rstrip("/")
        elif "/" in address:
            raise ValueError(f"{address!r} is not an address: give HOST, HOST:PORT or http://HOST:PORT/PREFIX")
        addresses.append(address)
    if tls is None and "https" in schemes:
        tls = True
    if ("http" if tls else "https") in schemes:
        raise ValueError("a client uses TLS for all nodes or for none: give only https:// addresses with tls, and only http:// without")
    return addresses, tls

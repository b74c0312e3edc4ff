"""A client for the Eddy key-value store. It talks HTTP to any node, and fails over to another node when one fails.

    client = Client(["127.0.0.1", "127.0.0.2"])
    entry = client.get("carts", "ann")
    client.put("carts", "ann", merge(entry.values), context=entry.context)

AsyncClient has the same methods for asyncio.
"""

from ._blocking import ChangeFeed, Client, Session, Transaction
from ._client import AsyncClient, AsyncSession, KeyPage
from ._entry import Entry, Page, Row, Sibling, Written
from ._errors import BatchError, Conflict, EddyError, UnknownOutcome
from ._feed import AsyncChangeFeed, Change
from ._keys import DELETE
from ._node import PORT
from ._transaction import AsyncTransaction

__all__ = ["AsyncChangeFeed", "AsyncClient", "AsyncSession", "AsyncTransaction", "BatchError", "Change", "ChangeFeed", "Client",
           "Conflict", "DELETE", "EddyError", "Entry", "KeyPage", "PORT", "Page", "Row", "Session", "Sibling", "Transaction",
           "UnknownOutcome", "Written"]
__version__ = "0.7.0"

"""What the soak test runs beside its bucket. Every turn has the same mix of operations, so the costs of two phases are comparable."""

from collections.abc import Sequence

from soak_parts.soak_database import Database, Queue, Sessions, Strings
from soak_parts.soak_table import IndexedTable

VALUE_BYTES = 2000
# Longer than any run. The nodes have to find the sessions that expire among many keys that expire later.
STRING_TTL_SECONDS = 30 * 24 * 3600
STRINGS_PER_TURN, JOBS_PER_TURN, SESSIONS_PER_TURN = 16, 8, 16


class Applications:
    def __init__(self, hosts: Sequence[str], data_bytes: int, seed: int) -> None:
        self._database = Database(hosts)
        self._strings = Strings(self._database, data_bytes, VALUE_BYTES, seed, STRING_TTL_SECONDS)
        self._queue = Queue(self._database)
        self._sessions = Sessions(self._database, seed)
        self._table = IndexedTable(hosts, seed)
        self.clients = (self._database, self._table)

    def close(self) -> None:
        self._database.close()
        self._table.close()

    def operations(self) -> int:
        return sum(client.operations for client in self.clients)

    def complaints(self) -> list[str]:
        return [text for client in self.clients for text in client.complaints]

    def load(self) -> None:
        self._table.load()
        for keys in self._strings.batches(self._strings.keys):
            self._strings.load(keys)

    def turn(self) -> None:
        self._database.use_next_node()
        self._strings.turn(STRINGS_PER_TURN)
        self._queue.turn(JOBS_PER_TURN)
        self._sessions.turn(SESSIONS_PER_TURN)
        self._table.turn()

    def check(self) -> None:
        """Requires that the time of all sessions has passed."""
        self._table.check()
        self._queue.check_and_delete()
        for keys in self._strings.batches(self._strings.keys):
            self._strings.check(keys)
        stored = int(self._database.ask_until_done([(b"DBSIZE",)])[0])
        if stored != len(self._strings.keys):
            self._database.complain(f"DBSIZE is {stored} instead of {len(self._strings.keys)} after all sessions have expired")

"""An inbox service that stays writable: accounts with a look-up by e-mail, paged messages and unread counters.

    eddyctl bucket create accounts indexes=email
    inbox.py NODES register ann ann@example.org
    inbox.py NODES send ann@example.org 'Hello'
    inbox.py NODES show ann

An account is a key with a term. Its messages are the rows of its key in the bucket `inboxes`, so a page costs the same however
many there are. The unread messages are a set of sort keys. Unlike a number, a set stays right when a step is repeated after an
unknown outcome, or when both sides of a partition mark the same message."""

from __future__ import annotations

import datetime
import sys
import uuid

from eddy_client import Client, Page


class Inboxes:
    def __init__(self, client: Client):
        self._client = client

    def register(self, user: str, address: str) -> None:
        """Also changes the address."""
        self._client.update("accounts", user, lambda _: address, index={"email": address})

    def user_with(self, address: str) -> str | None:
        # An index enforces no uniqueness, so all readers must pick the same one of several accounts.
        return min((account.key.decode() for account in self._client.find("accounts", "email", address)), default=None)

    @staticmethod
    def new_message_id() -> str:
        """Ids sort by time."""
        return f"{datetime.datetime.now(datetime.timezone.utc):%Y-%m-%dT%H:%M:%S.%f} {uuid.uuid4().hex[:8]}"

    def deliver(self, user: str, message_id: str, text: str) -> None:
        """After an error, call it again with the same id."""
        self._client.put("inboxes", user, text, sort=message_id)
        self._client.command("unread", user, "SADD", message_id)

    def newest(self, user: str, count: int = 20, after: bytes | None = None) -> Page:
        return self._client.rows("inboxes", user, reverse=True, limit=count, after=after)

    def mark_read(self, user: str, message_id: str) -> None:
        self._client.command("unread", user, "SREM", message_id)

    def delete(self, user: str, message_id: str) -> None:
        self.mark_read(user, message_id)
        self._client.delete("inboxes", user, sort=message_id)

    def unread(self, user: str) -> int:
        return int(self._client.command("unread", user, "SCARD"))


def main(nodes: str, verb: str, name: str, text: str = "") -> None:
    with Client(nodes) as client:
        inboxes = Inboxes(client)
        if verb == "register":
            inboxes.register(name, text)
        elif verb == "send":
            inboxes.deliver(inboxes.user_with(name) or sys.exit(f"nobody has the address {name}"), inboxes.new_message_id(), text)
        else:
            print(inboxes.unread(name), "unread")
            for message in inboxes.newest(name):
                print((message.sort or b"").decode(), message.values[0].decode())


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 3 else sys.exit(__doc__)

"""The rows of one key, each with a term in an index, as a model of what the cluster must hold."""

import json

BUCKET, KEY, INDEX = "inbox", "ann", "sender"
SENDERS = ("bob", "eve")


def request(client, method, path, *more):
    status, body = client.request(method, path, *more)
    if status >= 300:
        raise AssertionError(f"{method} {path}: {status} {body}")


def pages(client, path, member):
    """All entries, four on a page."""
    page = client.get_json(f"{path}limit=4")
    yield from page[member]
    while "next" in page:
        page = client.get_json(f"{path}limit=4&after={page['next']}")
        yield from page[member]


def shown(entries):
    return [(entry["sort"], [sibling["value"] for sibling in entry["siblings"]]) for entry in entries]


class Inbox:
    def __init__(self):
        self.senders = {}  # by sort key; the sender is the row's value and its term
        self.added = 0

    def put(self, client, sort, sender, context=None):
        request(client, "PUT", f"/kv/{BUCKET}/{KEY}?sort={sort}&index={INDEX}:{sender}", sender.encode(),
                {"X-Eddy-Context": context} if context else {})
        self.senders[sort] = sender

    def add(self, client, count):
        for self.added in range(self.added + 1, self.added + count + 1):
            self.put(client, f"{self.added:04}", SENDERS[self.added % 2])

    def change(self, client):
        """Deletes the first row, gives the second the other term, and adds one."""
        first, second = sorted(self.senders)[:2]
        request(client, "DELETE", f"/rows/{BUCKET}/{KEY}?to={first}")
        del self.senders[first]
        context = json.loads(client.request("GET", f"/kv/{BUCKET}/{KEY}?sort={second}&all=true")[1])["context"]
        self.put(client, second, SENDERS[SENDERS.index(self.senders[second]) - 1], context)
        self.add(client, 1)

    def comparisons(self, client):
        """What was read, what was found, and what is expected."""
        rows = [(sort, [sender]) for sort, sender in sorted(self.senders.items())]
        yield "rows", shown(pages(client, f"/rows/{BUCKET}/{KEY}?", "rows")), rows
        for sender in SENDERS:
            found = shown(pages(client, f"/index/{BUCKET}/{INDEX}?term={sender}&", "keys"))
            yield f"rows from {sender}", found, [row for row in rows if row[1] == [sender]]

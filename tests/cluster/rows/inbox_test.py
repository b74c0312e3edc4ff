"""client/examples/inbox.py on five nodes, through a partition, a rolling restart and a join, beside a model."""

import random
import unittest

import harness
from rows_support import ctl, split

from eddy_client import Client
from inbox import Inboxes

USERS = [f"user{number}" for number in range(12)]


class InboxTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(5, flags=("--enable-fault-injection",)))
        ctl(self.cluster.nodes[0], "bucket", "create", "accounts", "indexes=email")
        self.cluster.wait_for_settings()
        self.random = random.Random(1)
        self.addresses, self.former, self.messages, self.unread = {}, [], {user: {} for user in USERS}, {user: set() for user in USERS}

    def service(self, nodes):
        return Inboxes(self.enterContext(Client([node.address for node in nodes])))

    def register(self, service, user):
        self.former.append(self.addresses.get(user, "nobody"))
        self.addresses[user] = f"{user}.{len(self.former)}@example.org"
        service.register(user, self.addresses[user])

    def deliver(self, service, user):
        message = service.new_message_id()
        self.messages[user][message] = f"text {self.random.random()}"
        self.unread[user].add(message)
        service.deliver(user, message, self.messages[user][message])

    def work(self, service):
        for user in self.random.choices(USERS, k=20):
            self.deliver(service, service.user_with(self.addresses[user]))
            message, step = self.random.choice(sorted(self.messages[user])), self.random.randrange(6)
            if step == 0:
                self.register(service, user)
            elif step == 1:
                service.delete(user, message)
                del self.messages[user][message]
            elif step == 2:
                service.mark_read(user, message)
            if step in (1, 2):
                self.unread[user].discard(message)

    def assert_matches_the_model(self, service):
        for user in USERS:
            pages = [service.newest(user, 5)]
            while pages[-1].next:
                pages.append(service.newest(user, 5, pages[-1].next))
            self.assertEqual([(row.sort.decode(), row.value.decode()) for page in pages for row in page],
                             sorted(self.messages[user].items(), reverse=True))
            self.assertEqual((service.user_with(self.addresses[user]), service.unread(user)), (user, len(self.unread[user])))
        self.assertEqual({service.user_with(address) for address in self.former}, {None})

    def test_nothing_is_lost_doubled_or_revived(self):
        nodes = list(self.cluster.nodes)
        service = self.service(nodes)
        for user in USERS:
            self.register(service, user)
        self.work(service)

        split(nodes[:2], nodes[2:])
        for side in (nodes[:2], nodes[2:]):
            alone = self.service(side)
            for user in USERS:
                self.deliver(alone, user)
        split(nodes)
        ctl(nodes[0], "hints", "wait")
        self.assert_matches_the_model(service)

        for node in nodes:
            ctl(node, "wait", "--safe-to-stop")
            node.stop()
            self.work(service)
            node.restart()
        self.cluster.add().restart()
        self.work(service)
        ctl(nodes[0], "cluster", "wait")
        ctl(nodes[0], "hints", "wait")
        self.assert_matches_the_model(self.service(self.cluster.nodes[-1:]))


if __name__ == "__main__":
    unittest.main()

"""[first_user] secures a new cluster from a password file, once."""

import json
import os
import shutil
import unittest

import harness
from harness import OK, REFUSED


class FirstUserTest(unittest.TestCase):
    def test_the_file_creates_the_user_and_does_not_undo_later_changes(self):
        with harness.Cluster(3, start=False) as cluster:
            n1 = cluster.nodes[0]
            first, second = (os.path.join(cluster.folder, name) for name in ("first", "second"))
            for node in cluster.nodes:
                node.environment = {"EDDY_FIRST_USER_PASSWORD_FILE": first}
            n1.start()
            self.assertEqual(n1.end(), harness.BAD_CONFIG)
            self.assertIn("cannot read the first user's password", n1.log())

            for path in (first, second):
                with open(path, "w", encoding="ascii") as file:
                    file.write("the %s secret\n" % os.path.basename(path))
            cluster.start()
            for node in cluster.nodes:
                harness.wait_until(lambda: node.ctl("user", "list").returncode == REFUSED, node.name + " to require a login", 60)

            def as_admin(password_file, *words, stdin=b""):
                return n1.ctl(*words, "--user", "admin", "--password-file", password_file, stdin=stdin)

            self.assertEqual(as_admin(first, "put", "cart", "apples").returncode, OK)
            as_admin(first, "user", "set", "admin", "resetpass", "--ask-password", stdin=b"the second secret\n")
            harness.wait_until(lambda: as_admin(second, "user", "list").returncode == OK, "the new password", 60)
            n1.stop()
            n1.restart()
            self.assertEqual(as_admin(second, "bucket", "create", "later").returncode, OK)
            self.assertEqual(as_admin(second, "settings", "history").stdout.count(b"[first_user]"), 1)
            self.assertEqual(as_admin(first, "user", "list").returncode, REFUSED)

            # An empty node knows no user until it is a member, which must not end the wait for it.
            n3 = cluster.nodes[2]
            n3.stop()
            shutil.rmtree(n3.directory)
            n3.start()
            harness.wait_until(lambda: json.loads(as_admin(second, "members", "--json").stdout)["askers"], "n3 to ask to join", 60)
            replaced = as_admin(second, "cluster", "replace", "n3", "n3", "--force", "--yes", "--wait")
            self.assertEqual(replaced.returncode, OK, replaced)


if __name__ == "__main__":
    unittest.main()

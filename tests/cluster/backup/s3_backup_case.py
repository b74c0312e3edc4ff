"""What the tests of backups on S3 share: a node with a table that needs a multipart upload, and eddyctl aimed at a loopback endpoint."""

import json
import os
import random
import shutil
import subprocess
import tempfile
import unittest

import harness
import s3_mock

SECRET = b"a value that nobody else may read"
VALUES = {b"large%d" % i: random.Random(i).randbytes(500_000) for i in range(20)} | {b"secret": SECRET}


def set_values(node, values):
    with node.resp() as client:
        for key, value in values.items():
            client.ask("SET", key, value)


class S3BackupCase(unittest.TestCase):
    """A subclass sets `endpoint`. Every command gets it, so that none can reach Amazon."""

    endpoint = None
    token = s3_mock.TOKEN
    # Needs escaping in paths, queries and XML.
    url = "s3://%s/eddy/a b+c&d=é%%41" % s3_mock.BUCKET

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.Cluster(1)).nodes[0]
        set_values(cls.node, VALUES)

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="eddy-backup-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.work = os.path.join(self.folder, "work")
        os.mkdir(self.work)

    def start(self, verb, *words, place=None, node=None, **variables):
        self.assertRegex(self.endpoint, r"^https?://127\.")
        environment = {"AWS_ENDPOINT_URL": self.endpoint, "AWS_ACCESS_KEY_ID": s3_mock.ACCESS_KEY, "AWS_REGION": s3_mock.REGION,
                       "AWS_SECRET_ACCESS_KEY": s3_mock.SECRET_KEY, "AWS_SESSION_TOKEN": self.token, "TMPDIR": self.work}
        process = subprocess.Popen([harness.EDDYCTL, "backup", verb, place or self.url, "--json", "--node", (node or self.node).address,
                                    *words], env=environment | variables, cwd=self.work, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def backup(self, verb, *words, code=harness.OK, **kwargs):
        before = os.listdir(self.work)
        process = self.start(verb, *words, **kwargs)
        out, err = process.communicate(timeout=120)
        self.assertEqual(process.returncode, code, (out, err))
        self.assertNotIn(s3_mock.SECRET_KEY.encode(), out + err)
        self.assertNotRegex(err, b"Log in as|pass --ca", "no node has refused anything")
        left = [name for name in os.listdir(self.work) if name not in before]
        may_keep = verb == "restore" and (code != harness.OK or "--plan" in words)
        self.assertEqual([name for name in left if not (may_keep and name.encode() in err)], [])
        return json.loads(out)

    def fails(self, code, text, verb, *words, **kwargs):
        said = self.backup(verb, *words, code=code, **kwargs)["error"]["text"]
        self.assertIn(text, said)
        return said

    def new_key(self, name="key"):
        return "--key-file", self.backup("keygen", place=os.path.join(self.folder, name))["path"]

    def check_life_cycle(self, *key, **kwargs):
        first = self.backup("create", *key, **kwargs)
        self.assertEqual(first["fetched_bytes"], first["bytes"])
        later = {b"later": os.urandom(8)}
        set_values(self.node, later)
        made = [first]

        def reuses_most():
            """A compaction between two backups replaces the files, and then the next backup shows it."""
            made.append(self.backup("create", *key, **kwargs))
            return made[-1]["fetched_bytes"] < first["bytes"] / 10

        harness.wait_until(reuses_most, "a backup that reuses most files")
        listed = self.backup("list", *key, **kwargs)
        self.assertEqual(([each["id"] for each in listed["backups"]], listed["partial"]), ([each["id"] for each in made], []))
        self.assertEqual([each["path"] for each in self.backup("verify", *key, **kwargs | {"place": first["path"]})], [first["path"]])
        pruned = self.backup("prune", "--keep", "1", *key, **kwargs)
        self.assertEqual((sorted(pruned["removed"]), pruned["kept"]), ([each["path"] for each in made[:-1]], [made[-1]["path"]]))
        with harness.Cluster(1) as fresh:
            self.backup("restore", *key, node=fresh.nodes[0], **kwargs)
            with fresh.nodes[0].resp() as client:
                for name, value in (VALUES | later).items():
                    self.assertTrue(client.ask("GET", name) == value, name)

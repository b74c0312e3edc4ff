"""docker/secure.yml: one command gives a cluster that requires TLS and a login, and the printed steps connect from the host."""

import os
import sys
import tempfile
import unittest

import redis

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
import harness  # noqa: E402
from commands import Commands  # noqa: E402

ADDRESS = "127.74.0.2"
COMMANDS = Commands(harness.daemon_environment(COMPOSE_PROJECT_NAME="eddysecure", PUBLISH=ADDRESS, ANNOUNCE=ADDRESS))
run, must = COMMANDS.run, COMMANDS.must


def setUpModule():
    unittest.addModuleCleanup(must, "./dev", "docker", "stop-engine")
    must("./dev", "docker", "image", "--bin", harness.BIN, seconds=1200)


class SecureComposeTest(unittest.TestCase):
    def compose(self, *words):
        program = ("docker", "compose") if run("docker", "compose", "version").returncode == 0 else ("docker-compose",)
        return must(*program, "-f", "docker/compose.yml", "-f", "docker/secure.yml", *words, seconds=300)

    def secret(self, name):
        return self.compose("exec", "-T", "n1", "cat", "/etc/eddy/secrets/" + name)

    def test_clients_need_tls_and_the_generated_password_which_outlasts_the_containers(self):
        self.addCleanup(self.compose, "--profile", "tools", "down", "-v", "--remove-orphans")
        self.compose("up", "-d", "--no-build")
        self.assertIn("eddyctl status --node %s:17401" % ADDRESS, self.compose("logs", "setup"))
        password = self.secret("password").strip()
        self.assertEqual(len(password), 48)
        ca = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print(self.secret("ca.crt"), file=ca, flush=True)
        with_tls = Commands(harness.daemon_environment(EDDY_NODE=ADDRESS + ":17401", EDDY_CA=ca.name))
        as_admin = Commands(dict(with_tls.environment, EDDY_USER="admin", EDDY_PASSWORD=password))

        def wait_until_safe():
            harness.wait_until(lambda: as_admin.run(harness.EDDYCTL, "status").stdout.startswith("SAFE"), "a safe cluster", 120)

        wait_until_safe()
        self.assertEqual(with_tls.run(harness.EDDYCTL, "put", "k", "v").returncode, harness.REFUSED)
        with harness.RespClient(ADDRESS, 17371) as plain, self.assertRaisesRegex(harness.RespError, "only TLS"):
            plain.ask("PING")
        with redis.RedisCluster(ADDRESS, 17371, username="admin", password=password, ssl=True, ssl_ca_certs=ca.name) as client:
            for i in range(20):
                self.assertTrue(client.set("k%d" % i, "v%d" % i))
        self.assertEqual(self.compose("run", "--rm", "-T", "eddyctl", "get", "k7", "--bucket", "redis").strip(), "v7")
        self.compose("exec", "-T", "n2", "eddyctl", "health")  # the image's health check

        self.compose("down")
        self.compose("up", "-d", "--no-build")
        wait_until_safe()
        self.assertEqual(as_admin.must(harness.EDDYCTL, "get", "k19", "--bucket", "redis"), "v19")


if __name__ == "__main__":
    unittest.main(verbosity=2)

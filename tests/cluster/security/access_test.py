"""A node that must not be open to other machines: what it says that closes it does, in that order, word by word."""

import contextlib
import http.client
import os
import pathlib
import re
import subprocess
import tempfile
import textwrap
import unittest

import harness
from harness import BAD_CONFIG, EDDYCTL, EDDYD, OK, REFUSED

INSECURE = {"EDDY_LISTENERS_INSECURE": "true"}


def free_ports(count):
    return [harness.reserve_port() for _ in range(count)]


class AccessTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.native, self.peer, self.resp, self.http = free_ports(4)
        self.process = None
        self.addCleanup(self.stop)

    def words(self, *flags):
        """Of a node at every address of this machine."""
        return (EDDYD, "--name", "n1", "--host", "127.0.0.1", "--listen", "0.0.0.0", "--data-dir", os.path.join(self.folder, "data"),
                "--native-port", str(self.native), "--resp-port", str(self.resp), "--http-port", str(self.http),
                "--durability", "os", *flags)

    def refused(self, *flags, **settings):
        ended = subprocess.run(self.words(*flags), cwd=self.folder, env=harness.daemon_environment(**settings), capture_output=True,
                               text=True, timeout=60)
        self.assertEqual(ended.returncode, BAD_CONFIG, ended)
        self.assertIn("insecure = true", ended.stderr)
        return ended.stderr

    def start(self, *flags, **settings):
        self.stop()
        with open(os.path.join(self.folder, "log"), "ab") as log:
            self.process = subprocess.Popen(self.words(*flags), cwd=self.folder, env=harness.daemon_environment(**settings),
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        harness.wait_until(lambda: self.ctl("health").returncode == OK, "the node to be ready: " + self.log())

    def stop(self):
        if self.process is not None:
            self.process.terminate()
            self.process.wait(30)
            self.process = None

    def log(self):
        with open(os.path.join(self.folder, "log"), encoding="utf-8") as file:
            return file.read()

    def ctl(self, *words, **environment):
        return subprocess.run((EDDYCTL, "--node", "127.0.0.1:%d" % self.native, *words), capture_output=True, text=True, timeout=60,
                              env=harness.daemon_environment(**environment))

    def follow(self, said, *flags):
        """Does what is said, step by step, and returns the login of the first user."""
        settings, output = {}, ""
        for step in re.findall(r" \d\. (.*?);", said):
            if step.startswith("start the node with "):
                settings = dict(re.findall(r"(EDDY_\w+)=(\S+)", step))
                self.start(*flags, **settings)
            elif step.startswith("restart the node without "):
                del settings[step.split()[-1]]
                self.start(*flags, **settings)
            else:
                output += subprocess.run(re.match(r"'(.*?)'", step)[1], shell=True, check=True, cwd=self.folder, stdout=subprocess.PIPE, text=True,
                                         timeout=60, env=harness.daemon_environment(PATH=harness.BIN + ":" + os.environ["PATH"])).stdout
        if file := settings.get("EDDY_FIRST_USER_PASSWORD_FILE"):
            path = pathlib.Path(self.folder, file)
            self.assertEqual(path.stat().st_mode & 0o077, 0)
            return {"EDDY_USER": "admin", "EDDY_PASSWORD": path.read_text(encoding="ascii").strip()}
        return {"EDDY_USER": "admin", "EDDY_PASSWORD": re.search(r"password (\w{64})", output)[1]}

    def assert_closed(self, admin):
        """Everybody has to log in, and the first user can."""
        harness.wait_until(lambda: self.ctl("get", "k").returncode == REFUSED, "the node to require a login")
        self.assertEqual(self.ctl("put", "k", "v", **admin).returncode, OK)
        status = self.ctl("status", **admin)
        self.assertNotIn("may read and change everything", status.stdout)
        self.assertNotIn("can act as a node", status.stdout)

    def test_foreign_names_are_refused_beyond_loopback_too(self):
        for setting, foreign in (("false", 404), ("", 421)):
            self.start("--peer-port", str(self.peer), EDDY_LISTENERS_CHECK_HOST=setting, **INSECURE)
            for host, status in (("localhost", 404), ("other.invalid", foreign)):
                with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.http, timeout=60)) as connection:
                    connection.request("GET", "/kv/b/k", headers={"Host": host})
                    self.assertEqual(connection.getresponse().status, status, (setting, host))

    def test_two_steps_give_the_first_node_its_first_user(self):
        said = self.refused()
        self.assertNotIn("cert", said)
        self.assertEqual(len(re.findall(r" \d\. ", said)), 2)
        admin = self.follow(said)
        self.assert_closed(admin)
        self.start()
        self.assert_closed(admin)

    def test_where_nodes_reach_it_they_get_certificates_first(self):
        peer = ("--peer-port", str(self.peer))
        self.assert_closed(self.follow(self.refused(*peer), *peer))
        self.stop()
        said = self.refused(*peer)
        self.assertIn("eddyctl cert node", said)
        self.assertNotIn("password", said)

    def test_a_check_finds_an_open_node_while_it_runs_and_the_steps_close_it(self):
        self.start(**INSECURE)
        self.assertEqual(self.ctl("user", "set", "admin", "on", "allkeys", "allcommands", ">unused").returncode, OK)
        said = self.refused("--check-config")
        self.assert_closed(self.follow(said))
        checked = subprocess.run(self.words("--check-config"), env=harness.daemon_environment(), capture_output=True, text=True, timeout=60)
        self.assertEqual(checked.stdout, "the configuration is good\n")

    def test_a_replacement_for_the_first_seed_is_not_told_to_create_users(self):
        other, = free_ports(1)
        seeds = ("--seeds", "n1@127.0.0.1:%d,n2@127.0.0.1:%d" % (self.peer, other))
        self.assertIn("password", self.refused(*seeds))
        self.assertNotIn("password", self.refused(*seeds, "--replace", "n1"))

    def test_a_cluster_begins_closed_and_its_first_user_comes_to_every_node(self):
        """The steps of docs/operate/deploy.md."""
        def run(*words, **environment):
            return subprocess.run((EDDYCTL, *words), cwd=self.folder, capture_output=True, text=True, timeout=60,
                                  env=harness.daemon_environment(**environment))

        ports = {"n1": free_ports(4), "n2": free_ports(4)}
        self.assertEqual(run("cert", "ca").returncode, OK)
        for name in ports:
            self.assertEqual(run("cert", "node", name, "--host", "127.0.0.1").returncode, OK)

        def start(name, **settings):
            native, _, resp, http = ports[name]
            process = subprocess.Popen(
                (EDDYD, "--name", name, "--seeds", ",".join("%s@127.0.0.1:%d" % (each, ports[each][1]) for each in ports), "--listen", "0.0.0.0",
                 "--data-dir", name, "--native-port", str(native), "--resp-port", str(resp), "--http-port", str(http)),
                cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                env=harness.daemon_environment(EDDY_TLS_PEERS="require", EDDY_TLS_CA="ca.crt",
                                               EDDY_TLS_CERTIFICATE=name + ".crt", EDDY_TLS_KEY=name + ".key", **settings))
            self.addCleanup(process.wait, 30)
            self.addCleanup(process.terminate)
            return process

        def at(name):
            return "--node", "127.0.0.1:%d" % ports[name][0]

        first = start("n1", EDDY_LISTENERS_TRUST_LOCAL="true")
        start("n2")
        for name in ports:
            harness.wait_until(lambda name=name: run("health", *at(name)).returncode == OK, name + " to be ready")
        said = run("user", "set", "admin", "on", "allkeys", "allcommands", "--new-password", *at("n1"))
        admin = {"EDDY_USER": "admin", "EDDY_PASSWORD": re.search(r"password (\w{64})", said.stdout).group(1)}
        self.assertEqual(run("user", "set", "default", "off", *at("n1")).returncode, OK)
        harness.wait_until(lambda: run("get", "k", *at("n2")).returncode == REFUSED, "n2 to ask who comes")
        self.assertEqual(run("put", "k", "v", *at("n2"), **admin).returncode, OK)
        first.terminate()
        first.wait(30)
        start("n1")
        harness.wait_until(lambda: run("get", "k", *at("n1"), **admin).stdout == "v", "n1 to be back")
        self.assertEqual(run("get", "k", *at("n1")).returncode, REFUSED)

    def test_an_open_node_is_reported(self):
        self.start(**INSECURE)
        self.assertIn("may read and change everything", self.ctl("status").stdout, "also where it is meant so")
        self.assertRegex(" ".join(self.ctl("doctor").stdout.split()), "good access .* To require a login")

    def test_compose_makes_the_first_user_that_it_is_given(self):
        with open(os.path.join(os.environ["EDDY_ROOT"], "docker", "compose.yml"), encoding="utf-8") as file:
            service = file.read().split("\n  user:\n")[1].split("\n\n")[0]
        script = textwrap.dedent(service.split("- |\n")[1]).replace("$$", "$")
        self.start(**INSECURE)

        def run(user, password):
            return subprocess.run(("sh", "-c", script), capture_output=True, text=True, timeout=60, env=harness.daemon_environment(
                PATH=harness.BIN + ":" + os.environ["PATH"], EDDY_NODE="127.0.0.1:%d" % self.native, FIRST_USER=user, FIRST_PASSWORD=password))

        self.assertEqual(run("", "").returncode, 0)
        self.assertEqual(self.ctl("put", "k", "v").returncode, OK, "nobody was named")
        for again in range(2):
            self.assertEqual(run("ann", "a secret").returncode, 0, again)
            self.assertEqual(self.ctl("get", "k").returncode, REFUSED)
            self.assertEqual(self.ctl("user", "list", EDDY_USER="ann", EDDY_PASSWORD="a secret").returncode, OK)

    def test_a_password_of_the_default_user_is_asked_for(self):
        self.start(**INSECURE)
        said = self.ctl("user", "set", "default", "resetpass", "--new-password")
        password = re.search(r"password (\w{64})", said.stdout).group(1)
        self.assertEqual(self.ctl("get", "k").returncode, REFUSED)
        self.assertEqual(self.ctl("put", "k", "v", EDDY_USER="default", EDDY_PASSWORD=password).returncode, OK)
        with harness.RespClient("127.0.0.1", self.resp) as client:
            for words in (("GET", "k"), ("RESET",), ("GET", "k")):
                try:
                    self.assertEqual((words, client.ask(*words)), (("RESET",), b"RESET"))
                except harness.RespError as error:
                    self.assertIn("NOAUTH", str(error))
            self.assertEqual(client.ask("AUTH", password), b"OK")
            self.assertEqual(client.ask("SET", "k", "v"), b"OK")


if __name__ == "__main__":
    unittest.main(verbosity=2)

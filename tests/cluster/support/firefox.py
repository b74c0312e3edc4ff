"""A page in Firefox without a window, spoken to in its Marionette protocol. Scripts see the document, but not the page's variables."""

import json
import pathlib
import shutil
import socket
import subprocess
import tempfile

from harness import READY_SECONDS, daemon_environment, reserve_port, wait_until

# Without name lookups it calls nobody but the addresses that a test gives it.
PREFERENCES = {"network.dns.disabled": True, "network.proxy.type": 0, "network.captive-portal-service.enabled": False,
               "network.connectivity-service.enabled": False}


def find_firefox():
    return shutil.which("firefox-esr") or shutil.which("firefox")


class FirefoxPage:
    """One browser with one page; a context manager that ends both. It accepts any certificate."""

    def __enter__(self):
        self.folder = tempfile.mkdtemp(prefix="eddy-firefox-")
        port = reserve_port()
        lines = [f"user_pref({json.dumps(name)}, {json.dumps(value)});\n"
                 for name, value in {**PREFERENCES, "marionette.port": port}.items()]
        pathlib.Path(self.folder, "user.js").write_text("".join(lines))
        self.process = subprocess.Popen([find_firefox(), "--headless", "--marionette", "--no-remote", "--profile", self.folder],
                                        env=daemon_environment(HOME=self.folder), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.socket = socket.socket()
        try:
            wait_until(lambda: self.socket.connect_ex(("127.0.0.1", port)) == 0, "Firefox", 2 * READY_SECONDS)
            self.socket.settimeout(2 * READY_SECONDS)
            self.file = self.socket.makefile("rb")
            self.receive()
            self.send("WebDriver:NewSession", acceptInsecureCerts=True)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.socket.close()
        self.process.kill()
        self.process.wait(READY_SECONDS)
        shutil.rmtree(self.folder, ignore_errors=True)

    def receive(self):
        length = b""
        while (byte := self.file.read(1)) != b":":
            assert byte, "Firefox has ended"
            length += byte
        return json.loads(self.file.read(int(length)))

    def send(self, command, **parameters):
        message = json.dumps([0, 1, command, parameters]).encode()
        self.socket.sendall(b"%d:%s" % (len(message), message))
        _, _, error, result = self.receive()
        assert error is None, (command, parameters, error)
        return result

    def open(self, address):
        self.send("WebDriver:Navigate", url=address)

    def run(self, expression):
        return self.send("WebDriver:ExecuteScript", script=f"return ({expression});", args=[])["value"]

    def wait(self, expression, what=None):
        return wait_until(lambda: self.run(f"!!({expression})"), what or expression)

"""A page in a real browser, for tests: Chromium without a window, spoken to in its DevTools protocol over two pipes.
Waiting is polling with a bounded deadline, as in harness.py."""

import base64
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

from harness import END_SECONDS, wait_until

# It calls nobody but servers on loopback.
FLAGS = ("--headless", "--disable-gpu", "--no-first-run", "--hide-scrollbars", "--remote-debugging-pipe",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*", "--disable-quic", "--disable-background-networking",
         "--disable-component-update", "--disable-sync")


def find_chromium():
    return shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")


class Page:
    """One browser with one page; a context manager that ends both."""

    def __init__(self, width=1440, height=900, dark=False, flags=()):
        self.folder = tempfile.mkdtemp(prefix="eddy-browser-")
        to_browser, self.out = os.pipe()
        self.input, from_browser = os.pipe()

        def place_pipes():
            # Where the browser looks for them; first out of each other's way.
            ends = os.dup(to_browser), os.dup(from_browser)
            os.dup2(ends[0], 3)
            os.dup2(ends[1], 4)

        # Chromium refuses to run as root with its sandbox.
        as_root = ("--no-sandbox",) if os.geteuid() == 0 else ()
        self.process = subprocess.Popen(
            [find_chromium(), *FLAGS, *as_root, *flags, "--user-data-dir=" + self.folder, "about:blank"], preexec_fn=place_pipes,
            close_fds=False, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(to_browser)
        os.close(from_browser)
        self.buffer = b""
        self.sent = 0
        self.session = None
        self.events = []
        target = wait_until(lambda: next((each for each in self.send("Target.getTargets")["targetInfos"]
                                          if each["type"] == "page"), None), "the browser's page")
        self.session = self.send("Target.attachToTarget", targetId=target["targetId"], flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.send(domain + ".enable")
        self.resize(width, height)
        self.send("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])

    def send(self, method, **params):
        """The result of one command; events that come before it are kept."""
        self.sent += 1
        message = {"id": self.sent, "method": method, "params": params}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.out, json.dumps(message).encode() + b"\0")
        deadline = time.monotonic() + END_SECONDS
        while True:
            while b"\0" in self.buffer:
                line, _, self.buffer = self.buffer.partition(b"\0")
                said = json.loads(line)
                if said.get("id") != self.sent:
                    self.events.append(said)
                elif "error" in said:
                    raise AssertionError("%s: %s" % (method, said["error"]))
                else:
                    return said["result"]
            if not select.select([self.input], [], [], max(0, deadline - time.monotonic()))[0]:
                raise AssertionError("the browser does not answer to " + method)
            some = os.read(self.input, 1 << 20)
            if not some:
                raise AssertionError("the browser has ended")
            self.buffer += some

    def resize(self, width, height):
        self.send("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 600)

    def open(self, address):
        self.send("Page.navigate", url=address)

    def run(self, script):
        """The value of an expression, awaited."""
        said = self.send("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in said:
            raise AssertionError("%s: %s" % (script, said["exceptionDetails"]))
        return said["result"].get("value")

    def wait(self, script, what=None, seconds=END_SECONDS):
        def is_true():
            try:
                return self.run("!!(%s)" % script)
            except AssertionError as error:
                # The page was replaced during the call, which may be what the caller waits for.
                if "target navigated" not in str(error):
                    raise
                return False

        return wait_until(is_true, what or script, seconds)

    def text(self, selector):
        return self.run("document.querySelector(%s)?.innerText ?? ''" % json.dumps(selector))

    def complaints(self):
        """What the browser found wrong: errors of scripts, and what the page's policy has stopped."""
        self.run("0")
        found = []
        for event in self.events:
            if event.get("method") == "Runtime.exceptionThrown":
                found.append(event["params"]["exceptionDetails"])
            elif event.get("method") == "Log.entryAdded" and event["params"]["entry"]["source"] != "network":
                found.append(event["params"]["entry"]["text"])
        return found

    def picture(self, path, whole=False, element=None):
        """Of the window, of the whole page, or of the element with that selector."""
        how = {"captureBeyondViewport": whole}
        if element:
            self.run("document.querySelector('header').style.position = 'static'")
            how = {"captureBeyondViewport": True, "clip": self.run("""(({top, height}) => (
                {x: 0, y: top + scrollY, width: innerWidth, height, scale: 1}))(document.querySelector(%s).getBoundingClientRect())"""
                                                                   % json.dumps(element))}
        shot = self.send("Page.captureScreenshot", **how)
        with open(path, "wb") as file:
            file.write(base64.b64decode(shot["data"]))

    def close(self):
        self.process.kill()
        self.process.wait(END_SECONDS)
        os.close(self.out)
        os.close(self.input)
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

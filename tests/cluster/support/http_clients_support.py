"""What the tests of the client libraries share: a cluster, a proxy that fails on request, and the docs' examples."""

import contextlib
import http.client
import http.server
import os
import pathlib
import subprocess
import threading

import harness
import manual_pages

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])


def run(*words, **options):
    ended = subprocess.run(words, capture_output=True, text=True, timeout=200, **options)
    if ended.returncode != 0:
        raise AssertionError(f"{words}: {ended.stdout}{ended.stderr}")
    return ended.stdout


def example(page, language):
    """All code blocks of a page as one program, and the output that the comments after its print calls promise."""
    program = manual_pages.program(page, language)
    return program, manual_pages.promised(program)


def create_bucket(nodes, name, *properties):
    run(harness.EDDYCTL, "bucket", "create", name, *properties, "--node", nodes.nodes[0].address)
    nodes.wait_for_settings()


@contextlib.contextmanager
def cluster():
    """Three nodes that also accept TLS, with the linearizable bucket `bank` and the user `ann`, who may use the keys `ann*`.
    The folder resolves the JavaScript package, and has the CA in ca.crt."""
    with harness.Cluster(start=False) as nodes:
        folder = pathlib.Path(nodes.folder)
        (folder / "node_modules").mkdir()
        (folder / "node_modules/eddy-client").symlink_to(ROOT / "client/javascript")
        run(harness.EDDYCTL, "cert", "ca", "--of", nodes.name, "--dir", folder)
        for node in nodes.nodes:
            run(harness.EDDYCTL, "cert", "node", node.name, "--host", node.address, "--of", nodes.name, "--dir", folder)
            node.environment = {"EDDY_TLS_CLIENTS": "accept", "EDDY_TLS_CA": f"{folder}/ca.crt",
                                "EDDY_TLS_CERTIFICATE": f"{folder}/{node.name}.crt", "EDDY_TLS_KEY": f"{folder}/{node.name}.key"}
        nodes.start()
        with nodes.nodes[0].resp() as client:
            client.ask("ACL", "SETUSER", "ann", "on", ">sécret", "~@py/ann*", "~@js/ann*", "~@async/ann*", "~@bank/ann*", "+@all")
        create_bucket(nodes, "bank", "consistency=linearizable")
        yield nodes


class FaultyProxy(http.server.ThreadingHTTPServer):
    """Forwards to one node, and sends bodies in chunks. `plan` is a list of METHOD:FAULT, each for one request of that method.
    WRITE stands for any request with an id, and READ for any other.


        drop    closes the connection without forwarding the request
        lose    forwards the request, and closes the connection without a response
        replace forwards the request, and answers 503 by itself
        unrouted  answers 404 by itself
        hang    forwards nothing, and waits until the client gives up
        slow    responds after SLOW_SECONDS
        full    responds like a node that has too many connections
        cut     closes a change feed in the middle of its third change

    POST /plan replaces the plan, and returns the requests since the previous plan."""

    SLOW_SECONDS = 1.2

    def __init__(self, cluster):
        super().__init__((cluster.host(200), harness.HTTP), _Forwarder)
        self.address, self.node = cluster.host(200), cluster.nodes[-1].address
        self.plan, self.requests = [], []
        self.ended = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.05,)).start()

    def __exit__(self, *_):
        self.ended.set()
        self.shutdown()
        self.server_close()


class _Forwarder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def forward(self):
        proxy = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/plan":
            requests, proxy.requests, proxy.plan = proxy.requests, [], body.decode().split()
            return self.respond(200, "\n".join(requests).encode())
        fault = None
        if self.path != "/livez":
            proxy.requests.append(f"{self.command} {self.path} {self.headers.get('X-Eddy-Session', '')}".strip())
            kinds = (self.command, "WRITE" if "X-Eddy-Request-Id" in self.headers else "READ")
            fault = proxy.plan.pop(0).partition(":")[2] if proxy.plan and proxy.plan[0].startswith(kinds) else None
        if fault in ("full", "unrouted"):
            return self.respond(503, b"too many clients\n") if fault == "full" else self.respond(404, b"no route\n")
        self.close_connection = fault in ("drop", "lose", "hang", "cut")
        if fault == "hang":
            self.rfile.read()
        if fault in ("drop", "hang"):
            return None
        with contextlib.closing(http.client.HTTPConnection(proxy.node, harness.HTTP, timeout=60)) as node:
            node.request(self.command, self.path, body, dict(self.headers))
            response = node.getresponse()
            if fault == "slow":
                proxy.ended.wait(proxy.SLOW_SECONDS)
            if fault == "replace":
                return self.respond(503, b"the backend has failed\n")
            with response:
                return None if fault == "lose" else self.relay(response, fault == "cut")

    def relay(self, response, cuts):
        self.send_response_only(response.status)
        for name, text in response.getheaders():
            if name not in ("Content-Length", "Connection"):
                self.send_header(name, text)
        if response.status == 204 or self.command == "HEAD":
            return self.end_headers()
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        changes = 0
        for line in response:
            changes += line.startswith(b'data: {"key')
            if cuts and changes == 3:
                return self.wfile.write(b"%x\r\n%s" % (len(line), line[:20]))
            self.wfile.write(b"%x\r\n%s\r\n" % (len(line), line))
        return self.wfile.write(b"0\r\n\r\n")

    do_GET = do_HEAD = do_PUT = do_DELETE = do_POST = forward

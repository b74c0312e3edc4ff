"""Runs nginx and HAProxy with the lines that docs/operate/proxies.md prints, and lets a proxy imitate an old node."""

import contextlib
import pathlib
import re
import socket
import subprocess
import uuid

import harness
from drivers import ROOT

PORT = 8080


def lines_for(program, address, nodes):
    block = re.search(rf"```{program}\n(.*?)```", (ROOT / "docs/operate/proxies.md").read_text(), re.DOTALL)[1]
    block = re.sub(r"10\.0\.0\.([123])", lambda found: nodes[(int(found[1]) - 1) % len(nodes)], block)
    return re.sub(r"(listen |bind :)80\b", lambda found: f"{found[1].rstrip(':')}{address}:{PORT}", block)


def accepts(address):
    with socket.socket() as probe:
        return probe.connect_ex((address, PORT)) == 0


@contextlib.contextmanager
def running(program, cluster, address, nodes):
    folder = pathlib.Path(cluster.folder) / f"{program}-{address}"
    folder.mkdir()
    lines = lines_for(program, address, nodes)
    if program == "nginx":
        paths = "".join(f"{kind}_temp_path {folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        lines = f"daemon off; master_process off; pid {folder}/pid; events {{}} http {{ access_log off; {paths}\n{lines}\n}}"
    (folder / "conf").write_text(lines)
    command = ["/usr/sbin/nginx", "-e", folder / "log", "-c"] if program == "nginx" else ["/usr/sbin/haproxy", "-db", "-f"]
    with open(folder / "out", "wb") as out, subprocess.Popen([*command, folder / "conf"], stdout=out, stderr=out) as process:
        try:
            harness.wait_until(lambda: accepts(address) or process.poll() is not None, program)
            assert process.poll() is None, (folder / "out").read_text()
            yield f"http://{address}:{PORT}/eddy"
        finally:
            process.kill()


def like_version_0_6(forwarder):
    """A handler for FaultyProxy that hides what such a node lacks: POST /batch, request ids, and the header that marks its replies."""
    class Old(forwarder):
        def do_POST(self):
            self.path = self.path.replace("/batch", "/unknown")
            self.forward()

        def parse_request(self):
            is_valid = super().parse_request()
            del self.headers["Accept"]
            if "X-Eddy-Request-Id" in self.headers:
                self.headers.replace_header("X-Eddy-Request-Id", str(uuid.uuid4()))
            return is_valid

        def send_header(self, keyword, value):
            if keyword not in ("X-Eddy-Reply", "X-Eddy-Request-Ids"):
                super().send_header(keyword, value)

    return Old

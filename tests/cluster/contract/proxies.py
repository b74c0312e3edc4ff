"""Runs nginx and HAProxy with the lines that docs/operate/proxies.md prints."""

import contextlib
import pathlib
import re
import socket
import subprocess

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

"""The web console behind nginx, which adds TLS and a path prefix, in Chromium and in Firefox."""

import json
import os
import pathlib
import shutil
import socket
import subprocess
import unittest

from browser import Page, find_chromium
from firefox import FirefoxPage, find_firefox
from harness import EDDYCTL, HTTP, LONG, OK, Cluster, wait_until

NGINX = shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")
CONFIGURATION = """
daemon off; master_process off; pid nginx.pid; events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    server {{
        listen {host}:8443 ssl;
        ssl_certificate proxy.crt;
        ssl_certificate_key proxy.key;
        location /ops/eddy/ {{ proxy_pass http://{node}:{port}/; }}
    }}
}}
"""


@unittest.skipUnless(NGINX, "nginx is not installed")
class ProxyTest(unittest.TestCase):
    def setUp(self):
        cluster = self.cluster = self.enterContext(Cluster(3))
        self.n1, self.n2, _ = cluster.nodes
        host, folder = cluster.host(9), os.path.join(cluster.folder, "proxy")
        os.mkdir(folder)
        for words in (("ca",), ("node", "proxy", "--host", host)):
            subprocess.run((EDDYCTL, "cert", *words, "--of", cluster.name, "--dir", folder), check=True, capture_output=True, timeout=60)
        pathlib.Path(folder, "nginx.conf").write_text(CONFIGURATION.format(host=host, node=self.n1.address, port=HTTP))
        cluster.launch([NGINX, "-p", folder, "-c", "nginx.conf", "-e", "stderr"], os.path.join(folder, "nginx.log"))
        with socket.socket() as probe:
            wait_until(lambda: probe.connect_ex((host, 8443)) == 0, "nginx")
        self.address = f"https://{host}:8443/ops/eddy/"

    def use_main_views(self, page):
        def found(selector):
            return f"document.querySelector({json.dumps(selector)})"

        def shows(selector, text):
            page.wait(f"{found(selector)}?.innerText.includes({json.dumps(text)})")

        def click(selector):
            page.wait(f"{found(selector)} && !{found('#found[aria-busy]')}")
            page.run(found(selector) + ".click()")

        def enter(selector, text):
            page.wait(found(selector))
            page.run(f"{found(selector)}.value = {json.dumps(text)}")

        # In a path, nginx would merge these slashes, and so name the other key.
        key, other = "carts//größe 1%", "carts/größe 1%"
        for name in (key, other):
            self.assertEqual(self.n2.put(name, "bread"), OK)
        self.assertEqual(self.n2.ctl("bucket", "set", "default", "indexes=fruit", "--yes").returncode, OK)
        self.cluster.wait_for_settings()
        page.open(self.address + "#keys?bucket=default&prefix=carts//")
        shows("#verdict", "Safe")
        shows("#network-state", "Every node reaches every other node")
        shows("#bucket-sizes", "default")
        click("#found .key")
        shows("#found pre", "bread")
        enter("#write textarea", "日本 pears")
        click("#write button")
        shows("#found pre", "日本 pears")
        self.assertEqual((self.n2.get(key), self.n2.get(other)), ("日本 pears", "bread"))
        click("#delete")
        click("#delete-now")
        shows("#found", "This key does not exist")
        page.run("history.back()")
        shows("#found", "0 keys")

        click("#find-rows")
        enter("#open-row input", "a//b")
        click("#open-row button")
        shows("#found", "This row does not exist")
        enter("#write textarea", "figs")
        enter("#write [name=metadata]", '{"metadata": {"owner_name": "Zoë"}, "index": {"fruit": "fig"}}')
        click("#write button")
        shows("#found .metadata", "Zoë")
        click("#all-rows")
        shows("#found td", "a//b")
        click("#find-index")
        enter("#index-range [name=index]", "fruit")
        enter("#index-range [name=term]", "fig")
        click("#index-range button")
        shows("#found table", "carts// row a//b")

        click("#bucket-sizes a[href^='#settings']")
        enter("#bucket-form [name=r]", "1")
        click("#bucket-preview")
        click("#bucket-commit")
        shows("#settings-all", "r 1")
        click("#stage button")
        shows("#staging .plan", "50.0 %")

        self.n1.kill()
        shows("#verdict", "Unknown")
        shows("#lost", "n1 has not responded")

    @unittest.skipUnless(find_chromium(), "there is no Chromium: ./dev setup installs it")
    def test_chromium(self):
        with Page(flags=("--ignore-certificate-errors",)) as page:
            self.use_main_views(page)
            self.assertEqual(page.complaints(), [])

    @unittest.skipUnless(LONG and find_firefox(), "Firefox runs in the long tier, which installs it")
    def test_firefox(self):
        with FirefoxPage() as page:
            self.use_main_views(page)


if __name__ == "__main__":
    unittest.main()

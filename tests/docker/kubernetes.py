"""A Kubernetes API server on loopback, without machines or controllers, and Helm pointed at it alone.

EDDY_KUBERNETES_PATH lists the folders of helm, kube-apiserver and etcd, separated by colons."""

import json
import os
import secrets
import shutil
import ssl
import subprocess
import urllib.error
import urllib.request

import harness
import local_cluster

PROGRAMS = {name: shutil.which(name, path=os.environ.get("EDDY_KUBERNETES_PATH", "")) for name in ("helm", "kube-apiserver", "etcd")}
CHART = os.path.join(os.environ["EDDY_ROOT"], "docker", "helm", "eddy")


class ApiServer(local_cluster.ProcessGroup):
    def start(self):
        host, self.token = self.host(1), secrets.token_hex()
        self.url = "https://%s:6443" % host
        key, certificate, tokens, self.kubeconfig = (os.path.join(self.folder, name) for name in ("key", "crt", "tokens", "kubeconfig"))
        subprocess.run(("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=api", "-keyout", key, "-out", certificate,
                        "-addext", "subjectAltName=IP:" + host), check=True, capture_output=True, timeout=60)
        self.tls = ssl.create_default_context(cafile=certificate)
        with open(tokens, "w", encoding="ascii") as file:
            file.write(self.token + ",test,test,system:masters\n")
        with open(self.kubeconfig, "w", encoding="ascii") as file:
            json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                       "clusters": [{"name": "test", "cluster": {"server": self.url, "certificate-authority": certificate}}],
                       "users": [{"name": "test", "user": {"token": self.token}}],
                       "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}, file)
        etcd, peer = "http://%s:2379" % host, "http://%s:2380" % host
        self.launch((PROGRAMS["etcd"], "--data-dir", os.path.join(self.folder, "etcd"), "--listen-client-urls", etcd,
                     "--advertise-client-urls", etcd, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                     "--initial-cluster", "default=" + peer), os.path.join(self.folder, "etcd.log"))
        server = self.launch(
            (PROGRAMS["kube-apiserver"], "--etcd-servers", etcd, "--bind-address", host, "--advertise-address", host,
             "--endpoint-reconciler-type", "none", "--tls-cert-file", certificate, "--tls-private-key-file", key,
             "--token-auth-file", tokens, "--service-account-issuer", self.url, "--service-account-key-file", certificate,
             "--service-account-signing-key-file", key, "--service-cluster-ip-range", "10.0.0.0/24",
             "--disable-admission-plugins", "ServiceAccount"), os.path.join(self.folder, "kube-apiserver.log"))

        def is_ready():
            if server.poll() is not None:
                raise AssertionError(self.describe_end(server))
            try:
                return self.call("/api/v1/namespaces/default")
            except (OSError, AssertionError):
                return False

        harness.wait_until(is_ready, "the API server", 240)

    def call(self, path, body=None):
        """GET, or POST with a body. Fails the test if the server refuses."""
        request = urllib.request.Request(self.url + path, None if body is None else json.dumps(body).encode(),
                                         {"Authorization": "Bearer " + self.token, "Content-Type": "application/json"})
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls))
        try:
            with direct.open(request, timeout=60) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as error:
            raise AssertionError("%s: %s" % (path, error.read().decode())) from None

    def helm(self, *words):
        return subprocess.run((PROGRAMS["helm"], *words), env={"KUBECONFIG": self.kubeconfig, "HOME": self.folder}, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=300)

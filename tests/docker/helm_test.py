"""The Helm chart. A real API server validates and stores its objects. It has no kubelet, so the test runs the stored pod
specifications as Docker containers, with their commands, environment, secrets and DNS names."""

import base64
import json
import os
import re
import sys
import tempfile
import unittest

import yaml

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
import harness  # noqa: E402
from commands import Commands  # noqa: E402
from kubernetes import CHART, PROGRAMS, ApiServer  # noqa: E402

COMMANDS = Commands(harness.daemon_environment())
run, must = COMMANDS.run, COMMANDS.must
IMAGE = "image.repository=eddy,image.tag=latest"
NETWORK = "eddyhelm"


def setUpModule():
    if not all(PROGRAMS.values()):
        raise unittest.SkipTest("needs helm, kube-apiserver and etcd in EDDY_KUBERNETES_PATH")
    unittest.addModuleCleanup(must, "./dev", "docker", "stop-engine")
    must("./dev", "docker", "image", "--bin", harness.BIN, seconds=1200)


class HelmTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.api = cls.enterClassContext(ApiServer(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.api.start()

    def setUp(self):
        self.namespace = "db%d" % len(self.api.call("/api/v1/namespaces")["items"])
        self.api.call("/api/v1/namespaces",
                      {"metadata": {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def helm(self, verb, values, *flags):
        ended = self.api.helm(verb, "eddy", CHART, "-n", self.namespace, "--set", IMAGE + "," + values, *flags)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout

    def get(self, group, kind, name):
        return self.api.call("/%s/namespaces/%s/%s/%s" % (group, self.namespace, kind, name))

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.get("api/v1", "secrets", name)["data"].items()}

    def node_template(self):
        return self.get("apis/apps/v1", "statefulsets", "eddy")["spec"]["template"]

    def backup_template(self):
        return self.get("apis/apps/v1", "deployments", "eddy-backup")["spec"]["template"]

    def upgrade_hooks(self, values):
        return json.loads(self.helm("upgrade", values, "--dry-run=server", "-o", "json")).get("hooks", [])

    def admit(self, template):
        """Has the API server validate a pod of this template under the restricted Pod Security Standard."""
        spec = dict(template["spec"], volumes=template["spec"]["volumes"] + [{"name": "data", "emptyDir": {}}])
        self.api.call("/api/v1/namespaces/%s/pods?dryRun=All&fieldValidation=Strict" % self.namespace,
                      {"metadata": {"name": "pod"}, "spec": spec})

    def mount_source(self, pod, volume):
        """A folder with what the volume holds."""
        if "secret" not in volume:
            folder = os.path.join(self.folder, pod + "-" + volume["name"])
            os.makedirs(folder, exist_ok=True)
            os.chmod(folder, 0o777)
            return folder
        folder = tempfile.mkdtemp(dir=self.folder)
        os.chmod(folder, 0o755)
        keys = [item["key"] for item in volume["secret"].get("items", [])]
        for key, text in self.secret(volume["secret"]["secretName"]).items():
            if key in keys or not keys:
                with open(os.path.join(folder, key), "w", encoding="ascii") as file:
                    file.write(text)
        return folder

    def docker_run(self, pod, template, *flags, zone=""):
        """Does a kubelet's work for a pod with one container, and returns what docker prints."""
        spec = template["spec"]
        (container,) = spec["containers"]
        fields = {"metadata.name": pod, "metadata.labels['topology.kubernetes.io/zone']": zone}
        environment = {}
        for each in container["env"]:
            source = each.get("valueFrom", {})
            if "fieldRef" in source:
                value = fields[source["fieldRef"]["fieldPath"]]
            elif "secretKeyRef" in source:
                value = self.secret(source["secretKeyRef"]["name"])[source["secretKeyRef"]["key"]]
            else:
                value = re.sub(r"\$\((\w+)\)", lambda found: environment[found[1]], each["value"])
            environment[each["name"]] = value
        words = ["--env=%s=%s" % each for each in environment.items()]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        for mount in container["volumeMounts"]:
            source = self.mount_source(pod, volumes.get(mount["name"], {"name": mount["name"]}))
            words.append("--volume=%s:%s%s" % (source, mount["mountPath"], ":ro" if mount.get("readOnly") else ""))
        command = container.get("command", [])
        return must("docker", "run", "--name", NETWORK + pod, "--network", NETWORK, "--read-only", "--cap-drop=ALL", "--no-healthcheck",
                    "--user=%d" % spec["securityContext"]["runAsUser"], *flags, *words, *("--entrypoint=" + word for word in command[:1]),
                    container["image"], *command[1:], seconds=600)

    def start_pod(self, ordinal):
        pod, suffix = "eddy-%d" % ordinal, ".%s.svc.cluster.local" % self.namespace
        self.addCleanup(run, "docker", "rm", "-f", "-v", NETWORK + pod)
        self.addCleanup(lambda: print(run("docker", "logs", "--tail", "8", NETWORK + pod).stderr, flush=True))
        # The service leads to one pod that is always there.
        names = [pod + ".eddy-nodes"] + ["eddy"] * (ordinal == 0)
        aliases = ["--network-alias=" + name + suffix for name in names]
        self.docker_run(pod, self.node_template(), "-d", *aliases, zone="z%d" % (ordinal % 3))

    def execute(self, ordinal, *words):
        return run("docker", "exec", "%seddy-%d" % (NETWORK, ordinal), *words, seconds=400)

    def stop_pod(self, ordinal):
        """Returns what its preStop hook has printed."""
        hook = self.execute(ordinal, *self.node_template()["spec"]["containers"][0]["lifecycle"]["preStop"]["exec"]["command"])
        self.assertEqual(hook.returncode, 0, hook)
        must("docker", "stop", "-t", "60", "%seddy-%d" % (NETWORK, ordinal))
        must("docker", "rm", "-v", "%seddy-%d" % (NETWORK, ordinal))
        return hook.stdout

    def wait_until_safe(self, nodes):
        harness.wait_until(lambda: self.execute(0, "eddyctl", "status").stdout.startswith("SAFE: all %d nodes" % nodes),
                           "%d ready nodes" % nodes, 180)
        self.assertEqual(self.execute(0, "eddyctl", "cluster", "wait").returncode, 0)

    def test_the_api_server_accepts_every_object_and_an_upgrade_keeps_the_secrets(self):
        values = "backup.every=5m,backup.destination=s3://backups/eddy,backup.envSecret=aws"
        values += ",env.EDDY_LIMITS_OPERATIONS_MAX=2000000"
        self.helm("install", values)
        self.admit(self.node_template())
        self.admit(self.backup_template())
        self.assertIn({"name": "EDDY_LIMITS_OPERATIONS_MAX", "value": "2000000"}, self.node_template()["spec"]["containers"][0]["env"])
        self.assertEqual(self.get("apis/policy/v1", "poddisruptionbudgets", "eddy")["spec"]["selector"]["matchLabels"],
                         self.node_template()["metadata"]["labels"])
        before = [self.secret("eddy-auth"), self.secret("eddy-tls"), self.node_template()]
        self.assertEqual(self.upgrade_hooks(values + ",replicas=5"), [])
        self.helm("upgrade", values + ",replicas=5")
        self.assertEqual([self.secret("eddy-auth"), self.secret("eddy-tls"), self.node_template()], before)
        (hook,) = self.upgrade_hooks(values + ",replicas=4")
        job = self.api.call("/apis/batch/v1/namespaces/%s/jobs?dryRun=All&fieldValidation=Strict" % self.namespace,
                            yaml.safe_load(hook["manifest"]))
        self.admit(job["spec"]["template"])
        self.helm("upgrade", values + ",replicas=5,backup.every=,backup.keySecret=key")
        self.admit(self.get("apis/batch/v1", "cronjobs", "eddy-backup")["spec"]["jobTemplate"]["spec"]["template"])

    def test_other_operators_get_their_objects_and_wrong_values_are_named(self):
        rendered = self.helm("template", "serviceMonitor.enabled=true,tls.issuerRef.name=company,auth.existingSecret=mine")
        objects = {each["kind"]: each for each in yaml.safe_load_all(rendered) if each}
        self.assertNotIn("Secret", objects)
        (scraped,) = objects["ServiceMonitor"]["spec"]["endpoints"]
        self.assertIn(scraped["tlsConfig"]["serverName"], objects["Certificate"]["spec"]["dnsNames"])
        for values, why in (("replicas=3", "set image.repository"), (IMAGE + ",replicas=0", "replicas"),
                            (IMAGE + ",backup.destination=/backups", "backup.existingClaim")):
            refused = self.api.helm("template", "eddy", CHART, "--set", values)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(why, refused.stderr)

    def test_the_pods_form_a_cluster_that_restarts_replaces_a_volume_shrinks_and_is_backed_up(self):
        values = "backup.every=5m,backup.destination=/backups/eddy,backup.existingClaim=backups"
        values += ",env.EDDY_STORAGE_MEMORY_LIMIT=256MiB,env.EDDY_PARTITIONS=16"
        self.helm("install", values + ",replicas=4")
        must("docker", "network", "create", "--internal", NETWORK)
        self.addCleanup(must, "docker", "network", "rm", NETWORK)
        # The files belong to the containers' user.
        self.addCleanup(must, "docker", "run", "--rm", "--network=none", "--user=0", "-v", self.folder + ":/volumes", "--entrypoint=find",
                        "eddy", "/volumes", "-mindepth", "1", "-delete")
        for ordinal in range(4):
            self.start_pod(ordinal)
        self.wait_until_safe(4)
        self.assertEqual(self.execute(3, "eddyctl", "put", "cart", "apples").returncode, 0)
        anonymous = self.execute(3, "env", "-u", "EDDY_USER", "-u", "EDDY_PASSWORD", "eddyctl", "get", "cart")
        self.assertEqual(anonymous.returncode, harness.REFUSED)
        members = json.loads(self.execute(0, "eddyctl", "members", "--json").stdout)["members"]
        self.assertEqual(sorted(each["zone"] for each in members), ["z0", "z0", "z1", "z2"])

        self.assertIn("eddy-2 is safe to stop", self.stop_pod(2))
        self.start_pod(2)
        self.assertIn("eddy-1 is safe to stop", self.stop_pod(1))
        os.rename(os.path.join(self.folder, "eddy-1-data"), os.path.join(self.folder, "lost"))
        self.start_pod(1)
        harness.wait_until(lambda: "eddy-1" in json.loads(self.execute(0, "eddyctl", "members", "--json").stdout)["askers"],
                           "the empty pod to ask to join", 60)
        replaced = self.execute(0, "eddyctl", "cluster", "replace", "eddy-1", "eddy-1", "--force", "--yes", "--wait")
        self.assertEqual(replaced.returncode, 0, replaced)
        self.wait_until_safe(4)

        (hook,) = self.upgrade_hooks(values + ",replicas=3")
        self.docker_run("decommission", yaml.safe_load(hook["manifest"])["spec"]["template"], "--rm")
        self.stop_pod(3)
        self.wait_until_safe(3)
        self.assertEqual(self.execute(1, "eddyctl", "get", "cart").stdout, "apples")
        self.addCleanup(run, "docker", "rm", "-f", "-v", NETWORK + "backup")
        self.docker_run("backup", self.backup_template(), "-d")
        harness.wait_until(lambda: "last verified" in self.execute(0, "eddyctl", "status").stdout, "a verified backup", 120)


if __name__ == "__main__":
    unittest.main(verbosity=2)

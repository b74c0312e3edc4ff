"""What can be checked of the Compose files without a Docker engine."""

import os
import re
import sys
import unittest

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))

import harness  # noqa: E402
from compose_files import ROOT, services  # noqa: E402

FILES = ("compose.yaml", "docker/compose.yml", "docker/regions.yml")
LISTENERS = {getattr(harness, name): name for name in ("NATIVE", "RESP", "STANDALONE", "SHARD", "HTTP")}


def published(service):
    """The host's address, the host's port and the container's port of each mapping."""
    return [(host, int(outer), int(inner)) for host, outer, inner in (mapping.split(":") for mapping in service.get("ports", ()))]


class ComposeFilesTest(unittest.TestCase):
    def test_only_the_first_service_builds_the_image(self):
        # Compose 1.29 goes through the services in order, and would try to pull the image for an earlier one.
        for path in FILES:
            with self.subTest(path):
                first, *others = services(path).values()
                self.assertEqual([service for service in others if "build" in service], [])
                build = first["build"]
                self.assertTrue(((ROOT / path).parent / build["context"] / build["dockerfile"]).is_file())
                self.assertEqual(build["args"], {"PRESET": "release"})

    def test_each_seed_is_a_service_that_announces_its_published_ports(self):
        for path in FILES:
            found = services(path)
            for seed in next(iter(found.values()))["environment"]["EDDY_SEEDS"].split(","):
                with self.subTest(path, seed=seed):
                    name, service, _ = re.split("[@:]", seed)
                    settings = found[service]["environment"]
                    self.assertEqual((settings["EDDY_NODE_NAME"], settings["EDDY_ANNOUNCE_TO"]), (name, "external"))
                    announced = [(settings["EDDY_ANNOUNCE_HOST"], settings[f"EDDY_ANNOUNCE_{listener}"], port)
                                 for port, listener in LISTENERS.items() if f"EDDY_ANNOUNCE_{listener}" in settings]
                    self.assertCountEqual(announced, published(found[service]))

    def test_the_first_node_of_the_root_file_has_the_usual_ports(self):
        self.assertCountEqual(published(services("compose.yaml")["node1"]), [("127.0.0.1", port, port) for port in LISTENERS])

    def test_eddyctl_can_write_its_files_although_the_root_is_read_only(self):
        image = (ROOT / "docker/Dockerfile").read_text(encoding="utf-8")
        # A new volume gets the owner of the image's directory, and belongs to root if the image has none.
        owned = set(re.search(r"install -d -o eddy -g eddy (.*)", image)[1].split())
        for path, name in [*((path, "eddyctl") for path in FILES), *((path, "backup") for path in FILES[:2])]:
            with self.subTest(path, service=name):
                service = services(path)[name]
                mounted = {volume.split(":")[1] for volume in service.get("volumes", ())} | set(re.findall(r"(?m)^VOLUME (.*)", image))
                self.assertLessEqual(mounted, owned)
                self.assertIn(service["environment"].get("TMPDIR"), mounted)
                self.assertIn(service.get("working_dir", "/var/lib/eddy"), mounted)

    def test_the_clusters_can_run_side_by_side_and_only_on_loopback(self):
        names = [name for path in FILES for name, service in services(path).items() if published(service)]
        self.assertCountEqual(names, set(names))
        ports = [(host, port) for path in FILES for service in services(path).values() for host, port, _ in published(service)]
        self.assertCountEqual(ports, {("127.0.0.1", port) for _, port in ports})


if __name__ == "__main__":
    unittest.main(verbosity=2)

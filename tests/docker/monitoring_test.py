"""The monitoring profile: a real Prometheus with the shipped configuration scrapes a secured cluster on loopback, answers every
query of the dashboard, and notices a dead node. Grafana is not run, because Debian does not have it."""

import json
import os
import re
import shutil
import subprocess
import sys
import unittest
import urllib.parse
import urllib.request

import redis
import yaml

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
import harness  # noqa: E402
from commands import ROOT  # noqa: E402

SECONDS = 120
PASSWORD = "monitored"
# Metrics that have samples only while something is wrong, or only with an intermediate CA.
OCCASIONAL = re.compile(r'eddy_hint_bytes|result!="ok"|eddy_intermediate_days_left|eddy_dynamodb_|eddy_database_leader|eddy_stream_|'
                        r'eddy_backup_bucket_age_seconds')


def shipped(name):
    with open(os.path.join(ROOT, "docker", name), encoding="utf-8") as file:
        return json.load(file) if name.endswith(".json") else yaml.safe_load(file)


class MonitoringTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(5, start=False))
        cls.ca = cls.path("ca.crt")
        cls.start_nodes()
        cls.start_prometheus()

    @classmethod
    def path(cls, name):
        return os.path.join(cls.cluster.folder, name)

    @classmethod
    def start_nodes(cls):
        """With the settings of secure.yml, and the cluster's folder in place of the volume of secrets."""
        def certify(*words):
            subprocess.run((harness.EDDYCTL, "cert", *words, "--of", cls.cluster.name, "--dir", cls.cluster.folder), check=True,
                           capture_output=True, timeout=SECONDS)

        certify("ca")
        with open(cls.path("password"), "w", encoding="ascii") as file:
            file.write(PASSWORD)
        services = shipped("secure.yml")["services"]
        for node in cls.cluster.nodes:
            node.region = "eu" if node in cls.cluster.nodes[:3] else "us"  # only regions have the metrics of their lag
            certify("node", node.name, "--host", node.address)
            settings = services[node.name]["environment"] | {"EDDY_FIRST_USER_NAME": "admin"}
            node.environment = {name: text.replace("/etc/eddy/secrets", cls.cluster.folder) for name, text in settings.items()}
            node.start()
        for node in cls.cluster.nodes:
            harness.wait_until(lambda: node.ctl("user", "list", "--ca", cls.ca).returncode == harness.REFUSED, "logins", SECONDS)

    @classmethod
    def start_prometheus(cls):
        """Only addresses, the path of the CA and the intervals differ from the shipped file."""
        config = shipped("monitoring/prometheus-secure.yml")
        config["global"].update(scrape_interval="2s", evaluation_interval="2s")
        (job,) = config["scrape_configs"]
        job["tls_config"]["ca_file"] = job["tls_config"]["ca_file"].replace("/etc/eddy/secrets", cls.cluster.folder)
        (group,) = job["static_configs"]
        group["targets"] = [re.sub(r"^n(\d)", lambda found: cls.cluster.host(int(found[1])), target) for target in group["targets"]]
        shutil.copy(os.path.join(ROOT, "docker/alerts.yml"), cls.cluster.folder)
        os.mkdir(cls.path("monitoring"))
        with open(cls.path("monitoring/prometheus.yml"), "w", encoding="utf-8") as file:
            yaml.safe_dump(config, file)
        cls.prometheus = cls.cluster.host(100) + ":9090"
        cls.cluster.launch(("prometheus", "--config.file", cls.path("monitoring/prometheus.yml"), "--storage.tsdb.path", cls.path("tsdb"),
                            "--web.listen-address", cls.prometheus), cls.path("prometheus.log"))

        def all_are_scraped():
            try:
                return len(cls.query('up{job="eddy"} == 1')) == len(cls.cluster.nodes)
            except OSError:
                return False

        harness.wait_until(all_are_scraped, "Prometheus to scrape all nodes", SECONDS)

    @classmethod
    def api(cls, call, **arguments):
        with urllib.request.urlopen(f"http://{cls.prometheus}/api/v1/{call}?{urllib.parse.urlencode(arguments)}", timeout=SECONDS) as reply:
            return json.load(reply)["data"]

    @classmethod
    def query(cls, expression):
        return cls.api("query", query=expression)["result"]

    def rules(self):
        return {rule["name"]: rule for group in self.api("rules")["groups"] for rule in group["rules"]}

    def test_every_query_of_the_dashboard_has_data_with_the_labels_of_its_legend(self):
        with redis.Redis(self.cluster.host(1), harness.RESP, username="admin", password=PASSWORD, ssl=True, ssl_ca_certs=self.ca) as client:
            client.set("greeting", "hello")
            client.get("greeting")
        for panel in shipped("grafana.json")["panels"]:
            for target in panel.get("targets", []):
                expression = target["expr"].replace("$job", "eddy").replace("$__rate_interval", "1m")
                with self.subTest(panel["title"], expression=expression):
                    harness.wait_until(lambda: self.query(expression) or OCCASIONAL.search(expression), "data", SECONDS)
                    for series in self.query(expression):
                        self.assertLessEqual(set(re.findall(r"{{(\w+)}}", target["legendFormat"])), set(series["metric"]))

    def test_every_rule_is_evaluated_on_metrics_that_the_nodes_have(self):
        harness.wait_until(lambda: {rule["health"] for rule in self.rules().values()} == {"ok"}, "the rules to be evaluated", SECONDS)
        for name in {name for rule in self.rules().values() for name in re.findall(r"(?:eddy|process)_\w+", rule["query"])}:
            with self.subTest(name):
                harness.wait_until(lambda: self.query(name) or OCCASIONAL.search(name), "samples", SECONDS)

    def test_the_alert_names_a_dead_node(self):
        node = self.cluster.nodes[-1]
        self.addCleanup(node.start)
        node.kill()

        def is_firing():
            alerts = self.rules()["EddyNodeDown"]["alerts"]
            return any(alert["state"] == "firing" and node.address + ":" in alert["annotations"]["summary"] for alert in alerts)

        harness.wait_until(is_firing, "EddyNodeDown to fire", 2 * SECONDS)


class GrafanaFilesTest(unittest.TestCase):
    def test_the_container_finds_prometheus_and_the_dashboard(self):
        services = shipped("compose.yml")["services"]
        mounted = {volume.split(":")[1]: volume.split(":")[0] for volume in services["grafana"]["volumes"]}
        (source,) = shipped(mounted["/etc/grafana/provisioning/datasources/eddy.yml"])["datasources"]
        self.assertEqual(source["url"], "http://prometheus:" + services["prometheus"]["ports"][0].split(":")[-1])
        (provider,) = shipped(mounted["/etc/grafana/provisioning/dashboards/eddy.yml"])["providers"]
        home = services["grafana"]["environment"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]
        self.assertEqual(os.path.dirname(home), provider["options"]["path"])
        self.assertEqual(shipped(mounted[home])["uid"], "eddy")


if __name__ == "__main__":
    unittest.main(verbosity=2)

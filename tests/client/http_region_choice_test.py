"""How the Python and JavaScript clients choose a region, without a network or a clock."""

import os
import pathlib
import subprocess
import sys
import unittest

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])
sys.path.insert(0, str(ROOT / "client/python"))
from eddy_client import AsyncClient, Client  # noqa: E402
from eddy_client._region_choice import RegionChoice, Report  # noqa: E402
from eddy_client._region_report import report_from_metrics  # noqa: E402

REGIONS = frozenset({"eu", "us", "ap"})
LISTED = ("eu", "us", "eu", "ap")
EU, US, AP = [2, 0], [1], [3]


def started(named=(), down=()):
    choice = RegionChoice([3, 2, 1, 0], named)
    for node in choice.start(0):
        if node in down:
            choice.note_failed_probe(node, 0, 0)
        else:
            choice.note_report(node, Report(True, REGIONS, LISTED[node]), 0)
    choice.nodes(0)
    return choice


def fail(choice, nodes, *times):
    for now in times:
        for node in nodes:
            choice.note_silence(node, now, now)


class RegionChoiceTest(unittest.TestCase):
    def test_uses_the_region_of_the_first_node_unless_regions_are_named(self):
        self.assertEqual(started().nodes(0), EU)
        self.assertEqual(started(["gone", "ap"]).nodes(0), AP)
        self.assertEqual(started().take_probes(100), [])

    def test_moves_on_after_two_seconds_of_silence_and_starts_over_after_the_last_region(self):
        choice = started()
        for began, silent, following in ((10, EU, US), (20, US, AP), (30, AP, EU)):
            fail(choice, silent, began, began + 1.9)
            self.assertEqual(choice.nodes(began + 1.9), silent)
            fail(choice, silent, began + 2)
            self.assertEqual(choice.nodes(began + 2), following)

    def test_an_answer_restarts_the_two_seconds_unless_it_is_from_another_region(self):
        choice = started()
        fail(choice, EU, 10)
        choice.note_answer(0, 11)
        for node in EU:
            choice.note_silence(node, 10, 12.5)
        self.assertEqual(choice.nodes(12.5), EU)
        choice.note_answer(1, 12.5)
        fail(choice, EU, 13)
        self.assertEqual(choice.nodes(13), US)

    def test_one_hung_node_makes_it_probe_the_region_and_not_leave_it(self):
        choice = started()
        choice.note_silence(0, 10, 15)
        self.assertEqual((choice.nodes(15), choice.take_probes(15)), (EU, EU))

    def test_a_probe_keeps_it_in_the_region_only_if_the_node_is_ready(self):
        for report, expected in ((Report(True, REGIONS, "eu"), EU), (Report(False), US)):
            choice = started()
            fail(choice, EU, 10)
            choice.note_report(0, report, 11)
            fail(choice, EU, 12)
            self.assertEqual(choice.nodes(12), expected)

    def test_an_old_failure_of_another_node_does_not_count(self):
        choice = started()
        fail(choice, EU, 10)
        fail(choice, [0], 1000)
        self.assertEqual(choice.nodes(1000), EU)

    def test_returns_only_to_a_preferred_region_that_is_ready_and_has_caught_up(self):
        choice = started()
        fail(choice, EU, 10, 12)
        for node, ready, lags in ((0, True, {"ap": 0}), (0, True, {"us": 1.1}), (0, False, {"us": 0}), (3, True, {"us": 0})):
            choice.note_report(node, Report(ready, REGIONS, LISTED[node], lags), 13)
            self.assertEqual(choice.nodes(13), US)
        choice.note_report(0, Report(True, REGIONS, "eu", {"us": 1}), 14)
        self.assertEqual((choice.nodes(14), choice.take_probes(100)), (EU, []))

    def test_probes_a_preferred_node_once_a_second_and_again_if_the_probe_is_lost(self):
        choice = started()
        fail(choice, EU, 10, 12)
        self.assertEqual(choice.take_probes(12), EU)
        choice.note_failed_probe(0, 12, 13)
        self.assertEqual([choice.take_probes(now) for now in (13.9, 14, 22)], [[], [0], [2]])

    def test_a_new_client_waits_two_seconds_for_its_own_region_and_finds_it_later(self):
        self.assertEqual(started(down=[0], named=["eu"]).nodes(0), [2])
        for named in ([], ["eu"]):
            choice = started(named, down=EU)
            self.assertEqual((choice.nodes(1.9), choice.nodes(2), choice.take_probes(2)), ([], US, EU))
            choice.note_report(0, Report(True, REGIONS, "eu", {"us": 0}), 3)
            self.assertEqual(choice.nodes(3), [0])

    def test_nodes_share_a_region_only_if_that_is_known(self):
        choice = started(down=[1, 3])
        self.assertEqual([choice.share_region(*pair) for pair in ((0, 2), (1, 1), (0, 1), (1, 3))], [True, True, False, False])
        self.assertFalse(started().share_region(0, 1))

    def test_an_arbiter_is_never_used(self):
        choice = RegionChoice([0, 1])
        choice.note_report(0, Report(True, REGIONS), 0)
        choice.note_report(1, Report(True, REGIONS, "us"), 0)
        self.assertEqual((choice.nodes(0), choice.take_probes(100)), ([1], []))

    def test_with_one_region_or_hidden_metrics_it_uses_all_nodes_and_probes_no_more(self):
        for report in (Report(True), None):
            choice = RegionChoice([1, 0], ["eu"])
            choice.note_report(0, Report(False), 0)
            self.assertFalse(choice.has_one_region)
            choice.note_report(0, report, 1)
            self.assertEqual((choice.nodes(1), choice.take_probes(100), choice.share_region(0, 1)), ([1, 0], [], True))

    def test_a_report_has_the_region_of_the_outbox_and_the_lags_towards_it(self):
        text = ('eddy_ready 1\neddy_region_lag_seconds{from="eu",to="us"} 0.25\neddy_region_lag_seconds{from="us",to="eu"} 3\n'
                'eddy_region_lag_known{from="ap",to="us"} 0\neddy_outbox_bytes{from="us",to="eu"} 0\n')
        self.assertEqual(report_from_metrics(text), Report(True, REGIONS, "us", {"eu": 0.25}))
        self.assertEqual(report_from_metrics("eddy_ready 0\n"), Report(False))
        self.assertIsNone(report_from_metrics("forbidden"))

    def test_bad_regions_are_refused(self):
        for regions, error in ((7, TypeError), ({"eu"}, TypeError), ([b"eu"], TypeError), ([], ValueError), ("eu,", ValueError),
                               (["eu", "eu"], ValueError)):
            for kind in (Client, AsyncClient):
                self.assertRaisesRegex(error, "regions must", kind, "localhost", regions=regions)


class JavaScriptTest(unittest.TestCase):
    def test_the_cases_of_http_region_choice_mjs(self):
        subprocess.run(["node", ROOT / "tests/client/http_region_choice.mjs"], check=True, timeout=60)


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""What DynamoDB's tools get when they ask for a feature that Eddy lacks, and the manual's list of operations."""

import os
import re
import unittest

import dynamodb_support as support
import harness
from dynamodb_support import error_of, index

LISTS = {"list_backups": "BackupSummaries", "list_contributor_insights": "ContributorInsightsSummaries",
         "list_exports": "ExportSummaries", "list_global_tables": "GlobalTables", "list_imports": "ImportSummaryList"}


def operations_in_manual():
    """By name: whether the manual says yes."""
    with open(os.path.join(os.environ["EDDY_ROOT"], "docs", "develop", "tables.md")) as page:
        section = page.read().partition("\n## Operations\n")[2].partition("\n## ")[0]
    rows = [line.split("|") for line in section.splitlines() if line.startswith("|")]
    return {name: column == 2 for row in rows for column in (2, 3) for name in re.findall(r"`([A-Z]\w+)`", row[column])}


class MissingFeaturesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.Cluster(1)).nodes[0]
        cls.db = support.client(cls.node)
        cls.table = support.create_table(cls.db, "orders", "id")["TableDescription"]

    def assert_lacks(self, reply, words):
        self.assertRegex(reply["Error"]["Message"], "^Eddy does not support .*" + words)

    def test_the_manual_is_right_about_every_operation_of_the_sdk(self):
        manual = operations_in_manual()
        for client in (self.db, support.streams_client(self.node)):
            model = client.meta.service_model
            for name in model.operation_names:
                with self.subTest(name):
                    target = {"X-Amz-Target": model.metadata["targetPrefix"] + "." + name}
                    body = {"TargetTableName": "copy"} if name.startswith("Restore") else {}
                    message = support.post(self.node.address, name, body, target)[1].get("message", "")
                    self.assertEqual(not message.startswith("Eddy does not support"), manual[name], message)

    def test_lists_of_what_eddy_lacks_are_empty(self):
        for call, member in LISTS.items():
            self.assertEqual(getattr(self.db, call)()[member], [], call)

    def test_the_caller_is_in_the_account_of_the_tables(self):
        identity = support.client(self.node, service="sts").get_caller_identity()
        account = self.table["TableArn"].split(":")[4]
        self.assertEqual((identity["Account"], identity["Arn"]), (account, "arn:aws:iam::%s:user/default" % account))

    def test_other_actions_of_sts_and_iam_are_refused(self):
        self.assert_lacks(error_of(support.client(self.node, service="sts").get_session_token), "GetSessionToken")
        self.assert_lacks(error_of(support.client(self.node, service="iam").get_user), "GetUser")

    def test_an_index_key_of_several_attributes_is_refused(self):
        for roles in (("HASH", "HASH"), ("HASH", "RANGE", "RANGE"), ("HASH",) * 4 + ("RANGE",) * 4):
            names = "abcdefgh"[:len(roles)]
            wide = {**index("wide", "a"), "KeySchema": [{"AttributeName": name, "KeyType": role} for name, role in zip(names, roles)]}
            self.assert_lacks(error_of(self.db.create_table, TableName="wide", KeySchema=support.key_schema("id"),
                                       AttributeDefinitions=support.definitions("id", *names), BillingMode="PAY_PER_REQUEST",
                                       GlobalSecondaryIndexes=[wide]), "several attributes")
            self.assert_lacks(error_of(self.db.update_table, TableName="orders", AttributeDefinitions=support.definitions(*names),
                                       GlobalSecondaryIndexUpdates=[{"Create": wide}]), "several attributes")

    def test_no_parameter_of_replicas_is_ignored(self):
        for member in ("ReplicaUpdates", "MultiRegionConsistency", "GlobalTableWitnessUpdates", "GlobalTableSettingsReplicationMode"):
            status, error = support.post(self.node.address, "UpdateTable", {"TableName": "orders", "TableClass": "STANDARD", member: "x"})
            self.assertEqual((status, error["message"].partition(":")[0]), (400, "Eddy does not support " + member))


if __name__ == "__main__":
    unittest.main()

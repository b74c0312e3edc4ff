"""eddyctl and tables: reading, access keys, export and import, backup and restore, and backfills."""

import codecs
import decimal
import gzip
import json
import os
import re
import signal
import subprocess
import unittest

from cli_case import EDDYCTL, FAILED, NOT_FOUND, OK, PARTIAL, REFUSED, UNAVAILABLE, USAGE, CliTest, Cluster, wait_until

import dynamodb_support  # cli_case has put the folder of these two on the path
import s3_mock

DIGITS = "1234567890123456789012345678901234567.8"


def call(node, operation, **request):
    status, reply = dynamodb_support.post(node.address, operation, request)
    assert status == 200, reply


def order(number, state=None):
    return {"customer": {"S": "ann" if number % 2 else "böb"}, "number": {"N": str(number)}, "state": {"S": state or f"s{number % 3}"}}


def lines_of(items):
    return "".join(json.dumps({"Item": item}, ensure_ascii=False) + "\n" for item in items).encode()


def counts_in(report):
    return {name: outcome["count"] for name, outcome in report["outcomes"].items() if outcome["count"]}


class TableCase(CliTest):
    def create(self, name, items=(), node=None, sort_type="N", **more):
        node = node or self.node
        call(node, "CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST", **more,
             KeySchema=[{"AttributeName": "customer", "KeyType": "HASH"}, {"AttributeName": "number", "KeyType": "RANGE"}],
             AttributeDefinitions=[{"AttributeName": each, "AttributeType": kind}
                                   for each, kind in (("customer", "S"), ("number", sort_type), ("state", "S"))],
             GlobalSecondaryIndexes=[{"IndexName": "by-state", "KeySchema": [{"AttributeName": "state", "KeyType": "HASH"}],
                                      "Projection": {"ProjectionType": "ALL"}}])
        for item in items:
            call(node, "PutItem", TableName=name, Item=item)
        return name

    def numbers(self, *words, **options):
        return [json.loads(line)["number"] for line in self.ctl("table", "query", *words, **options).splitlines()]

    def items(self, table, **options):
        items = map(json.loads, self.ctl("table", "query", table, "--typed", **options).splitlines())
        return sorted(items, key=lambda item: int(item["number"]["N"]))

    def fails(self, words, code, *texts, **options):
        ended = self.run_ctl(*words, **options)
        self.assertEqual(ended.returncode, code, ended)
        for text in texts:
            self.assertIn(text, ended.stderr.decode())
        return ended


class ReadTest(TableCase):
    def test_an_item_is_plain_json_with_exact_numbers(self):
        item = order(1) | {"total": {"N": DIGITS}, "set": {"NS": ["2"]}, 'a"b:': {"S": "},\\"}, "bytes": {"B": "AP8="},
                           "deep": {"M": {"list": {"L": [{"NULL": True}, {"BOOL": False}, {"M": {}}, {"SS": ["x"]}]}}}}
        table = self.create("plain", [item])
        self.assertEqual(json.loads(self.ctl("table", "get", table, "ann", "1"), parse_float=decimal.Decimal),
                         {"customer": "ann", "number": 1, "state": "s1", "total": decimal.Decimal(DIGITS), "set": [2], 'a"b:': "},\\",
                          "bytes": "AP8=", "deep": {"list": [None, False, {}, ["x"]]}})
        self.assertEqual(self.ctl_json("table", "get", table, "ann", "1.0", "--typed"), item)
        self.fails(("table", "get", table, "ann", "2"), NOT_FOUND)
        self.fails(("table", "get", table, "ann"), USAGE, "customer (S), number (N)")
        self.fails(("table", "get", table, "ann", "one"), USAGE, "number takes a number")
        self.fails(("table", "get", "missing", "ann"), USAGE, "no such table")
        self.assertIn(b"'ann', '1' in table plain", self.ctl("explain", "ann", "--sort", "1", "--table", table))
        self.assertIn(b"one value", self.ctl("explain", "ann", "--sort", "1", "--table", table))
        with self.node.resp() as redis:
            redis.ask("CONFIG", "SET", "slowlog-log-slower-than", 0)
        self.assertIn(b"GET of 'ann', '1' in table plain", self.ctl("trace", "ann", "--sort", "1", "--table", table))

        def is_in_slow_log():
            self.ctl("table", "get", table, "ann", "1")
            return re.search(rb"GET +table plain +'ann', 1 ", self.ctl("slow", "--count", "128"))

        wait_until(is_in_slow_log, "the read to be in the slow log, from which background work may push it")

    def test_a_query_takes_a_range_a_direction_a_limit_and_an_index(self):
        table = self.create("ranges", map(order, range(12)))
        for words, numbers in ((("ann",), [1, 3, 5, 7, 9, 11]), (("böb", "--from", "4", "--to", "8"), [4, 6, 8]),
                               (("ann", "--from", "9"), [9, 11]), (("ann", "--to", "9", "--reverse", "--limit", "2"), [9, 7])):
            self.assertEqual(self.numbers(table, *words), numbers)
        self.assertEqual(sorted(self.numbers(table, "s1", "--index", "by-state")), [1, 4, 7, 10])
        self.assertEqual(sorted(self.numbers(table)), list(range(12)))
        self.fails(("table", "query", table, "s1", "--index", "by-state", "--from", "1"), USAGE, "need a sort key")
        for verb in ("query", "reindex"):
            self.fails(("table", verb, table, "--index", "other"), USAGE, "no index 'other'")
        words = self.create("words", [order(1) | {"number": {"S": word}} for word in ("a", "ab", "b")], sort_type="S")
        self.assertEqual(self.numbers(words, "ann", "--prefix", "a"), ["a", "ab"])

    def test_tables_are_listed_as_tables_and_never_as_keys(self):
        self.ctl("bucket", "create", "shop", "consistency=linearizable")
        self.ctl("put", "k", "v", "--bucket", "shop")
        table = self.create("listed", [order(1)], Tags=[{"Key": "eddy:bucket", "Value": "shop"}])
        self.assertRegex(self.ctl("table", "list").decode(), r"listed +customer \(S\), number \(N\) +linearizable +by-state")
        self.assertRegex(self.ctl("table", "show", table).decode(), r"by-state +global +state \(S\) +all +active")
        self.assertEqual(self.ctl_json("status")["tables"], len(self.ctl_json("table", "list")["tables"]))
        self.fails(("bucket", "drop", "shop", "--yes"), REFUSED, "nothing was deleted", "listed")
        self.assertEqual(self.ctl("keys", "--all-buckets"), b"shop\tk\n")
        self.assertEqual(len(self.ctl("export", "--all-buckets").splitlines()), 1)
        self.assertNotIn(b"table/", self.ctl("bucket", "list", "--usage", "--json"))
        self.assertRegex(self.ctl("bucket", "list", "--usage").decode(), r"shop +2 ")
        self.assertIn(b"table listed is not in this export", self.run_ctl("export", "--all-buckets").stderr)
        self.fails(("bucket", "set", "table:listed", "n=5"), USAGE, "is a table", "bucket set shop n=5")

    def test_an_access_key_shows_its_secret_once(self):
        self.fails(("user", "key", "add", "nobody"), USAGE, "no user 'nobody'")
        self.ctl("user", "set", "app", "on", "allkeys", "+@all")
        key, other = (self.ctl_json("user", "key", "add", "app") for _ in range(2))
        for words in (("user", "key", "list"), ("settings", "show"), ("settings", "history"), ("settings", "show", "--json")):
            self.assertIn(key["id"].encode(), self.ctl(*words))
            self.assertNotIn(key["secret"].encode(), self.ctl(*words))
        self.ctl("user", "key", "remove", key["id"])
        self.fails(("user", "key", "remove", key["id"]), USAGE)
        self.assertEqual(self.ctl_json("user", "key", "list", "app")["keys"], [{"id": other["id"], "user": "app"}])
        self.ctl("user", "drop", "app")
        self.assertEqual(self.ctl_json("user", "key", "list")["keys"], [])


class ExportTest(TableCase):
    ITEMS = [order(number) | {"total": {"N": DIGITS}} for number in range(40)]

    def imported(self, table, source, *words, code=OK, **options):
        report = self.ctl_json("table", "import", table, source, *words, code=code, **options)
        return report["imported"], report["there"], report["rejected"]

    def test_a_table_goes_out_and_in_again_and_a_repeat_overwrites_nothing(self):
        folder = os.path.join(self.folder, "out")
        self.ctl("table", "export", self.create("source", self.ITEMS), folder)
        self.fails(("table", "export", "source", folder), REFUSED, "not empty")
        self.assertEqual(sorted(os.listdir(folder)), ["data", "manifest-files.json", "manifest-summary.json"])
        with open(os.path.join(folder, "manifest-files.json"), encoding="utf-8") as manifest:
            entry = json.load(manifest)
        with gzip.open(os.path.join(folder, entry["dataFileS3Key"])) as data:
            self.assertCountEqual([json.loads(line)["Item"] for line in data], self.ITEMS)
        self.fails(("table", "import", "copy", folder), USAGE, "create it first")
        copy = self.create("copy", [order(1, "newer")])
        self.assertEqual(self.imported(copy, folder), (39, 1, 0))
        self.assertEqual(self.numbers(copy, "newer", "--index", "by-state"), [1])
        again = self.fails(("table", "import", copy, folder), OK, '{"customer":"ann","number":1}')
        self.assertIn(b"0 items imported, 39 already present, 1 kept because", again.stdout)
        self.assertEqual(self.paste(again.stderr), OK)
        self.assertEqual(self.items(copy), self.ITEMS)
        self.assertEqual(self.imported(copy, folder, "--overwrite"), (40, 0, 0))

    def test_different_items_with_one_key_are_an_error(self):
        first = order(1) | {"tags": {"SS": ["b", "a"]}}
        respelled = {"tags": {"SS": ["a", "b"]}} | order(1) | {"number": {"N": "1.0"}}
        path = self.folder_file("twice.json", lines_of([first, respelled, respelled | {"state": {"S": "other"}}]))
        table = self.create("twice")
        self.assertEqual(counts_in(self.ctl_json("table", "import", table, path, code=PARTIAL)), {"restored": 1, "equal": 1, "failed": 1})
        self.fails(("table", "import", table, path, "--overwrite"), PARTIAL, "line 3", "sort key of the original")
        self.assertEqual([item["state"] for item in self.items(table)], [first["state"]])

    def test_s3_takes_an_export_and_gives_one_in_amazons_layout(self):
        s3 = s3_mock.S3Mock()
        self.addCleanup(s3.close)
        aws = {"environment": {"AWS_ENDPOINT_URL_S3": s3.endpoint, "AWS_ACCESS_KEY_ID": s3_mock.ACCESS_KEY, "AWS_REGION": s3_mock.REGION,
                               "AWS_SECRET_ACCESS_KEY": s3_mock.SECRET_KEY, "AWS_SESSION_TOKEN": s3_mock.TOKEN}}
        url, folder = f"s3://{s3_mock.BUCKET}/", "in/AWSDynamoDB/01693685827463-2d8752fd/"
        parts = {f"{folder}data/{name}.json.gz": items for name, items in (("b", self.ITEMS[:30]), ("a", self.ITEMS[30:]), ("none", []))}
        for name, items in parts.items():
            s3.store(name, gzip.compress(lines_of(items)))
        s3.store(folder + "_started", b"")
        s3.store(folder + "manifest-files.json", "\n".join(
            json.dumps({"itemCount": len(items), "md5Checksum": "", "etag": "", "dataFileS3Key": name})
            for name, items in parts.items()).encode())
        table = self.create("from-aws")
        self.assertEqual(self.imported(table, url + folder + "data/a.json.gz", **aws), (10, 0, 0))
        self.assertEqual(self.imported(table, url + "in", **aws), (30, 10, 0))
        self.ctl("table", "export", table, url + "out", **aws)
        self.assertEqual(json.loads(s3.objects["out/manifest-files.json"])["dataFileS3Key"], "out/data/000001.json.gz")
        self.assertEqual(self.imported(self.create("round-trip"), url + "out", **aws), (40, 0, 0))
        self.fails(("table", "import", table, url), USAGE, "holds 2 exports", **aws)
        del s3.objects[folder + "data/b.json.gz"]
        self.fails(("table", "import", table, url + "in"), USAGE, "b.json.gz, which is missing", **aws)

    def test_files_as_people_save_them_read_alike(self):
        text = lines_of(self.ITEMS[:4])
        forms = {"plain": text, "windows": codecs.BOM_UTF8 + b"\r\n" + text.replace(b"\n", b"\r\n\r\n").rstrip(),
                 "utf-16": text.decode().encode("utf-16"),
                 "two-gzips": gzip.compress(codecs.BOM_UTF8 + text[:99]) + gzip.compress(text[99:]),
                 "scan": json.dumps({"Items": self.ITEMS[:4], "Count": 4, "ConsumedCapacity": None}, indent=4).encode(),
                 "bare": "\n".join(map(json.dumps, self.ITEMS[:4])).encode(),
                 "batch": json.dumps({"old-name": [{"PutRequest": {"Item": item}} for item in self.ITEMS[:4]]}, indent=2).encode(),
                 "array": json.dumps([{"Item": item} for item in self.ITEMS[:4]], indent=2).encode()}
        for name, content in forms.items():
            with self.subTest(name):
                self.assertEqual(self.imported(self.create(name), self.folder_file(name, content)), (4, 0, 0))
                self.assertEqual(self.items(name), self.ITEMS[:4])
        self.assertEqual(self.imported("plain", "-", stdin=gzip.compress(text)), (0, 4, 0))

    def test_an_incremental_export_changes_adds_and_deletes_items(self):
        def change(number, at, **images):
            key = {name: order(number)[name] for name in ("customer", "number")}
            return json.dumps({"Metadata": {"WriteTimestampMicros": {"N": str(at)}}, "Keys": key, **images})

        table, data = self.create("changed", map(order, range(3))), "AWSDynamoDB/data/a.json"
        lines = [change(1, 5, NewImage=order(1, "new")), change(1, 4), change(2, 5, OldImage=order(2)), change(3, 5, NewImage=order(3))]
        manifest = json.dumps({"itemCount": len(lines), "dataFileS3Key": data})
        for name, text in ((data, "\n".join(lines)), ("AWSDynamoDB/02/manifest-files.json", manifest)):
            path = os.path.join(self.folder, "incremental", name)
            os.makedirs(os.path.dirname(path))
            with open(path, "w") as file:
                file.write(text)
        report = self.ctl_json("table", "import", table, os.path.dirname(path))
        self.assertEqual((report["imported"], report["deleted"], report["superseded"]), (2, 1, 1))
        self.assertEqual(self.items(table), [order(0), order(1, "new"), order(3)])

    def test_requests_for_other_tables_stay_out_and_are_counted(self):
        batches = {"theirs": 1}, {"ours": 2}, {"theirs": 3, "ours": 4}
        text = "\n".join(json.dumps({name: [{"PutRequest": {"Item": order(number)}}] for name, number in batch.items()})
                         for batch in batches).encode()
        path = self.folder_file("batches.json", text)
        self.assertEqual(self.ctl_json("table", "import", self.create("ours"), path)["other_tables"], 2)
        self.assertIn(b"other tables: 2 skipped", self.ctl("table", "import", "ours", path))
        self.assertEqual(self.items("ours"), [order(2), order(4)])
        self.assertEqual(self.imported(self.create("neither"), path, code=PARTIAL), (0, 0, 4))
        self.fails(("table", "import", "neither", "-"), PARTIAL, "several tables", stdin=text)
        self.assertEqual(self.items("neither"), [order(1), order(3)])

    def test_a_stream_record_without_an_image_deletes_nothing(self):
        table, key = self.create("spared", [order(1)]), {name: order(1)[name] for name in ("customer", "number")}
        self.fails(("table", "import", table, "-"), PARTIAL, "DeleteRequest", stdin=json.dumps({"Keys": key}).encode())
        self.assertEqual(self.items(table), [order(1)])

    def test_a_batch_for_another_table_deletes_nothing(self):
        table, key = self.create("unnamed", [order(1)]), {name: order(1)[name] for name in ("customer", "number")}
        text = json.dumps({"other": [{"DeleteRequest": {"Key": key}}]}).encode()
        self.fails(("table", "import", table, "-"), PARTIAL, 'an item of table "other"', stdin=text)
        self.assertEqual(self.items(table), [order(1)])

    def test_a_batch_may_put_an_item_that_an_earlier_one_has_deleted(self):
        key = {name: order(1)[name] for name in ("customer", "number")}
        requests = {"PutRequest": {"Item": order(1)}}, {"DeleteRequest": {"Key": key}}, {"PutRequest": {"Item": order(1, "new")}}
        text = "\n".join(json.dumps({"again": [request]}) for request in requests).encode()
        self.assertEqual(self.imported(self.create("again"), "-", stdin=text), (2, 0, 0))
        self.assertEqual(self.items("again"), [order(1, "new")])

    def test_an_unfinished_segment_after_a_finished_one_is_noticed(self):
        text = json.dumps({"Items": [order(1)]}) + "\n" + json.dumps({"Items": [order(2)], "NextToken": "more"})
        ended = self.node.ctl("table", "import", self.create("segments"), self.folder_file("segments.json", text.encode()))
        self.assertIn(b"further pages", ended.stderr)

    def test_an_export_in_ion_is_named(self):
        self.fails(("table", "import", self.create("ion"), "-"), PARTIAL, "DYNAMODB_JSON", stdin=b'$ion_1_0 {Item:{customer:"ann"}}\n')

    def test_a_wrong_encoding_is_named(self):
        path = self.folder_file("ansi.json", lines_of([order(2)]).decode().encode("cp1252"))
        self.fails(("table", "import", self.create("ansi"), path), PARTIAL, "not UTF-8", "iconv")

    def test_a_bad_line_is_named_and_the_others_are_imported(self):
        bad = (b'{"Item":{"customer"\n', b'{"customer":"ann"}\n', lines_of([{"customer": {"S": "ann"}}]),
               lines_of([order(3) | {"total": {"N": "many"}}]))
        path = self.folder_file("bad.json", lines_of([order(1)]) + b"".join(bad) + lines_of([order(2)]))
        ended = self.fails(("table", "import", self.create("bad-lines"), path), PARTIAL)
        self.assertEqual(sorted(re.findall(rf"{re.escape(path)}, line (\d)", ended.stderr.decode())), ["2", "3", "4", "5"])
        self.assertEqual(self.items("bad-lines"), [order(1), order(2)])
        self.fails(("table", "import", "bad-lines", path + ".missing"), FAILED, "cannot open")

    def test_a_truncated_file_stops_the_import_and_the_printed_command_continues(self):
        whole = gzip.compress(lines_of(self.ITEMS), compresslevel=0)
        path, table = self.folder_file("cut.json.gz", whole[:len(whole) // 2]), self.create("continued")
        ended = self.fails(("table", "import", table, path), PARTIAL, "truncated", "--continue-from 1:")
        self.folder_file("cut.json.gz", whole)
        self.assertEqual(self.paste(ended.stderr), OK)
        self.assertEqual(self.items(table), self.ITEMS)


class RestoreTest(TableCase):
    def backup(self):
        folder = os.path.join(self.folder, self.key())
        self.ctl("backup", "create", folder)
        return folder

    def assert_holds(self, table, items, **options):
        self.assertEqual(self.items(table, **options), items)
        self.assertEqual(sorted(self.numbers(table, "--index", "by-state", **options)), [int(item["number"]["N"]) for item in items])

    def test_another_cluster_gets_the_tables_under_new_ids_and_the_access_keys(self):
        items = list(map(order, range(20)))
        self.ctl("bucket", "create", "worldwide", "n=3")
        self.create("gone", items[:2])
        call(self.node, "DeleteTable", TableName="gone")
        self.create("kept", items)
        self.create("eventual", items, Tags=[{"Key": "eddy:bucket", "Value": "worldwide"}])
        key = self.ctl_json("user", "key", "add", "default")
        folder = self.backup()
        with Cluster(1) as cluster:
            there = {"node": cluster.nodes[0].address}
            self.fails(("backup", "restore", folder, "--table", "eventual", "--keep-settings"), REFUSED, "lacks its bucket", **there)
            for _ in range(2):
                self.ctl("backup", "restore", folder, **there)
                self.assert_holds("kept", items, **there)
                self.assert_holds("eventual", items, **there)
            self.assertNotIn(b"gone", self.ctl("table", "list", **there))
            self.assertEqual(self.ctl_json("table", "show", "eventual", **there)["EddyConsistency"], "eventual")
            self.assertEqual(self.ctl_json("user", "key", "list", **there)["keys"], [{"id": key["id"], "user": "default"}])
            right, wrong = (dynamodb_support.client(cluster.nodes[0], key["id"], secret) for secret in (key["secret"], "wrong"))
            self.assertIn("kept", right.list_tables()["TableNames"])
            self.assertEqual(dynamodb_support.error_of(wrong.list_tables)["Error"]["Code"], "InvalidSignatureException")

    def test_newer_items_stay_and_a_copy_has_the_old_ones(self):
        table = self.create("live", map(order, range(4)))
        folder = self.backup()
        call(self.node, "PutItem", TableName=table, Item=order(1, "newer"))
        call(self.node, "DeleteItem", TableName=table, Key={name: order(2)[name] for name in ("customer", "number")})
        self.ctl("backup", "restore", folder, "--table", table)
        self.assert_holds(table, [order(0), order(1, "newer"), order(3)])
        self.ctl("backup", "restore", folder, "--table", table, "--as", "earlier")
        self.assert_holds("earlier", list(map(order, range(4))))
        again = self.run_ctl("backup", "restore", folder, "--table", table, "--as", "earlier")
        self.assertEqual(again.returncode, USAGE, again)
        self.assertIn(b"table earlier has items", again.stderr)
        self.fails(("backup", "restore", folder, "--table", table, "--as", "a b"), USAGE, "3 to 255 letters")
        self.fails(("backup", "restore", folder, "--table", "unknown"), USAGE, "no table 'unknown'", "live")

    def test_every_item_is_accounted_for_and_the_proposed_commands_bring_it_back(self):
        items = list(map(order, range(4)))
        self.ctl("bucket", "create", "everywhere", "n=3")
        tables = self.create("counted", items), self.create("counted-global", items, Tags=[{"Key": "eddy:bucket", "Value": "everywhere"}])
        folder = self.backup()
        for table in tables:
            for item in (order(0), order(1, "newer")):
                call(self.node, "PutItem", TableName=table, Item=item)
            call(self.node, "DeleteItem", TableName=table, Key={name: order(3)[name] for name in ("customer", "number")})
            report = self.ctl_json("backup", "restore", folder, "--table", table)
            self.assertEqual((report["items"], counts_in(report)), (2, {"equal": 2, "newer": 1, "deleted": 1}))
            self.assertEqual(report["outcomes"]["deleted"]["examples"], [f"'ann', 3 in table {table}"])
            self.assertEqual(self.type(report["outcomes"]["deleted"]["command"]), OK)
            self.assert_holds(table, [order(0), order(1, "newer"), order(2), order(3)])
            self.assertEqual(self.type(report["outcomes"]["newer"]["command"]), OK)
            self.assert_holds(table, items)
            call(self.node, "DeleteTable", TableName=table)

    def test_a_later_backup_updates_the_restored_items_that_no_client_has_changed(self):
        def delete(table, number):
            call(self.node, "DeleteItem", TableName=table, Key={name: order(number)[name] for name in ("customer", "number")})

        table = self.create("followed", list(map(order, range(4))))
        first = ("backup", "restore", self.backup(), "--table", table, "--as", "follower", "--yes")
        self.ctl(*first)
        for number in (0, 1):
            call(self.node, "PutItem", TableName=table, Item=order(number, "newer"))
        delete(table, 2)
        call(self.node, "PutItem", TableName="follower", Item=order(1, "own"))
        delete("follower", 3)
        self.ctl("backup", "restore", self.backup(), *first[3:])
        self.assertEqual(self.items("follower"), [order(0, "newer"), order(1, "own")])
        self.ctl(*first)
        self.assertEqual(self.items("follower"), [order(0, "newer"), order(1, "own")])

    def test_a_copy_has_ttl_off_and_a_missing_index_is_reported(self):
        table = self.create("expiring", [order(1)])
        call(self.node, "UpdateTimeToLive", TableName=table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
        words = ("backup", "restore", self.backup(), "--table", table)
        self.fails((*words, "--as", "lasting"), OK, "Table lasting has TTL off")
        _, described = dynamodb_support.post(self.node.address, "DescribeTimeToLive", {"TableName": "lasting"})
        self.assertEqual(described["TimeToLiveDescription"]["TimeToLiveStatus"], "DISABLED")
        call(self.node, "UpdateTable", TableName=table, GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-state"}}])
        self.fails(words, OK, "lacks the backup's index by-state")

    def test_a_table_that_was_created_again_keeps_its_own_items(self):
        table = self.create("again", map(order, range(3)))
        folder = self.backup()
        call(self.node, "DeleteTable", TableName=table)
        self.create(table, [order(1, "newer")])
        self.ctl("backup", "restore", folder, "--table", table)
        self.assert_holds(table, [order(0), order(1, "newer"), order(2)])
        self.assertEqual(self.ctl_json("table", "get", table, "ann", "1")["state"], "newer")

    def test_a_table_with_other_keys_is_refused_with_a_command_that_works(self):
        table = self.create("rekeyed", [order(1)])
        folder = self.backup()
        call(self.node, "DeleteTable", TableName=table)
        self.create(table, sort_type="S")
        self.fails(("backup", "restore", folder), PARTIAL, "other keys")
        self.assertEqual(self.paste(self.fails(("backup", "restore", folder, "--table", table), REFUSED, "other keys").stderr), OK)
        self.assertEqual((self.items(table), self.items("rekeyed-restored")), ([], [order(1)]))

    def test_an_interrupted_restore_continues_in_the_same_table(self):
        items = list(map(order, range(60)))
        table = self.create("slow", items)
        words = ["backup", "restore", self.backup(), "--table", table, "--as", "resumed", "--node", self.node.address]
        with subprocess.Popen([EDDYCTL, *words, "--rate", "2", "--json"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
            wait_until(lambda: any(task.get("done") for task in self.ctl_json("tasks")["tasks"] if task["kind"] == "restore"), "an item")
            process.send_signal(signal.SIGINT)
            report = json.loads(process.communicate(timeout=60)[0])
        self.assertEqual(self.ctl_json("table", "show", "resumed")["TableStatus"], "CREATING")
        self.assertIn(b"has stopped unfinished", self.ctl("table", "show", "resumed").replace(b"\n", b" "))
        self.ctl(*words, "--continue-from", report["continue_from"], node=False)
        self.assert_holds("resumed", items)


class RiskTest(TableCase):
    def test_a_change_of_the_parent_bucket_counts_the_items_at_stake(self):
        self.ctl("bucket", "create", "shop", "consistency=linearizable", "n=5")
        self.create("stocked", map(order, range(10)), Tags=[{"Key": "eddy:bucket", "Value": "shop"}])
        ended = self.run_ctl("bucket", "set", "shop", "n=3")
        self.assertNotEqual(ended.returncode, OK, ended)
        self.assertIn(b"Bucket 'shop' holds 10 keys", ended.stdout + ended.stderr)


class BackfillTest(TableCase):
    def test_a_backfill_that_waits_for_a_member_is_shown_and_a_forced_layout_rebuilds_indexes(self):
        with Cluster(3) as cluster:
            first, second, third = cluster.nodes
            there = {"node": first.address}
            table = self.create("orders", map(order, range(10)), node=first)
            third.kill()
            self.fails(("table", "reindex", table, "--wait", "--timeout", "1s"), UNAVAILABLE, "waits for n3", **there)
            self.assertRegex(self.run_ctl("tasks", **there).stdout, rb"backfill .* waiting for n3 to build index by-state of table orders")
            self.assertRegex(self.run_ctl("doctor", **there).stdout, rb"warning +tables +the backfill of index by-state .* waits for n3")
            third.restart()
            self.ctl("tasks", "wait", "backfill", **there)
            self.assertNotIn(b"backfill", self.ctl("table", "show", table, **there))

            self.ctl("repair", "--all", "--wait", **there)
            second.kill()
            third.kill()
            wait_until(lambda: self.run_ctl("members", "--json", **there).stdout.count(b'"reachable":true') == 1, "n1 to miss the others")
            self.fails(("cluster", "force-layout", "--lost", "n2,n3", "--yes", "--wait"), OK, "the nodes rebuild them", **there)
            self.ctl("cluster", "accept-loss", "--all", "--yes", **there)
            self.ctl("tasks", "wait", "backfill", **there)
            self.assertEqual(sorted(self.numbers(table, "--index", "by-state", **there)), list(range(10)))


if __name__ == "__main__":
    unittest.main(verbosity=2)

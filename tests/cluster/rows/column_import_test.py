"""Imports of a table's rows, as cqlsh writes them and as people save them."""

import itertools
import json
import os
import unittest

import harness
import rows_support  # noqa: F401

from eddy_client import Client

COLUMNS = ("--key-columns", "user", "--sort-columns", "sent:time,id:int")
DUMP = ('user,sent,id,text\nann,2027-01-05 09:00:00.000+0000,10,"a, \\"b\\"\nc"\n'
        'ann,2027-01-05 09:00:00.000+0000,9,ü\\\\\nann,2027-01-05 08:00:00.000+0000,-1,\n')
ROWS = [("2027-01-05T08:00:00.000Z\t-9223372036854775807", {}), ("2027-01-05T09:00:00.000Z\t00000000000000000009", {"text": "ü\\"}),
        ("2027-01-05T09:00:00.000Z\t00000000000000000010", {"text": 'a, "b"\nc'})]
SPREADSHEET = ('Inbox, "January\r\n\r\nUser; SENT ;Id;Text\r\nann;2027-01-05T10:00+01:00;10;"a, ""b""\nc"\r\n;;;\r\n\r\n'
               'ann;2027/1/5 9:00;9;ü\\\r\nann;1799136000000;-1;\r\n')
OBJECTS = [{"user": "ann", "Sent": "2027-01-05 09:00:00.000Z", "id": 10, "text": 'a, "b"\nc'},
           {"user": "ann", "sent": "2027-01-05 09:00Z", "id": 9, "text": "ü\\"},
           {"user": "ann", "sent": "2027-01-05 08:00", "id": -1, "text": None}]
BUCKETS = (f"bucket{number}" for number in itertools.count())


class ColumnImportTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(1))
        cls.client = cls.enterClassContext(Client(cls.cluster.nodes[0].address))

    def imported(self, name, content, *options):
        path, bucket = os.path.join(self.cluster.folder, name), next(BUCKETS)
        with open(path, "wb") as file:
            file.write(content)
        ended = self.cluster.nodes[0].ctl("import", path, "--bucket", bucket, *options)
        rows = [(row.sort.decode(), json.loads(row.value)) for row in self.client.rows(bucket, "ann")]
        return ended.returncode, ended.stderr.decode(), rows

    def test_both_layers_of_escapes_from_cqlsh_are_undone(self):
        dump = "user,id,text\n" + r"ann,1,a\\nb\\tc\\xa0d\\x00 C:\\\\new D:\new"
        code, _, rows = self.imported("escapes.csv", dump.encode(), "--key-columns", "user", "--sort-columns", "id")
        self.assertEqual((code, rows), (harness.OK, [("1", {"text": "a\nb\tc\xa0d\0 C:\\new D:\\new"})]))

    def test_an_import_continues_from_the_line_that_an_error_names(self):
        dump, columns = b"user,id\n\nann,1\nann,2\n", ("--key-columns", "user", "--sort-columns", "id")
        self.assertEqual(self.imported("rest.csv", dump, *columns, "--continue-from", "4")[2], [("2", {})])
        code, error, _ = self.imported("rest.csv", dump, *columns, "--errors", os.path.join(self.cluster.folder, "failed"))
        self.assertEqual((code, "each error names its line" in error), (harness.USAGE, True))

    def test_every_way_to_save_the_table_gives_the_same_rows(self):
        for name, content in (("dump.csv", DUMP.encode()), ("tabs.CSV", DUMP.replace(",", "\t").replace("a\t", "a,").encode("utf-16")),
                              ("sheet.csv", SPREADSHEET.encode("utf-8-sig")), ("list.json", json.dumps(OBJECTS, indent=1).encode()),
                              ("lines.json", "\n\n".join(map(json.dumps, OBJECTS)).encode())):
            with self.subTest(name):
                code, _, rows = self.imported(name, content, *COLUMNS)
                self.assertEqual((code, rows), (0, ROWS))

    def test_an_error_names_the_cause(self):
        for cause, content, *options in (("WITH HEADER=true", DUMP.partition("\n")[2], *COLUMNS), ("needs --key-columns", DUMP),
                                         ("line 2: the column sent is '05.01.2027", DUMP.replace("2027-01-05", "05.01.2027"), *COLUMNS),
                                         ("line 6: it has 2 fields", DUMP + "ann,x\n", *COLUMNS),
                                         ("never closed", DUMP + 'ann,"x\n', *COLUMNS),
                                         ("an earlier row has the same key", DUMP, "--key-columns", "user"),
                                         ("the types are", DUMP, "--key-columns", "user", "--sort-columns", "id:number")):
            with self.subTest(cause):
                code, said, _ = self.imported("wrong.csv", content.encode(), *options)
                self.assertIn(cause, said)
                self.assertNotEqual(code, 0)


if __name__ == "__main__":
    unittest.main()

"""Each lint rule notices what it is for, in a small tree of its own, and is quiet where nothing is wrong."""

import tempfile
import unittest
from pathlib import Path

import doc_links_test
import format_test
import include_table_test
import source_rules_test

ARCHITECTURE = """# Architecture

| part | holds | may include | from outside | pure |
|---|---|---|---|---|
| `base/` | values | | `fmt/` | yes |
| `core/` | decisions | `base/` | | yes |
| `core/disk_` | a disk | `base/` `core/` | `POSIX` `rocksdb/` | |
| `shell/` | sockets | `base/` `core/` | `uv.h` | |
| `tests/` | promises | everything | | |

Text after the table, with `core/core.h`.
"""

HEADER = "// What it is.\n#pragma once\n\n"

GOOD = {
    ".clang-format": (Path(__file__).resolve().parents[2] / ".clang-format").read_text(encoding="utf-8"),
    "docs/internals/architecture.md": ARCHITECTURE,
    "README.md": "[pages](docs/internals/architecture.md#architecture)\n",
    "CMakeLists.txt": "foreach(folder base core shell tests)\nendforeach()\n",
    "base/CMakeLists.txt": "eddy_library(eddy_base SOURCES base.cc LINKS fmt::fmt)\n",
    "base/base.h": HEADER + "#include <string>\n\nint F();\n",
    "base/base.cc": '#include "base/base.h"\n\n#include <fmt/core.h>\n\nint F() { return 1; }  // throw; sleep(1)\n',
    "core/CMakeLists.txt": "eddy_library(eddy_core SOURCES core.cc LINKS eddy_base)\n"
                           "eddy_library(eddy_core_disk SOURCES disk_file.cc LINKS eddy_core)\n",
    "core/core.h": HEADER + '#include "base/base.h"\n\nclass C {};\n',
    "core/core.cc": '#include "core/core.h"\n\n#include <unordered_map>\n\n'
                    "std::unordered_map<int, int> m;  // lookup only\n",
    "core/disk_file.cc": '#include <unistd.h>\n\n#include <mutex>\n\n#include <rocksdb/db.h>\n\n'
                         '#include "core/core.h"\n',
    "shell/CMakeLists.txt": "eddy_library(eddy_shell SOURCES shell.cc LINKS eddy_core eddy_base)\n",
    "shell/shell.cc": '#include <uv.h>\n\n#include <thread>\n\n#include "core/core.h"\n',
    "tests/CMakeLists.txt": "eddy_test(core_test SOURCES core_test.cc LINKS eddy_core_disk)\n"
                            "eddy_python_test(cluster SCRIPT cluster_test.py)\n",
    "tests/core_test.cc": '#include "core/core.h"\n\n#include <gtest/gtest.h>\n\nvoid T() { throw 1; }\n',
    "tests/cluster_test.py": "time.sleep(0.01)  # poll\n",
}


class Rules(unittest.TestCase):
    def findings(self, rules, changes):
        with tempfile.TemporaryDirectory() as folder:
            root = Path(folder)
            for path, text in {**GOOD, **changes}.items():
                (root / path).parent.mkdir(parents=True, exist_ok=True)
                (root / path).write_text(text, encoding="utf-8")
            return list(rules.findings(root))

    def fires(self, rules, path, text, message):
        """With this one file changed there is one finding: it names the file and says `message`."""
        found = self.findings(rules, {path: text})
        self.assertEqual(len(found), 1, found)
        self.assertIn(path, found[0])
        self.assertIn(message, found[0])

    def test_a_good_tree_has_no_findings(self):
        for rules in (include_table_test, source_rules_test, doc_links_test):
            self.assertEqual(self.findings(rules, {}), [])

    def test_an_include_that_no_row_grants(self):
        self.fires(include_table_test, "core/core.h", HEADER + '#include "shell/shell.h"\n', "does not exist")
        self.fires(include_table_test, "base/base.h", HEADER + '#include "core/core.h"\n', "may not include core/")
        self.fires(include_table_test, "shell/shell.cc", '#include "core/disk_file.cc"\n', "may not include core/disk_")
        self.fires(include_table_test, "core/core.h", HEADER + '#include "core.h"\n', "start at the root")
        self.fires(include_table_test, "core/core.h", HEADER + "#include <uv.h>\n", "<uv.h>")
        self.fires(include_table_test, "core/core.h", HEADER + "#include <sys/socket.h>\n", "<sys/socket.h>")
        self.fires(include_table_test, "shell/shell.cc", "#include <rocksdb/db.h>\n", "<rocksdb/db.h>")
        self.fires(include_table_test, "tools.cc", "", "no part of the table")

    def test_the_dynamo_cannot_reach_a_feature(self):
        page = "docs/internals/architecture.md"
        table = include_table_test.IncludeTable(Path(__file__).resolve().parents[2])
        feature = table.part_of("node/features/log/log_path.h")
        for folder in ("routing", "quorum", "hinted_handoff", "anti_entropy", "tombstones", "background", "health", "cluster"):
            reached = [table.part_of(f"node/{folder}/a.h")]
            for part in reached:
                reached += [table.parts[name] for name in part.may_include if table.parts[name] not in reached]
            self.assertNotIn(feature, reached, f"{page} lets node/{folder}/ include a feature")

    def test_an_include_against_the_order_of_the_server(self):
        page = (ARCHITECTURE.replace("| `tests/` |", "| `server/` | the daemon | | | |\n| `tests/` |")
                + "\nA folder of `server/` includes only those before it: `low/` `middle/`\n`high/`. Then `other/`.\n")
        headers = {f"server/{folder}a.h": HEADER for folder in ("low/", "middle/", "high/", "high/inner/", "")}

        def findings(folder, included):
            including = {f"server/{folder}b.h": HEADER + f'#include "server/{included}a.h"\n'}
            return self.findings(include_table_test, {"docs/internals/architecture.md": page, **headers, **including})
        for folder, included in (("high/", "low/"), ("low/", "low/"), ("high/", "high/inner/"), ("", "high/inner/")):
            self.assertEqual(findings(folder, included), [])
        for folder, included, message in (("low/", "middle/", "server/low/ may not include server/middle/,"),
                                          ("low/inner/", "high/inner/", "server/low/ may not include server/high/,"),
                                          ("high/", "", "server/high/ may not include server/,"),
                                          ("other/", "low/", "server/other/ has no place")):
            found = findings(folder, included)
            self.assertEqual(len(found), 1, found)
            self.assertIn(message, found[0])

    def test_a_folder_with_too_many_files(self):
        def findings(folder, files):
            return self.findings(source_rules_test, {f"{folder}/{number}.txt": "" for number in range(files)})
        self.assertEqual(findings("base", 37), [])
        self.assertEqual(findings("base/data", 41), [])
        self.assertEqual([found.split(",")[0] for found in findings("base", 38)], ["base/: 41 files"])

    def test_a_link_that_no_row_grants(self):
        self.fires(include_table_test, "base/CMakeLists.txt",
                   "eddy_library(eddy_base SOURCES base.cc LINKS eddy_core)\n", "may not link eddy_core")
        self.fires(include_table_test, "shell/CMakeLists.txt",
                   "eddy_library(eddy_shell SOURCES shell.cc\n  LINKS eddy_core_disk)\n", "may not link eddy_core_disk")

    def test_a_table_that_names_no_part(self):
        self.fires(include_table_test, "docs/internals/architecture.md",
                   ARCHITECTURE.replace("sockets | `base/`", "sockets | `bass/` `base/`"), "is no part")

    def test_impure_code_in_a_pure_part(self):
        def core(line):
            return '#include "core/core.h"\n\n' + line + "\n"
        for line in ("#include <thread>", "#include <mutex>", "#include <atomic>", "#include <random>",
                     "#include <fstream>"):
            self.fires(source_rules_test, "core/core.cc", core(line), "in a pure part")
        self.fires(source_rules_test, "core/core.cc", core("int t = steady_clock::now();"), "reads a clock")
        self.fires(source_rules_test, "core/core.cc", core("int x = rand();"), "draws numbers")
        self.fires(source_rules_test, "core/core.cc", core('const char* p = getenv("X");'), "operating system")
        self.fires(source_rules_test, "core/core.cc", core("std::shared_ptr<int> p;"), "shares ownership")
        self.fires(source_rules_test, "core/core.cc", core("std::unordered_set<int> s;"), "unordered")

    def test_rules_for_headers(self):
        self.fires(source_rules_test, "core/core.h", "#pragma once\n", "paragraph")
        self.fires(source_rules_test, "core/core.h", "// What it is.\nint F();\n#pragma once\n", "#pragma once")
        self.fires(source_rules_test, "core/core.cc", '#include <map>\n\n#include "core/core.h"\n', "before all other")

    def test_rules_for_every_source(self):
        self.fires(source_rules_test, "shell/shell.cc", "void F() { throw 1; }\n", "throws")
        self.fires(source_rules_test, "shell/shell.cc", "thread_local int x;\n", "hides state")
        self.fires(source_rules_test, "shell/shell.cc", "using namespace std;\n", "opens a namespace")
        self.fires(source_rules_test, "shell/shell.cc", "void F() { assert(true); }\n", "CHECK stays")
        self.fires(source_rules_test, "shell/shell.cc", "// " + "x" * 98 + "\n", "101 columns")

    def test_a_second_coroutine_type_in_the_server(self):
        for line in ("void await_suspend(Handle waiter);\n", "struct promise_type {};\n", "using promise_type = P;\n"):
            self.fires(source_rules_test, "server/resp/task.h", HEADER + line, "use those of server/runtime/task.h")
            for path in ("server/runtime/task.h", "client/client.h"):
                self.assertEqual(self.findings(source_rules_test, {path: HEADER + line}), [])

    def test_a_part_of_the_memory_limit_outside_the_plan(self):
        def count(path, line):
            return sum("memory_plan.h" in finding for finding in self.findings(source_rules_test, {path: HEADER + line}))
        for line in ("auto bytes = *config_.memory_limit_bytes;\n", "auto bytes = plan_.limit / 8;\n"):
            self.assertEqual((count("server/shard/shard.h", line), count("server/config/plan.h", line)), (1, 0))

    def test_a_run_that_depends_on_the_size_of_its_seed(self):
        def count(path, condition):
            found = self.findings(source_rules_test, {path: HEADER + f"bool b = {condition};\n"})
            return sum("size of a seed" in finding for finding in found)
        for condition in ("options.seed > 3'000", "plan->seed >= kFirst", "plan().seed <= last", "seed_ < 10",
                          "kFirst <= setting_.plan->seed", "10 > plan().seed", "plan.seed <\n    kFirst"):
            self.assertEqual(count("tests/simulator/node/sim_node.h", condition), 1, condition)
            self.assertEqual(count("tests/simulator/tests/seeds.h", condition), 0, condition)
        for condition in ("plan.seed % 7 < 4", "2 < plan->seed % 7", "plan->seed << 16", "seed >> 1 == other"):
            self.assertEqual(count("tests/simulator/node/sim_node.h", condition), 0, condition)

    def test_a_test_that_sleeps(self):
        self.fires(source_rules_test, "tests/core_test.cc", "void T() { usleep(100); }\n", "does not sleep")
        self.fires(source_rules_test, "tests/cluster_test.py", "time.sleep(1)\n", "does not sleep")

    def test_a_source_that_nothing_builds(self):
        self.fires(source_rules_test, "core/forgotten.cc", "", "does not build it")
        self.fires(source_rules_test, "tests/forgotten_test.py", "", "does not build it")
        self.fires(source_rules_test, "later/CMakeLists.txt", "", "does not build it")

    def test_a_source_that_is_not_formatted(self):
        self.assertEqual(self.findings(format_test, {}), [])
        found = self.findings(format_test, {"core/core.h": HEADER + "int   f( );\n"})
        self.assertEqual(len(found), 1)
        self.assertIn("core/core.h", found[0])

    def test_a_page_that_leads_nowhere(self):
        self.fires(doc_links_test, "README.md", "[x](docs/NOWHERE.md)\n", "leads nowhere")
        self.fires(doc_links_test, "README.md", "[x](docs/internals/architecture.md#nothing)\n", "has no heading")
        self.fires(doc_links_test, "README.md", "see `core/gone.h`\n", "does not exist")
        fenced = "```\n[x](not/a/link)\n```\n[y](https://a.b)\n"
        self.assertEqual(self.findings(doc_links_test, {"README.md": fenced}), [])


if __name__ == "__main__":
    unittest.main()

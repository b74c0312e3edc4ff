"""Each linter, with this repository's configuration, reports a fault in a new file and accepts the same fault in an exempt one."""

import contextlib
import io
import json
import shutil
import tempfile
import unittest
from pathlib import Path

import headers_test
import linters_test
import new_files

ROOT = Path(__file__).resolve().parents[2]
CONFIGURATIONS = [".clang-tidy", ".eslintrc.json", ".flake8", ".mypy.ini"]
EXEMPT_FILES_MAX = 1461

GOOGLE_TEST = """#include <gtest/gtest.h>

namespace {

class CounterTest : public testing::TestWithParam<int> {
 protected:
  void SetUp() override { count_ = 1; }
  static void SetUpTestSuite() {}
  int count_ = 0;
};

TEST(Counter, Starts) { EXPECT_EQ(1, 1); }
TEST_F(CounterTest, IsSetUp) { ASSERT_TRUE(count_ == 1) << "count"; }
TEST_P(CounterTest, Adds) { EXPECT_GT(count_ + GetParam(), 1); }
INSTANTIATE_TEST_SUITE_P(Small, CounterTest, testing::Values(1, 2));
TEST(CounterDeathTest, Aborts) { EXPECT_DEATH(std::abort(), ""); }

}  // namespace
"""


class Headers(unittest.TestCase):
    def test_a_precompiled_header_hides_no_missing_include(self):
        files = {f"user{i}.h": '#include "id.h"\nId Next();\n' for i in range(3)}
        files |= {"id.h": "#pragma once\n#include <stddef.h>\nstruct Id {};\n", "alone.h": "Id Next();\n",
                  "partly.h": '#include "id.h"\nName NameOf(Id);\n'}
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path, text in files.items():
            (root / path).write_text(text, encoding="utf-8")
        self.assertIn("partly.h", headers_test.group_by_base(headers_test.reached_by_each(root, files))["id.h"])
        self.assertCountEqual([text.partition(":")[0] for text in headers_test.check_headers(root, [])], ["alone.h", "partly.h"])


class Linters(unittest.TestCase):
    def findings(self, linter, files, exempt=(), units=None):
        units = units or {"all_hot": [path for path in files if path.endswith(".cc")]}
        units = {f"build/units/{name}.cc": "".join(f'#include "{path}"\n' for path in paths) for name, paths in units.items()}
        with tempfile.TemporaryDirectory() as folder:
            root = Path(folder)
            for name in CONFIGURATIONS:
                shutil.copy(ROOT / name, root)
            database = [{"command": f"g++ -I{root} -DANSWER=42 -Wno-restrict -c {unit}", "file": str(root / unit)} for unit in units]
            others = {new_files.EXEMPT_LIST: "\n".join(exempt), "build/compile_commands.json": json.dumps(database), **units}
            for path, text in {**files, **others}.items():
                (root / path).parent.mkdir(parents=True, exist_ok=True)
                (root / path).write_text(text, encoding="utf-8")
            return "\n".join(linters_test.LINTERS[linter](root, root / "build"))

    def fires(self, linter, path, good, bad, message, beside=None):
        beside = beside or {}
        self.assertEqual(self.findings(linter, {path: good, **beside}), "")
        self.assertRegex(self.findings(linter, {path: bad, **beside}), f"(?m){path}:.*{message}")
        self.assertEqual(self.findings(linter, {path: bad, **beside}, exempt=[path]), "")

    def test_clang_tidy_checks_a_source(self):
        self.fires("clang_tidy", "tests/a_test.cc", "int Answer() { return ANSWER; }\n", "int* Nothing() { return 0; }\n",
                   "modernize-use-nullptr")

    def test_clang_tidy_checks_a_header_that_no_new_source_includes(self):
        self.fires("clang_tidy", "a/b/c.h", "#pragma once\nusing Id = int;\n", "#pragma once\ntypedef int Id;\n", "modernize-use-using")

    def test_clang_tidy_reports_the_new_headers_of_a_source_and_not_the_exempt_ones(self):
        files = {"a/b/new.h": "typedef int New;\n", "a/old.h": "typedef int Old;\n",
                 "a/a.cc": '#include "a/b/new.h"\n#include "a/old.h"\n'}
        found = self.findings("clang_tidy", files, exempt=["a/old.h"])
        self.assertIn("a/b/new.h:1", found)
        self.assertNotIn("old.h", found)

    def test_clang_tidy_checks_a_header_that_is_included_through_an_exempt_one(self):
        files = {"a/new.h": "typedef int New;\n", "a/old.h": '#include "a/new.h"\n', "a/a.cc": '#include "a/old.h"\n'}
        self.assertIn("a/new.h:1", self.findings("clang_tidy", files, exempt=["a/old.h"]))

    def test_clang_tidy_checks_every_header_without_a_new_source(self):
        found = self.findings("clang_tidy", {"a/a.h": "typedef int First;\n", "b/b.h": "typedef int Second;\n"})
        self.assertIn("a/a.h:1", found)
        self.assertIn("b/b.h:1", found)

    def test_clang_tidy_checks_every_source_of_a_unit(self):
        found = self.findings("clang_tidy", {"a/a.cc": "typedef int First;\n", "a/b.cc": "typedef int Second;\n"})
        self.assertIn("a/a.cc:1", found)
        self.assertIn("a/b.cc:1", found)

    def findings_in_a_batch(self, first, second):
        units = {f"{name}_o2": [path] for name, path in zip(linters_test.BATCHES[0], ("a/a.cc", "b/b.cc"))}
        return self.findings("clang_tidy", {"a/a.cc": first, "b/b.cc": second}, units=units)

    def test_clang_tidy_checks_every_library_of_a_batch(self):
        self.assertIn("a/a.cc:1", self.findings_in_a_batch("typedef int First;\n", "using Second = int;\n"))
        self.assertIn("b/b.cc:1", self.findings_in_a_batch("using First = int;\n", "typedef int Second;\n"))

    def test_clang_tidy_lets_the_libraries_of_a_batch_use_the_same_private_name(self):
        private = "namespace {\nstruct Row {};\n}\n"
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            self.assertEqual(self.findings_in_a_batch(private, private), "")
        self.assertIn("redefinition of 'Row'", printed.getvalue())
        self.assertIn("b/b.cc:4", self.findings_in_a_batch(private, private + "typedef int Second;\n"))

    def test_clang_tidy_reports_a_file_that_does_not_compile(self):
        self.assertIn("missing.h", self.findings("clang_tidy", {"a.cc": '#include "missing.h"\n'}))

    def test_clang_tidy_accepts_google_test(self):
        self.assertEqual(self.findings("clang_tidy", {"tests/a_test.cc": GOOGLE_TEST}), "")

    def test_flake8(self):
        self.fires("flake8", "tests/a_test.py", f"TEXT = '{'x' * 125}'\n", "import os\n", "F401")

    def test_mypy(self):
        self.fires("mypy", "tools/a.py", "def one() -> int:\n    return 1\n", "def one():\n    return 1\n", "no-untyped-def")

    def test_mypy_checks_every_file_of_a_folder_and_modules_of_the_same_name(self):
        paths = ["tools/a.py", "tools/b.py", "other/a.py", "tools/first", "tools/second"]
        found = self.findings("mypy", dict.fromkeys(paths, "#!/usr/bin/python3\ndef one():\n    return 1\n"))
        for path in paths:
            self.assertRegex(found, f"{path}:2:.*no-untyped-def")

    def test_mypy_leaves_out_tests_and_the_exempt_modules_that_new_code_calls(self):
        untyped = "def one():\n    return 1\n"
        files = {"tests/helper.py": untyped, "tools/old.py": untyped, "tools/new.py": "import old\n\nold.one()\n"}
        self.assertEqual(self.findings("mypy", files, exempt=["tools/old.py"]), "")

    def test_shellcheck_finds_a_script_by_its_first_line(self):
        self.fires("shellcheck", "tools/run", '#!/usr/bin/env bash\nls "$1"\n', "#!/usr/bin/env bash\nls $1\n", "SC2086")

    def test_eslint(self):
        modern = "export class A { #b = 1n; c() { return this.#b?.d ?? process.pid; } }\nawait fetch('/');\n"
        self.fires("eslint", "tests/a.mjs", modern, "missing();\n", "no-undef")

    def test_eslint_lets_the_scripts_of_the_web_console_share_their_globals(self):
        self.fires("eslint", "server/api/http/page/a.js", "function show() { return other(); }\n", "function show() { let unused; }\n",
                   "no-unused-vars")

    def fires_in_go(self, linter, good, bad, message):
        self.fires(linter, "a/a.go", f"package a\n\n{good}\n", f"package a\n\n{bad}\n", message, {"a/go.mod": "module a\n\ngo 1.27\n"})

    def test_gofmt(self):
        self.fires_in_go("gofmt", "const One = 1", "const One=1", "gofmt -w")

    def test_go_vet(self):
        self.fires_in_go("go_vet", "func Clear(n *int) { *n = 0 }", "func Clear(n int) { n = n }", "self-assignment")

    def test_staticcheck(self):
        self.fires_in_go("staticcheck", "func Used() {}", "func unused() {}", "U1000")

    def test_checkstyle(self):
        self.fires("checkstyle", "a/A.java", "record A(int one) {}\n", "import java.util.List;\n\nclass A {}\n", "UnusedImports")

    def test_javac(self):
        self.fires("javac", "a/A.java", "class A { java.util.List<A> all; }\n", "class A { java.util.List all; }\n", "rawtypes")


class Exemption(unittest.TestCase):
    def test_a_moved_file_stays_exempt(self):
        self.assertEqual(new_files.without_exempt(["model/record/dot.h", "model/new.h"], ["model/record/dot.h"]), ["model/new.h"])

    def test_a_new_file_with_the_name_of_an_exempt_one_is_checked(self):
        self.assertEqual(new_files.without_exempt(["ring/member.h", "a/member.h"], ["ring/member.h"]), ["a/member.h"])
        self.assertEqual(new_files.without_exempt(["model/types/run.h", "a/run.h"], ["model/types/run.h"]), ["a/run.h"])

    def test_moved_files_of_one_name_all_stay_exempt(self):
        self.assertEqual(new_files.without_exempt(["x/a/key.h", "x/b/key.h"], ["a/key.h", "b/key.h"]), [])

    def test_the_list_does_not_grow(self):
        self.assertLessEqual(len(new_files.exempt_paths(ROOT)), EXEMPT_FILES_MAX)


if __name__ == "__main__":
    unittest.main()

"""libeddy as a program elsewhere has it: installed in a folder of its own, found by CMake and pkg-config, and used by the
examples against three nodes, of which one is killed."""

import concurrent.futures
import ctypes
import os
import re
import subprocess
import sys
import tempfile
import threading
import unittest

import harness

BUILD = sys.argv.pop(1)
ROOT = os.environ["EDDY_ROOT"]
EXAMPLES = os.path.join(ROOT, "client", "examples")
OLD_STANDARD = "-DCMAKE_CXX_STANDARD=17"  # which the library's target has to raise


def run(*words, **options):
    ended = subprocess.run(words, capture_output=True, text=True, timeout=250, **options)
    if ended.returncode != 0:
        raise AssertionError("%s: %s%s" % (words, ended.stdout, ended.stderr))
    return ended.stdout


def standard_of_cart(steps):
    """Asks the compiler, because CMake leaves out a flag that selects the compiler's default."""
    compiler, *flags = next(line for line in steps.splitlines() if line.endswith("cart.cc")).split()
    macros = run(compiler, *(flag for flag in flags if flag.startswith("-std=")), "-dM", "-E", "-x", "c++", os.devnull)
    return int(re.search(r"__cplusplus (\d+)", macros)[1])


class LibraryTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.prefix = os.path.join(folder.name, "installed")
        cls.programs = os.path.join(folder.name, "programs")
        for component in ("library", "development"):
            run("cmake", "--install", BUILD, "--prefix", cls.prefix, "--component", component)
        run("cmake", "-S", EXAMPLES, "-B", cls.programs, "-G", "Ninja", "-DCMAKE_PREFIX_PATH=" + cls.prefix, OLD_STANDARD)
        run("cmake", "--build", cls.programs)
        cls.cluster = harness.Cluster()
        cls.addClassCleanup(cls.cluster.close)
        cls.nodes = ",".join(node.address for node in cls.cluster.nodes)

    def call(self, program, *words):
        return run(os.path.join(self.programs, program), self.nodes, *words)

    def test_a_cart_keeps_all_that_was_put_into_it_while_a_node_is_killed(self):
        items = ["item%d" % k for k in range(60)]

        def add(k):
            if k == 20:
                self.cluster.nodes[0].kill()
            self.call("cart", "add", "ann", items[k])

        self.addCleanup(self.cluster.nodes[0].restart)
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(add, range(len(items))))
        self.call("cart", "remove", "ann", "item7")
        self.call("cart", "add", "ann", "item8")
        expected = {"%d %s" % (2 if item == "item8" else 1, item) for item in items if item != "item7"}
        self.assertEqual(set(self.call("cart", "show", "ann").splitlines()), expected)

    def count(self, over, given):
        """Counts one number up by the C interface, as fast as it goes; a list of replies, each its number or None."""
        library = ctypes.CDLL(os.path.join(self.prefix, "lib", "libeddy.so"))

        class Text(ctypes.Structure):
            _fields_ = [("data", ctypes.c_char_p), ("size", ctypes.c_size_t)]

        def text(value):
            return Text(value, len(value))

        for function in ("eddy_open", "eddy_request_command", "eddy_execute", "eddy_reply_item"):
            getattr(library, function).restype = ctypes.c_void_p
        library.eddy_request_command.argtypes = [Text, Text, ctypes.POINTER(Text), ctypes.c_size_t]
        library.eddy_execute.argtypes = [ctypes.c_void_p, ctypes.c_void_p]
        library.eddy_item_integer.restype = ctypes.c_int64
        for function in ("eddy_item_integer", "eddy_reply_item", "eddy_reply_free", "eddy_reply_code", "eddy_close"):
            getattr(library, function).argtypes = [ctypes.c_void_p]
        client = library.eddy_open(self.nodes.encode(), None)
        while not over.is_set():
            words = (Text * 1)(text(b"INCR"))
            reply = library.eddy_execute(client, library.eddy_request_command(text(b"exact"), text(b"number"), words, 1))
            done = library.eddy_reply_code(reply) == 0
            given.append(library.eddy_item_integer(library.eddy_reply_item(reply)) if done else None)
            library.eddy_reply_free(reply)
        library.eddy_close(client)

    def make_linearizable(self, bucket):
        nodes = self.cluster.nodes
        self.assertEqual(nodes[0].ctl("bucket", "create", bucket, "consistency=linearizable").returncode, harness.OK)
        for node in nodes:
            harness.wait_until(lambda node=node: bucket.encode() in node.ctl("bucket", "list").stdout, "the bucket")

    def test_sessions_transactions_followers_and_replicas(self):
        self.assertEqual(self.cluster.nodes[0].ctl("bucket", "create", "bare", "metadata=false").returncode, harness.OK)
        self.assertEqual(self.cluster.nodes[0].ctl("bucket", "create", "inbox", "indexes=from").returncode, harness.OK)
        self.assertEqual(self.cluster.nodes[0].ctl("bucket", "create", "pages", "metadata=true").returncode, harness.OK)
        self.make_linearizable("bank")
        run(os.path.join(harness.BIN, "libeddy_cluster_test"), env={"EDDY_NODE": self.nodes})

    def test_two_devices_write_without_any_node_and_end_the_same(self):
        def device(name):
            return lambda *words: run(os.path.join(self.programs, "notes"), os.path.join(self.programs, name), *words)

        phone, laptop = device("phone.db"), device("laptop.db")
        for title in ("old", "shopping"):
            phone("write", title, "first")
        for each in (phone, laptop):
            each("sync", self.nodes)
        phone("delete", "old")
        phone("sync", self.nodes)
        # They forget what has changed, so the laptop finds out by a listing.
        for node in self.cluster.nodes:
            node.kill()
        phone("write", "shopping", "milk")
        laptop("write", "shopping", "bread")
        self.assertRaises(AssertionError, laptop, "sync", self.nodes)
        self.assertEqual(laptop("show"), "old: first\nshopping: bread\n")
        self.cluster.start()
        self.cluster.nodes[0].kill()
        self.addCleanup(self.cluster.nodes[0].restart)
        for each in (phone, laptop, phone):
            each("sync", self.nodes)
        self.assertEqual({phone("show"), laptop("show")}, {"shopping: milk | bread\n"})
        laptop("write", "shopping", "both")
        for each in (laptop, phone):
            each("sync", self.nodes)
        self.assertEqual(phone("show"), "shopping: both\n")

    def test_a_call_counts_once_while_its_node_is_killed(self):
        nodes = self.cluster.nodes
        self.make_linearizable("exact")
        over, given = threading.Event(), []
        counting = [threading.Thread(target=self.count, args=(over, given)) for _ in range(4)]
        for thread in counting:
            thread.start()
        try:
            for node in nodes:
                for change in (node.kill, node.restart):
                    before = len(given)
                    harness.wait_until(lambda: len(given) > before + 50, "numbers to be given")
                    change()
        finally:
            over.set()
            for thread in counting:
                thread.join()
        numbers = sorted(number for number in given if number is not None)
        unknown = len(given) - len(numbers)
        print("%d numbers, %d unknown" % (len(numbers), unknown))
        self.assertEqual(len(set(numbers)), len(numbers))
        # Nobody was told of those that are missing, and they were asked for.
        self.assertLessEqual(numbers[-1], len(given))

    def test_every_kind_of_request(self):
        run(os.path.join(harness.BIN, "libeddy_probe"), self.nodes)

    def test_sessions_by_the_c_interface(self):
        program = os.path.join(self.programs, "sessions-by-pkg-config")
        flags = run("pkg-config", "--cflags", "--libs", "eddy", env={
            **os.environ, "PKG_CONFIG_PATH": os.path.join(self.prefix, "lib", "pkgconfig")}).split()
        run("cc", "-std=gnu11", "-Wall", "-Wextra", "-Wpedantic", "-Werror", os.path.join(EXAMPLES, "sessions.c"),
            "-o", program, *flags, "-Wl,-rpath," + os.path.join(self.prefix, "lib"))
        session = self.call(program, "begin", "ann").strip()
        self.assertEqual(self.call("sessions", "user", session), "ann\n")
        with self.cluster.nodes[1].resp() as client:
            self.assertTrue(1700 < client.ask("TTL", session) <= 1800)
        self.call(program, "end", session)
        with self.assertRaisesRegex(AssertionError, "no such session"):
            self.call(program, "user", session)

    def test_a_limiter_lets_in_as_many_as_it_should(self):
        said = self.call("limiter", "bob", "10", "100")
        let_in, refused, unanswered = map(int, re.findall(r"\d+", said))
        self.assertEqual(let_in + refused + unanswered, 100, said)
        self.assertLessEqual(let_in, 10)
        self.assertGreaterEqual(let_in + unanswered, 10)

    def test_the_cmake_target_brings_cpp20_and_still_suits_a_project_without_cpp(self):
        # The examples do not compile with an older one.
        self.assertEqual(standard_of_cart(run("ninja", "-C", self.programs, "-t", "commands", "cart")), 202002)
        with tempfile.TemporaryDirectory() as folder:
            with open(os.path.join(folder, "CMakeLists.txt"), "w", encoding="utf-8") as page:
                page.write("""cmake_minimum_required(VERSION 3.16)
project(shop LANGUAGES C)
find_package(eddy REQUIRED)
add_executable(shop %s/sessions.c)
target_link_libraries(shop PRIVATE eddy::eddy)
""" % EXAMPLES)
            build = os.path.join(folder, "build")
            run("cmake", "-S", folder, "-B", build, "-G", "Ninja", "-DCMAKE_PREFIX_PATH=" + self.prefix)
            run("cmake", "--build", build)

    def test_another_project_takes_in_the_client_alone(self):
        with tempfile.TemporaryDirectory() as folder:
            with open(os.path.join(folder, "CMakeLists.txt"), "w", encoding="utf-8") as page:
                page.write("""cmake_minimum_required(VERSION 3.25)
project(shop LANGUAGES C)
include(FetchContent)
FetchContent_Declare(eddy GIT_REPOSITORY nowhere)
FetchContent_MakeAvailable(eddy)
add_executable(shop_in_c %s/sessions.c)
target_link_libraries(shop_in_c PRIVATE eddy::eddy)
add_subdirectory(cpp)
""" % EXAMPLES)
            os.mkdir(os.path.join(folder, "cpp"))
            with open(os.path.join(folder, "cpp", "CMakeLists.txt"), "w", encoding="utf-8") as page:
                page.write("""enable_language(CXX)
add_executable(shop %s/cart.cc)
target_link_libraries(shop PRIVATE eddy::eddy)
""" % EXAMPLES)
            build = os.path.join(folder, "build")
            run("cmake", "-S", folder, "-B", build, "-G", "Ninja", "-DFETCHCONTENT_SOURCE_DIR_EDDY=" + ROOT, OLD_STANDARD)
            steps = run("ninja", "-C", build, "-t", "commands", "shop")
        self.assertIn("libeddy.so", steps)
        self.assertEqual(standard_of_cart(steps), 202002)
        self.assertNotIn("rocksdb", steps)
        self.assertLess(steps.count(" -c "), 100)


if __name__ == "__main__":
    unittest.main(verbosity=2)

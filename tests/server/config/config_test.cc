// What a node is told at its start: the good, and every mistake with the place where it stands.
#include "server/config/config.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "server/config/config_show.h"

namespace eddy::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// The errors of a file, as they are printed.
std::vector<std::string> ErrorsOf(std::string_view toml, Config* config) {
  std::vector<std::string> lines;
  for (const ConfigError& error : ReadConfig(toml, "eddy.toml", config)) {
    lines.push_back(error.where + ": " + error.text);
  }
  return lines;
}
std::vector<std::string> ErrorsOf(std::string_view toml) {
  Config config;
  return ErrorsOf(toml, &config);
}

TEST(Config, ReadsEveryKey) {
  Config config;
  EXPECT_THAT(ErrorsOf(R"(
cluster = "orders"
seeds = ["n1@10.0.0.1:7401/rack1", "n2@[fd00::2]:7501"]

[node]
name = "n2"
host = "fd00::2"
data_dir = "/var/lib/eddy"
pid_file = "/run/eddyd.pid"

[listeners]
listen = "::"
native = 1
peer = 2
resp = 0
http = 4

[storage]
engine = "memory"
durability = "os"
memory_limit = "96MiB"
reader_threads = 16
disk_reserve_percent = 12

[log]
level = "debug"
format = "json"

[limits]
value_bytes_max = "1MiB"
deadline_ms = 500
deadline_max_ms = 5000
connections_max = 10
pipeline_max = 20
operations_max = 30

[background]
bytes_per_second = "8MiB"
foreground_p99_ms = 20
anti_entropy_seconds = 0
tree_age_hours = 24
scrub_hours = 48
reap_minutes = 5
hint_bytes_max = "3GiB"

[bucket_defaults]
n = 5

[bucket.carts]
n = 5
r = 2
w = 4
pr = 1
pw = 2
conflict = "siblings"
ttl_ms = 86400000
siblings_max = 7
reap_minutes = 90
durability = "sync"

[bucket.redis]
w = 1
)",
                       &config),
              IsEmpty());
  EXPECT_THAT(CompleteConfig(&config), IsEmpty());
  EXPECT_EQ(config.cluster, "orders");
  EXPECT_THAT(config.seeds,
              ElementsAre(Seed{"n1", "10.0.0.1", 7401, "rack1"}, Seed{"n2", "fd00::2", 7501, ""}));
  EXPECT_EQ(config.name, "n2");
  EXPECT_EQ(config.host, "fd00::2");
  EXPECT_EQ(config.data_dir, "/var/lib/eddy");
  EXPECT_EQ(config.pid_file, "/run/eddyd.pid");
  EXPECT_EQ(config.listen, "::");
  EXPECT_EQ(config.native, 1);
  EXPECT_EQ(config.peer, 2);
  EXPECT_EQ(config.resp, 0);
  EXPECT_EQ(config.http, 4);
  EXPECT_EQ(config.engine, EngineKind::kMemory);
  EXPECT_EQ(config.durability, storage::Durability::kOs);
  EXPECT_EQ(config.memory_limit_bytes, uint64_t{96} << 20);
  EXPECT_EQ(config.log_level, LogLevel::kDebug);
  EXPECT_EQ(config.log_format, LogFormat::kJson);
  EXPECT_EQ(config.value_bytes_max, uint64_t{1} << 20);
  EXPECT_EQ(config.deadline, std::chrono::milliseconds(500));
  EXPECT_EQ(config.deadline_max, std::chrono::seconds(5));
  EXPECT_EQ(config.connections_max, 10u);
  EXPECT_EQ(config.pipeline_max, 20u);
  EXPECT_EQ(config.operations_max, 30u);
  EXPECT_EQ(config.background_bytes_per_second, uint64_t{8} << 20);
  EXPECT_EQ(config.foreground_p99_max, std::chrono::milliseconds(20));
  EXPECT_EQ(config.anti_entropy_period, std::chrono::seconds(0));
  EXPECT_EQ(config.tree_age_max, std::chrono::hours(24));
  EXPECT_EQ(config.reap_after, std::chrono::minutes(5));
  EXPECT_EQ(config.hint_bytes_max, uint64_t{3} << 30);
  EXPECT_EQ(config.scrub_period, std::chrono::hours(48));
  EXPECT_EQ(config.reader_threads, 16u);
  EXPECT_EQ(config.disk_reserve_percent, 12u);

  EXPECT_EQ(config.buckets.Find("any").n, 5);
  const node::BucketProperties& carts = config.buckets.Find("carts");
  EXPECT_EQ(carts.n, 5);
  EXPECT_EQ(carts.r, 2);
  EXPECT_EQ(carts.w, 4);
  EXPECT_EQ(carts.pr, 1);
  EXPECT_EQ(carts.pw, 2);
  EXPECT_EQ(carts.conflict, node::Conflict::kSiblings);
  EXPECT_EQ(carts.ttl, std::chrono::hours(24));
  EXPECT_EQ(carts.durability, storage::Durability::kSync);
  EXPECT_EQ(carts.siblings_max, 7u);
  EXPECT_EQ(carts.reap_age, std::chrono::minutes(90));
  // What a section does not name stays as it was for that bucket.
  EXPECT_EQ(config.buckets.Find("redis").w, 1);
  EXPECT_EQ(config.buckets.Find("redis").conflict, node::Conflict::kLastWriter);
}

TEST(Config, ABucketHasFromTheDefaultsWhatItDoesNotSayItself) {
  Config config;
  EXPECT_THAT(ErrorsOf("[bucket.carts]\nttl_ms = 1000\nw = 1\n"
                       "[bucket_defaults]\nn = 2\nw = 2\nconflict = \"lww\"\n",
                       &config),
              IsEmpty());
  const node::BucketProperties& carts = config.buckets.Find("carts");
  EXPECT_EQ(carts.n, 2);
  EXPECT_EQ(carts.w, 1);
  EXPECT_EQ(carts.conflict, node::Conflict::kLastWriter);
  EXPECT_EQ(carts.ttl, std::chrono::seconds(1));
  // Defaults that come from a variable reach what the file says of a bucket, too.
  const std::vector<std::string> variables = {"EDDY_BUCKET_DEFAULTS_N=5",
                                              "EDDY_BUCKET_DEFAULTS_W=3"};
  EXPECT_THAT(ReadEnvironment(variables, &config), IsEmpty());
  const node::BucketProperties& renewed = config.buckets.Find("carts");
  EXPECT_EQ(renewed.n, 5);
  EXPECT_EQ(renewed.w, 1);
  EXPECT_EQ(renewed.ttl, std::chrono::seconds(1));
}

TEST(Config, AnEmptyFileIsAClusterOfOne) {
  Config config;
  EXPECT_THAT(ErrorsOf("", &config), IsEmpty());
  EXPECT_THAT(CompleteConfig(&config), IsEmpty());
  EXPECT_EQ(config.name, "n1");
  EXPECT_EQ(config.host, "127.0.0.1");
  EXPECT_THAT(config.seeds, IsEmpty());
  EXPECT_EQ(config.peer, 0) << "nobody can know of it";
}

TEST(Config, TakesHostAndPeerPortFromItsSeed) {
  Config config;
  ErrorsOf(R"(seeds = ["n1@10.0.0.1:7401", "n2@10.0.0.2:7501/z2"]
[node]
name = "n2")",
           &config);
  EXPECT_THAT(CompleteConfig(&config), IsEmpty());
  EXPECT_EQ(config.host, "10.0.0.2");
  EXPECT_EQ(config.peer, 7501);
  EXPECT_EQ(config.zone, "z2");
}

TEST(Config, NamesTheNearestKeyToOneThatItDoesNotKnow) {
  EXPECT_THAT(ErrorsOf("[storage]\ndurabilty = \"sync\"\n"),
              ElementsAre("eddy.toml:2:1: unknown key 'durabilty' in [storage]; did you mean "
                          "'durability'?"));
}

TEST(Config, NamesAllKeysWhereNoneIsNear) {
  EXPECT_THAT(ErrorsOf("[log]\ncompression = true\n"),
              ElementsAre("eddy.toml:2:1: unknown key 'compression' in [log]; known are level, "
                          "format"));
}

TEST(Config, NamesTheSectionOfAKeyThatStandsOutsideIt) {
  EXPECT_THAT(ErrorsOf("name = \"n1\"\n"),
              ElementsAre("eddy.toml:1:1: 'name' belongs in the section [node]"));
}

TEST(Config, NamesTheNearestSection) {
  EXPECT_THAT(ErrorsOf("[limit]\n"),
              ElementsAre(HasSubstr("unknown key 'limit' in the file; did you mean 'limits'?")));
}

TEST(Config, SaysWhatAKeyTakesAndWhatWasFound) {
  EXPECT_THAT(ErrorsOf("[listeners]\nnative = \"7400\"\n"),
              ElementsAre("eddy.toml:2:10: native: expected an integer within 0 to 65535, found "
                          "the string '7400'"));
  EXPECT_THAT(ErrorsOf("[listeners]\nnative = 70000\n"),
              ElementsAre("eddy.toml:2:10: native: expected an integer within 0 to 65535, found "
                          "the integer 70000"));
  EXPECT_THAT(ErrorsOf("[storage]\ndurability = true\n"),
              ElementsAre("eddy.toml:2:14: durability: expected one of \"sync\" \"os\" "
                          "\"memory\", found the boolean true"));
  EXPECT_THAT(ErrorsOf("[storage]\nmemory_limit = \"lots\"\n"),
              ElementsAre(HasSubstr("memory_limit: expected a size such as \"256MiB\"")));
  EXPECT_THAT(ErrorsOf("cluster = 1.5\n"),
              ElementsAre("eddy.toml:1:11: cluster: expected a string, found a number with a "
                          "fraction"));
  EXPECT_THAT(
      ErrorsOf("listeners = 3\n"),
      ElementsAre("eddy.toml:1:13: expected [listeners] to be a section, found the integer 3"));
  EXPECT_THAT(ErrorsOf("[limits]\ndeadline_ms = -1\n"), ElementsAre(HasSubstr("the integer -1")));
}

TEST(Config, ListsAllMistakesOfAFileAtOnce) {
  EXPECT_THAT(
      ErrorsOf("[listeners]\nnative = \"x\"\n[log]\nlevel = \"loud\"\n[node]\nnme = \"n1\"\n"),
      testing::UnorderedElementsAre(HasSubstr("eddy.toml:2:10: native"),
                                    HasSubstr("eddy.toml:4:9: level"),
                                    HasSubstr("eddy.toml:6:1: unknown key 'nme'")));
}

TEST(Config, SaysWhereTheSyntaxBreaks) {
  const auto errors = ErrorsOf("cluster = \"eddy\"\n[node\nname = \"n1\"\n");
  ASSERT_EQ(errors.size(), 1u);
  EXPECT_THAT(errors[0], HasSubstr("eddy.toml:2:"));
}

TEST(Config, RefusesImpossibleQuorumsWhereTheyAreSet) {
  EXPECT_THAT(ErrorsOf("[bucket.carts]\nn = 3\nr = 4\n"),
              ElementsAre(testing::AllOf(HasSubstr("eddy.toml:1:"), HasSubstr("bucket.carts"),
                                         HasSubstr("r = 4"), HasSubstr("n = 3"))));
  EXPECT_THAT(ErrorsOf("[bucket_defaults]\nn = 2\npw = 3\n"), ElementsAre(HasSubstr("pw = 3")));
  EXPECT_THAT(ErrorsOf("[bucket.carts]\nconflict = \"lvv\"\n"),
              ElementsAre(HasSubstr("expected one of \"siblings\" \"lww\"")));
}

TEST(Config, RefusesABucketNameThatNoRecordCanHave) {
  EXPECT_THAT(ErrorsOf("[bucket." + std::string(300, 'b') + "]\nn = 3\n"),
              ElementsAre(HasSubstr("eddy.toml:1:")));
}

TEST(Config, SaysWhatIsWrongWithASeed) {
  EXPECT_THAT(ErrorsOf("seeds = [\"n1@10.0.0.1:7401\", \"n2\", 3]\n"),
              ElementsAre(HasSubstr("eddy.toml:1:30: seed 'n2' has no name before an '@'"),
                          HasSubstr("seeds: expected a string, found the integer 3")));
  for (const std::string bad : {"@h:1", "n1@:7401", "n1@h", "n1@h:", "n1@h:0", "n1@h:65536",
                                "n1@h:7x", "n1@[::1:7401", "n1@h/z1"}) {
    EXPECT_FALSE(ParseSeed(bad).has_value()) << bad;
  }
}

TEST(Config, ANodeThatIsNoSeedMustSayWhereItIs) {
  const std::string file = "seeds = [\"n1@10.0.0.1:7401\"]\n[node]\nname = \"n3\"\n";
  Config config;
  ErrorsOf(file, &config);
  EXPECT_THAT(FormatErrors(CompleteConfig(&config)), HasSubstr("give --host"));
  Config placed;
  ErrorsOf(file + "host = \"10.0.0.3\"\n", &placed);
  EXPECT_THAT(CompleteConfig(&placed), IsEmpty());
  EXPECT_EQ(placed.peer, 7401);
}

TEST(Config, RefusesWhatNoMemberCanBe) {
  Config config;
  ErrorsOf("[node]\nname = \"a name\"\n", &config);
  EXPECT_THAT(FormatErrors(CompleteConfig(&config)), HasSubstr("[A-Za-z0-9_.-]"));
}

TEST(Config, TakesAPowerOfTwoOfPartitions) {
  Config config;
  EXPECT_THAT(ErrorsOf("partitions = 64\nauto_join = false\n", &config), IsEmpty());
  EXPECT_EQ(config.partition_bits, 6u);
  EXPECT_FALSE(config.auto_join);
  EXPECT_THAT(ErrorsOf("partitions = 100\n"), ElementsAre(HasSubstr("a power of two")));
}

TEST(Config, ANodeWithoutADiskReplacesItself) {
  Config config;
  ErrorsOf("[node]\nname = \"n7\"\n[storage]\nengine = \"memory\"\n", &config);
  EXPECT_THAT(CompleteConfig(&config), IsEmpty());
  EXPECT_EQ(config.replaces, "n7");
}

TEST(Config, ANodeOfAClusterNeedsAName) {
  Config config;
  ErrorsOf("seeds = [\"n1@10.0.0.1:7401\"]\n", &config);
  const auto errors = CompleteConfig(&config);
  ASSERT_EQ(errors.size(), 1u);
  EXPECT_THAT(errors[0].text, HasSubstr("--name"));
}

TEST(Config, RefusesTwoSeedsOfOneNameOrOneAddress) {
  Config config;
  ErrorsOf("seeds = [\"n1@10.0.0.1:7401\", \"n1@10.0.0.2:7401\"]\n[node]\nname = \"n1\"\n",
           &config);
  EXPECT_THAT(FormatErrors(CompleteConfig(&config)), HasSubstr("two seeds have the name 'n1'"));

  Config shared;
  ErrorsOf("seeds = [\"n1@h:7401\", \"n2@h:7401\"]\n[node]\nname = \"n1\"\n", &shared);
  EXPECT_THAT(FormatErrors(CompleteConfig(&shared)), HasSubstr("'n1' and 'n2'"));
}

TEST(Config, RefusesTwoDoorsOnOnePort) {
  Config config;
  ErrorsOf("[listeners]\nnative = 7000\nresp = 7000\n", &config);
  EXPECT_THAT(FormatErrors(CompleteConfig(&config)),
              HasSubstr("the native and resp listeners have the same port 7000"));
}

TEST(Config, RefusesAZoneThatItsSeedContradicts) {
  Config config;
  ErrorsOf("seeds = [\"n1@h:7401/z1\"]\n[node]\nname = \"n1\"\nzone = \"z2\"\n", &config);
  EXPECT_THAT(FormatErrors(CompleteConfig(&config)), HasSubstr("'z2'"));
}

TEST(Config, ReadsSizesWithTheirUnit) {
  EXPECT_EQ(BytesFromText("4096"), 4096u);
  EXPECT_EQ(BytesFromText("64KiB"), 65536u);
  EXPECT_EQ(BytesFromText("2GiB"), uint64_t{2} << 30);
  EXPECT_EQ(BytesFromText("2MB"), 2u << 20);
  EXPECT_EQ(BytesFromText("1.5 GiB"), 1536u << 20);
  for (const std::string_view bad : {"", "MiB", "1XB", "1.5", "-1", "99999999TiB"}) {
    EXPECT_EQ(BytesFromText(bad), std::nullopt) << bad;
  }
}

TEST(Config, OpensItsDoorsAtItsHostUnlessToldWhereToListen) {
  Config config;
  ErrorsOf("[node]\nhost = \"10.0.0.1\"\n", &config);
  EXPECT_THAT(CompleteConfig(&config), IsEmpty());
  EXPECT_EQ(config.listen, "10.0.0.1");
  Config everywhere;
  ErrorsOf("[node]\nhost = \"n1\"\n[listeners]\nlisten = \"0.0.0.0\"\n", &everywhere);
  EXPECT_THAT(CompleteConfig(&everywhere), IsEmpty());
  EXPECT_EQ(everywhere.host, "n1");
  EXPECT_EQ(everywhere.listen, "0.0.0.0");
}

TEST(Config, RefusesAHostAtWhichNobodyCanReachTheNode) {
  for (const std::string host : {"0.0.0.0", "::"}) {
    Config config;
    ErrorsOf("seeds = [\"n1@10.0.0.1:7401\"]\n[node]\nname = \"n2\"\nhost = \"" + host + "\"\n",
             &config);
    EXPECT_THAT(FormatErrors(CompleteConfig(&config)), HasSubstr("--listen " + host)) << host;
  }
}

TEST(Config, RefusesFormerNamesAndNamesTheirReplacements) {
  EXPECT_THAT(ErrorsOf("[doors]\nnative = 2\n"),
              ElementsAre(HasSubstr("rename it to 'listeners'")));
  EXPECT_THAT(ErrorsOf("[tls]\nauthority = 'b'\n"), ElementsAre(HasSubstr("rename it to 'ca'")));
}

TEST(ConfigShow, EverySettingIsDescribed) {
  const auto described = DescribeConfig();
  EXPECT_GE(described.at("settings").size(), 40u);
  for (const auto& setting : described.at("settings")) {
    EXPECT_NE(setting.at("about"), "") << setting;
    EXPECT_NE(setting.at("expects"), "") << setting;
    EXPECT_THAT(std::string(setting.at("variable")), HasSubstr("EDDY_")) << setting;
  }
  EXPECT_THAT(AboutSetting("limits", "no such"), IsEmpty());
}

TEST(ConfigShow, ShowsWhatTheNodeGoesBy) {
  Config config;
  ASSERT_THAT(ErrorsOf(R"(
cluster = "orders"
seeds = ["n1@127.0.0.1:7401/z1", "n2@[::1]:7401"]
[node]
name = "n1"
[storage]
memory_limit = 100663296
durability = "os"
[bucket.carts]
w = 3
ttl_ms = 1000
)",
                       &config),
              IsEmpty());
  ASSERT_THAT(CompleteConfig(&config), IsEmpty());
  const auto shown = ShowConfig(config);
  const auto value = [&](std::string_view section, std::string_view key, const char* which) {
    for (const auto& setting : shown.at("settings")) {
      if (setting.at("section") == section && setting.at("key") == key) return setting.at(which);
    }
    return nlohmann::ordered_json("no such setting");
  };
  EXPECT_EQ(value("", "cluster", "value"), "orders");
  EXPECT_EQ(value("", "cluster", "default"), "eddy");
  EXPECT_EQ(value("", "partitions", "value"), 256);
  EXPECT_EQ(value("node", "host", "value"), "127.0.0.1");
  EXPECT_EQ(value("listeners", "peer", "value"), 7401);
  EXPECT_EQ(value("listeners", "peer", "default"), nullptr);
  EXPECT_EQ(value("storage", "memory_limit", "value"), "96MiB");
  EXPECT_EQ(value("storage", "durability", "value"), "os");
  EXPECT_EQ(value("limits", "deadline_ms", "value"), 2000);
  EXPECT_EQ(value("bucket.carts", "w", "value"), 3);
  EXPECT_EQ(value("bucket.carts", "w", "default"), nullptr);
  EXPECT_EQ(value("bucket.carts", "ttl_ms", "value"), 1000);
  EXPECT_EQ(value("bucket.redis", "conflict", "value"), "lww");
  EXPECT_EQ(value("bucket_defaults", "sloppy", "value"), true);
  EXPECT_EQ(shown.at("seeds"), (std::vector<std::string>{"n1@127.0.0.1:7401/z1", "n2@[::1]:7401"}));
}

TEST(ConfigOfCores, ChoosesMorePartitionsForMoreCores) {
  const auto partitions = [](unsigned cores, std::string_view memory, std::string toml = "") {
    toml += "seeds = ['n1@a:7401/z1', 'n2@b:7401/z2', 'n3@c:7401/z3']\nnode.name = 'n1'\n";
    toml += "node.cores = " + std::to_string(cores);
    toml += "\nstorage.memory_limit = '" + std::string(memory) + "'\n";
    Config config;
    EXPECT_EQ(FormatErrors(ReadConfig(toml, "eddy.toml", &config)), "");
    EXPECT_EQ(FormatErrors(CompleteConfig(&config)), "");
    return 1U << config.partition_bits;
  };
  EXPECT_EQ(partitions(1, "16GiB"), 256U);
  EXPECT_EQ(partitions(2, "16GiB"), 256U);
  EXPECT_EQ(partitions(16, "16GiB"), 2048U);
  EXPECT_EQ(partitions(16, "4GiB"), 512U) << "more would not fit";
  EXPECT_EQ(partitions(16, "16GiB", "partitions = 256\n"), 256U);
}

TEST(MemoryLimitInAContainer, IsLoweredToFitOrElseRefused) {
  Config config;
  const auto errors_with = [&config](uint64_t container_mib) {
    config = {};
    config.name = "n1";
    config.memory_limit_bytes = uint64_t{256} << 20;
    return FormatErrors(CompleteConfig(&config, container_mib << 20));
  };
  EXPECT_EQ(errors_with(300), "");
  EXPECT_EQ(config.memory_limit_bytes, uint64_t{256} << 20);
  EXPECT_EQ(errors_with(200), "");
  EXPECT_EQ(config.memory_limit_bytes, uint64_t{100} << 20);
  EXPECT_THAT(config.memory_warning, HasSubstr("from 256 MiB to 100 MiB"));
  EXPECT_EQ(errors_with(100), "");  // half would be too little
  EXPECT_THAT(errors_with(40), HasSubstr("has only 40 MiB"));
}

}  // namespace
}  // namespace eddy::server

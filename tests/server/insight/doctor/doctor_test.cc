#include "server/insight/doctor/doctor.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

Json Setting(const char* section, const char* key, Json value) {
  return {{"section", section}, {"key", key}, {"value", std::move(value)}, {"default", nullptr}};
}

// Three members that are as they should be.
std::vector<NodeFacts> GoodNodes() {
  wire::NodeStatus status{.software = "eddyd 1.2", .ready = true};
  status.layout_version = status.layout_newest = 4;
  status.equal_seconds_ago = 30;
  for (uint32_t i = 1; i <= 3; ++i) {
    wire::MemberStatus member{.id = NodeId{.high = 0, .low = i},
                              .name = fmt::format("n{}", i),
                              .zone = fmt::format("z{}", i),
                              .weight = 100,
                              .reachable = true};
    member.doors.host = fmt::format("10.0.0.{}", i);
    status.members.push_back(member);
  }
  std::vector<NodeFacts> nodes;
  for (const wire::MemberStatus& member : status.members) {
    nodes.push_back({.view = {member, status},
                     .process = Json{{"data_dir", "/var/lib/eddy"},
                                     {"disk", {{"bytes", 1000U}, {"bytes_free", 500U}}},
                                     {"open_files_max", 65536U},
                                     {"store_refuses", nullptr},
                                     {"store_stalled", false},
                                     {"hints_for", Json::array()}},
                     .config = Json{{"settings",
                                     {Setting("limits", "connections_max", 10000U),
                                      Setting("storage", "engine", "rocksdb"),
                                      Setting("storage", "durability", "sync"),
                                      Setting("background", "anti_entropy_seconds", 60U),
                                      Setting("bucket_defaults", "n", 3U)}},
                                    {"fault_injection", false}},
                     .cluster = Json{{"orders", Json::array()}, {"askers", Json::array()}},
                     .clock = ClockReading{milliseconds(3), milliseconds(2)}});
  }
  return nodes;
}

// The member does not answer, and the others have missed it for so long.
void TakeDown(size_t index, std::vector<NodeFacts>* nodes, unsigned down_ms = 0) {
  const wire::MemberStatus down = (*nodes)[index].view.member;
  (*nodes)[index] = {.view = {down, Fail(Code::kUnavailable, "refused")}};
  for (NodeFacts& node : *nodes) {
    if (!node.view.status) continue;
    for (auto& member : node.view.status->members) member.reachable &= member.id != down.id;
    (*node.cluster)["members"].push_back({{"name", down.name}, {"down_ms", down_ms}});
  }
}

// Those of the subject that are not good, as one text; each says what to do.
std::string Complaints(const std::vector<NodeFacts>& nodes, std::string_view subject,
                       Weight* worst = nullptr) {
  std::string text;
  for (const Finding& finding : Diagnose(nodes, "1.2")) {
    if (finding.weight == Weight::kGood) {
      EXPECT_THAT(finding.advice, IsEmpty());
      continue;
    }
    EXPECT_FALSE(finding.advice.empty()) << finding.text;
    for (const std::string& command : finding.commands) {
      EXPECT_THAT(finding.advice, HasSubstr(command));
    }
    EXPECT_EQ(finding.commands.empty(),
              !finding.advice.contains("eddyctl ") || subject == "versions")
        << finding.advice;
    EXPECT_EQ(finding.subject, subject) << finding.text;
    if (worst != nullptr) *worst = std::max(*worst, finding.weight);
    text += finding.text + "; ";
  }
  return text;
}

TEST(Doctor, WarnsIfTheHistoryOfAMassDeleteWouldNotFit) {
  std::vector<NodeFacts> nodes = GoodNodes();
  wire::NodeStatus& status = *nodes[0].view.status;
  status.data_bytes = 501;
  EXPECT_THAT(Complaints(nodes, "disk"), IsEmpty());
  status.counters.push_back({"now_undo_window_seconds", 60});
  EXPECT_THAT(Complaints(nodes, "disk"), HasSubstr("history of a mass delete"));
  status.data_bytes = 500;
  EXPECT_THAT(Complaints(nodes, "disk"), IsEmpty());
  status.counters.push_back({"now_undo_shortened", 1});
  EXPECT_THAT(Complaints(nodes, "disk"), HasSubstr("n1 has shortened its recovery window"));
}

// Six members with equal shares, each of which holds 100 MiB.
std::vector<NodeFacts> EvenRing() {
  std::vector<NodeFacts> nodes = GoodNodes();
  std::vector<wire::MemberStatus> members;
  Json shares = Json::array();
  for (uint32_t i = 0; i < 6; ++i) {
    if (i >= 3) nodes.push_back(nodes[i - 3]);
    nodes[i].view.member.id.low = i + 1;
    nodes[i].view.member.name = fmt::format("n{}", i + 1);
    members.push_back(nodes[i].view.member);
    shares.push_back({{"name", members.back().name}, {"replicas", 128}});
  }
  for (NodeFacts& node : nodes) {
    node.view.status->members = members;
    node.view.status->partitions = 256;
    node.view.status->uptime_seconds = 100;
    (*node.cluster)["members"] = shares;
    (*node.process)["partition_sizes"] = {{"bytes", 100U << 20}, {"largest_bytes", 1U << 20}};
    node.keys = Json{{"seconds", 1}, {"requests", 1000}, {"keys", Json::array()}};
  }
  return nodes;
}

TEST(Doctor, NamesUnevenDataAndItsCause) {
  std::vector<NodeFacts> nodes = EvenRing();
  Json& sizes = (*nodes[1].process)["partition_sizes"];
  sizes["bytes"] = 160U << 20;
  EXPECT_THAT(Complaints(nodes, "layout"), IsEmpty());
  sizes["bytes"] = 250U << 20;
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("n2 holds 2.0 times its share of it, in sev"));
  sizes["largest"] = 7U;
  sizes["largest_bytes"] = 150U << 20;
  (*nodes[1].keys)["crowded"] = {{"cause", "key_name"}, {"name_base64", "cHJvZmlsZQ=="}};
  EXPECT_THAT(Complaints(nodes, "layout"),
              ::testing::ContainsRegex("partition 7, where many buckets have the key .profile"));
  (*nodes[0].cluster)["handed_over"] = false;
  EXPECT_THAT(Complaints(nodes, "layout"), IsEmpty());
}

TEST(Doctor, NamesUnevenRequests) {
  std::vector<NodeFacts> nodes = EvenRing();
  (*nodes[0].keys)["requests"] = 7000;
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("n1 receives 3.5 times its share"));
  nodes[2].view.status->counters.push_back({"replica_reads", 100'000});
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("n3 serves 6.0 times its share"));
}

TEST(Doctor, WarnsOfTooFewPartitionsAndOfAnIgnoredNumber) {
  std::vector<NodeFacts> nodes = EvenRing();
  (*nodes[0].config)["ignored_partitions"] = 1024U;
  EXPECT_THAT(Complaints(nodes, "configuration"),
              HasSubstr("on n1, partitions = 1024 is ignored, because the cluster has 256"));
  nodes = EvenRing();
  for (NodeFacts& node : nodes) node.view.status->partitions = 16;
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("16 partitions are too few"));
}

TEST(Doctor, WarnsOfRefusedHintsWhileHintsAreHeld) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[0].view.status->counters.push_back({"hints_refused", 12});
  EXPECT_THAT(Complaints(nodes, "replicas"), IsEmpty());
  (*nodes[0].process)["hints_for"] = {"n3"};
  EXPECT_THAT(Complaints(nodes, "replicas"), HasSubstr("n1 has refused 12 hints"));
}

TEST(Doctor, WarnsWhenEvenTheKeysOfHintsAreDropped) {
  std::vector<NodeFacts> nodes = GoodNodes();
  (*nodes[0].process)["hints_for"] = {"n3"};
  (*nodes[0].process)["hints_dropped_for"] = {"n3"};
  EXPECT_THAT(Complaints(nodes, "replicas"),
              HasSubstr("n1 keeps not even the keys of some writes that n3 missed"));
}

TEST(Doctor, WarnsOfASweepThatLasts) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[0].view.status->counters.push_back({"now_log_sweep_seconds", 60});
  EXPECT_THAT(Complaints(nodes, "keys"), IsEmpty());
  nodes[1].view.status->counters.push_back({"now_log_sweep_seconds", 900});
  EXPECT_THAT(Complaints(nodes, "keys"), HasSubstr("a large delete after 15 minutes"));
}

TEST(Doctor, NamesAnOutdatedDiskAndASecondCopy) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[1].view.status->counters = {{"now_outdated_disk", 1}};
  (*nodes[0].process)["second_copies"] = Json::array({Json{{"name", "n3"}, {"host", "10.0.0.7"}}});
  Weight worst = Weight::kGood;
  const std::string said = Complaints(nodes, "nodes", &worst);
  EXPECT_THAT(said, HasSubstr("n2 runs on an old snapshot"));
  EXPECT_THAT(said, HasSubstr("a second copy of n3 runs at 10.0.0.7"));
  EXPECT_EQ(worst, Weight::kProblem);
}

TEST(Doctor, NamesTheNodeThatClaimsARemovalWhichSeveralHaveMissed) {
  std::vector<NodeFacts> nodes = GoodNodes();
  const auto stop = [&](size_t index) {
    nodes[index].view.status->ready = false;
    nodes[index].view.status->counters = {{"now_missed_removal", 1}, {"now_outdated_disk", 1}};
  };
  for (NodeFacts& node : nodes) node.view.status->counters = {{"now_removal_round", 5}};
  stop(1);
  EXPECT_THAT(Complaints(nodes, "nodes"), HasSubstr("n2 serves nothing, because it runs on a"));
  stop(0);
  const std::string said = Complaints(nodes, "nodes");
  EXPECT_THAT(said, HasSubstr("n1 and n2 serve nothing, because n3 claims a later removal"));
  EXPECT_THAT(said, testing::Not(HasSubstr("catches up")));
}

TEST(Doctor, ReportsFailingTreeBuildsAndACostlySearchForGarbage) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[1].view.status->equal_seconds_ago.reset();
  nodes[1].view.status->counters = {{"now_trees_failing", 1}};
  Weight worst = Weight::kGood;
  const std::string said = Complaints(nodes, "replicas", &worst);
  EXPECT_THAT(said, HasSubstr("n2 keeps failing to build"));
  EXPECT_THAT(said, testing::Not(HasSubstr("has not completed")));
  EXPECT_EQ(worst, Weight::kProblem);
  nodes = GoodNodes();
  nodes[1].view.status->uptime_seconds = 4096;
  nodes[1].view.status->counters = {{"reap_live_bytes", 1ULL << 35}};
  EXPECT_THAT(Complaints(nodes, "configuration"), HasSubstr("n2 reads 8.0 MiB of live records"));
}

TEST(Doctor, ReportsLastingComparisonsInVainAndALongQueueOfReads) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[1].view.status->uptime_seconds = 1 << 12;
  nodes[1].view.status->counters = {{"sync_equal_bytes", 1ULL << 37}};
  EXPECT_THAT(Complaints(nodes, "configuration"), testing::Not(HasSubstr("equal records")));
  nodes[1].view.status->uptime_seconds = 1 << 17;
  EXPECT_THAT(Complaints(nodes, "configuration"), HasSubstr("n2 has read 1.0 MiB of equal"));
  nodes[1].view.status->counters = {{"now_store_reads_waiting", 9000}};
  EXPECT_THAT(Complaints(nodes, "configuration"), HasSubstr("9000 reads wait for the disk of n2"));
}

TEST(Doctor, NamesNodesOfAClusterThatWasFoundedApart) {
  std::vector<NodeFacts> nodes = GoodNodes();
  for (const size_t i : {size_t{0}, size_t{2}}) {
    (*nodes[i].process)["founded_apart"] =
        Json::array({Json{{"name", "n7"}, {"host", "10.0.0.7"}, {"native", 7400}}});
  }
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "clusters", &worst), HasSubstr("n7 belongs to another cluster"));
  EXPECT_EQ(worst, Weight::kProblem);
}

TEST(Doctor, NamesDoorsThatAskNobodyWhoHeIsUnlessTheyAreMeantTo) {
  std::vector<NodeFacts> nodes = GoodNodes();
  for (NodeFacts& node : nodes) {
    node.view.status->counters = {{"now_open_to_clients", 1}, {"now_open_to_peers", 1}};
  }
  Weight worst = Weight::kGood;
  const std::string said = Complaints(nodes, "access", &worst);
  EXPECT_THAT(said, HasSubstr("anyone who can reach n1, n2, n3 can read and change everything"));
  EXPECT_THAT(said, HasSubstr("can act as a node"));
  EXPECT_EQ(worst, Weight::kWarning);
  for (NodeFacts& node : nodes) {
    (*node.config)["settings"].push_back(Setting("listeners", "insecure", true));
  }
  EXPECT_THAT(Diagnose(nodes, "1.2").back().text, HasSubstr("To require a login"));
  EXPECT_THAT(Complaints(nodes, "access"), IsEmpty());
}

TEST(Doctor, NamesAKeyThatTakesALargePartOfABusyCluster) {
  std::vector<NodeFacts> nodes = GoodNodes();
  const auto ask = [&](unsigned hot, unsigned others) {
    for (size_t i = 0; i < 2; ++i) {
      // "b" and "hot"
      nodes[i].keys = Json{{"seconds", 10.0},
                           {"requests", hot + others},
                           {"keys",
                            {{{"bucket_base64", "Yg=="},
                              {"key_base64", "aG90"},
                              {"key_bytes", 3U},
                              {"reads", hot},
                              {"writes", 0U},
                              {"bytes", 10U}}}}};
    }
  };
  ask(5'000, 5'000);
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "keys", &worst),
              HasSubstr("50 % of all requests are for one key, 'hot' in bucket 'b': 1,000 reads"));
  EXPECT_EQ(worst, Weight::kWarning);
  ask(5'000, 50'000);
  EXPECT_THAT(Complaints(nodes, "keys"), IsEmpty()) << "a small part of them";
  ask(500, 0);
  EXPECT_THAT(Complaints(nodes, "keys"), IsEmpty()) << "few enough";
}

TEST(Doctor, CountsSilentMachinesAndNotTheirCores) {
  std::vector<NodeFacts> nodes = GoodNodes();
  TakeDown(2, &nodes, 60'000);
  for (uint64_t core = 2; core <= 4; ++core) {
    nodes.push_back(nodes[2]);
    nodes.back().view.member.id.high = core;
    nodes.back().view.member.name = fmt::format("n3.core{}", core);
    TakeDown(nodes.size() - 1, &nodes, 60'000);
  }
  const auto advice = [&] {
    std::string all;
    for (const Finding& finding : Diagnose(nodes, "1.2")) all += finding.advice + "\n";
    return all;
  };
  EXPECT_THAT(advice(), HasSubstr("--replace n3\n"));
  EXPECT_FALSE(advice().contains("force-layout") || advice().contains("--replace n3.core"));
  TakeDown(1, &nodes, 29'000);
  EXPECT_FALSE(advice().contains("force-layout") || advice().contains("--replace"));
  (*nodes[0].cluster)["members"].back()["down_ms"] = 30'000U;
  EXPECT_THAT(advice(), HasSubstr("force-layout --lost n2,n3;"));
}

TEST(Doctor, DoesNotTakeItsOwnReachForTheClustersHealth) {
  std::vector<NodeFacts> nodes = GoodNodes();
  for (const size_t i : {1U, 2U})
    nodes[i] = {.view = {nodes[i].view.member, Fail(Code::kUnavailable, "no route")}};
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "nodes", &worst), HasSubstr("the cluster reaches n2"));
  EXPECT_EQ(worst, Weight::kWarning);
}

TEST(Doctor, SeesACertificateThatRunsOut) {
  std::vector<NodeFacts> nodes = GoodNodes();
  const auto left = [&](uint64_t days) {
    nodes[1].view.status->counters = {{"now_certificate_days_left", days}};
  };
  left(30);
  EXPECT_THAT(Complaints(nodes, "access"), IsEmpty());
  left(29);
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "access", &worst), HasSubstr("n2's certificate expires in 29"));
  EXPECT_EQ(worst, Weight::kWarning);
  left(0);
  EXPECT_THAT(Complaints(nodes, "access", &worst), HasSubstr("less than a day"));
  EXPECT_EQ(worst, Weight::kProblem);
  nodes[1].view.status->counters = {{"now_certificate_days_left", 300},
                                    {"now_authority_days_left", 20}};
  EXPECT_THAT(Complaints(nodes, "access"), HasSubstr("the CA certificate that signed n2's"));
}

TEST(Doctor, SeesAnExpiringIntermediateOnceAndARefusedRenewal) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[1].view.status->counters = {{"now_authority_days_left", 3},
                                    {"now_intermediate_days_left", 3}};
  EXPECT_EQ(Complaints(nodes, "access"),
            "an intermediate CA certificate in n2's chain expires in 3 days; ");
  nodes[1].view.status->counters = {{"now_certificate_renewal_refused", 1}};
  EXPECT_THAT(Complaints(nodes, "access"), HasSubstr("n2 refused its new certificate files"));
}

TEST(Doctor, ListsOnlyItsOwnCommandsAndQuotesTheNamesInThem) {
  std::vector<NodeFacts> nodes = GoodNodes();
  (*nodes[0].cluster)["askers"].push_back("n4; eddyctl cluster leave n1 {}");
  (*nodes[0].cluster)["orders"].push_back("'eddyctl user set default on'");
  Json commands = Json::array();
  const Json report = ToJson(Diagnose(nodes, "1.2"));
  for (const Json& finding : report.at("findings")) {
    for (const Json& command : finding.at("commands")) commands.push_back(command);
  }
  EXPECT_EQ(commands, Json::array({"eddyctl cluster join 'n4; eddyctl cluster leave n1 {}'"}));
}

TEST(Doctor, SaysWhichNodesItCouldNotCheck) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[1].process.reset();
  EXPECT_THAT(Complaints(nodes, "nodes"), HasSubstr("n2 did not answer every request"));
}

TEST(Doctor, FindsNothingWhereAllIsGoodAndSaysWhatItLookedAt) {
  const auto findings = Diagnose(GoodNodes(), "1.2");
  EXPECT_GE(findings.size(), 9u);
  for (const Finding& finding : findings) {
    EXPECT_EQ(finding.weight, Weight::kGood) << finding.subject << ": " << finding.text;
    EXPECT_FALSE(finding.text.empty()) << finding.subject;
  }
}

TEST(Doctor, SeesANodeThatIsNotThere) {
  auto nodes = GoodNodes();
  TakeDown(1, &nodes);
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "nodes", &worst), HasSubstr("n2: refused"));
  EXPECT_EQ(worst, Weight::kProblem);
}

TEST(Doctor, SeesClocksThatAreApartBeyondWhatTheReadingCannotTell) {
  auto nodes = GoodNodes();
  nodes[2].clock = ClockReading{milliseconds(700), milliseconds(20)};
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "clocks", &worst), HasSubstr("n3 is 697 ms ahead of n1"));
  EXPECT_EQ(worst, Weight::kWarning);
  nodes[2].clock = ClockReading{milliseconds(700), milliseconds(300)};
  EXPECT_THAT(Complaints(nodes, "clocks"), IsEmpty());
  nodes[2].clock = ClockReading{milliseconds(-8000), milliseconds(300)};
  worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "clocks", &worst), HasSubstr("ahead of n3"));
  EXPECT_EQ(worst, Weight::kProblem);
}

TEST(Doctor, SeesADiskThatFillsAndOneThatFails) {
  auto nodes = GoodNodes();
  (*nodes[0].process)["disk"]["bytes_free"] = 150U;
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "disk", &worst), HasSubstr("n1 has 150 B free (15%)"));
  EXPECT_EQ(worst, Weight::kWarning);
  (*nodes[0].process)["disk"]["bytes_free"] = 50U;
  (*nodes[1].process)["store_refuses"] = "an I/O error";
  (*nodes[2].process)["store_stalled"] = true;
  const std::string text = Complaints(nodes, "disk", &worst);
  EXPECT_EQ(worst, Weight::kProblem);
  EXPECT_THAT(text, HasSubstr("n2 refuses writes: an I/O error"));
  EXPECT_THAT(text, HasSubstr("n3 does not keep up"));
  (*nodes[0].process)["disk"] = nullptr;
}

TEST(Doctor, ReportsANodeThatRefusesWritesToKeepItsReserve) {
  auto nodes = GoodNodes();
  nodes[1].view.status->counters = {{"now_out_of_room", 1}, {"now_disk_free_percent", 50}};
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "disk", &worst),
              HasSubstr("n2 refuses writes other than deletes: 50% of its disk is free"));
  EXPECT_EQ(worst, Weight::kProblem);
}

TEST(Doctor, TellsTheTwoReleasesOfOneVersionApart) {
  auto nodes = GoodNodes();
  for (NodeFacts& node : nodes) node.view.status->software = "eddyd 0.1.0";
  nodes[2].view.status->counters.push_back({.name = "now_open_to_clients", .value = 0});
  EXPECT_THAT(Complaints(nodes, "versions"), HasSubstr("eddyd 0.1.0 (first release)"));
  EXPECT_THAT(Complaints(nodes, "versions"), HasSubstr("n3 runs eddyd 0.1.0;"));
}

TEST(Doctor, SaysHowToUpgradeANodeThatTheOthersRefuse) {
  auto nodes = GoodNodes();
  nodes[1].view.status->software = "eddyd 0.3.0";
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "versions", &worst),
              HasSubstr("n2 runs an old version, which the newer nodes refuse"));
  EXPECT_EQ(worst, Weight::kProblem);
}

TEST(Doctor, SeesTwoVersions) {
  auto nodes = GoodNodes();
  nodes[2].view.status->software = "eddyd 1.3";
  EXPECT_THAT(Complaints(nodes, "versions"), HasSubstr("n3 runs eddyd 1.3"));
  for (NodeFacts& node : nodes) node.view.status->software = "eddyd 1.3";
  EXPECT_THAT(Complaints(nodes, "versions"), HasSubstr("this is eddyctl 1.2"));
}

TEST(Doctor, ProposesToCancelOnlyWhatCanBeCancelled) {
  auto nodes = GoodNodes();
  for (NodeFacts& node : nodes) node.view.status->layout_newest = 5;
  const auto last_command = [&] {
    for (const Finding& finding : Diagnose(nodes, "1.2")) {
      if (finding.text.starts_with("rebalancing")) return finding.commands.back();
    }
    return std::string();
  };
  EXPECT_EQ(last_command(), "eddyctl cluster cancel");
  (*nodes[1].cluster)["can_cancel"] = false;
  EXPECT_EQ(last_command(), "eddyctl cluster wait");
}

TEST(Doctor, SeesALayoutThatMovesAndMembersThatFailTogether) {
  auto nodes = GoodNodes();
  for (NodeFacts& node : nodes) node.view.status->layout_newest = 5;
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("moving to layout 5"));
  nodes = GoodNodes();
  nodes[0].view.member.zone = "z2";
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("in only 2 zones"));
  for (NodeFacts& node : nodes) node.view.member.zone = "";
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("no member has a zone"));
  nodes = GoodNodes();
  (*nodes[0].cluster)["askers"].push_back("n4");
  (*nodes[0].cluster)["orders"].push_back("leave n2");
  const std::string text = Complaints(nodes, "layout");
  EXPECT_THAT(text, HasSubstr("n4 asks to join"));
  EXPECT_THAT(text, HasSubstr("n1 has a pending membership change: leave n2"));
  nodes.pop_back();
  EXPECT_THAT(Complaints({nodes[1]}, "layout"), HasSubstr("1 member cannot hold three replicas"));
}

TEST(Doctor, SeesConfigurationsThatDifferAndWhatIsRisky) {
  auto nodes = GoodNodes();
  (*nodes[1].config)["settings"][4]["value"] = 5U;
  Weight worst = Weight::kGood;
  EXPECT_THAT(Complaints(nodes, "configuration", &worst),
              HasSubstr("bucket_defaults.n is 3 on n1 and n3, 5 on n2"));
  EXPECT_EQ(worst, Weight::kProblem);

  nodes = GoodNodes();
  (*nodes[1].config)["settings"].push_back(Setting("bucket.carts", "w", 3U));
  EXPECT_THAT(Complaints(nodes, "configuration"), HasSubstr("not set on the others"));

  nodes = GoodNodes();
  for (NodeFacts& node : nodes) {
    (*node.config)["settings"][1]["value"] = "memory";
    (*node.config)["settings"][2]["value"] = "os";
    (*node.config)["settings"][3]["value"] = 0U;
  }
  (*nodes[0].config)["fault_injection"] = true;
  const std::string text = Complaints(nodes, "configuration");
  EXPECT_THAT(text, HasSubstr("in memory"));
  EXPECT_THAT(text, HasSubstr("before they are on disk"));
  EXPECT_THAT(text, HasSubstr("anti-entropy is turned off"));
  EXPECT_THAT(text, HasSubstr("break the network"));
}

TEST(Doctor, ReportsACauseOnceHoweverManyNodesAndSettingsItAffects) {
  const auto findings_in = [](const std::vector<NodeFacts>& nodes) {
    return std::ranges::count_if(Diagnose(nodes, "1.2"), [](const Finding& finding) {
      return finding.weight != Weight::kGood;
    });
  };
  auto nodes = GoodNodes();
  for (int bucket = 0; bucket < 20; ++bucket) {
    const std::string section = fmt::format("bucket.b{}", bucket);
    for (const char* key : {"n", "r", "w"})
      (*nodes[1].config)["settings"].push_back(Setting(section.c_str(), key, 2U));
  }
  EXPECT_EQ(findings_in(nodes), 1);
  EXPECT_THAT(Complaints(nodes, "configuration"), HasSubstr("and 57 more"));

  nodes = GoodNodes();
  for (NodeFacts& node : nodes) {
    (*node.config)["settings"][2]["value"] = "os";
    (*node.config)["not_obeyed"] = {"bucket.a.r = 1", "bucket.b.r = 1"};
    (*node.cluster)["askers"].push_back("n4");
  }
  EXPECT_EQ(findings_in(nodes), 3);

  nodes = GoodNodes();
  nodes[0].view.status->members[2].reachable = nodes[1].view.status->members[2].reachable = false;
  EXPECT_EQ(Complaints(nodes, "network"), "n1 and n2 cannot reach n3, which is ready; ");
}

TEST(Doctor, UsesTheFreeSpaceThatTheReserveUses) {
  auto nodes = GoodNodes();
  (*nodes[0].process)["disk"]["bytes_free"] = 50U;
  nodes[0].view.status->counters = {{"now_disk_free_percent", 74}};
  EXPECT_THAT(Complaints(nodes, "disk"), IsEmpty());
}

TEST(Doctor, SeesTooFewFiles) {
  auto nodes = GoodNodes();
  (*nodes[1].process)["open_files_max"] = 1024U;
  EXPECT_THAT(Complaints(nodes, "files"), HasSubstr("n2 may open 1024 files"));
}

TEST(Doctor, SeesReplicasThatNobodyComparedAndHintsThatDoNotLeave) {
  auto nodes = GoodNodes();
  nodes[1].view.status->equal_seconds_ago.reset();
  EXPECT_THAT(Complaints(nodes, "replicas"),
              HasSubstr("n2 has not completed an anti-entropy round"));
  nodes[1].view.status->equal_seconds_ago = 7 * 3600;
  EXPECT_THAT(Complaints(nodes, "replicas"), HasSubstr("for 7 h"));
  nodes = GoodNodes();
  (*nodes[0].process)["hints_for"].push_back("n3");
  EXPECT_THAT(Complaints(nodes, "replicas"), HasSubstr("n1 still holds hints for n3"));
}

TEST(Doctor, SeesNodesThatDoNotReachEachOther) {
  auto nodes = GoodNodes();
  nodes[0].view.status->members[2].reachable = false;
  EXPECT_THAT(Complaints(nodes, "network"), HasSubstr("n1 cannot reach n3"));
  nodes = GoodNodes();
  nodes[0].view.status->counters.push_back({"gossip_answers_by_connection", 7});
  EXPECT_THAT(Complaints(nodes, "network"), HasSubstr("7 answers to probes by TCP"));
}

TEST(Doctor, TakesNeitherALateDatagramNorATunnelForBlockedUdp) {
  auto nodes = GoodNodes();
  nodes[0].view.status->counters.push_back({"gossip_answers_by_connection", 1});
  nodes[1].view.status->counters.push_back({"gossip_answers_by_connection", 7});
  nodes[1].view.status->counters.push_back({"now_tunnels", 1});
  EXPECT_EQ(Complaints(nodes, "network"), "");
}

TEST(Doctor, NamesTheNodeThatIsSlowAndTheWayThatIs) {
  const auto times = [](std::array<uint64_t, 3> read_us) {
    Json members = Json::array();
    for (size_t i = 0; i < read_us.size(); ++i) {
      members.push_back(
          {{"name", fmt::format("n{}", i + 1)}, {"read_us", read_us[i]}, {"write_us", nullptr}});
    }
    return members;
  };
  auto nodes = GoodNodes();
  for (NodeFacts& node : nodes) (*node.cluster)["members"] = times({400, 450, 8'000});
  EXPECT_THAT(Complaints(nodes, "speed"), IsEmpty());
  (*nodes[0].cluster)["members"] = times({20, 400, 50'400});
  (*nodes[1].cluster)["members"] = times({300, 20, 50'600});
  // It has asked n1 before its network got slow, and n2 since.
  (*nodes[2].cluster)["members"] = times({500, 50'200, 20});
  EXPECT_EQ(Complaints(nodes, "speed"),
            "n3 is slow: n1 and n2 wait 50.6 ms for its reads (0.4 ms for other nodes); ");

  (*nodes[1].cluster)["members"] = times({400, 20, 500});
  (*nodes[2].cluster)["members"] = times({50'200, 500, 20});
  const auto findings = Diagnose(nodes, "1.2");
  EXPECT_TRUE(std::ranges::any_of(findings, [](const Finding& finding) {
    return finding.advice.find("the network between n1 and n3") != std::string::npos;
  }));
}

TEST(Doctor, ProposesAZoneThatNoOtherReplicaHas) {
  std::vector<NodeFacts> nodes = GoodNodes();
  nodes[0].view.member.zone = "";
  nodes[1].view.member.zone = "z2";
  nodes[2].view.member.zone = "z3";
  EXPECT_TRUE(std::ranges::any_of(Diagnose(nodes, "1.2"), [](const Finding& finding) {
    return finding.advice.contains("set-zone n1 z1");
  }));
}

TEST(Doctor, WarnsOfTooFewPartitions) {
  std::vector<NodeFacts> nodes = GoodNodes();
  for (NodeFacts& node : nodes) node.view.status->partitions = 16;
  EXPECT_EQ(Complaints(nodes, "layout"), "");
  for (NodeFacts& node : nodes) node.view.status->partitions = 8;
  EXPECT_THAT(Complaints(nodes, "layout"), HasSubstr("8 partitions are too few"));
}

}  // namespace
}  // namespace eddy::insight

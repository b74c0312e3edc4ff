// Compares the verdict on each bucket with what its requests do on real nodes.
#include "server/insight/verdict/cluster_verdict.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "ring/machine.h"
#include "ring/planner.h"
#include "server/admin/changes/region_checks.h"
#include "server/monitor/bucket_rules.h"
#include "tests/server/verdict/node_network.h"

namespace eddy::server {
namespace {

using insight::Service;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr const char* kDrawnBucket = "drawn";
constexpr const char* kDrawnDatabase = "redis:1";
constexpr unsigned kDrawnPartitionBits = 2;

ring::Layout PlanOfMembers(std::vector<ring::Member> members) {
  for (size_t i = 0; i < members.size(); ++i) members[i].id = {1, i + 1};
  return ring::PlanLayout({.members = members, .partition_bits = kDrawnPartitionBits})->layout;
}

ring::Layout DrawLayout(Random* random) {
  const uint64_t regions = random->Between(0, 1) == 0 ? 1 : random->Between(2, 3);
  std::vector<ring::Member> members;
  for (uint64_t region = 0; region < regions; ++region) {
    const uint64_t machines = random->Between(1, regions == 1 ? 6 : 4);
    for (uint64_t machine = 0; machine < machines; ++machine) {
      ring::Member member{.name = fmt::format("n{}", members.size() + 1),
                          .zone = fmt::format("z{}", machine % 3),
                          .region = regions == 1 ? "" : fmt::format("r{}", region)};
      members.push_back(member);
      member.name += ".core2";
      if (random->Between(0, 5) == 0) members.push_back(member);
    }
  }
  return PlanOfMembers(members);
}

node::BucketProperties DrawProperties(const ring::Layout& layout, Random* random) {
  const auto sometimes = [&] { return random->Between(0, 3) == 0; };
  const auto up_to = [&](size_t most) { return static_cast<uint8_t>(random->Between(1, most)); };
  node::BucketProperties bucket{.n = random->Between(0, 1) == 0 ? uint8_t{3} : up_to(5)};
  if (layout.has_regions() && random->Between(0, 1) == 0) {
    for (const ring::Layout::Region& region : layout.regions()) {
      if (sometimes()) continue;
      const node::RegionShare share{region.name(),
                                    up_to(std::min<size_t>(3, region.Walk({}).size()))};
      bucket.regions.insert(sometimes() ? bucket.regions.begin() : bucket.regions.end(), share);
    }
  }
  if (sometimes()) {
    bucket.consistency = node::Consistency::kLinearizable;
    return bucket;
  }
  if (sometimes()) bucket.r = up_to(bucket.n);
  if (sometimes()) bucket.w = up_to(bucket.n);
  if (sometimes()) bucket.pr = up_to(bucket.n);
  if (sometimes()) bucket.pw = up_to(bucket.n);
  bucket.sloppy = !sometimes();
  if (sometimes()) bucket.home = layout.regions()[up_to(layout.regions().size()) - 1U].name();
  if (sometimes()) bucket.w_regions = up_to(layout.regions().size());
  if (sometimes()) bucket.w_zones = 2;
  return bucket;
}

// The bucket that requests name for this listed one.
std::string RequestedBucket(const std::string& listed) {
  return listed == kBuiltInParent ? OrderedBucket().Name() : listed;
}

// Only what the cluster would accept.
node::BucketTable DrawBuckets(const ring::Layout& layout, const std::string& name, Random* random) {
  for (;;) {
    node::BucketTable table;
    table.UseRegions(layout.has_regions());
    node::BucketProperties bucket = DrawProperties(layout, random);
    if (name != kDrawnBucket) {
      bucket = {.consistency = node::Consistency::kLinearizable,
                .log = name == kDrawnDatabase,
                .holds_tables = name == kBuiltInParent,
                .n = bucket.n,
                .regions = bucket.regions};
    }
    if (table.Set(name, bucket) && CheckRegionsOfBuckets(layout, {}, table)) {
      return table;
    }
  }
}

// Returns the machines that it has stopped, or nullopt if there are other failures too.
std::optional<size_t> DrawFailures(const ring::Layout& layout, Random* random,
                                   NodeNetwork* network) {
  const auto pick = [&]() -> const ring::Member& {
    return layout.members()[random->Between(0, layout.members().size() - 1)];
  };
  const uint64_t kind = random->Between(0, 7);
  const ring::Member& chosen = pick();
  const auto is_apart = [&](const ring::Member& member) {
    return kind == 1 ? member.region == chosen.region : member.zone == chosen.zone;
  };
  for (const ring::Member& a : layout.members()) {
    if (kind == 0 && layout.has_regions() && a.region == chosen.region) network->Stop(a.id);
    for (const ring::Member& b : layout.members()) {
      if ((kind == 1 || kind == 2) && is_apart(a) && !is_apart(b)) network->Cut(a.id, b.id);
    }
  }
  if (kind == 3) network->FillDisk(chosen.id);
  std::set<std::string_view> stopped;
  for (uint64_t i = random->Between(kind > 3 ? 1 : 0, kind > 3 ? 2 : 1); i > 0; --i) {
    stopped.insert(ring::MachineOf(pick().name));
  }
  for (const ring::Member& member : layout.members()) {
    if (stopped.contains(ring::MachineOf(member.name))) network->Stop(member.id);
  }
  return kind > 3 ? std::optional(stopped.size()) : std::nullopt;
}

std::string KeyInPartition(const ring::Layout& layout, uint32_t partition, std::string_view prefix,
                           const std::string& bucket) {
  for (int i = 0;; ++i) {
    std::string key = fmt::format("{}{}", prefix, i);
    if (layout.PartitionOf(ring::TokenOf(bucket, key)).value == partition) return key;
  }
}

wire::ClientRequest PutInDrawn(const std::string& bucket, const std::string& key) {
  return {.bucket = bucket, .key = key, .action = wire::PutAction{.value = "v"}};
}

// Through JSON, as eddyctl gets them.
insight::BucketRules RulesAsSent(const ring::Layout& layout, const node::BucketTable& table,
                                 BucketNaming naming = BucketNaming::kShown) {
  const ring::LayoutHistory history(layout);
  const auto rules = BucketRulesOf(&history, table, naming);
  return insight::BucketRulesFromJson(insight::ToJson(rules.value())).value();
}

insight::ClusterVerdict VerdictOf(const ring::Layout& layout, const insight::BucketRules& rules,
                                  const NodeNetwork& network) {
  return insight::JudgeCluster(
      layout.has_regions() ? layout.Only(layout.first_region().id()) : layout, network.Views(),
      rules);
}

// What the clients of all running nodes have met in one partition.
struct Observed {
  std::string read_error;
  std::string write_error;
  bool missed_key = false;

  bool failed() const { return !read_error.empty() || !write_error.empty() || missed_key; }
};

Observed TryPartition(const ring::Layout& layout, uint32_t partition, NodeNetwork* network,
                      const std::string& bucket = kDrawnBucket) {
  Observed observed;
  for (const insight::NodeView& view : network->Views()) {
    if (!view.ready()) continue;
    const std::string& name = view.member.name;
    const auto read =
        network->Ask(view.member.id, {.bucket = bucket,
                                      .key = KeyInPartition(layout, partition, "old", bucket),
                                      .action = wire::GetAction{}});
    if (read.error) observed.read_error = name + ": " + read.error->text;
    observed.missed_key |= !read.error && read.siblings.empty();
    const auto write = network->Ask(
        view.member.id, PutInDrawn(bucket, KeyInPartition(layout, partition, name + "-", bucket)));
    if (write.error) observed.write_error = name + ": " + write.error->text;
  }
  return observed;
}

void CheckDrawnCase(uint64_t seed, const std::string& name, std::map<Service, int>* seen) {
  Random random(seed);
  const ring::Layout layout = DrawLayout(&random);
  const node::BucketTable table = DrawBuckets(layout, name, &random);
  const insight::BucketRules rules = RulesAsSent(layout, table);
  const insight::BucketClass& drawn = *std::ranges::find_if(
      rules.classes, [&](const auto& each) { return std::ranges::count(each.names, name) > 0; });
  NodeNetwork network(layout, table);
  const insight::ClusterVerdict before = VerdictOf(layout, rules, network);
  const std::string bucket = RequestedBucket(name);
  const uint32_t first = drawn.partition.value_or(ring::PartitionId()).value;
  const uint32_t partitions = drawn.partition ? 1 : layout.partition_count();
  bool is_written = true;
  for (uint32_t i = 0; i < partitions; ++i) {
    const auto reply =
        network.Ask(layout.members().front().id,
                    PutInDrawn(bucket, KeyInPartition(layout, first + i, "old", bucket)));
    is_written &= !reply.error;
  }
  network.Pass(std::chrono::seconds(1));
  const std::optional<size_t> stopped = DrawFailures(layout, &random, &network);
  network.Pass(std::chrono::seconds(3));
  const std::vector<insight::NodeView> views = network.Views();
  if (std::ranges::none_of(views, &insight::NodeView::ready)) return;

  const insight::Health health = VerdictOf(layout, rules, network).health;
  SCOPED_TRACE(fmt::format("seed {}: {} {}", seed, health.headline, insight::ToJson(drawn).dump()));
  const std::vector<insight::PartitionService> predicted = ServiceOf(rules, drawn, views);
  for (uint32_t i = 0; i < partitions; ++i) {
    Observed observed = TryPartition(layout, first + i, &network, bucket);
    observed.missed_key &= is_written;
    ++(*seen)[predicted[i].reads];
    // A read that needs fallback nodes has no guarantee either way.
    if (predicted[i].reads != Service::kFallback) {
      ASSERT_EQ(predicted[i].reads == Service::kRefused, !observed.read_error.empty())
          << observed.read_error;
    }
    ASSERT_EQ(predicted[i].writes == Service::kRefused, !observed.write_error.empty())
        << observed.write_error;
    ASSERT_FALSE(predicted[i].reads == Service::kServed && observed.missed_key);
    if (!observed.failed()) continue;
    ASSERT_EQ(health.verdict, insight::Verdict::kImpaired);
    ASSERT_THAT(health.headline, Not(HasSubstr("All keys are readable")));
    if (stopped && *stopped <= before.health.failures_tolerated) {
      ASSERT_THAT(before.health.headline, HasSubstr(name));
    }
  }
}

TEST(ClusterVerdict, AgreesWithRequestsForDrawnLayoutsBucketsAndFailures) {
  constexpr uint64_t kSeeds = 300;
  std::map<Service, int> seen;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) CheckDrawnCase(seed, kDrawnBucket, &seen);
  for (const Service service : {Service::kServed, Service::kFallback, Service::kRefused}) {
    EXPECT_GT(seen[service], 20) << "too few cases of one kind";
  }
}

TEST(ClusterVerdict, AgreesWithRequestsForDatabasesWithLogsAndTables) {
  constexpr uint64_t kSeeds = 60;
  for (const std::string& name : {std::string(kDrawnDatabase), std::string(kBuiltInParent)}) {
    std::map<Service, int> seen;
    for (uint64_t seed = 1; seed <= kSeeds; ++seed) CheckDrawnCase(seed, name, &seen);
    EXPECT_GT(seen[Service::kServed], 3) << name;
    EXPECT_GT(seen[Service::kRefused], 3) << name;
  }
}

class BucketVerdictTest : public ::testing::Test {
 protected:
  insight::ClusterVerdict Judge(size_t stopped, BucketNaming naming = BucketNaming::kShown) const {
    NodeNetwork network(layout_, table_);
    for (size_t i = 0; i < stopped; ++i) network.Stop(layout_.members()[i].id);
    return VerdictOf(layout_, RulesAsSent(layout_, table_, naming), network);
  }

  ring::Layout layout_ = PlanOfMembers({{.name = "n1"}, {.name = "n2"}, {.name = "n3"}});
  node::BucketTable table_;
};

TEST_F(BucketVerdictTest, NamesTheBucketsThatTolerateFewerFailures) {
  ASSERT_TRUE(table_.Set("audit", {.w = 3}) && table_.Set("thumbs", {.n = 1}));
  const insight::ClusterVerdict verdict = Judge(0);
  EXPECT_EQ(verdict.health.headline,
            "WORKING, with nothing to spare: all 3 nodes are ready. "
            "All keys are readable and writable. They stay available "
            "if any 1 node fails, except in buckets 'audit' and 'thumbs'.");
  EXPECT_THAT(SayKept(verdict.safety), testing::EndsWith("; fewer for bucket 'thumbs'"));
  EXPECT_EQ(Judge(1).health.headline,
            "NOT SAFE: n1 is down or cut off. Bucket 'thumbs' refuses reads for some keys. Bucket "
            "'audit' refuses writes. All other buckets are readable and writable.");
}

TEST_F(BucketVerdictTest, NamesTheStandardBucketsTooWhenTheyLackAQuorum) {
  ASSERT_TRUE(table_.Set("audit", {.w = 3}) && table_.Set("carts", {}));
  const insight::ClusterVerdict verdict = Judge(2);
  EXPECT_THAT(verdict.health.headline, HasSubstr("'carts'"));
  // These are the findings of doctor.
  for (const insight::BucketTrouble& trouble : insight::TroublesOf(verdict.buckets)) {
    EXPECT_THAT(verdict.health.headline, HasSubstr(insight::AsSentence(trouble.text)));
  }
}

// A write waits for that region only briefly.
TEST_F(BucketVerdictTest, ServesWritesWhileTheRegionThatABucketMovesToIsDown) {
  layout_ = PlanOfMembers({{.name = "n1", .region = "eu"}, {.name = "n2", .region = "us"}});
  NodeNetwork network(layout_, table_);
  network.Stop(layout_.members()[1].id);
  ring::LayoutHistory history(layout_);
  const auto next = ring::PlanLayout(
      {.members = layout_.members(), .partition_bits = kDrawnPartitionBits, .previous = &layout_});
  ASSERT_TRUE(history.Add(ring::Target{.layout = next.value().layout}));
  ASSERT_TRUE(table_.Set("orders", {.regions = {{"us", 1}}}));
  table_.SetBefore(/*since=*/2, {{"orders", 3}}, {{"orders", {{"eu", 1}}}});
  const insight::BucketRules rules = BucketRulesOf(&history, table_, BucketNaming::kShown).value();
  const insight::BucketClass& orders = *std::ranges::find_if(
      rules.classes, [](const auto& each) { return std::ranges::count(each.names, "orders") > 0; });
  EXPECT_EQ(ServiceOf(rules, orders, network.Views()).at(0).writes, Service::kServed);
}

TEST_F(BucketVerdictTest, CountsTheCoresOfAMachineAsOneNode) {
  layout_ = PlanOfMembers({{.name = "n1"}, {.name = "n1.core2"}, {.name = "n2"}, {.name = "n3"}});
  EXPECT_THAT(Judge(0).health.headline, testing::StartsWith("SAFE: all 3 nodes are ready."));
  layout_ = PlanOfMembers({{.name = "n1"}, {.name = "n1.core2"}, {.name = "n1.core3"}});
  EXPECT_THAT(Judge(0).health.headline, HasSubstr("the only node is ready."));
}

TEST_F(BucketVerdictTest, DoesNotAdviseARestartWhenAnotherNodeHasTheAddressOfAMember) {
  NodeNetwork network(layout_, table_);
  network.Stop(layout_.members()[0].id);
  std::vector<insight::NodeView> views = network.Views();
  const auto advice = [&] { return insight::JudgeCluster(layout_, views, {}).health.advice; };
  EXPECT_THAT(advice(), testing::ElementsAre(HasSubstr("restart it")));
  for (const bool is_ready : {false, true}) {
    views[0].status = wire::NodeStatus{.node = NodeId{2, 1}, .ready = is_ready};
    EXPECT_THAT(advice(), testing::ElementsAre(HasSubstr("how to let that node take over")));
  }
}

TEST_F(BucketVerdictTest, HasTheSizeOfItsBucketsOnceTheyAreCounted) {
  ASSERT_TRUE(table_.Set("audit", {.w = 3}) && table_.Set("thumbs", {.n = 1}));
  std::vector<insight::BucketVerdict> verdicts = Judge(0).buckets;
  const auto size_of = [&](const std::string& name) {
    return insight::ToJson(*insight::FindVerdict(verdicts, name))["size"].dump();
  };
  EXPECT_EQ(size_of("audit"), "null");
  insight::SetSizes({{"audit", {1, 10}}, {"carts", {2, 20}}, {"users", {4, 40}}}, &verdicts);
  EXPECT_EQ(size_of("audit"), R"({"keys":1,"bytes":10})");
  EXPECT_EQ(size_of("carts"), R"({"keys":6,"bytes":60})");
  EXPECT_EQ(size_of("thumbs"), R"({"keys":0,"bytes":0})");
}

TEST_F(BucketVerdictTest, CountsBucketsWhoseNamesTheUserMayNotSee) {
  ASSERT_TRUE(table_.Set("audit", {.w = 3}));
  const insight::ClusterVerdict verdict = Judge(1, BucketNaming::kHidden);
  EXPECT_THAT(verdict.health.headline, HasSubstr("1 bucket refuses writes."));
  EXPECT_THAT(insight::ToJson(verdict.buckets).dump(), Not(HasSubstr("audit")));
}

TEST_F(BucketVerdictTest, AClosedBucketIsNamedAndIsNoFailure) {
  ASSERT_TRUE(table_.Set("archive", {.closed = true}));
  EXPECT_THAT(Judge(0).health.headline,
              testing::StartsWith("SAFE: all 3 nodes are ready. Bucket 'archive' is closed to "
                                  "writes other than deletes. All other buckets are"));
}

TEST_F(BucketVerdictTest, FiveReplicasOfEverythingSurviveTwoFailures) {
  layout_ = PlanOfMembers(
      {{.name = "n1"}, {.name = "n2"}, {.name = "n3"}, {.name = "n4"}, {.name = "n5"}});
  table_.SetDefault({.n = 5});
  ASSERT_TRUE(table_.Set("redis", {.n = 5}));
  EXPECT_EQ(Judge(0).health.failures_tolerated, 2U);
  const insight::Health health = Judge(2).health;
  EXPECT_EQ(health.verdict, insight::Verdict::kDegraded) << health.headline;
  EXPECT_EQ(health.partitions_impaired, 0U);
}

TEST_F(BucketVerdictTest, ALostBucketRefusesRequestsAndIsNamed) {
  table_.SetLost({{kDrawnBucket, ring::BucketLoss::WithRegion("eu")}});
  ASSERT_TRUE(table_.Set(kDrawnBucket, {}));
  NodeNetwork network(layout_, table_);
  const Observed observed = TryPartition(layout_, 0, &network);
  EXPECT_THAT(observed.read_error, HasSubstr("was lost with region eu"));
  EXPECT_THAT(observed.write_error, HasSubstr("was lost with region eu"));
  EXPECT_THAT(Judge(0).health.headline,
              HasSubstr("NOT SAFE: all 3 nodes are ready. Bucket 'drawn' was lost with region eu"));
}

TEST_F(BucketVerdictTest, OnlyTheLostPartitionsOfALinearizableBucketRefuseRequests) {
  ASSERT_TRUE(table_.Set(kDrawnBucket, {.consistency = node::Consistency::kLinearizable}));
  table_.SetLost({{kDrawnBucket, {kDrawnPartitionBits, {1}, true}}});
  NodeNetwork network(layout_, table_);
  const Observed lost = TryPartition(layout_, 1, &network);
  EXPECT_THAT(lost.read_error, HasSubstr("was lost with all its replicas"));
  EXPECT_THAT(lost.write_error, HasSubstr("was lost with all its replicas"));
  const Observed intact = TryPartition(layout_, 2, &network);
  EXPECT_EQ(intact.read_error + intact.write_error, "");
  EXPECT_THAT(Judge(0).health.headline,
              HasSubstr("NOT SAFE: all 3 nodes are ready. Bucket 'drawn' lost all replicas of 1 of "
                        "4 partitions, and refuses requests for their keys."));
}

TEST_F(BucketVerdictTest, AnEventualBucketStaysWritableAndItsLossIsNamed) {
  ASSERT_TRUE(table_.Set(kDrawnBucket, {}));
  table_.SetLost({{kDrawnBucket, {kDrawnPartitionBits, {1}, false}}});
  NodeNetwork network(layout_, table_);
  const Observed lost = TryPartition(layout_, 1, &network);
  EXPECT_EQ(lost.read_error + lost.write_error, "");
  EXPECT_THAT(Judge(0).health.headline,
              HasSubstr("NOT SAFE: all 3 nodes are ready. Bucket 'drawn' lost all replicas of 1 of "
                        "4 partitions, and their keys read as absent."));
}

TEST_F(BucketVerdictTest, NamesTheDataThatASecondRegionLacksAndTheCommandsThatCopyIt) {
  layout_ = PlanOfMembers({{.name = "n1", .region = "eu"}, {.name = "n2", .region = "us"}});
  table_.UseRegions(true);
  table_.UseBuiltInParent();
  ASSERT_TRUE(table_.Set("redis", {.log_databases = true}));
  ASSERT_TRUE(table_.Set("patients", {.regions = {{.region = "eu", .n = 1}}}));
  const insight::ClusterVerdict verdict = Judge(0);
  EXPECT_THAT(verdict.health.headline, HasSubstr("Buckets '~tables', 'redis:0', "));
  EXPECT_THAT(verdict.lag, HasSubstr("not copied: buckets 'patients', '~tables', 'redis:0'"));
  const auto proposes_copy = testing::Contains(HasSubstr("this data in every region"));
  EXPECT_THAT(verdict.health.advice, proposes_copy);
  EXPECT_THAT(Judge(1).health.advice, Not(proposes_copy));
  EXPECT_THAT(insight::FindRegionRisk(RulesAsSent(layout_, table_)).value().advice.commands(),
              testing::ElementsAre(HasSubstr("bucket set redis regions="), HasSubstr("~tables")));
}

TEST_F(BucketVerdictTest, ALinearizableBucketNeedsThreeRegionsToStayAvailable) {
  layout_ = PlanOfMembers({{.name = "n1", .region = "eu"},
                           {.name = "n2", .region = "us"},
                           {.name = "n3", .region = "za"}});
  table_.UseRegions(true);
  const auto loss_with = [&](std::string_view regions) {
    EXPECT_TRUE(table_.Set("bank", {.consistency = node::Consistency::kLinearizable,
                                    .n = 1,
                                    .regions = node::ParseRegionShares(regions).value()}));
    const insight::ClusterVerdict verdict = Judge(0);
    return insight::FindVerdict(verdict.buckets, "bank")->region_loss;
  };
  EXPECT_EQ(loss_with("eu"), insight::RegionLoss::kAllKeys);
  EXPECT_EQ(loss_with("eu,us"), insight::RegionLoss::kAvailability);
  EXPECT_EQ(loss_with("eu,us,za"), insight::RegionLoss::kNothing);
}

TEST(BucketRules, AMalformedAnswerIsRefused) {
  const auto good = insight::ToJson(RulesAsSent(PlanOfMembers({{.name = "n1"}}), {}));
  for (const char* place : {"/reading", "/layouts_base64/0", "/buckets/0/groups",
                            "/buckets/0/groups/0/0/regions/0/n", "/buckets/0/groups/0/0/quorums"}) {
    auto bad = good;
    bad[nlohmann::ordered_json::json_pointer(place)] = 7U;
    EXPECT_FALSE(insight::BucketRulesFromJson(bad).has_value()) << place;
  }
}

}  // namespace
}  // namespace eddy::server

#include "server/metrics/metrics.h"

#include <set>
#include <sstream>
#include <string>
#include <string_view>

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gossip/counters.h"
#include "node/cluster/counters.h"
#include "node/counters.h"
#include "server/metrics/bucket_requests.h"
#include "server/metrics/latencies.h"
#include "server/runtime/loop_meter.h"

namespace eddy::server {
namespace {

using std::chrono::microseconds;
using testing::HasSubstr;
using testing::StartsWith;

wire::NodeStatus StatusForMetrics() {
  wire::NodeStatus status{.cluster = "te\"st", .software = "eddyd 1", .name = "n1", .ready = true};
  status.members.push_back({.id = {1, 2}, .name = "n2", .zone = "z2", .reachable = true});
  status.counters.push_back({.name = "gets", .value = 7});
  status.counters.push_back({.name = "now_out_of_room", .value = 1});
  return status;
}

TEST(BucketRequestsTest, CountsDatabasesInABoundedNumberOfSeries) {
  BucketRequests requests;
  requests.Count("spread", false);
  for (size_t number = 0; number < BucketRequests::kBucketsMax + 3; ++number) {
    for (const bool failed : {false, false, true})
      requests.Count(fmt::format("redis:{}", number), failed);
  }
  requests.Count("redis:1", false);
  EXPECT_EQ(requests.counts().size(), BucketRequests::kBucketsMax + 1);
  EXPECT_EQ(requests.counts().at("redis:1").ok, 3U);
  EXPECT_EQ(requests.counts().at("redis:1").failed, 1U);
  EXPECT_EQ(requests.counts().at("").failed, 3U);
}

TEST(Metrics, AreEachDescribedOnceBeforeTheyAreGiven) {
  MetricsPage page;
  AddStatus(&page, StatusForMetrics());
  std::istringstream lines(page.text());
  std::set<std::string> described;
  std::set<std::string> typed;
  int samples = 0;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string first, what, name;
    words >> first;
    if (first == "#") {
      words >> what >> name;
      EXPECT_TRUE((what == "HELP" ? described : typed).insert(name).second) << line;
      continue;
    }
    ++samples;
    name = first.substr(0, first.find('{'));
    EXPECT_TRUE(described.contains(name) && typed.contains(name)) << line;
    EXPECT_THAT(name, StartsWith("eddy_"));
  }
  EXPECT_GE(samples, 10);
}

// The counters of the process have no list: tools/reference.py checks them on a running node.
TEST(Metrics, EveryCounterHasItsOwnHelpText) {
  std::set<std::string> counters;
  for (const std::string_view name : node::kCountNames) counters.emplace(name);
  for (const std::string_view name : cluster::kCountNames) counters.emplace(name);
  for (const std::string_view name : gossip::kCountNames)
    counters.insert(fmt::format("gossip_{}", name));
  std::set<std::string_view> texts;
  for (const std::string& counter : counters) {
    const std::string_view help = CounterHelp(counter);
    EXPECT_THAT(std::string(help), testing::EndsWith("."))
        << "describe " << counter << " in server/metrics/metrics.cc";
    EXPECT_TRUE(texts.insert(help).second) << counter << " has the help text of another counter";
  }
}

TEST(Metrics, CountersAndGaugesCarryTheirHelpText) {
  MetricsPage page;
  AddStatus(&page, StatusForMetrics());
  EXPECT_THAT(page.text(), HasSubstr("# HELP eddy_gets_total Client reads that this node"));
  EXPECT_THAT(page.text(), HasSubstr("# HELP eddy_out_of_room 1 while the node accepts only"));
}

TEST(Metrics, EscapeLabelsAndCarryValues) {
  wire::NodeStatus status = StatusForMetrics();
  status.layout_version = 3;
  status.layout_newest = 4;
  MetricsPage page;
  AddStatus(&page, status);
  EXPECT_THAT(page.text(), HasSubstr("eddy_layout_version 3\n"));
  EXPECT_THAT(page.text(), HasSubstr("eddy_layout_newest 4\n"));
  EXPECT_THAT(page.text(), HasSubstr("eddy_node_info{cluster=\"te\\\"st\",node=\"n1\""));
  EXPECT_THAT(page.text(), HasSubstr("eddy_peer_reachable{peer=\"n2\",zone=\"z2\"} 1\n"));
  EXPECT_THAT(page.text(), HasSubstr("# TYPE eddy_gets_total counter\neddy_gets_total 7\n"));
  EXPECT_THAT(page.text(), HasSubstr("# TYPE eddy_out_of_room gauge\n"));
  EXPECT_THAT(page.text(), HasSubstr("eddy_out_of_room 1\n"));
}

TEST(Metrics, AHistogramCountsWhatIsBelowEachBoundAndGivesSeconds) {
  Histogram histogram;
  for (const uint64_t value : {0U, 63U, 64U, 127U, 128U, 1'000'000U, 100'000'000U})
    histogram.Add(value);
  MetricsPage page;
  page.Family("eddy_x_seconds", "histogram", "x");
  page.Sample({{"operation", "get"}}, histogram);
  for (const char* line : {
           "eddy_x_seconds_bucket{operation=\"get\",le=\"0.000064\"} 2\n",
           "eddy_x_seconds_bucket{operation=\"get\",le=\"0.000128\"} 4\n",
           "eddy_x_seconds_bucket{operation=\"get\",le=\"0.000256\"} 5\n",
           "eddy_x_seconds_bucket{operation=\"get\",le=\"0.524288\"} 5\n",
           "eddy_x_seconds_bucket{operation=\"get\",le=\"1.048576\"} 6\n",
           "eddy_x_seconds_bucket{operation=\"get\",le=\"8.388608\"} 6\n",
           "eddy_x_seconds_bucket{operation=\"get\",le=\"+Inf\"} 7\n",
           "eddy_x_seconds_sum{operation=\"get\"} 101.000382\n",
           "eddy_x_seconds_count{operation=\"get\"} 7\n",
       }) {
    EXPECT_THAT(page.text(), HasSubstr(line));
  }
}

TEST(Latencies, CountFromARequestsArrivalToTheEndOfTheTurnThatAnswersIt) {
  Latencies latencies;
  const MonotonicTime begun(microseconds(1'000'000));
  latencies.Ended(Operation::kPut, Ending::kOk, begun);
  latencies.Ended(Operation::kPut, Ending::kUnknown, begun + microseconds(500));
  EXPECT_TRUE(latencies.any_ended());
  EXPECT_EQ(latencies.Of(Operation::kPut, Ending::kOk).count(), 0u);
  latencies.EndTurn(begun + microseconds(700));
  EXPECT_FALSE(latencies.any_ended());
  EXPECT_EQ(latencies.Of(Operation::kPut, Ending::kOk).max(), 700u);
  EXPECT_EQ(latencies.Of(Operation::kPut, Ending::kUnknown).max(), 200u);
  EXPECT_EQ(latencies.Of(Operation::kGet, Ending::kOk).count(), 0u);
  latencies.EndTurn(begun + microseconds(900));
  EXPECT_EQ(latencies.Of(Operation::kPut, Ending::kOk).count(), 1u);
}

TEST(Latencies, EveryCodeIsOneOfTheEndings) {
  EXPECT_EQ(EndingOf(std::nullopt), Ending::kOk);
  for (unsigned value = 0; value < 256; ++value) {
    if (!IsCode(static_cast<uint8_t>(value))) continue;
    const Ending ending = EndingOf(Error{static_cast<Code>(value), ""});
    EXPECT_NE(ending, Ending::kOk) << value;
    EXPECT_LT(static_cast<size_t>(ending), kEndingNames.size()) << value;
  }
  EXPECT_EQ(EndingOf(Error{Code::kUnknownOutcome, ""}), Ending::kUnknown);
  EXPECT_EQ(EndingOf(Error{Code::kTooLarge, ""}), Ending::kRefused);
  EXPECT_EQ(EndingOf(Error{Code::kCorruption, ""}), Ending::kError);
}

TEST(Latencies, AnOperationIsWhatWasAskedFor) {
  EXPECT_EQ(OperationOf({.action = wire::GetAction{}}), Operation::kGet);
  EXPECT_EQ(OperationOf({.action = wire::PutAction{}}), Operation::kPut);
  EXPECT_EQ(OperationOf({.action = wire::DeleteAction{}}), Operation::kDelete);
}

TEST(LoopMeter, MeasuresWhatTheLoopDidNotWait) {
  LoopMeter meter;
  const MonotonicTime start{std::chrono::seconds(5)};
  meter.Waits(start);  // the first time it has not yet woken
  EXPECT_EQ(meter.busy_us().count(), 0u);
  meter.Woke(start + microseconds(2'000));
  meter.Waits(start + microseconds(10'000));
  EXPECT_EQ(meter.busy_us().count(), 1u);
  EXPECT_EQ(meter.busy_us().max(), 8'000u);
  meter.Woke(start + microseconds(50'000));
  meter.Waits(start + microseconds(50'000));
  EXPECT_EQ(meter.busy_us().count(), 2u);
  EXPECT_EQ(meter.busy_us().sum(), 8'000u);
}

}  // namespace
}  // namespace eddy::server

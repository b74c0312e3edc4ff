// What is refused is told once for each cause, with what to do, however much there is of it.
#include "server/peers/refusals.h"

#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "gossip/counters.h"
#include "node/cluster/counters.h"
#include "node/counters.h"

namespace eddy::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class RefusalsLog final : public LogSink {
 public:
  void Log(LogLevel, std::string_view text) override { lines.emplace_back(text); }
  std::vector<std::string> lines;
};

TEST(Refusals, AreToldOncePerCauseAtABoundedRate) {
  RefusalsLog kept;
  LimitedLog log(&kept);
  Refusals refusals(&log);
  MonotonicTime now{};
  refusals.Look(now, {{"refused_malformed", 0}, {"gossip_packets_malformed", 0}, {"puts", 7}});
  EXPECT_THAT(kept.lines, IsEmpty());
  for (uint64_t i = 1; i <= 5; ++i) {
    now += LimitedLog::kPeriod / 10;
    refusals.Look(now, {{"refused_malformed", 0}, {"gossip_packets_malformed", 1000 * i}});
  }
  EXPECT_THAT(kept.lines, ElementsAre(HasSubstr("1000 since the start: datagrams")));
  now += LimitedLog::kPeriod;
  refusals.Look(now, {{"refused_malformed", 1}, {"gossip_packets_malformed", 5000}});
  EXPECT_THAT(kept.lines, ElementsAre(HasSubstr("datagrams"), HasSubstr("messages")));
}

// Each name that is looked for is one that something counts under.
TEST(Refusals, AreCountedByTheNodeAndItsGossip) {
  std::vector<wire::Counter> counters;
  const auto count = [&](std::string name) {
    counters = wire::AddUp(std::move(counters), {{std::move(name), 1}});
  };
  for (const std::string_view name : node::kCountNames) count(std::string(name));
  for (const std::string_view name : cluster::kCountNames) count(std::string(name));
  for (const std::string_view name : gossip::kCountNames) count("gossip_" + std::string(name));
  RefusalsLog kept;
  LimitedLog log(&kept);
  Refusals(&log).Look({}, counters);
  EXPECT_EQ(kept.lines.size(), 6u);
}

}  // namespace
}  // namespace eddy::server

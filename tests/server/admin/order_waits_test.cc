#include "server/admin/changes/order_waits.h"

#include <chrono>
#include <optional>
#include <utility>

#include <gtest/gtest.h>

#include "tests/node/bench.h"

namespace eddy::server {
namespace {

// No other member answers, so the order stays open.
struct AnOpenOrder : ::testing::Test {
  void SetUp() override {
    bench.HoldStore();
    const ring::LayoutChange leave{
        .kind = ring::LayoutChange::Kind::kLeave, .id = node::Bench::Peer(3), .member = {}};
    ASSERT_TRUE(bench.cluster().Order({&leave, 1}, {.by = "ann", .at = bench.now().wall}));
    waits.Add(bench.now().monotonic, bench.cluster(), {},
              [this](wire::AdminReply given) { reply = std::move(given); });
  }
  void Pass(Duration time) {
    bench.Advance(time);
    waits.Look(bench.now().monotonic, bench.cluster());
  }

  node::Bench bench{3};
  OrderWaits waits;
  std::optional<wire::AdminReply> reply;
};

TEST_F(AnOpenOrder, IsAcknowledgedOnceItIsSynced) {
  Pass(OrderWaits::kWaitMax - std::chrono::seconds(1));
  EXPECT_FALSE(reply);
  bench.ReleaseStore();
  // A row that was written earlier may come first.
  bench.Sync();
  bench.Sync();
  Pass({});
  EXPECT_TRUE(reply && !reply->error);
}

TEST_F(AnOpenOrder, HasAnUnknownOutcomeIfTheDiskHangs) {
  Pass(OrderWaits::kWaitMax);
  EXPECT_TRUE(reply && reply->error && reply->error->code == Code::kUnknownOutcome);
}

}  // namespace
}  // namespace eddy::server

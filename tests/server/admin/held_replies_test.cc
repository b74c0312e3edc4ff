#include "server/admin/changes/held_replies.h"

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "server/admin/admin.h"
#include "storage/identity.h"
#include "tests/node/bench.h"

namespace eddy::server {
namespace {

// No other member answers, so an order stays open and only this node's disk can keep it.
struct AHeldReply : ::testing::Test {
  void SetUp() override {
    // Orders are stored once the upgrade is finished.
    bench.Receive(node::Bench::Peer(2),
                  wire::LayoutNews{.history = bench.cluster().layouts()->Encode(),
                                   .disk_format = storage::kFormatVersion,
                                   .common_format = storage::kFormatVersion});
    Pass(std::chrono::seconds(1));
    SyncAll();
  }

  void Call(std::string call, std::string arguments) {
    reply.reset();
    const wire::AdminRequest request{.call = std::move(call), .arguments = std::move(arguments)};
    const auto run = [&] {
      return RunAdmin(
          {.cluster = bench.cluster(), .node = bench.node(), .now = bench.now(), .hints = hints},
          request);
    };
    replies.Run(bench.now().monotonic, request, run,
                [this](wire::AdminReply given) { reply = std::move(given); });
    Pass({});
  }
  void OrderLeave() { Call("cluster.order", R"({"changes":[{"kind":"leave","node":"n3"}]})"); }
  void Pass(Duration time) {
    bench.Advance(time);
    replies.Release(bench.now().monotonic);
  }
  void SyncAll() {
    // A row that was written earlier may come first.
    bench.Sync();
    bench.Sync();
    replies.Release(bench.now().monotonic);
  }
  // Cuts the power, and counts the orders that the node would start with.
  size_t OrdersAfterCrash() {
    bench.engine().Crash();
    Random random(1);
    const auto identity = storage::OpenIdentity(
        &bench.engine(), {.cluster = "test", .node = node::Bench::Self()}, &random);
    const std::string& row = identity.value().layout_log;
    return row.empty() ? 0 : cluster::LogAndOrders::Decode(row).value().book.orders().size();
  }

  node::Bench bench{3};
  storage::HintLedger hints;
  HeldReplies replies{&bench.cluster()};
  std::optional<wire::AdminReply> reply;
};

TEST_F(AHeldReply, IsNotGivenWhileACrashWouldLoseTheOrder) {
  OrderLeave();
  Pass(HeldReplies::kSyncWaitMax - std::chrono::seconds(1));
  EXPECT_FALSE(reply);
  EXPECT_EQ(OrdersAfterCrash(), 0U);
}

TEST_F(AHeldReply, AcknowledgesAnOrderThatSurvivesACrash) {
  OrderLeave();
  SyncAll();
  EXPECT_TRUE(reply && !reply->error);
  EXPECT_EQ(OrdersAfterCrash(), 1U);
}

TEST_F(AHeldReply, IsNotGivenWhileACrashWouldBringAWithdrawnOrderBack) {
  OrderLeave();
  SyncAll();
  Call("cluster.cancel", "{}");
  EXPECT_FALSE(reply);
  EXPECT_EQ(OrdersAfterCrash(), 1U);
}

TEST_F(AHeldReply, AcknowledgesAWithdrawalThatSurvivesACrash) {
  OrderLeave();
  SyncAll();
  Call("cluster.cancel", "{}");
  SyncAll();
  EXPECT_TRUE(reply && !reply->error);
  EXPECT_EQ(OrdersAfterCrash(), 0U);
}

TEST_F(AHeldReply, ReportsAnUnknownOutcomeIfTheDiskHangsAndHoldsUpNoOtherCall) {
  OrderLeave();
  Call("cluster.show", "{}");
  EXPECT_TRUE(reply && !reply->error);
  Pass(HeldReplies::kSyncWaitMax);
  EXPECT_TRUE(reply && reply->error && reply->error->code == Code::kUnknownOutcome);
}

}  // namespace
}  // namespace eddy::server

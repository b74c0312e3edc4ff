#include "server/api/redis/pubsub/subscriber_counts.h"

#include <chrono>
#include <variant>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class SubscriberCountsTest : public testing::Test {
 protected:
  static constexpr NodeId kOtherNode{.high = 0, .low = 1};

  void Pass(SubscriberCounts* from, SubscriberCounts* to) {
    now_ += std::chrono::seconds(1);
    for (const wire::Send& send : from->TakeSends(now_)) {
      to->Receive(kOtherNode, std::get<wire::Publication>(send.message), now_);
    }
  }
  void Exchange() {
    Pass(&publisher_, &subscriber_);
    Pass(&subscriber_, &publisher_);
  }
  void SetUp() override {
    subscriber_.Change(SubscriptionKind::kChannel, "news", 1);
    publisher_.PeerUp(kOtherNode, now_);
    Exchange();
  }

  MonotonicTime now_;
  SubscriberCounts publisher_;
  SubscriberCounts subscriber_;
};

TEST_F(SubscriberCountsTest, FollowAPeerUntilItsConnectionEnds) {
  EXPECT_EQ(publisher_.CountRemote("news", false), 1);
  subscriber_.Change(SubscriptionKind::kPattern, "n*", 1);
  subscriber_.Change(SubscriptionKind::kSharded, "news", 1);
  Exchange();
  EXPECT_EQ(publisher_.CountRemote("news", false), 2);
  EXPECT_EQ(publisher_.CountRemote("news", true), 1);
  EXPECT_EQ(publisher_.CountRemote("other", false), 0);
  publisher_.PeerDown(kOtherNode);
  EXPECT_EQ(publisher_.CountRemote("news", false), 0);
}

TEST_F(SubscriberCountsTest, RecoverFromALostMessage) {
  subscriber_.Change(SubscriptionKind::kChannel, "news", -1);
  EXPECT_EQ(subscriber_.TakeSends(now_).size(), 1U);
  subscriber_.Change(SubscriptionKind::kChannel, "other", 1);
  Exchange();
  Exchange();
  EXPECT_EQ(publisher_.CountRemote("news", false), 0);
  EXPECT_EQ(publisher_.CountRemote("other", false), 1);
}

}  // namespace
}  // namespace eddy::server

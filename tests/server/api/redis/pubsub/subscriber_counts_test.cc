#include "server/api/redis/pubsub/subscriber_counts.h"

#include <chrono>
#include <string>
#include <variant>

#include <gtest/gtest.h>

#include "tests/server/api/redis/resp_fakes.h"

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

class SubscriberLeaseTest : public testing::Test {
 protected:
  static constexpr uint64_t kGroup = SubscriberCounts::kGroupBit | 7;

  void Exchange() {
    for (int round = 0; round < 2; ++round) {
      for (const wire::Send& send : publisher_.TakeSends(now_)) {
        subscriber_.Receive(publisher_id_, std::get<wire::Publication>(send.message), now_);
      }
      for (const wire::Send& send : subscriber_.TakeSends(now_)) {
        publisher_.Receive(subscriber_id_, std::get<wire::Publication>(send.message), now_);
      }
    }
  }
  bool MaySkipLog() { return publisher_.ProvesNoneRemote("news", false, layout_, now_); }
  void SetUp() override {
    publisher_.PeerUp(subscriber_id_, now_);
    Exchange();
    ASSERT_FALSE(MaySkipLog());
    Exchange();
    ASSERT_TRUE(MaySkipLog());
  }

  const ring::Layout layout_ = FakeLayout(2);
  const NodeId publisher_id_ = layout_.members()[0].id;
  const NodeId subscriber_id_ = layout_.members()[1].id;
  MonotonicTime now_;
  SubscriberCounts publisher_;
  SubscriberCounts subscriber_;
};

TEST_F(SubscriberLeaseTest, AGroupWaitsForTheHolderAndCountsFromItsPlace) {
  subscriber_.Change(SubscriptionKind::kChannel, "news", 1, kGroup);
  const SubscriberCounts::Announcement announcement = subscriber_.Announce(now_);
  EXPECT_FALSE(subscriber_.IsKnown(announcement, now_));
  Exchange();
  EXPECT_TRUE(subscriber_.IsKnown(announcement, now_));
  EXPECT_FALSE(MaySkipLog());
  EXPECT_EQ(publisher_.CountRemote("news", false), 0);
  publisher_.NotePlaced(kGroup);
  EXPECT_EQ(publisher_.CountRemote("news", false), 1);
}

TEST_F(SubscriberLeaseTest, AHolderThatIsCutOffLosesItsLeaseBeforeTheWaitEnds) {
  subscriber_.PeerDown(publisher_id_);
  subscriber_.Change(SubscriptionKind::kChannel, "news", 1, kGroup);
  const SubscriberCounts::Announcement announcement = subscriber_.Announce(now_);
  while (!subscriber_.IsKnown(announcement, now_)) now_ += std::chrono::milliseconds(10);
  EXPECT_FALSE(MaySkipLog());
  EXPECT_LT(now_, MonotonicTime() + 2 * SubscriberCounts::kLease);
}

TEST_F(SubscriberLeaseTest, IsNotRenewedAcrossALostMessage) {
  subscriber_.Change(SubscriptionKind::kChannel, "news", 1);
  EXPECT_EQ(subscriber_.TakeSends(now_).size(), 1U);
  now_ += SubscriberCounts::kLease;
  Exchange();
  EXPECT_FALSE(MaySkipLog());
  EXPECT_EQ(publisher_.CountRemote("news", false), 1);
}

TEST_F(SubscriberLeaseTest, ProvesNothingAboutNamesThatAreNotCounted) {
  const std::string longest(SubscriberCounts::kNameBytesMax, 'n');
  EXPECT_TRUE(publisher_.ProvesNoneRemote(longest, false, layout_, now_));
  EXPECT_FALSE(publisher_.ProvesNoneRemote(longest + "n", false, layout_, now_));
  subscriber_.Change(SubscriptionKind::kPattern, longest + "*", 1);
  Exchange();
  EXPECT_FALSE(MaySkipLog());
  subscriber_.Change(SubscriptionKind::kPattern, longest + "*", -1);
  Exchange();
  EXPECT_TRUE(MaySkipLog());
  for (size_t bytes = 0; bytes <= SubscriberCounts::kPeerBytesMax; bytes += longest.size()) {
    subscriber_.Change(SubscriptionKind::kChannel, std::to_string(bytes) + longest.substr(10), 1);
  }
  Exchange();
  EXPECT_FALSE(MaySkipLog());
}

}  // namespace
}  // namespace eddy::server

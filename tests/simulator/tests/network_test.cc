// What the simulated network does to messages is what it says.

#include "tests/simulator/network.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr NodeIndex kNodeA{0};
constexpr NodeIndex kNodeB{1};

class NetworkTest : public ::testing::Test, public NetworkListener {
 protected:
  void Make(NetworkPlan plan = {}) {
    plan.delay = {milliseconds(1), milliseconds(20)};
    plan.stall_before_reset = {seconds(1), seconds(1)};
    plan.reconnect = {milliseconds(50), milliseconds(50)};
    network_.emplace(&world_, plan, 2, false, Random(1), this);
    network_->ProcessUp(kNodeA);
    network_->ProcessUp(kNodeB);
  }

  void Deliver(NodeIndex, NodeIndex, wire::PeerMessage&& message) override {
    arrived_.push_back(std::get<wire::WriteReply>(message).op);
  }
  void DeliverDatagram(NodeIndex, NodeIndex, std::string bytes) override {
    datagrams_.push_back(std::move(bytes));
  }
  void PeerUp(NodeIndex at, NodeIndex) override { heard_ += "up" + std::to_string(at.value) + " "; }
  void PeerDown(NodeIndex at, NodeIndex, bool) override {
    heard_ += "down" + std::to_string(at.value) + " ";
  }

  void Send(uint64_t first, uint64_t last) {
    for (uint64_t op = first; op <= last; ++op)
      network_->Send(kNodeA, kNodeB, wire::WriteReply{.op = op});
  }
  void Pass(Duration time) {
    const VirtualTime until = world_.now + time;
    while (!world_.queue.empty() && world_.queue.next_time() <= until) {
      world_.now = world_.queue.next_time();
      network_->OnEvent(world_.queue.Pop());
    }
    world_.now = until;
  }
  static std::vector<uint64_t> UpTo(uint64_t last) {
    std::vector<uint64_t> ops;
    for (uint64_t op = 1; op <= last; ++op) ops.push_back(op);
    return ops;
  }

  World world_{Trace({})};
  std::optional<Network> network_;
  std::vector<uint64_t> arrived_;
  std::vector<std::string> datagrams_;
  std::string heard_;
};

TEST_F(NetworkTest, PacketLossStallsAConnectionAndLosesOnlyDatagrams) {
  Make();
  Pass(seconds(1));
  network_->Lose(kNodeA, kNodeB, 1000);
  Send(1, 10);
  network_->SendDatagram(kNodeA, kNodeB, "gone");
  Pass(seconds(1));
  EXPECT_TRUE(arrived_.empty());
  Pass(seconds(10));
  EXPECT_EQ(arrived_, UpTo(10));
  EXPECT_TRUE(datagrams_.empty());
}

TEST_F(NetworkTest, AConnectionKeepsTheOrder) {
  Make();
  Pass(seconds(1));
  Send(1, 100);
  Pass(seconds(1));
  EXPECT_EQ(arrived_, UpTo(100));
}

TEST_F(NetworkTest, ACutHoldsWhatWasSentUntilItIsMended) {
  Make();
  Pass(seconds(1));
  network_->Cut(kNodeA, kNodeB);
  Send(1, 10);
  Pass(milliseconds(500));
  EXPECT_TRUE(arrived_.empty());
  network_->Mend(kNodeA, kNodeB);
  Send(11, 20);
  Pass(seconds(1));
  EXPECT_EQ(arrived_, UpTo(20));
}

TEST_F(NetworkTest, ALongCutBreaksTheConnectionAndBothEndsHear) {
  Make();
  Pass(seconds(1));
  heard_.clear();
  network_->Cut(kNodeA, kNodeB);
  Send(1, 10);
  Pass(seconds(10));
  EXPECT_TRUE(heard_ == "down0 down1 " || heard_ == "down1 down0 ") << heard_;
  network_->Mend(kNodeA, kNodeB);
  Pass(seconds(1));
  EXPECT_TRUE(arrived_.empty()) << "what was sent over the old connection is lost";
  Send(11, 11);
  Pass(seconds(1));
  EXPECT_EQ(arrived_, std::vector<uint64_t>{11});
}

TEST_F(NetworkTest, NothingOutlivesAProcessOnAConnection) {
  Make();
  Pass(seconds(1));
  Send(1, 10);
  network_->ProcessDown(kNodeB, false);
  network_->ProcessUp(kNodeB);
  Pass(seconds(10));
  EXPECT_TRUE(arrived_.empty());
}

TEST_F(NetworkTest, AStormRepeatsDatagramsAndNoMessage) {
  Make();
  Pass(seconds(1));
  network_->Storm(/*lost_per_10000=*/0, /*repeated_per_10000=*/10'000, milliseconds(500));
  Send(1, 100);
  network_->SendDatagram(kNodeA, kNodeB, "news");
  Pass(seconds(1));
  EXPECT_EQ(arrived_, UpTo(100));
  EXPECT_EQ(datagrams_.size(), 2U);
}

TEST_F(NetworkTest, DatagramsGoByThemselves) {
  Make({.datagrams_lost_per_10000 = 5'000});
  for (int i = 0; i < 1'000; ++i) network_->SendDatagram(kNodeA, kNodeB, "news");
  Pass(seconds(1));
  EXPECT_GT(datagrams_.size(), 400u);
  EXPECT_LT(datagrams_.size(), 600u);

  datagrams_.clear();
  network_->Cut(kNodeA, kNodeB);
  network_->SendDatagram(kNodeA, kNodeB, "lost");
  network_->Mend(kNodeA, kNodeB);
  Pass(seconds(1));
  EXPECT_TRUE(datagrams_.empty()) << "nobody sends it again";
}

}  // namespace
}  // namespace eddy::sim

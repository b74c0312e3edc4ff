// In which order the node gets requests that wait in different queues, and when they are refused.
#include "server/memory/admission_stage.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::server {
namespace {

using std::chrono::seconds;

class AdmissionStageTest : public testing::Test, AdmissionStage::Host {
 protected:
  using Events = std::vector<std::string>;
  static constexpr NodeId kForwarder{.high = 1, .low = 1};

  AdmissionStageTest() {
    sizes_.Note(storage::EncodeKey({ring::TokenOf("b", "large").value, "b", "large"}), 2'000'000);
  }

  static wire::ClientRequest Get(std::string key) {
    return {.bucket = "b", .key = std::move(key), .action = wire::GetAction{}};
  }
  static wire::ClientRequest Put(std::string key, Duration timeout = {}) {
    return {.bucket = "b", .key = std::move(key), .deadline = timeout, .action = wire::PutAction{}};
  }
  void Submit(wire::ClientRequest request, uint64_t connection = 7, bool has_log = true) {
    request.connection = connection;
    stage_.Submit(now_, std::move(request), nullptr, Door::kNative, has_log);
  }
  bool Forward(wire::ClientRequest request, uint64_t round = 9) {
    wire::ForwardRequest message{.op = ++ops_, .request = std::move(request), .round = round};
    message.request.deadline = seconds(2);
    message.patient = !message.request.IsWrite();
    return stage_.AdmitForwarded(now_, kForwarder, &message, /*has_log=*/true);
  }
  // Returns what has happened since the last call.
  Events Advance(Duration by = {}) {
    now_ += by;
    stage_.RefuseExpired(now_);
    stage_.BeginWaiting(now_);
    while (stage_.HasNext()) stage_.BeginWaiting(now_);
    return std::exchange(events_, {});
  }

  MonotonicTime now_{seconds(1000)};
  storage::RecordSizes sizes_{4096};
  // One large read runs at a time.
  AdmissionStage stage_{{.deadline = seconds(2),
                         .request_bytes = 16'000'000,
                         .forwarded_bytes = 16'000'000,
                         .large_read_bytes = 1},
                        &sizes_,
                        this};
  Duration last_deadline_{};

 private:
  void Admitted(uint32_t /*ticket*/, PendingRequest* /*request*/) override {}
  void Run(uint32_t /*ticket*/, wire::ClientRequest&& request, uint32_t /*bytes_max*/) override {
    events_.push_back(request.key);
    last_deadline_ = request.deadline;
  }
  void RunForwarded(NodeId /*from*/, wire::ForwardRequest&& message,
                    uint32_t /*bytes_max*/) override {
    events_.push_back(message.request.key + " in round " + std::to_string(message.round));
    last_deadline_ = message.request.deadline;
  }
  void RefuseUnadmitted(PendingRequest&& request) override {
    events_.push_back("refused " + request.request.key);
  }
  void Refuse(const node::Requester& requester, RequestId /*id*/) override {
    events_.push_back("refused " + std::to_string(requester.id));
    if (requester.forwarder.IsNone()) {
      stage_.Ended(now_, static_cast<uint32_t>(requester.id), std::nullopt);
    }
  }
  void ReportQueued(const node::Requester& requester, Duration /*reply_within*/) override {
    events_.push_back("queued " + std::to_string(requester.id));
  }
  bool HasRoomForReply(NodeId /*forwarder*/) override { return true; }

  Events events_;
  uint64_t ops_ = 0;
};

TEST_F(AdmissionStageTest, ALargeReadHoldsUpOnlyItsOwnConnectionToALog) {
  stage_.AllowLarge(false);
  Submit(Get("large"));
  Submit(Put("follower"));
  Submit(Put("other connection"), 8);
  Submit(Put("no log"), 7, /*has_log=*/false);
  EXPECT_EQ(Advance(seconds(9)), (Events{"other connection", "no log"}));
  stage_.AllowLarge(true);
  EXPECT_EQ(Advance(), (Events{"large", "follower"}));
  for (uint32_t ticket = 0; ticket < 4; ++ticket) stage_.Ended(now_, ticket, 0);
  EXPECT_EQ(stage_.tickets_in_use(), 0U);
  EXPECT_EQ(stage_.memory().taken.bytes() + stage_.memory().under_way.bytes(), 0U);
}

TEST_F(AdmissionStageTest, ALargeReadThatWasAFollowerKeepsItsPlace) {
  Submit(Get("large"));
  Submit(Get("large"));
  Submit(Put("last"));
  EXPECT_EQ(Advance(), Events{"large"});
  stage_.Ended(now_, 0, 2'000'000);
  EXPECT_EQ(Advance(), (Events{"large", "last"}));
}

TEST_F(AdmissionStageTest, FollowersGoOnWhenALargeReadIsRefused) {
  stage_.AllowLarge(false);
  Submit(Get("large"));
  Submit(Put("follower"));
  EXPECT_EQ(Advance(seconds(10)), (Events{"refused 0", "follower"}));
}

TEST_F(AdmissionStageTest, AReadThatIsHandedBackKeepsItsTimeLimit) {
  stage_.AllowLarge(false);
  Submit(Get("unlisted"));
  EXPECT_EQ(Advance(seconds(1)), Events{"unlisted"});
  stage_.HandBack(now_, {{.forwarder = {}, .id = 0}, Get("unlisted"), now_, 2'000'000});
  EXPECT_EQ(Advance(seconds(8)), Events{});
  EXPECT_EQ(Advance(seconds(1)), Events{"refused 0"});
}

TEST_F(AdmissionStageTest, AWriteDoesNotBeginInTheLastQuarterOfItsTimeout) {
  stage_.HoldWrites(true, now_);
  Submit(Put("late", seconds(7)));
  Submit(Put("in time", seconds(8)));
  EXPECT_EQ(Advance(seconds(6)), Events{});
  stage_.HoldWrites(false, now_);
  EXPECT_EQ(Advance(), (Events{"refused late", "in time"}));
  EXPECT_EQ(last_deadline_, seconds(2));
}

TEST_F(AdmissionStageTest, ForwardedLargeReadsKeepTheirPlacesInTheirRound) {
  EXPECT_FALSE(Forward(Get("large")));
  EXPECT_FALSE(Forward(Get("large")));
  EXPECT_FALSE(Forward(Put("last")));
  EXPECT_TRUE(Forward(Put("other"), 10));
  EXPECT_EQ(Advance(), (Events{"queued 1", "queued 2", "large in round 9", "queued 2"}));
  stage_.NoteReply(now_, kForwarder, {.op = 1});
  EXPECT_EQ(Advance(), (Events{"large in round 9", "last in round 9"}));
}

TEST_F(AdmissionStageTest, AForwardedWriteThatAsksForMoreTimeKeepsItsCharge) {
  ASSERT_TRUE(Forward(Put("large")));
  stage_.NoteReply(now_, kForwarder, {.op = 1, .queued_for = seconds(20)});
  EXPECT_GT(stage_.forwarded_bytes(), 2'000'000u);
  stage_.NoteReply(now_, kForwarder, {.op = 1});
  EXPECT_EQ(stage_.forwarded_bytes(), 0u);
}

TEST_F(AdmissionStageTest, LargeWritesForOtherNodesCountAsLoad) {
  for (int count = 0; count < 10; ++count) stage_.NoteWriteOfPeer(now_, 500'000);
  EXPECT_FALSE(stage_.IsLoaded(now_));
  stage_.NoteWriteOfPeer(now_, 4'000'000);
  EXPECT_TRUE(stage_.IsLoaded(now_));

  now_ += seconds(10);
  EXPECT_FALSE(stage_.IsLoaded(now_));
  for (const uint64_t op : {1u, 2u}) {
    ASSERT_TRUE(Forward(Put("large")));
    stage_.NoteReply(now_, kForwarder, {.op = op});
  }
  EXPECT_TRUE(stage_.IsLoaded(now_));
}

TEST_F(AdmissionStageTest, OnlyForwardedReadsOutwaitTheirDeadlineBehindALargeRead) {
  stage_.AllowLarge(false);
  EXPECT_FALSE(Forward(Get("large")));
  EXPECT_FALSE(Forward(Put("write")));
  EXPECT_FALSE(Forward(Get("read")));
  EXPECT_EQ(Advance(seconds(9)), (Events{"queued 1", "queued 3", "refused 2"}));
  stage_.AllowLarge(true);
  EXPECT_EQ(Advance(), (Events{"large in round 9", "read in round 9"}));
  EXPECT_EQ(last_deadline_, seconds(2));
}

TEST_F(AdmissionStageTest, TheRoundsOfAPeerEndWithItsConnection) {
  EXPECT_FALSE(Forward(Get("large")));
  EXPECT_FALSE(Forward(Put("dropped")));
  stage_.PeerDown(now_, kForwarder);
  EXPECT_TRUE(Forward(Put("after a restart")));
  EXPECT_EQ(Advance(), (Events{"queued 1", "large in round 0"}));
}

TEST_F(AdmissionStageTest, ClientsOvertakeBackgroundWorkUnlessItHasWaitedLong) {
  const auto submit = [&](std::string key, bool is_background) {
    wire::ClientRequest request = Put(std::move(key));
    request.is_background = is_background;
    Submit(std::move(request), 0, false);
  };
  stage_.HoldWrites(true, now_);
  submit("old", true);
  Advance(seconds(1));
  submit("new", true);
  submit("client", false);
  stage_.HoldWrites(false, now_);
  EXPECT_EQ(Advance(), (Events{"old", "client", "new"}));
}

TEST_F(AdmissionStageTest, APartWaitsOnlyAsLongAsItsWholeRequestMay) {
  stage_.HoldWrites(true, now_);
  wire::ClientRequest part = Put("part");
  part.age = seconds(8);
  Submit(std::move(part), 0, false);
  Submit(Put("whole"), 0, false);
  EXPECT_EQ(Advance(seconds(3)), Events{"refused part"});
}

}  // namespace
}  // namespace eddy::server

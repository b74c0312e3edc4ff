// What a trace makes of what goes in and out of a node.
#include "server/metrics/key_tracer.h"

#include <string>

#include <gtest/gtest.h>

#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::server {
namespace {

using std::chrono::milliseconds;

constexpr NodeId kPeer{1, 2};
constexpr NodeId kOther{1, 3};

std::string KeyOf(std::string_view key) {
  return storage::EncodeKey({.token = ring::TokenOf("b", key).value, .bucket = "b", .key = key});
}

class KeyTracerTest : public testing::Test {
 protected:
  KeyTracerTest() {
    const auto begun = tracer_.Find("t", KeyOf("k"), now_);
    EXPECT_TRUE(begun.has_value() && *begun == nullptr);
  }
  const std::vector<TracedRequest>& Requests() {
    return (*tracer_.Find("t", KeyOf("k"), now_))->requests();
  }
  // A call of the node, which then wants these done.
  template <class Want, class... About>
  void Call(Want want, const About&... about) {
    tracer_.Before(effects_, now_, about...);
    want(&effects_);
    tracer_.After(now_, turn_, effects_);
  }
  void Submit(uint64_t ticket, std::string_view key, uint64_t op) {
    Call(
        [&](node::Effects* effects) {
          effects->verbs.push_back({.id = op, .key = KeyOf(key), .action = storage::ReadVerb{}});
          effects->sends.push_back(
              {.to = kPeer, .message = wire::ReadRequest{.op = op, .key = KeyOf(key)}});
        },
        TracedRequest{.what = "request", .command = "GET", .door = "native", .ticket = ticket},
        std::string_view("b"), key);
  }
  static void Nothing(node::Effects* /*effects*/) {}

  MonotonicTime now_{milliseconds(5000)};
  MonotonicTime turn_{milliseconds(5000)};
  KeyTracer tracer_;
  node::Effects effects_;
};

TEST_F(KeyTracerTest, PassesOverAKeyThatIsNone) {
  Call(Nothing, TracedRequest{.what = "request", .ticket = 7}, std::string_view("b"),
       std::string_view());
  EXPECT_TRUE(Requests().empty());
}

TEST_F(KeyTracerTest, ShowsWhatARequestWaitsForAndHowLong) {
  Submit(7, "k", 70);
  now_ += milliseconds(2);
  Call(Nothing, turn_, storage::StoreResult{.id = 70, .record = ""});
  now_ += milliseconds(3);
  Call(Nothing, kPeer, wire::PeerMessage(wire::ReadReply{.op = 70}));
  tracer_.Answered(now_, 7, std::nullopt);
  ASSERT_EQ(Requests().size(), 1u);
  const TracedRequest& request = Requests()[0];
  EXPECT_EQ(request.took, milliseconds(5));
  EXPECT_EQ(request.ending, "ok");
  ASSERT_EQ(request.steps.size(), 2u);
  EXPECT_TRUE(request.steps[0].node.IsNone());
  EXPECT_EQ(request.steps[0].took, milliseconds(2));
  EXPECT_FALSE(request.steps[0].from_disk);
  EXPECT_EQ(request.steps[1].node, kPeer);
  EXPECT_EQ(request.steps[1].took, milliseconds(5));
}

TEST_F(KeyTracerTest, LeavesOutOtherKeysAndTellsConcurrentRequestsApart) {
  Submit(1, "other", 10);
  Submit(2, "k", 20);
  Submit(3, "k", 30);
  Call(Nothing, kPeer, wire::PeerMessage(wire::ReadReply{.op = 30}));
  ASSERT_EQ(Requests().size(), 2u);
  EXPECT_EQ(Requests()[0].steps.at(1).took, std::nullopt);
  EXPECT_TRUE(Requests()[1].steps.at(1).took.has_value());
}

TEST_F(KeyTracerTest, AnswersOfAnotherNodeEndNoStepOfThisOne) {
  Submit(2, "k", 20);
  Call(Nothing, kOther, wire::PeerMessage(wire::ReadReply{.op = 20}));
  EXPECT_EQ(Requests()[0].steps.at(1).took, std::nullopt);
}

TEST_F(KeyTracerTest, AWriteIsDoneWhenItIsDurableAndNotWhenItIsMerged) {
  Call(
      [](node::Effects* effects) {
        effects->verbs.push_back({.id = 5, .key = KeyOf("k"), .action = storage::PutVerb{}});
      },
      TracedRequest{.what = "request", .ticket = 1}, std::string_view("b"), std::string_view("k"));
  now_ += milliseconds(1);
  Call(Nothing, turn_,
       storage::StoreResult{.id = 5, .stage = storage::Stage::kApplied, .record = ""});
  EXPECT_EQ(Requests()[0].steps.at(0).taken, milliseconds(1));
  EXPECT_EQ(Requests()[0].steps[0].took, std::nullopt);
  now_ += milliseconds(4);
  Call(Nothing, turn_,
       storage::StoreResult{.id = 5, .stage = storage::Stage::kDurable, .record = ""});
  EXPECT_EQ(Requests()[0].steps[0].took, milliseconds(5));
}

TEST_F(KeyTracerTest, NamesTheOwnersThatHintsAreFor) {
  Call(
      [](node::Effects* effects) {
        effects->verbs.push_back(
            {.id = 0, .key = KeyOf("k"), .action = storage::JoinVerb{}, .hint_owner = kOther});
        effects->sends.push_back(
            {.to = kPeer,
             .message = wire::WriteRequest{.op = 6, .key = KeyOf("k"), .hint_for = kOther}});
      },
      TracedRequest{.what = "request", .ticket = 1}, std::string_view("b"), std::string_view("k"));
  ASSERT_EQ(Requests().at(0).steps.size(), 2u);
  for (const TraceStep& step : Requests()[0].steps) {
    EXPECT_EQ(step.what, "hint");
    EXPECT_EQ(step.hint_for, kOther);
  }
}

TEST_F(KeyTracerTest, ShowsWhatAReplicaDoesForAnotherNode) {
  Call(
      [](node::Effects* effects) {
        effects->verbs.push_back({.id = 9, .key = KeyOf("k"), .action = storage::JoinVerb{}});
      },
      kPeer, wire::PeerMessage(wire::WriteRequest{.op = 77, .key = KeyOf("k")}));
  now_ += milliseconds(6);
  Call(
      [](node::Effects* effects) {
        effects->sends.push_back({.to = kPeer, .message = wire::WriteReply{.op = 77}});
      },
      turn_, storage::StoreResult{.id = 9, .stage = storage::Stage::kDurable, .record = ""});
  ASSERT_EQ(Requests().size(), 1u);
  EXPECT_EQ(Requests()[0].from, kPeer);
  EXPECT_EQ(Requests()[0].from_op, 77u);
  EXPECT_EQ(Requests()[0].took, milliseconds(6));
  EXPECT_EQ(Requests()[0].steps.at(0).took, milliseconds(6));
}

TEST_F(KeyTracerTest, EndsByItselfAndHasRoomForSoManyTraces) {
  for (size_t i = 1; i < KeyTracer::kTracesMax; ++i) {
    EXPECT_TRUE(tracer_.Find(std::to_string(i), KeyOf("k"), now_).has_value());
  }
  const auto refused = tracer_.Find("one more", KeyOf("k"), now_);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, Code::kBusy);
  tracer_.Tick(now_ + KeyTracer::kTraceMax);
  EXPECT_FALSE(tracer_.on());
}

TEST_F(KeyTracerTest, StopsAtSoManyRequests) {
  for (uint64_t i = 0; i < 2 * KeyTrace::kRequestsMax; ++i) Submit(i, "k", 1000 + i);
  EXPECT_EQ(Requests().size(), KeyTrace::kRequestsMax);
  for (const TracedRequest& request : Requests()) EXPECT_EQ(request.steps.size(), 2u);
}

}  // namespace
}  // namespace eddy::server

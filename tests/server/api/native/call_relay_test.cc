#include "server/api/native/call_relay.h"

#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

struct RelayedCalls {
  static constexpr NodeId kMember{1, 1};

  void Call(uint64_t session) {
    relay.Admin({.session = session, .member = kMember}, {.id = {session, 7}, .call = "hints.show"},
                [this](wire::AdminReply reply) { replies.push_back(std::move(reply)); });
  }
  Code LastError() const { return replies.back().error.value_or(Error{Code::kIo, {}}).code; }

  std::vector<RequestId> sent;
  std::vector<wire::AdminReply> replies;
  CallRelay relay{[this](NodeId, const wire::AdminRequest& request) {
    sent.push_back(request.id);
    return Status();
  }};
};

TEST(CallRelay, EachCallEndsOnceByItsAnswerItsSessionOrThePeerConnection) {
  RelayedCalls calls;
  for (const uint64_t session : {1U, 2U, 3U}) calls.Call(session);
  calls.relay.Take({2, 2}, {.id = calls.sent[1], .result = "of another member"});
  calls.relay.Take(RelayedCalls::kMember, {.id = calls.sent[1], .result = "{}"});
  calls.relay.Forget(1);
  calls.relay.PeerDown(RelayedCalls::kMember);
  for (const RequestId id : calls.sent) calls.relay.Take(RelayedCalls::kMember, {.id = id});
  ASSERT_EQ(calls.replies.size(), 2U);
  EXPECT_EQ(calls.replies[0], (wire::AdminReply{.id = {2, 7}, .result = "{}"}));
  EXPECT_EQ(calls.replies[1].id, (RequestId{3, 7}));
  EXPECT_EQ(calls.LastError(), Code::kUnavailable);
}

TEST(CallRelay, RefusesAndCountsCallsBeyondItsLimit) {
  RelayedCalls calls;
  for (uint64_t session = 0; session <= CallRelay::kCallsMax; ++session) calls.Call(session);
  ASSERT_EQ(calls.replies.size(), 1U);
  EXPECT_EQ(calls.LastError(), Code::kBusy);
  EXPECT_EQ(calls.relay.calls_refused(), 1U);
}

}  // namespace
}  // namespace eddy::server

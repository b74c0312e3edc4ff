// Followers at the HTTP door, with one member whose changes and reads the test makes.
#include "server/api/http/http_changes.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/types/reply.h"
#include "model/types/version.h"
#include "server/api/changes/change_desk.h"
#include "server/api/http/http_door.h"
#include "storage/records/key.h"
#include "tests/server/fake_front.h"
#include "wire/context_token.h"

namespace eddy::server {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

constexpr NodeId kMember{.high = 1, .low = 1};

class HttpChangesTest : public testing::Test, protected ChangeHost, protected Outlet {
 protected:
  // ChangeHost
  std::vector<ChangeTail::Member> Followed() override { return {{kMember, true}}; }
  Status AskMember(NodeId, wire::AdminRequest question) override {
    desk_.Ask(question, front_.monotonic, [this, id = question.id](wire::AdminReply reply) {
      reply.id = id;
      hub_.Take(kMember, reply);
    });
    return {};
  }
  const node::BucketTable& Buckets() override { return buckets_; }
  // Outlet
  std::string* out() override { return &sent_; }
  void CloseAfterFlush() override { closed_ = true; }
  void Wake() override {}
  size_t unsent_bytes() const override { return unsent_bytes_; }

  void Ask(const std::string& target) {
    session_ = door_.MakeSession(this);
    const std::string request = "GET " + target + " HTTP/1.1\r\n\r\n";
    EXPECT_EQ(session_->Consume(request), request.size());
    Pass();
  }
  void Change(const std::string& key) {
    log_.Note(storage::EncodeKey({.token = 1, .bucket = "b", .key = key}));
    Pass();
  }
  // Long enough for notes to be gathered.
  void Pass(Duration time = std::chrono::milliseconds(100)) {
    for (int i = 0; i < 10; ++i) {
      front_.monotonic += time / 10;
      front_.wall += std::chrono::duration_cast<std::chrono::milliseconds>(time / 10);
      desk_.Look(front_.monotonic);
      hub_.Tick(front_.now());
    }
  }
  static std::string ContextOf(uint64_t counter, const std::string& key) {
    lattice::CausalContext context;
    context.Add({.actor = {1, 1}, .after = 0, .last = counter});
    return wire::EncodeContextToken(context, "b", key);
  }
  // To the read of the key that was asked for first; no value: it is deleted.
  void AnswerRead(uint64_t counter, const std::vector<std::string>& values,
                  WallTime expires_at = lattice::Sibling::kNever) {
    ASSERT_FALSE(front_.waiting.empty());
    wire::ClientReply reply{.context = ContextOf(counter, front_.waiting.front().first.key)};
    for (const std::string& value : values) {
      reply.siblings.push_back({.dot = {.actor = {1, 1}, .counter = counter},
                                .timestamp = {},
                                .expires_at = expires_at,
                                .value = value});
    }
    front_.Reply(std::move(reply));
  }
  std::string Sent() { return std::exchange(sent_, {}); }

  FakeFront front_;
  node::BucketTable buckets_;
  storage::ChangeLog log_{{}, 1};
  ChangeDesk desk_{&log_, [] { return std::nullopt; }};
  ChangeHub hub_{this, &front_};
  HttpDoor door_{&front_, {.followers = &hub_}};
  std::string sent_;
  size_t unsent_bytes_ = 0;
  bool closed_ = false;
  std::unique_ptr<Session> session_;
};

TEST_F(HttpChangesTest, AnEventHasTheKeyAndThePositionBehindIt) {
  Ask("/changes/b");
  EXPECT_THAT(Sent(), StartsWith("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"));
  Change("cart");
  EXPECT_EQ(front_.waiting.front().first.quorum.r, 1);
  EXPECT_EQ(front_.waiting.front().first.quorum.sloppy, false);
  AnswerRead(1, {"apples"});
  const std::string event = Sent();
  EXPECT_THAT(event, StartsWith("data: {\"key\":\"cart\",\"context\":\""));
  EXPECT_THAT(event, HasSubstr("\"value\":\"apples\"}]}\nid: "));
  EXPECT_TRUE(event.ends_with("\n\n"));

  Change("cart");
  AnswerRead(1, {"apples"});
  EXPECT_THAT(Sent(), IsEmpty()) << "another owner tells of the same change";
  Change("cart");
  AnswerRead(2, {});
  EXPECT_THAT(Sent(), HasSubstr("\"siblings\":[]"));
}

TEST_F(HttpChangesTest, WhatIsListedAgainComesThoughItHasNotChanged) {
  Ask("/changes/b");
  Change("cart");
  AnswerRead(1, {"apples"});
  Sent();
  // Its member forgets what it has noted.
  log_.Tick(front_.monotonic + std::chrono::hours(1));
  Pass(std::chrono::seconds(10));
  ASSERT_FALSE(front_.waiting.empty());
  ASSERT_TRUE(std::holds_alternative<wire::ListAction>(front_.waiting.front().first.action));
  wire::ClientReply listed;
  types::ReplyWriter writer(&listed.result);
  writer.Array(2);
  writer.Integer(0);
  writer.Bulk("cart");
  front_.Reply(std::move(listed));
  Pass();
  AnswerRead(1, {"apples"});
  const std::string events = Sent();
  EXPECT_THAT(events, HasSubstr("event: listing\n"));
  EXPECT_THAT(events, HasSubstr("apples"));
  EXPECT_THAT(events, HasSubstr("event: listed\n"));
}

TEST_F(HttpChangesTest, NothingIsReadForWhoeverDoesNotListen) {
  Ask("/changes/b");
  unsent_bytes_ = EventStream::kUnsentBytesMax + 1;
  Change("cart");
  EXPECT_TRUE(front_.waiting.empty());
  unsent_bytes_ = 0;
  Pass();
  AnswerRead(1, {"apples"});
  EXPECT_THAT(Sent(), HasSubstr("apples"));
}

TEST_F(HttpChangesTest, AKeyThatCannotBeReadIsReadAgainAndThePositionWaitsForIt) {
  Ask("/changes/b");
  Change("away");
  front_.Reply({.error = Error{Code::kUnavailable, "its owners are away"}});
  Sent();
  Change("here");
  AnswerRead(1, {"v"});
  const std::string event = Sent();
  EXPECT_THAT(event, HasSubstr("\"here\""));
  EXPECT_THAT(event, Not(HasSubstr("id: ")));
  Pass(std::chrono::seconds(1));
  AnswerRead(2, {"late"});
  EXPECT_THAT(Sent(), HasSubstr("\"late\"}]}\nid: "));
}

// Of the key with one value, which was written with that counter.
std::string VersionOf(uint64_t counter) {
  return types::VersionOf(std::vector<lattice::Dot>{{.actor = {1, 1}, .counter = counter}});
}

TEST_F(HttpChangesTest, AReadWaitsForAnotherVersionThanItsClientHasSeen) {
  Ask("/kv/b/cart?wait=" + VersionOf(1));
  AnswerRead(1, {"apples"});
  EXPECT_THAT(Sent(), IsEmpty());
  EXPECT_FALSE(session_->paused()) << "a client that leaves is to be noticed";
  Change("other");
  EXPECT_TRUE(front_.waiting.empty());
  Change("cart");
  AnswerRead(2, {"pears"});
  const std::string reply = Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_TRUE(reply.ends_with("pears"));
  EXPECT_EQ(hub_.followers(), 0u);
}

TEST_F(HttpChangesTest, ADeletedKeyIsAnotherVersionThoughItsContextIsTheSame) {
  Ask("/kv/b/cart?wait=" + VersionOf(1));
  AnswerRead(1, {});
  EXPECT_THAT(Sent(), StartsWith("HTTP/1.1 404 "));
  Ask("/kv/b/cart?wait=");
  AnswerRead(1, {});
  EXPECT_THAT(Sent(), IsEmpty()) << "the client knows that there is no key";
}

TEST_F(HttpChangesTest, AReadThatWaitsSaysInTheEndThatThereIsNothingNew) {
  Ask("/kv/b/cart?timeout=2s&wait=" + VersionOf(1));
  AnswerRead(1, {"apples"});
  Pass(std::chrono::seconds(1));
  EXPECT_THAT(Sent(), IsEmpty());
  Pass(std::chrono::seconds(1));
  const std::string reply = Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 304 "));
  EXPECT_THAT(reply, HasSubstr("ETag: \"" + VersionOf(1) + "\""));
}

TEST_F(HttpChangesTest, AnExpiryAnswersAReadThatWaits) {
  Ask("/kv/b/cart?wait=" + VersionOf(1));
  AnswerRead(1, {"apples"}, front_.wall + std::chrono::seconds(1));
  EXPECT_TRUE(front_.waiting.empty());
  Pass(std::chrono::seconds(2));
  AnswerRead(1, {});
  EXPECT_THAT(Sent(), StartsWith("HTTP/1.1 404 "));
}

TEST_F(HttpChangesTest, ANodeThatStopsLetsItsFollowersGo) {
  Ask("/kv/b/cart?wait=");
  front_.Reply({});
  hub_.Stop(front_.now());
  EXPECT_THAT(Sent(), StartsWith("HTTP/1.1 503 "));
  Ask("/changes/b");
  EXPECT_THAT(Sent(), StartsWith("HTTP/1.1 503 "));
}

TEST_F(HttpChangesTest, AStreamEndsWithAWordWhenItsNodeStops) {
  Ask("/changes/b");
  Sent();
  hub_.Stop(front_.now());
  EXPECT_THAT(Sent(), StartsWith("event: refused\ndata: {\"error\":{\"code\":\"unavailable\""));
  EXPECT_TRUE(closed_);
}

TEST_F(HttpChangesTest, WhoeverLeavesIsForgotten) {
  Ask("/changes/b");
  Change("cart");
  session_.reset();
  EXPECT_EQ(hub_.followers(), 0u);
  AnswerRead(1, {"apples"});
  Pass();
}

}  // namespace
}  // namespace eddy::server

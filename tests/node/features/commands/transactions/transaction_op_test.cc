// What a transaction asks for, step after step, and what becomes of one that others finish.
#include "node/features/commands/transactions/transaction_op.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "model/types/verdict.h"
#include "node/features/commands/transactions/finish_op.h"
#include "node/quorum/get_op.h"
#include "storage/features/voted/intent.h"
#include "storage/records/key.h"

namespace eddy::node {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr MonotonicTime kBegin{seconds(100)};

// The command that an ask brings, and for which key.
std::string Brief(const Ask& ask) {
  const auto* edit = std::get_if<wire::EditAction>(&ask.request.action);
  const std::string& packed =
      edit != nullptr ? edit->words : std::get<wire::GetAction>(ask.request.action).words;
  const auto words = *UnpackWords(packed);
  const bool at_once = words.back() == kAtOnce;
  return std::string(words[0]) + (at_once ? " now " : " ") + ask.request.key;
}

std::vector<std::string> Brief(const std::vector<Ask>& asks) {
  std::vector<std::string> all;
  for (const Ask& ask : asks) all.push_back(Brief(ask));
  return all;
}

wire::ClientReply Says(char kind, std::string_view text = {}) {
  wire::ClientReply reply;
  types::ReplyWriter writer(&reply.result);
  if (kind == '+') writer.Status(text);
  if (kind == '$') writer.Bulk(text);
  if (kind == '_') writer.Null();
  return reply;
}

wire::ClientReply Refuses(Code code) { return {.error = Error{code, "why"}}; }

class TransactionOpTest : public ::testing::Test {
 protected:
  TransactionOpTest() : op_(Of(), "program", false) {
    EXPECT_TRUE(op_.AddKey("a").has_value());
    EXPECT_TRUE(op_.AddKey("b").has_value());
    EXPECT_TRUE(op_.AddKey("a").has_value()) << "is no other";
    op_.Begin("2", WallTime());
  }
  static Coordination Of() {
    Coordination coordination;
    coordination.bucket = "bank";
    coordination.deadline = kBegin + seconds(5);
    return coordination;
  }
  std::vector<Ask> Asks(Duration after = {}) { return op_.TakeAsks(kBegin + after); }
  void Answer(const Ask& ask, wire::ClientReply reply, Duration after = {}) {
    op_.Answered(kBegin + after, ask, std::move(reply));
  }
  // Up to where its program runs, and writes these.
  void Run(const std::map<std::string, std::string>& words) {
    for (const Ask& ask : Asks()) Answer(ask, ask.about == Ask::kRecord ? Says('+') : Says('$'));
    EXPECT_THAT(Asks(), IsEmpty());
    ASSERT_EQ(op_.phase(), TransactionOp::Phase::kRunning);
    op_.Ran(words, {.reply = "reply"});
  }

  const std::string set_ = PackWords(std::vector<std::string_view>{"SET", "v"});
  TransactionOp op_;
};

TEST_F(TransactionOpTest, TriesItsGuessesBeforeItRunsAgainWithMoreKeys) {
  for (const Ask& ask : Asks()) Answer(ask, ask.about == Ask::kRecord ? Says('+') : Says('$'));
  EXPECT_THAT(Asks(), IsEmpty());
  op_.BeginTrial("b");
  op_.TrialOf("b")->Run(set_, "guess");
  ASSERT_TRUE(op_.AddKey("c").has_value());
  op_.LookOn();
  Answer(Asks().at(0), Says('$'));
  EXPECT_EQ(Asks().at(0).request.key, "b");
  EXPECT_EQ(op_.phase(), TransactionOp::Phase::kTrying);
}

TEST(TransactionOp, AGroupRecordsTheReplyOfEachForwardedCommandOnce) {
  const auto forwarded = [](uint64_t sequence, std::string_view key) {
    Coordination coordination;
    coordination.bucket = "redis:1";
    coordination.deadline = kBegin + seconds(5);
    coordination.origin.command = {.id = {7, sequence}};
    TransactionOp op(coordination, "program", false);
    EXPECT_TRUE(op.AddKey(key).has_value());
    return op;
  };
  TransactionOp first = forwarded(1, "a");
  TransactionOp second = forwarded(2, "a");
  TransactionOp resent = forwarded(2, "a");
  TransactionOp elsewhere = forwarded(3, "b");
  EXPECT_TRUE(first.Lead(&second));
  EXPECT_FALSE(first.Lead(&resent));
  EXPECT_FALSE(first.Lead(&elsewhere)) << "its resend would ask another key";

  first.Begin("2", WallTime());
  for (const Ask& ask : first.TakeAsks(kBegin)) first.Answered(kBegin, ask, Says('$'));
  EXPECT_THAT(first.TakeAsks(kBegin), IsEmpty());
  first.followers()[0].output.reply = "two";
  first.Ran({{"a", PackWords(std::vector<std::string_view>{"INCR"})}}, {.reply = "one"});
  const Ask lock = first.TakeAsks(kBegin).at(0);
  const auto words = *UnpackWords(std::get<wire::EditAction>(lock.request.action).words);
  const auto commands = storage::HoldIn(words)->commands;
  ASSERT_EQ(commands.size(), 2u);
  EXPECT_EQ(commands[0].reply, "one");
  EXPECT_EQ(commands[1].reply, "two");
  EXPECT_EQ(commands[1].id, (RequestId{7, 2}));

  wire::ClientReply known;
  types::ReplyWriter(&known.result).Integer(1);
  types::ReplyWriter(&known.result).Bulk("two");
  first.Answered(kBegin, lock, std::move(known));
  EXPECT_THAT(first.TakeAsks(kBegin), IsEmpty());
  EXPECT_EQ(first.reply()->error->code, Code::kBusy) << "the reply may be another command's";
}

TEST(TransactionOp, AConflictIsCommonOnlyOnAKeyThatTheWholeGroupNames) {
  Coordination coordination;
  coordination.bucket = "redis:1";
  coordination.deadline = kBegin + seconds(5);
  TransactionOp first(coordination, "program", false);
  TransactionOp second(coordination, "program", false);
  ASSERT_TRUE(first.AddKey("a") && second.AddKey("a") && second.AddKey("b") && first.Lead(&second));
  const std::string write = PackWords(std::vector<std::string_view>{"INCR"});
  for (const std::string_view taken : {"a", "b"}) {
    first.Begin("2", WallTime());
    for (const Ask& ask : first.TakeAsks(kBegin)) first.Answered(kBegin, ask, Says('$'));
    EXPECT_THAT(first.TakeAsks(kBegin), IsEmpty());
    first.Ran({{"a", write}, {"b", write}}, {});
    for (const Ask& ask : first.TakeAsks(kBegin)) {
      first.Answered(kBegin, ask, Says(ask.request.key == taken ? '$' : '+'));
    }
    EXPECT_THAT(first.TakeAsks(kBegin), IsEmpty());
    EXPECT_FALSE(first.reply().has_value());
    EXPECT_EQ(first.has_common_conflict(), taken == "a");
  }
}

TEST_F(TransactionOpTest, TwoKeysTakeFourRounds) {
  std::vector<Ask> asks = Asks();
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.BEGIN 2", "EDDY.LOOK a", "EDDY.LOOK b"));
  for (const Ask& ask : asks) Answer(ask, ask.about == Ask::kRecord ? Says('+') : Says('$'));
  EXPECT_THAT(Asks(), IsEmpty());
  op_.Ran({{"a", set_}}, {.reply = "reply"});
  asks = Asks();
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.HOLD a"));
  EXPECT_THAT(Asks(), IsEmpty()) << "nothing is asked twice";
  Answer(asks[0], Says('+', "OK"));
  asks = Asks();
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.LOOK now b"));
  Answer(asks[0], Says('$'));
  asks = Asks();
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.COMMIT 2"));
  Answer(asks[0], Says('$', "committed"));
  EXPECT_TRUE(op_.committed());
  EXPECT_EQ(op_.reply()->result, "reply");
  EXPECT_EQ(op_.HeldKeys().size(), 1u);
}

TEST_F(TransactionOpTest, WhoOnlyReadsLeavesNoRecord) {
  op_.ExpectWrites(false);
  op_.Begin("2", WallTime());
  std::vector<Ask> asks = Asks();
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.LOOK a", "EDDY.LOOK b"));
  for (const Ask& ask : asks) Answer(ask, Says('$'));
  EXPECT_THAT(Asks(), IsEmpty());
  op_.Ran({}, {.reply = "reply"});
  asks = Asks();
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.LOOK now a", "EDDY.LOOK now b"));
  for (const Ask& ask : asks) Answer(ask, Says('$'));
  EXPECT_THAT(Asks(), IsEmpty());
  EXPECT_EQ(op_.reply()->result, "reply");
  EXPECT_FALSE(op_.has_record());
}

TEST_F(TransactionOpTest, WhoWritesUnexpectedlyMakesARecordFirst) {
  op_.ExpectWrites(false);
  op_.Begin("2", WallTime());
  for (const Ask& ask : Asks()) Answer(ask, Says('$'));
  Asks();
  op_.Ran({{"a", set_}}, {});
  const std::vector<Ask> asks = Asks();
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.BEGIN 2"));
  EXPECT_THAT(Asks(), IsEmpty()) << "nothing is held before";
  Answer(asks[0], Says('+', "OK"));
  EXPECT_THAT(Brief(Asks()), ElementsAre("EDDY.HOLD a"));
}

TEST_F(TransactionOpTest, BeginsAnewWhenAKeyHasChanged) {
  Run({{"a", set_}});
  Answer(Asks()[0], Says('_'));
  EXPECT_THAT(Asks(), IsEmpty());
  EXPECT_EQ(op_.phase(), TransactionOp::Phase::kEnded);
  EXPECT_FALSE(op_.reply().has_value());
  EXPECT_FALSE(op_.committed());
}

TEST_F(TransactionOpTest, LetsAllAnswerBeforeItGivesUp) {
  Run({{"a", set_}, {"b", set_}});
  const std::vector<Ask> asks = Asks();
  Answer(asks[0], Says('$', "1"));
  EXPECT_THAT(Asks(), IsEmpty());
  EXPECT_NE(op_.phase(), TransactionOp::Phase::kEnded) << "the other one may be held yet";
  Answer(asks[1], Says('+', "OK"));
  EXPECT_THAT(Asks(), IsEmpty());
  EXPECT_EQ(op_.phase(), TransactionOp::Phase::kEnded);
}

TEST_F(TransactionOpTest, WaitsForWhoBeganLaterAlone) {
  Run({{"a", set_}});
  Answer(Asks()[0], Says('+', "OK"));
  Answer(Asks()[0], Says('+', "3"));
  EXPECT_THAT(Asks(), IsEmpty());
  const std::vector<Ask> again = Asks(milliseconds(10));
  EXPECT_THAT(Brief(again), ElementsAre("EDDY.LOOK now b"));
  Answer(again[0], Says('+', "1"));
  EXPECT_THAT(Asks(milliseconds(20)), IsEmpty());
  EXPECT_EQ(op_.phase(), TransactionOp::Phase::kEnded);
}

TEST_F(TransactionOpTest, AsksForALostVerdictAgain) {
  Run({{"a", set_}, {"b", set_}});
  for (const Ask& ask : Asks()) Answer(ask, Says('+', "OK"));
  Answer(Asks()[0], Refuses(Code::kUnknownOutcome));
  EXPECT_THAT(Asks(), IsEmpty());
  const std::vector<Ask> again = Asks(milliseconds(50));
  EXPECT_THAT(Brief(again), ElementsAre("EDDY.COMMIT 2"));
  Answer(again[0], Refuses(Code::kUnavailable), seconds(5));
  EXPECT_EQ(op_.reply()->error->code, Code::kUnknownOutcome);
}

TEST_F(TransactionOpTest, ALockOfUnknownOutcomeDoesNotSuggestThatTheTransactionMayBeStored) {
  Run({{"a", set_}});
  Answer(Asks()[0], {.error = Error{Code::kUnknownOutcome, "the write may be stored"}}, seconds(5));
  EXPECT_THAT(Asks(seconds(5)), IsEmpty());
  EXPECT_EQ(op_.reply()->error->code, Code::kUnavailable);
  EXPECT_THAT(op_.reply()->error->text, testing::StartsWith("nothing written"));
  EXPECT_THAT(op_.reply()->error->text, testing::Not(testing::HasSubstr("may be stored")));
}

TEST_F(TransactionOpTest, SaysThatItsCoordinatorIsThereStill) {
  Run({{"a", set_}});
  EXPECT_THAT(Brief(Asks()), ElementsAre("EDDY.HOLD a"));
  EXPECT_THAT(Brief(Asks(FinishOp::kBeatEvery)), ElementsAre("EDDY.BEGIN 2"));
}

TEST_F(TransactionOpTest, WhatALateAnswerSaysIsOfAnEarlierTry) {
  const std::vector<Ask> late = Asks();
  op_.Begin("2b", WallTime());
  for (const Ask& ask : late) Answer(ask, Refuses(Code::kUnavailable));
  EXPECT_EQ(Asks().size(), 3u);
}

TEST_F(TransactionOpTest, HasALimitOfKeys) {
  for (size_t i = 2; i < TransactionOp::kKeysMax; ++i) {
    ASSERT_TRUE(op_.AddKey("k" + std::to_string(i)).has_value());
  }
  EXPECT_EQ(op_.AddKey("more").error().code, Code::kTooLarge);
}

// --- Who meets a key that is held

const std::string kOne = storage::EncodeKey({1, "bank", "a"});

TEST(FinishOp, AbortsWhoSaysNothingForASecond) {
  FinishOp op(kBegin, "t", kOne);
  EXPECT_THAT(op.TakeAsks(kBegin), IsEmpty()) << "most end by themselves";
  MonotonicTime now = kBegin;
  std::string beat = "0";
  // As long as there are signs of life, nobody aborts it.
  for (int look = 0; look < 60; ++look) {
    now += milliseconds(100);
    if (look < 40) beat = std::to_string(look / 5);
    const auto asks = op.TakeAsks(now);
    ASSERT_EQ(asks.size(), 1u) << look;
    if (Brief(asks[0]) == "EDDY.ABORT t") break;
    op.Answered(now, asks[0], Says('$', "pending " + beat));
  }
  EXPECT_GE(now, kBegin + seconds(4));
  EXPECT_LE(now, kBegin + seconds(5));
}

TEST(FinishOp, LetsGoWhatWasAborted) {
  FinishOp op(kBegin, "t", kOne);
  MonotonicTime now = kBegin + milliseconds(50);
  auto asks = op.TakeAsks(now);
  EXPECT_THAT(Brief(asks), ElementsAre("GET t"));
  op.Answered(now, asks[0], Says('_'));
  asks = op.TakeAsks(now);
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.ABORT t")) << "an expired one is gone for good";
  op.Answered(now, asks[0], Says('_'));
  asks = op.TakeAsks(now);
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.SETTLE a"));
  op.Answered(now, asks[0], Says('+', "OK"));
  EXPECT_THAT(op.TakeAsks(now), IsEmpty());
  EXPECT_TRUE(op.ended());
}

TEST(FinishOp, EndsAllKeysOfACommittedOne) {
  FinishOp op(kBegin, "t", kOne);
  const MonotonicTime now = kBegin + milliseconds(50);
  const std::string other = storage::EncodeKey({2, "stock", "b"});
  const std::string keys = PackWords(std::vector<std::string_view>{kOne, other});
  op.Answered(now, op.TakeAsks(now)[0], Says('$', types::CommittedText(keys)));
  auto asks = op.TakeAsks(now);
  EXPECT_THAT(Brief(asks), ElementsAre("EDDY.SETTLE a", "EDDY.SETTLE b"));
  op.Answered(now, asks[0], Says('+', "OK"));
  op.Answered(now, asks[1], Says('+', "OK"));
  EXPECT_THAT(Brief(op.TakeAsks(now)), ElementsAre("EDDY.FORGET t"));
}

TEST(FinishOp, KeepsTheRecordWhileAKeyMayBeHeld) {
  FinishOp op(kBegin, "t", true, {kOne});
  op.Answered(kBegin, op.TakeAsks(kBegin)[0], Refuses(Code::kUnavailable));
  EXPECT_THAT(op.TakeAsks(kBegin), IsEmpty());
  EXPECT_TRUE(op.ended());
}

TEST(FinishOp, GoesByTheLastQuestionAlone) {
  FinishOp op(kBegin, "t", kOne);
  const MonotonicTime now = kBegin + milliseconds(50);
  const auto look = op.TakeAsks(now);
  op.Conclude(now, false, {kOne});
  const auto abort = op.TakeAsks(now);
  EXPECT_THAT(Brief(abort), ElementsAre("EDDY.ABORT t"));
  op.Answered(now, look[0], Says('$', "pending 0"));
  EXPECT_THAT(op.TakeAsks(now), IsEmpty()) << "what is aborted was not told yet";
}

}  // namespace
}  // namespace eddy::node

// The row of a replicated log, and the outcomes that it carries.
#include <chrono>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/features/log/log_outcomes.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {
namespace {

constexpr WallTime kLogTestNow{std::chrono::hours(500'000)};

std::string RecordWithElement(uint64_t counter) {
  lattice::Record record;
  record.Edit({.actor = {1, 1}}, {},
              {{.dot = {{1, 1}, counter}, .value = "v", .field = std::to_string(counter)}});
  return EncodeRecord(record);
}

LogOutcomes::Request CommandOf(uint64_t node, uint64_t sequence, uint64_t done_below = 0) {
  return {.id = {node, sequence}, .done_below = done_below, .repeated = true, .is_command = true};
}

// "unknown" for an error, and "not done".
std::string FindReply(const LogOutcomes& outcomes, const LogOutcomes::Request& request,
                      WallTime now = kLogTestNow) {
  const auto reply = outcomes.ReplyTo(request, now);
  return reply ? reply->value_or("not done") : "unknown";
}

TEST(LogRow, IsReadAsItWasWrittenAndJoinsTheChangesOfAKey) {
  const std::string key = EncodeKey({7, "redis:0", "k"});
  const std::string first = RecordWithElement(1);
  const std::string second = RecordWithElement(2);
  const lattice::Ballot ballot{{4096, {{1, 1}, 9}}, 3};
  const std::string encoded = EncodeLogRow({.ballot = ballot,
                                            .lock_number = 8192,
                                            .outcomes = "o",
                                            .changes = {{key, first}, {key, second}}});
  const auto row = DecodeLogRow(encoded);
  ASSERT_TRUE(row.has_value());
  EXPECT_EQ(row->ballot, ballot);
  EXPECT_EQ(row->lock_number, 8192U);
  EXPECT_EQ(row->outcomes, "o");
  EXPECT_EQ(SiblingsIn(JoinChanges(*row)->at(key)), 2U);
}

TEST(LogRow, APromiseAloneHasNoChanges) {
  const std::string promise =
      EncodeVoted({.accepted = {}, .promised = {4096, {{1, 1}, 9}}, .record = ""});
  EXPECT_TRUE(DecodeLogRow(promise)->changes.empty());
  EXPECT_TRUE(DecodeLogRow("")->changes.empty());
}

TEST(LogRow, OnlyItsOwnKeyIsALogKey) {
  const auto [bucket, key] = NameOfLog("redis:3");
  EXPECT_TRUE(IsLogKey(EncodeKey({1, bucket, key})));
  EXPECT_FALSE(IsLogKey(EncodeKey({1, "redis:3", key})));
  EXPECT_FALSE(IsLogKey(EncodeKey({1, bucket, "1-2-3{redis:3}"})));
}

TEST(LogRow, DamagedBytesAreRefusedOrHarmless) {
  const std::string key = EncodeKey({7, "redis:0", "k"});
  const std::string record = RecordWithElement(1);
  LogOutcomes outcomes;
  outcomes.Add(CommandOf(1, 5), "+OK\r\n", 1, kLogTestNow);
  const std::string packed = outcomes.Encode({.end = 2});
  const std::string sound = EncodeLogRow(
      {.ballot = {{4096, {{1, 1}, 9}}, 3}, .outcomes = packed, .changes = {{key, record}}});
  Random random(1);
  size_t refused = 0;
  for (int run = 0; run < 20'000; ++run) {
    std::string damaged = sound;
    damaged[random.Below(damaged.size())] = static_cast<char>(random.Next());
    const auto row = DecodeLogRow(damaged);
    refused += row && JoinChanges(*row) && LogOutcomes::Decode(row->outcomes) ? 0U : 1U;
  }
  EXPECT_GT(refused, 1'000U);
}

TEST(LogOutcomes, ARowHoldsOnlyTheOutcomesOfItsEntries) {
  LogOutcomes outcomes;
  outcomes.Add(CommandOf(1, 5), "five", 1, kLogTestNow);
  outcomes.Add(CommandOf(1, 4), "four", 2, kLogTestNow);
  const auto next_leader = LogOutcomes::Decode(outcomes.Encode({.end = 2}));
  EXPECT_EQ(FindReply(*next_leader, CommandOf(1, 5)), "five");
  EXPECT_EQ(FindReply(*next_leader, CommandOf(1, 4)), "not done");
  EXPECT_EQ(FindReply(*next_leader, CommandOf(2, 5)), "not done");
}

TEST(LogOutcomes, ADelayedTryOfAnAnsweredCommandDoesNotRun) {
  LogOutcomes outcomes;
  outcomes.Add(CommandOf(1, 5), "five", 1, kLogTestNow);
  outcomes.Add(CommandOf(1, 6, 6), "six", 2, kLogTestNow);
  LogOutcomes::Request first_try = CommandOf(1, 5);
  first_try.repeated = false;
  EXPECT_EQ(FindReply(outcomes, first_try), "unknown");
}

TEST(LogOutcomes, ASilentSenderShrinksWithoutHarmToLaterCommands) {
  LogOutcomes outcomes;
  for (uint64_t sequence = 1; sequence <= 1'000; ++sequence) {
    outcomes.Add(CommandOf(1, sequence), "+OK\r\n", 1, kLogTestNow);
  }
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 1)), "+OK\r\n");
  outcomes.Expire(kLogTestNow + 2 * LogOutcomes::kSilentAfter);
  EXPECT_LT(outcomes.Encode({.end = 2}).size(), 200U);
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 1)), "unknown");
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 1'000)), "+OK\r\n");
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 1'001)), "not done");
}

TEST(LogOutcomes, ANodeThatWasSilentForLongStillResendsItsNextCommand) {
  LogOutcomes outcomes;
  outcomes.Add(CommandOf(1, 5), "five", 1, kLogTestNow);
  const WallTime later = kLogTestNow + Outcomes::kKeptFor + std::chrono::seconds(1);
  outcomes.Expire(later);
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 6), later), "not done");
}

TEST(LogOutcomes, ManyClientsDoNotPushOutTheNodes) {
  LogOutcomes outcomes;
  outcomes.Add(CommandOf(1, 5), "five", 1, kLogTestNow);
  const auto of_client = [](uint64_t client) {
    return LogOutcomes::Request{.id = {client, 1}, .sent_at = kLogTestNow, .repeated = true};
  };
  for (uint64_t client = 100; client < 1'000; ++client) {
    outcomes.Add(of_client(client), "reply", 1, kLogTestNow + std::chrono::milliseconds(client));
  }
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 5)), "five");
  EXPECT_EQ(FindReply(outcomes, CommandOf(2, 1)), "not done");
  EXPECT_EQ(FindReply(outcomes, of_client(999)), "reply");
  EXPECT_EQ(FindReply(outcomes, of_client(100)), "unknown");
}

TEST(LogOutcomes, AReplyRecordGoesWithItsOutcome) {
  LogOutcomes outcomes;
  outcomes.Add(CommandOf(1, 5), LogOutcomes::kInRecord, 1, kLogTestNow);
  auto next_leader = LogOutcomes::Decode(outcomes.Encode({.end = 2}));
  EXPECT_TRUE(next_leader->TakeDroppedRecords().empty());
  next_leader->Add(CommandOf(1, 6, 6), "six", 2, kLogTestNow);
  EXPECT_TRUE(next_leader->TakeDroppedRecords() == std::vector(1, CommandOf(1, 5).id));
}

TEST(LogOutcomes, ALongReplyIsUnknownAndTheTableIsBounded) {
  LogOutcomes outcomes;
  outcomes.Add(CommandOf(1, 1), std::string(Outcomes::kCommandReplyBytesMax + 1, 'x'), 1,
               kLogTestNow);
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 1)), "unknown");
  for (uint64_t sequence = 2; sequence < 1'000; ++sequence) {
    outcomes.Add(CommandOf(1, sequence), std::string(10'000, 'x'), 1, kLogTestNow);
  }
  EXPECT_LT(outcomes.Encode({.end = 2}).size(), LogOutcomes::kRepliesBytesMax + 10'000);
}

TEST(LogOutcomes, NodesWithinTheirLimitLoseNothing) {
  LogOutcomes outcomes;
  for (uint64_t sender = 1; sender <= 3; ++sender) {
    for (uint64_t sequence = 1; sequence <= LogOutcomes::kOfNodeMax; ++sequence) {
      outcomes.Add(CommandOf(sender, sequence), "job", 1, kLogTestNow);
    }
  }
  EXPECT_EQ(FindReply(outcomes, CommandOf(1, 1)), "job");
}

}  // namespace
}  // namespace eddy::storage

// A linearizable key can tell whether a resent command has run only while its list of outcomes has
// never overflowed, so the ids have to let it drop the outcomes that were heard, and no others.
#include "node/features/leaders/command_ids.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/features/voted/command_order.h"
#include "storage/features/voted/outcomes.h"

namespace eddy::node {
namespace {

class CommandIdsTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kKey = 1;
  static constexpr WallTime kNow{std::chrono::hours(1)};

  wire::CommandId RunOnKey(uint64_t lane = 0) {
    const wire::CommandId command = ids_.Open(kKey, lane);
    outcomes_.Add({.request = command.id,
                   .at = kNow,
                   .reply = "reply",
                   .state = storage::Outcome::State::kCommand},
                  command.done_below);
    return command;
  }
  void RunMany() {
    for (size_t i = 0; i < 10 * storage::Outcomes::kMax; ++i) ids_.Close(RunOnKey());
  }

  CommandIds ids_{7};
  storage::Outcomes outcomes_;
};

TEST_F(CommandIdsTest, SlowCommandsOnOtherKeysDoNotFillTheListOfABusyKey) {
  for (uint64_t key = 2; key < 10; ++key) {
    ids_.Open(key);
    RunMany();
  }
  EXPECT_FALSE(outcomes_.MayHaveEvicted(kNow));
}

TEST_F(CommandIdsTest, ASlowCommandKeepsItsOutcomeWhileManyOthersPassIt) {
  for (int round = 0; round < 20; ++round) {
    const wire::CommandId slow = RunOnKey();
    RunMany();
    ASSERT_NE(outcomes_.Find(slow.id), nullptr);
    ids_.Close(slow);
  }
  EXPECT_FALSE(outcomes_.MayHaveEvicted(kNow));
}

TEST_F(CommandIdsTest, NoOutcomeIsDroppedWhileItsCommandIsOpen) {
  Random random(1);
  std::vector<wire::CommandId> open;
  for (int step = 0; step < 20'000; ++step) {
    open.push_back(RunOnKey());
    for (const wire::CommandId& command : open) ASSERT_NE(outcomes_.Find(command.id), nullptr);
    if (open.size() < 4) continue;
    // Mostly the newest, so that the others are slow.
    const size_t place = random.Chance(1, 8) ? random.Below(open.size()) : open.size() - 1;
    ids_.Close(open[place]);
    ids_.Close(open[place]);
    open.erase(open.begin() + static_cast<std::ptrdiff_t>(place));
  }
}

TEST_F(CommandIdsTest, ACommandDoesNotRunAfterALaterOneOfItsConnection) {
  const wire::CommandId unordered = ids_.Open(kKey);
  const wire::CommandId of_other_lane = ids_.Open(kKey, 5);
  const wire::CommandId earlier = ids_.Open(kKey, 9);
  RunMany();  // so that the later one is in another series
  RunOnKey(9);
  const wire::CommandId latest = ids_.Open(kKey, 9);
  for (const bool repeated : {false, true}) {
    for (const wire::CommandId& command : {unordered, of_other_lane, latest}) {
      EXPECT_EQ(outcomes_.ReplyTo(command.id, repeated, kNow).value_or("refused"), std::nullopt);
    }
    const auto refused = outcomes_.ReplyTo(earlier.id, repeated, kNow);
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Code::kUnknownOutcome);
  }
}

TEST_F(CommandIdsTest, ConnectionsThatShareTheirBitsRefuseOnlyCommandsThatHaveNotRun) {
  const wire::CommandId has_run = RunOnKey(9);
  const wire::CommandId overtaken = ids_.Open(kKey, 9);
  RunOnKey(9 + storage::kConnectionMask);
  EXPECT_NE(outcomes_.ReplyTo(has_run.id, true, kNow).value_or(std::nullopt), std::nullopt);
  const auto refused = outcomes_.ReplyTo(overtaken.id, false, kNow);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, Code::kUnknownOutcome);
}

TEST_F(CommandIdsTest, ACommandOfAnEventualBucketClosesNoOther) {
  const wire::CommandId open = ids_.Open(kKey);
  for (uint64_t i = 0; i < open.id.sequence; ++i) ids_.Close(ids_.Next());
  EXPECT_EQ(ids_.Unconfirmed(kKey), 1U);
}

TEST(UnconfirmedCommands, IncludeThoseThatASlowOneHoldsBack) {
  CommandIds ids(7);
  const wire::CommandId slow = ids.Open(1);
  ids.Close(ids.Open(1));
  EXPECT_EQ(ids.Unconfirmed(1), 2U);
  ids.Close(slow);
  EXPECT_EQ(ids.Unconfirmed(1), 0U);
}

}  // namespace
}  // namespace eddy::node

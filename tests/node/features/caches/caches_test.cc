// The parts of node/features/caches/ that are values. The simulator and cache_test.py test them
// together.
#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "node/features/caches/key_uses.h"
#include "node/features/caches/write_credit.h"

namespace eddy::node {
namespace {

using Room = WriteCredit::Room;

constexpr WallTime kFirstUse{std::chrono::seconds(1'800'000'000)};

WriteCredit CreditOf(uint64_t bytes) {
  WriteCredit credit;
  credit.set_bytes_max(bytes);
  return credit;
}

WriteCredit::Released CountWith(WriteCredit* credit, Room room) {
  credit->BeginCount();
  return credit->EndCount(room, {});
}

TEST(WriteCredit, ReturnsOnlyWhatHadEndedBeforeACountThatFoundRoom) {
  WriteCredit credit = CreditOf(100);
  ASSERT_TRUE(credit.Take(60) && credit.Take(40));
  EXPECT_FALSE(credit.Take(1));
  credit.Ended(60);
  CountWith(&credit, Room::kAfterEviction);
  EXPECT_FALSE(credit.Take(1));
  credit.BeginCount();
  credit.Ended(40);
  EXPECT_TRUE(credit.EndCount(Room::kEnough, {}).admitted.empty());
  EXPECT_FALSE(credit.Take(61));
  EXPECT_TRUE(credit.Take(60));
}

TEST(WriteCredit, LetsALargeWriteBeginAloneAndKeepsTheOrder) {
  WriteCredit credit = CreditOf(100);
  for (const uint64_t bytes : {250U, 0U, 10U})
    credit.Wait({.origin = {}, .request = {}, .bytes = bytes});
  EXPECT_FALSE(credit.Take(0));
  EXPECT_EQ(credit.oversize(), 150U);
  EXPECT_TRUE(CountWith(&credit, Room::kAfterEviction).admitted.empty());
  EXPECT_EQ(CountWith(&credit, Room::kEnough).admitted.size(), 2U);
  credit.Ended(250);
  EXPECT_TRUE(credit.NeedsCount());
  EXPECT_EQ(CountWith(&credit, Room::kEnough).admitted.at(0).bytes, 10U);
}

TEST(WriteCredit, RefusesAWriteOnlyByACountThatBeganAfterIt) {
  WriteCredit credit = CreditOf(100);
  CountWith(&credit, Room::kNone);
  EXPECT_FALSE(credit.Take(1));
  credit.Wait({.origin = {}, .request = {}, .bytes = 1});
  credit.BeginCount();
  credit.Wait({.origin = {}, .request = {}, .bytes = 2});
  EXPECT_EQ(credit.EndCount(Room::kNone, {}).without_room.size(), 1U);
  EXPECT_EQ(CountWith(&credit, Room::kEnough).admitted.at(0).bytes, 2U);
}

TEST(WriteCredit, GivesUpOnAWriteBeforeItsOwnDeadlineOrWhenNothingMoves) {
  using std::chrono::seconds;
  WriteCredit credit = CreditOf(0);
  credit.Wait({.origin = {}, .request = {}, .bytes = 1});
  credit.Wait({.origin = {}, .request = {.deadline = seconds(4)}, .bytes = 2});
  EXPECT_EQ(credit.TakeExpired(MonotonicTime(seconds(3)), seconds(10)).at(0).bytes, 2U);
  EXPECT_TRUE(credit.TakeExpired(MonotonicTime(seconds(9)), seconds(10)).empty());
  EXPECT_EQ(credit.TakeExpired(MonotonicTime(seconds(10)), seconds(10)).size(), 1U);
}

// Nodes count at different moments, eviction is slow, and clients write whenever they may.
TEST(WriteCredit, BoundsTheSizeWhateverTheOrderOfWritesCountsAndEvictions) {
  constexpr uint64_t kRoomUpTo = 1000;
  constexpr uint64_t kCredit = 50;
  struct Writer {
    WriteCredit credit = CreditOf(kCredit);
    std::vector<uint64_t> running;
    std::optional<uint64_t> counted;
  };
  Random random(1);
  std::vector<Writer> writers(3);
  uint64_t size = 0;
  uint64_t peak = 0;
  for (int step = 0; step < 100'000; ++step) {
    auto& [credit, running, counted] = writers[random.Below(writers.size())];
    if (const uint64_t bytes = 1 + random.Below(30); credit.Take(bytes)) {
      running.push_back(bytes);
    } else if (!running.empty() && random.Chance(1, 2)) {
      size += running.back();
      credit.Ended(running.back());
      running.pop_back();
    } else if (!counted) {
      credit.BeginCount();
      counted = size;
    } else {
      ASSERT_TRUE(credit.EndCount(*counted <= kRoomUpTo ? Room::kEnough : Room::kAfterEviction, {})
                      .admitted.empty());
      counted.reset();
    }
    peak = std::max(peak, size);
    if (random.Chance(1, 10)) size -= std::min<uint64_t>(size, 10);
  }
  EXPECT_GT(peak, kRoomUpTo);
  EXPECT_LE(peak, kRoomUpTo + writers.size() * kCredit);
}

TEST(KeyUses, CountsUsesAndHalvesThemForEachIdleMinute) {
  KeyUses uses(64);
  EXPECT_EQ(uses.Find(7, kFirstUse).count, 0U);
  for (int i = 0; i < 300; ++i) uses.Note(7, kFirstUse);
  EXPECT_EQ(uses.Find(7, kFirstUse).count, 255U);
  const KeyUses::Use later = uses.Find(7, kFirstUse + std::chrono::minutes(2));
  EXPECT_EQ(later.at, kFirstUse);
  EXPECT_EQ(later.count, 63U);
  EXPECT_EQ(uses.Find(7, kFirstUse - std::chrono::hours(1)).count, 255U);
}

TEST(KeyUses, KeepsKeysApartAcrossPages) {
  KeyUses uses(8000);
  for (uint64_t token = 0; token <= 1000; ++token) {
    EXPECT_EQ(uses.Find(token, kFirstUse).count, 0U);
    uses.Note(token, kFirstUse);
  }
  for (uint64_t token = 0; token <= 1000; ++token) EXPECT_EQ(uses.Find(token, kFirstUse).count, 1U);
}

TEST(KeyUses, KeepsAKeyThatIsInUseAmongManyThatAreUsedOnce) {
  KeyUses uses(64);
  Random random(1);
  const uint64_t hot = random.Next();
  for (int ms = 0; ms < 1000; ++ms) {
    uses.Note(ms % 5 == 0 ? hot : random.Next(), kFirstUse + std::chrono::milliseconds(ms));
  }
  EXPECT_EQ(uses.Find(hot, kFirstUse + std::chrono::seconds(1)).count, 200U);
}

}  // namespace
}  // namespace eddy::node

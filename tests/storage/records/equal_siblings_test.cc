// A put replaces the siblings at its coordinator that have equal bytes and expire no later.
#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "model/types/string_notes.h"
#include "storage/records/apply.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"

namespace eddy::storage {
namespace {

WallTime ExpiryAt(uint64_t ms) {
  return ms == 0 ? lattice::Sibling::kNever : WallTime(std::chrono::milliseconds(ms));
}

Result<lattice::Record> AfterPut(const lattice::Record& stored, const lattice::Sibling& sibling,
                                 const lattice::CausalContext& seen = {},
                                 uint32_t siblings_max = 100) {
  StoreVerb verb{.action = PutVerb{seen, sibling, {}, siblings_max}};
  Applied applied;
  const Result<std::string> record = Apply(&verb, EncodeRecord(stored), 1, sibling.dot, &applied);
  if (!record) return std::unexpected(record.error());
  return DecodeRecord(*record);
}

bool HoldsDot(const lattice::Record& record, const lattice::Dot& dot) {
  return std::ranges::count(record.siblings(), dot, &lattice::Sibling::dot) > 0;
}

bool Outlasts(const lattice::Sibling& later, const lattice::Sibling& earlier) {
  return later.value == earlier.value && later.expires_at >= earlier.expires_at;
}

TEST(EqualSiblings, APutReplacesExactlyThoseThatItOutlastsAndNoValueIsLost) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    std::array<lattice::Record, 3> replicas;
    std::vector<lattice::Sibling> written;
    for (uint64_t counter = 1; counter <= 30; ++counter) {
      const uint64_t node = random.Below(3);
      const lattice::Sibling put{.dot = {{1, node + 1}, counter},
                                 .expires_at = ExpiryAt(1000 * random.Below(4)),
                                 .value = std::string(random.Below(3), 'v')};
      const lattice::Record before = replicas[node];
      replicas[node] = AfterPut(before, put).value();
      written.push_back(put);
      ASSERT_TRUE(HoldsDot(replicas[node], put.dot));
      ASSERT_TRUE(replicas[node].Includes(before));
      for (const lattice::Sibling& old : before.siblings()) {
        ASSERT_NE(HoldsDot(replicas[node], old.dot), Outlasts(put, old));
      }
      if (random.Chance(1, 2)) replicas[random.Below(3)].Join(replicas[node]);
    }
    lattice::Record all;
    for (const lattice::Record& replica : replicas) all.Join(replica);
    for (const lattice::Sibling& put : written) {
      ASSERT_TRUE(std::ranges::any_of(all.siblings(),
                                      [&](const auto& kept) { return Outlasts(kept, put); }));
    }
  }
}

TEST(EqualSiblings, AJoinKeepsBothAndADeleteOfOneLeavesTheOther) {
  const lattice::Record first = AfterPut({}, {.dot = {{1, 1}, 1}, .value = "v"}).value();
  lattice::Record both = AfterPut({}, {.dot = {{1, 2}, 1}, .value = "v"}).value();
  both.Join(first);
  EXPECT_EQ(both.siblings().size(), 2U);
  both.Delete(first.context());
  EXPECT_EQ(both.siblings().size(), 1U);
}

TEST(EqualSiblings, ARepeatedPutSurvivesADeleteThatHasSeenOnlyTheFirst) {
  const lattice::Record first = AfterPut({}, {.dot = {{1, 1}, 1}, .value = "v"}).value();
  lattice::Record second = AfterPut(first, {.dot = {{1, 1}, 2}, .value = "v"}).value();
  second.Delete(first.context());
  EXPECT_EQ(second.siblings().size(), 1U);
}

TEST(Siblings, APutBesideLargeOnesMakesAPatchWithOnlyItsOwnValue) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    std::string stored;
    for (uint64_t counter = 1; counter <= 8; ++counter) {
      // Values that contain each other are the hardest to tell apart.
      const std::string value(random.Between(2'000, 9'000), random.Chance(1, 2) ? 'a' : 'b');
      const lattice::Dot dot{{random.Between(1, 4), 1}, counter};
      StoreVerb verb{.action = PutVerb{lattice::CausalContext(), {.dot = dot, .value = value}, {}}};
      Applied applied;
      const std::string record = Apply(&verb, stored, counter, dot, &applied).value();
      if (!stored.empty()) {
        EXPECT_EQ(ApplyPatch(applied.patch, stored).value(), record) << seed;
        EXPECT_LT(applied.patch.size(), value.size() + 1'000) << seed;
      }
      stored = record;
    }
  }
}

TEST(EqualSiblings, ARepeatedPutIsTakenAtTheLimitAndAnotherValueIsNot) {
  const lattice::Record full = AfterPut({}, {.dot = {{1, 1}, 1}, .value = "v"}, {}, 1).value();
  EXPECT_TRUE(AfterPut(full, {.dot = {{1, 1}, 2}, .value = "v"}, {}, 1));
  EXPECT_FALSE(AfterPut(full, {.dot = {{1, 1}, 2}, .value = "w"}, {}, 1));
}

TEST(EqualSiblings, AnElementAndAValueWhoseExpiryWasRemovedStay) {
  const lattice::Sibling value{.dot = {{1, 1}, 1}, .expires_at = ExpiryAt(1000), .value = "v"};
  lattice::Record record;
  record.Edit({{1, 1}, {}}, {},
              {value,
               {.dot = {{1, 1}, 2},
                .value = types::EncodeExpiryNote(&value),
                .field = std::string(types::kExpiryNoteField)},
               {.dot = {{1, 1}, 3}, .expires_at = ExpiryAt(1000), .value = "v", .field = "hname"}});
  const auto after =
      AfterPut(record, {.dot = {{1, 1}, 4}, .expires_at = ExpiryAt(2000), .value = "v"});
  EXPECT_EQ(after.value().siblings().size(), 4U);
}

}  // namespace
}  // namespace eddy::storage

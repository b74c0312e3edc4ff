#include "model/types/structures/blind_update.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "model/types/string_notes.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::types {
namespace {

constexpr int64_t kLastingMs = WallTime::max().time_since_epoch().count();

struct WrittenValue {
  uint64_t at_ms = 0;
  int64_t until_ms = kLastingMs;
};

// The first value is a blind update.
lattice::Record RecordOfUpdate(const std::vector<WrittenValue>& values) {
  lattice::Record record;
  for (const WrittenValue& value : values) {
    const bool is_blind = record.empty();
    record.Put({},
               {.dot = {{.high = 0, .low = record.siblings().size() + 1}, 1},
                .timestamp = {value.at_ms << 16},
                .expires_at = WallTime(std::chrono::milliseconds(value.until_ms)),
                .value = "v",
                .metadata = lattice::Metadata().WithBlindMark(is_blind)},
               {});
  }
  return record;
}

int64_t ExpiryOfUpdate(const std::vector<WrittenValue>& values) {
  const lattice::Record record = RecordOfUpdate(values);
  return ExpiryOfString(record, record.siblings().data()).time_since_epoch().count();
}

TEST(BlindUpdate, ExpiresWithTheLastValueBesideIt) {
  EXPECT_EQ(ExpiryOfUpdate({{50}, {10, 100}}), 100);
  EXPECT_EQ(ExpiryOfUpdate({{50}, {10, 100}, {90, 200}}), 200);
  EXPECT_EQ(ExpiryOfUpdate({{50}, {10, 100}, {20}}), kLastingMs);
}

TEST(BlindUpdate, KeepsItsOwnExpiryIfThatIsEarlierOrTheKeyWasAbsent) {
  EXPECT_EQ(ExpiryOfUpdate({{50, 80}, {10, 100}}), 80);
  EXPECT_EQ(ExpiryOfUpdate({{50}}), kLastingMs);
  EXPECT_EQ(ExpiryOfUpdate({{50, 300}, {10, 40}}), 300);
}

TEST(BlindUpdate, IsNotRevivedByALaterPut) {
  EXPECT_EQ(ExpiryOfUpdate({{50}, {10, 100}, {150}}), 100);
}

TEST(BlindUpdate, IsCountedAndCollectedByThatExpiry) {
  const std::string encoded = storage::EncodeRecord(RecordOfUpdate({{50}, {10, 100}}));
  const storage::Lifetime lifetime = storage::LifetimeOf(encoded, /*is_chunk=*/false);
  EXPECT_EQ(lifetime.visible_until.time_since_epoch().count(), 100);
  EXPECT_EQ(lifetime.garbage_at.time_since_epoch().count(), 100);
}

TEST(BlindUpdate, IsShownWithItsOwnMetadata) {
  const lattice::Metadata given(
      lattice::Metadata::Fields{.content_type = "text/plain", .entries = {{"owner", "ann"}}});
  EXPECT_EQ(given.WithBlindMark(true).Shown().entries, given.Shown().entries);
  EXPECT_EQ(given.WithBlindMark(true).WithBlindMark(false), given);
  EXPECT_TRUE(WithNotesApplied(RecordOfUpdate({{50}}), false).siblings()[0].metadata.empty());
}

}  // namespace
}  // namespace eddy::types

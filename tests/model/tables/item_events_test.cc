#include "model/tables/item_events.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "model/tables/stored_item.h"
#include "model/tables/stream_batch.h"
#include "tests/model/tables/notation.h"

namespace eddy::tables {
namespace {

using RecordKind = StreamRecord::Kind;

std::string DrawItemOrNone(Random* random) {
  if (random->Chance(1, 4)) return {};
  return notation::Encoded("{id:1,n:" + std::to_string(random->Below(1000)) +
                           (random->Chance(1, 2) ? ",tags:['a','b']}" : "}"));
}

// Stream 1 to 4 has the view of that number, modulo 4. Writes with stream 0 have no event.
TEST(ItemEvents, GiveTheImagesOfEachChangeWhateverFollowsIt) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    std::string item;
    std::string encoded;
    std::vector<std::pair<uint64_t, StreamRecord>> expected;
    for (uint64_t id = 1; id <= 12; ++id) {
      const std::string after = DrawItemOrNone(&random);
      if (after == item) continue;
      const uint64_t stream = random.Below(5);
      const auto view = static_cast<StreamView>(stream % 4);
      ItemEvents events(encoded);
      if (stream == 0) {
        events.Follow(item, after);
      } else {
        events.Add({.stream = stream, .view = view, .id = id}, item, after);
        const RecordKind kind = item.empty()    ? RecordKind::kInsert
                                : after.empty() ? RecordKind::kRemove
                                                : RecordKind::kModify;
        expected.emplace_back(stream, StreamRecord{.kind = kind,
                                                   .id = id,
                                                   .old_image = HasOldImage(view) ? item : "",
                                                   .new_image = HasNewImage(view) ? after : ""});
      }
      encoded = events.Encode();
      item = after;
    }
    for (const auto& [stream, record] : expected) {
      ItemEvents events(encoded);
      ASSERT_EQ(events.RecordsAfter(0, stream, item, 1).taken, std::vector{record}) << seed;
      ASSERT_TRUE(events.TrimThrough(record.id));
      encoded = events.Encode();
    }
    EXPECT_EQ(encoded, "");
  }
}

std::string EventsOfStreams(const std::vector<uint64_t>& streams) {
  std::string encoded;
  for (size_t place = 0; place < streams.size(); ++place) {
    ItemEvents events(encoded);
    events.Add({.stream = streams[place], .id = place + 1}, "", notation::Encoded("{id:1}"));
    encoded = events.Encode();
  }
  return encoded;
}

TEST(ItemEvents, AreTakenAfterTheLastMovedOneAndUpToAnotherStream) {
  const std::string encoded = EventsOfStreams({7, 7, 7, 8, 7});
  const auto ids_after = [&](uint64_t last, uint64_t stream) {
    std::string ids;
    for (const auto& record : ItemEvents(encoded).RecordsAfter(last, stream, "", SIZE_MAX).taken) {
      ids += std::to_string(record.id);
    }
    return ids;
  };
  EXPECT_EQ(ids_after(0, 7), "123");
  EXPECT_EQ(ids_after(99, 7), "123");
  EXPECT_EQ(ids_after(1, 7), "23");
  EXPECT_EQ(ids_after(3, 7), "");
  EXPECT_EQ(ids_after(0, 8), "");
  EXPECT_TRUE(ItemEvents(encoded).RecordsAfter(0, 7, "", 1).has_more);
  ItemEvents events(encoded);
  EXPECT_FALSE(events.TrimThrough(99));
  EXPECT_FALSE(events.TrimStream(8));
  EXPECT_TRUE(events.TrimStream(7));
  EXPECT_EQ(events.front().id, 4U);
  EXPECT_TRUE(events.Has(7));
}

TEST(ItemEvents, OfALargeItemAreFewEvenIfTheyAreSmall) {
  const std::string encoded = EventsOfStreams(std::vector<uint64_t>(41, 7));
  EXPECT_FALSE(ItemEvents(encoded).IsFull(1024));
  EXPECT_TRUE(ItemEvents(encoded).IsFull(kItemBytesMax));
}

TEST(ItemEvents, CanBeStrippedFromAStoredItem) {
  const std::string item = notation::Encoded("{id:1}");
  const std::vector<Entry> entries = {{3, "key", {WallTime(), 9}}};
  const std::string events = EventsOfStreams({7});
  const std::string plain = StoredItem::Encode(5, entries, Value(item));
  EXPECT_EQ(StoredItem::WithoutEvents(StoredItem::Encode(5, entries, Value(item), events)), plain);
  EXPECT_EQ(StoredItem::WithoutEvents(StoredItem::Encode(5, {}, Value(), events)), "");
  EXPECT_EQ(StoredItem::WithoutEvents(plain), std::nullopt);
}

TEST(StreamBatch, GivesItsRecordsBackFromAnyPosition) {
  const std::string one = notation::Encoded("{id:1,n:1}");
  const std::string two = notation::Encoded("{id:1,n:2}");
  const WallTime at(std::chrono::seconds(1'700'000'000));
  const std::vector<StreamRecord> records = {
      {RecordKind::kInsert, false, 11, at, "a", "", one, {5, 0}},
      {RecordKind::kModify, false, 12, at, "a", one, two, {5, 1}},
      {RecordKind::kModify, false, 13, at, "b", "", "", {5, 2}},
      {RecordKind::kRemove, true, 14, at, "a", two, "", {5, 3}}};
  StreamBatch written{.made_at = at, .before = {100, 2000}, .untrimmed = {{"a", 14}, {"b", 13}}};
  for (const StreamRecord& record : records) written.Add(record);
  const StreamBatch batch = StreamBatch::Decode(written.Encode()).value();
  EXPECT_EQ(batch.untrimmed, written.untrimmed);
  EXPECT_EQ(batch.made_at, at);
  EXPECT_EQ(batch.After().records, 104U);

  std::vector<StreamRecord> read;
  size_t bytes = 1;
  EXPECT_EQ(batch.Read({5, 0}, 10, &bytes, &read), (StreamPosition{5, 1}));
  bytes = SIZE_MAX;
  EXPECT_EQ(batch.Read({5, 1}, 3, &bytes, &read), (StreamPosition{5, 3}));
  EXPECT_EQ(batch.Read({5, 3}, 4, &bytes, &read), (StreamPosition{6, 0}));
  EXPECT_EQ(batch.Read({5, 4}, 10, &bytes, &read), (StreamPosition{6, 0}));
  EXPECT_EQ(read, records);
}

TEST(StreamBatch, ShowsNoPartialRecordIfItIsCutShort) {
  StreamBatch written{.untrimmed = {{"a", 1}}};
  written.Add({.id = 1, .key = "a", .new_image = notation::Encoded("{id:1}")});
  const std::string encoded = written.Encode();
  for (size_t length = 0; length < encoded.size(); ++length) {
    std::vector<StreamRecord> read;
    size_t bytes = SIZE_MAX;
    const auto batch = StreamBatch::Decode(encoded.substr(0, length));
    if (batch) batch->Read({}, 10, &bytes, &read);
    EXPECT_TRUE(read.empty()) << length;
  }
}

}  // namespace
}  // namespace eddy::tables

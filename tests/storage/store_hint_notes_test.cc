// What a store keeps for a replica whose hints have reached their limit.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "storage/hints/hint_note.h"
#include "storage/identity.h"
#include "tests/storage/store_fixture.h"

namespace eddy::storage {
namespace {

class HintNoteTest : public StoreTest {
 protected:
  static constexpr NodeId kAway{.high = 7, .low = 7};
  static constexpr uint64_t kBytesMax = 100;  // one hint, or two notes

  HintNoteTest() {
    store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 0, HintLedger(kBytesMax));
    EXPECT_TRUE(Hint("first", Value(1, kBytesMax), HintOverflow::kNoteIfIncluded));
  }

  static std::string Value(uint64_t counter, size_t bytes) {
    Record record;
    record.Put({}, {.dot = {kPeer, counter}, .timestamp = {}, .value = std::string(bytes, 'v')},
               lattice::History{counter});
    return EncodeRecord(record);
  }
  bool Write(const std::string& key, decltype(StoreVerb::action) action, HintOverflow overflow) {
    std::vector<StoreResult> results;
    StoreVerb verb{.key = KeyOf(key),
                   .durability = Durability::kOs,
                   .action = std::move(action),
                   .hint_owner = kAway,
                   .hint_overflow = overflow};
    EXPECT_TRUE(store_->Execute(&verb, Tier::kDisk, &results));
    store_->Commit(&results);
    return results.back().record.has_value();
  }
  bool Hint(const std::string& key, std::string record, HintOverflow overflow) {
    return Write(key, JoinVerb{std::move(record)}, overflow);
  }
  std::string RowOf(const std::string& key) {
    std::string row;
    EXPECT_TRUE(
        ReadRecord(&engine_, Space::kHints, EncodeHintKey(kAway, KeyOf(key)), Tier::kDisk, &row));
    return row;
  }
  void Remove(const std::string& key) {
    EXPECT_TRUE(Write(key, RemoveVerb{RecordDigest(RowOf(key))}, HintOverflow::kRefuse));
  }
  const HintLedger& ledger() { return store_->hints(); }
};

TEST_F(HintNoteTest, AReplicaKeepsTheKeyAndAFallbackNodeRefuses) {
  EXPECT_FALSE(IsHintNote(RowOf("first")));
  EXPECT_FALSE(Hint("key", Value(2, 5000), HintOverflow::kRefuse));
  EXPECT_EQ(RowOf("key"), "");
  EXPECT_TRUE(Hint("key", Value(2, 5000), HintOverflow::kNoteIfIncluded));
  EXPECT_EQ(NotedBytes(RowOf("key")), Value(2, 5000).size());
  EXPECT_EQ(ledger().usage().at(kAway).notes, 1U);
  EXPECT_EQ(ledger().refused(), 2U) << "neither value was stored";
  EXPECT_EQ(ledger().dropped(), 0U);
  EXPECT_FALSE(ledger().HasDropped(kAway));
  EXPECT_FALSE(Hint("key", Value(3, 1), HintOverflow::kRefuse)) << "a note is no copy";
}

TEST_F(HintNoteTest, NoReadShowsANote) {
  ASSERT_TRUE(Hint("key", Value(2, 1), HintOverflow::kNote));
  EXPECT_EQ(*Execute(1, ReadVerb{.hint_owners = {kAway}}).at(0).record, "");
}

TEST_F(HintNoteTest, ANoteThatWasRewrittenDuringItsDeliveryStays) {
  ASSERT_TRUE(Hint("key", Value(2, 1), HintOverflow::kNote));
  const Digest delivered = RecordDigest(RowOf("key"));
  ASSERT_TRUE(Hint("key", Value(3, 1), HintOverflow::kNote));
  Write("key", RemoveVerb{delivered}, HintOverflow::kRefuse);
  EXPECT_TRUE(IsHintNote(RowOf("key")));
  Remove("key");
  EXPECT_EQ(ledger().usage().at(kAway).note_bytes, 0U);
}

TEST_F(HintNoteTest, ANoteReplacesNoHintThatTheReplicaMayLack) {
  const std::string hint = RowOf("first");
  EXPECT_FALSE(Hint("first", Value(2, 1), HintOverflow::kNoteIfIncluded));
  EXPECT_EQ(RowOf("first"), hint);
  Record both = *DecodeRecord(hint);
  both.Join(*DecodeRecord(Value(2, 1)));
  EXPECT_TRUE(Hint("first", EncodeRecord(both), HintOverflow::kNoteIfIncluded));
  EXPECT_TRUE(IsHintNote(RowOf("first")));
  EXPECT_EQ(ledger().usage().at(kAway).value_bytes(), 0U);
}

TEST_F(HintNoteTest, NotesHaveALimitToo) {
  EXPECT_TRUE(Hint("one", Value(2, 1), HintOverflow::kNote));
  EXPECT_TRUE(Hint("two", Value(3, 1), HintOverflow::kNote));
  EXPECT_FALSE(Hint("three", Value(4, 1), HintOverflow::kNote));
  EXPECT_TRUE(Hint("two", Value(5, 1), HintOverflow::kNote)) << "it does not grow";
  EXPECT_EQ(ledger().dropped(), 1U);
  Remove("one");
  Remove("two");
  EXPECT_TRUE(ledger().HasDropped(kAway));
  Remove("first");
  EXPECT_FALSE(ledger().HasDropped(kAway));
}

TEST_F(HintNoteTest, AStartCountsThem) {
  engine_ = MemoryEngine();
  Random random(1);
  ASSERT_TRUE(OpenIdentity(&engine_, {.cluster = "test"}, &random));
  store_.emplace(&engine_, Lease{kSelf, 0, 1000, 0}, nullptr, 0, HintLedger(kBytesMax));
  ASSERT_TRUE(Hint("first", Value(1, kBytesMax), HintOverflow::kNote));
  ASSERT_TRUE(Hint("key", Value(2, 1), HintOverflow::kNote));
  EXPECT_EQ(OpenIdentity(&engine_, {.cluster = "test"}, &random)->hints, ledger().usage());
}

}  // namespace
}  // namespace eddy::storage

#include "storage/features/log/clearings.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {
namespace {

class ClearingsTest : public ::testing::Test {
 protected:
  static std::string WithElement(const std::string& before, uint64_t counter) {
    lattice::Record record = *DecodeRecord(before);
    record.Edit({.actor = {1, 1}}, {},
                {{.dot = {{1, 1}, counter}, .value = "v", .field = std::to_string(counter)}});
    return EncodeRecord(record);
  }
  static std::string Shown(const Clearings& clearings, const std::string& key, std::string record) {
    clearings.Apply(key, &record);
    return record;
  }

  const std::string key_ = EncodeKey({1, "redis:1", "k"});
  const std::string old_ = WithElement("", 1);
  Clearings clearings_;
};

TEST_F(ClearingsTest, ALaterWriteReplacesTheDeletedValuesAndSurvivesUntilTheNextClearing) {
  clearings_.Add({.generation = 5, .entry = 1});
  std::string written = WithElement(Shown(clearings_, key_, old_), 2);
  ASSERT_TRUE(clearings_.Stamp(key_, &written));
  lattice::Record replica = *DecodeRecord(old_);
  replica.Join(*DecodeRecord(written));
  EXPECT_EQ(SiblingsIn(Shown(clearings_, key_, EncodeRecord(replica))), 1U);
  EXPECT_EQ(GenerationOf(EncodeRecord(WithoutGeneration(replica))), 0U);
  clearings_.Add({.generation = 6, .entry = 2});
  EXPECT_EQ(SiblingsIn(Shown(clearings_, key_, written)), 0U);
}

TEST_F(ClearingsTest, ARangeOfChunksSparesItsNeighbours) {
  clearings_.Add({.generation = 5, .first = KeyOfChunk(key_, "b"), .last = KeyOfChunk(key_, "c")});
  for (const std::string& spared : {key_, KeyOfChunk(key_, "a"), KeyOfChunk(key_, "ca")}) {
    EXPECT_EQ(Shown(clearings_, spared, old_), old_);
  }
  for (const char* chunk : {"b", "c"}) {
    EXPECT_EQ(SiblingsIn(Shown(clearings_, KeyOfChunk(key_, chunk), old_)), 0U);
  }
}

TEST_F(ClearingsTest, AFlushReplacesOlderClearingsOnlyWhenItIsDecided) {
  clearings_.Add({.generation = 5, .entry = 1});
  clearings_.Add({.generation = 6, .entry = 2});
  clearings_.Decided(1);
  EXPECT_EQ(Clearings::Decode(clearings_.Encode(1))->flush_generation(), 5U);
  clearings_.Decided(2);
  EXPECT_EQ(clearings_.oldest().generation, 6U);
}

TEST_F(ClearingsTest, ALoggedDifferenceCarriesTheGeneration) {
  clearings_.Add({.generation = 5});
  std::string before = WithElement(WithElement(old_, 2), 3);
  clearings_.Stamp(key_, &before);
  EXPECT_EQ(GenerationOf(DifferenceBetween(before, WithElement(before, 4)).record), 5U);
}

}  // namespace
}  // namespace eddy::storage

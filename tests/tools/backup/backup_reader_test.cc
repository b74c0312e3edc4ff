// What a backup's directories hold together.
#include "tools/backup/backup_reader.h"

#include <map>
#include <memory>
#include <string>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "model/types/chunks/chunks.h"
#include "model/types/chunks/deleted_dots.h"
#include "model/types/verdict.h"
#include "ring/token.h"
#include "storage/features/log/clearings.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/identity.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/model/record/generators.h"

namespace eddy::tools {
namespace {

using lattice::Record;
using storage::Space;

std::string KeyOf(const std::string& key) {
  return storage::EncodeKey({.token = ring::TokenOf("b", key).value, .bucket = "b", .key = key});
}

void Put(storage::Engine* engine, Space space, const std::string& place, const Record& record) {
  std::string row = storage::EncodeRecord(record);
  storage::SealRecord(place, 0, &row);
  RC_ASSERT(engine->Write({{space, place, row}}, storage::Logging::kLogged).has_value());
}

// Any three directories, with records and hints of few keys.
RC_GTEST_PROP(BackupReader, GivesEachKeyOnceInOrderAndJoinedOverAllDirectoriesAndHints, ()) {
  std::vector<BackupReader::Directory> directories;
  std::map<std::string, Record> expected;
  for (int i = 0; i < 3; ++i) {
    auto engine = std::make_unique<storage::MemoryEngine>();
    for (int k = 0; k < 6; ++k) {
      const std::string key = KeyOf("k" + std::to_string(*rc::gen::inRange(0, 8)));
      const Record record = *lattice::ArbitraryRecord();
      if (record.empty()) continue;
      const bool hint = *rc::gen::inRange(0, 3) == 0;
      const NodeId owner{.high = 7, .low = *rc::gen::inRange<uint64_t>(1, 4)};
      const Space space = hint ? Space::kHints : Space::kData;
      const std::string place = hint ? storage::EncodeHintKey(owner, key) : key;
      std::string there;
      if (engine->Get(space, place, storage::Tier::kDisk, &there) == storage::Presence::kFound) {
        continue;
      }
      Put(engine.get(), space, place, record);
      expected[key].Join(record);
    }
    directories.push_back({.name = "n" + std::to_string(i), .engine = std::move(engine)});
  }
  auto reader = BackupReader::Open(std::move(directories), storage::FirstKeyOf(0));
  RC_ASSERT(reader.has_value());
  for (const auto& [key, record] : expected) {
    const auto next = reader->Next();
    RC_ASSERT(next.has_value());
    RC_ASSERT(next->key == key);
    RC_ASSERT((next->record == record));
  }
  RC_ASSERT(!reader->Next().has_value());
  RC_ASSERT(reader->flaw_count() == 0u);
}

Record Value(uint64_t counter) {
  Record record;
  record.Put({}, {.dot = {{1, 1}, counter}, .timestamp = {}, .value = "v"}, {});
  return record;
}

TEST(BackupReader, LeavesOutWhatALargeDeleteHasNotSweptYet) {
  Record chunk;
  chunk.Edit({.actor = {1, 1}, .history = {}}, {},
             {{.dot = {{1, 1}, 1}, .timestamp = {}, .value = {}, .field = "sold"},
              {.dot = {{1, 1}, 2}, .timestamp = {}, .value = {}, .field = "snew"}});
  types::DeletedDots deleted;
  deleted.Add({{1, 1}, 1});
  Record replaced;
  replaced.Delete(deleted.NoteOfDelete());
  auto engine = std::make_unique<storage::MemoryEngine>();
  const auto put = [&](const std::string& place, const Record& record) {
    std::string row = storage::EncodeRecord(record);
    storage::SealRecord(place, 0, &row);
    ASSERT_TRUE(engine->Write({{Space::kData, place, row}}, storage::Logging::kLogged));
  };
  put(KeyOf("replaced"), replaced);
  for (const char* const key : {"a", "b", "c", "replaced"}) {
    put(storage::KeyOfChunk(KeyOf(key), types::ChunkOf("", 1)), chunk);
  }
  std::vector<BackupReader::Directory> directories;
  directories.push_back({.name = "n", .engine = std::move(engine)});
  auto reader = BackupReader::Open(std::move(directories), storage::FirstKeyOf(0));
  std::map<std::string, size_t> elements;
  while (const auto next = reader->Next()) {
    elements[std::string(storage::DecodeKey(next->key)->key)] += next->record.siblings().size();
  }
  EXPECT_EQ(elements,
            (std::map<std::string, size_t>{{"a", 2}, {"b", 2}, {"c", 2}, {"replaced", 1}}));
}

// Two nodes with rows of linearizable buckets.
class VotedBackupTest : public ::testing::Test {
 protected:
  static std::string Text(uint64_t counter, std::string value,
                          WallTime expires_at = lattice::Sibling::kNever) {
    Record record;
    record.Put({},
               {.dot = {{1, 1}, counter},
                .timestamp = {},
                .expires_at = expires_at,
                .value = std::move(value)},
               {});
    return storage::EncodeRecord(record);
  }
  void Vote(size_t node, std::string_view bucket, std::string_view key, uint64_t round,
            storage::Voted voted) {
    voted.promised = voted.accepted.round = {.number = round, .proposer = {{1, 1}, 1}};
    const std::string place = storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, key});
    std::string row = storage::EncodeVoted(voted);
    storage::SealRecord(place, 0, &row);
    while (directories_.size() <= node) {
      directories_.push_back({.name = "n", .engine = std::make_unique<storage::MemoryEngine>()});
    }
    ASSERT_TRUE(
        directories_[node].engine->Write({{Space::kData, place, row}}, storage::Logging::kLogged));
  }
  std::map<std::string, std::string> Restored() {
    auto reader = BackupReader::Open(std::move(directories_), storage::FirstKeyOf(0));
    std::map<std::string, std::string> values;
    while (const auto next = reader->Next()) {
      std::string& all = values[std::string(storage::DecodeKey(next->key)->key)];
      for (const lattice::Sibling& sibling : next->record.siblings()) all += sibling.value;
    }
    EXPECT_EQ(reader->flaw_count(), 0u);
    return values;
  }

  std::vector<BackupReader::Directory> directories_;
};

TEST_F(VotedBackupTest, TheGreatestBallotCountsAndNothingIsMerged) {
  Vote(0, "b", "k", 1, {.record = Text(1, "never chosen")});
  Vote(1, "b", "k", 2, {.record = Text(2, "chosen")});
  EXPECT_EQ(Restored(), (std::map<std::string, std::string>{{"k", "chosen"}}));
}

TEST_F(VotedBackupTest, AnOpenFlushKeepsOnlyLaterWrites) {
  const auto place_of = [](std::string_view key) {
    return storage::EncodeKey({ring::TokenOf("redis:1", key).value, "redis:1", key});
  };
  storage::Clearings clearings;
  clearings.Add({.generation = 7});
  const std::string open = clearings.Encode(0);
  const std::string older = Text(1, "old");
  std::string newer = Text(2, "new");
  const std::string before = place_of("logged before");
  const std::string after = place_of("logged after");
  ASSERT_TRUE(clearings.Stamp(after, &newer));
  const std::string log = storage::EncodeLogRow({.ballot = {{4096, {{9, 9}, 1}}, 1},
                                                 .changes = {{before, older}, {after, newer}},
                                                 .clearings = open});
  const auto [log_bucket, log_key] = storage::NameOfLog("redis:1");
  Vote(1, log_bucket, log_key, 1, *storage::DecodeVoted(log));
  // This replica has missed the log's row.
  const auto store = [&](const std::string& place, std::string row) {
    storage::SealRecord(place, 0, &row);
    ASSERT_TRUE(
        directories_[0].engine->Write({{Space::kData, place, row}}, storage::Logging::kLogged));
  };
  store(place_of("stored before"), older);
  store(place_of("stored after"), newer);
  store(KeyOf("other bucket"), older);
  EXPECT_EQ(Restored(), (std::map<std::string, std::string>{{"logged after", "new"},
                                                            {"logged before", ""},
                                                            {"other bucket", "old"},
                                                            {"stored after", "new"},
                                                            {"stored before", ""}}));
}

TEST_F(VotedBackupTest, ALockedKeyHasItsNewValueOnlyIfItsTransactionIsCommitted) {
  for (const std::string name : {"committed", "expired", "pending", "unknown"}) {
    Vote(0, "b", name, 1, {.record = Text(1, "old"), .holder = name, .held = Text(2, "new")});
    if (name == "unknown") continue;
    Vote(0, "~transactions", name, 1, {.record = Text(3, types::PendingText(0))});
  }
  Vote(0, "b", "created", 1, {.record = {}, .holder = "committed", .held = Text(2, "new")});
  Vote(0, "b", "not created", 1, {.record = {}, .holder = "pending", .held = Text(2, "new")});
  Vote(1, "~transactions", "committed", 2, {.record = Text(4, types::CommittedText(""))});
  Vote(1, "~transactions", "expired", 2,
       {.record = Text(4, types::CommittedText(""), WallTime(std::chrono::seconds(1)))});
  EXPECT_EQ(Restored(), (std::map<std::string, std::string>{{"committed", "new"},
                                                            {"created", "new"},
                                                            {"expired", "new"},
                                                            {"pending", "old"},
                                                            {"unknown", "old"}}));
}

TEST(BackupReader, LeavesOutWhatHasRottedAndTakesTheOthersCopy) {
  std::vector<BackupReader::Directory> directories;
  for (uint64_t i = 1; i <= 2; ++i) {
    auto engine = std::make_unique<storage::MemoryEngine>();
    Put(engine.get(), Space::kData, KeyOf("both"), Value(1));
    Put(engine.get(), Space::kData, KeyOf("only" + std::to_string(i)), Value(i));
    directories.push_back({.name = "n" + std::to_string(i), .engine = std::move(engine)});
  }
  const auto rot = [&](size_t directory, const std::string& key) {
    storage::Engine* engine = directories[directory].engine.get();
    std::string row;
    ASSERT_EQ(engine->Get(Space::kData, key, storage::Tier::kDisk, &row),
              storage::Presence::kFound);
    row[3] = static_cast<char>(row[3] ^ 1);
    ASSERT_TRUE(engine->Write({{Space::kData, key, row}}, storage::Logging::kLogged).has_value());
  };
  rot(0, KeyOf("both"));
  rot(1, KeyOf("only2"));
  auto reader = BackupReader::Open(std::move(directories), storage::FirstKeyOf(0));
  ASSERT_TRUE(reader.has_value());
  std::map<std::string, Record> found;
  while (auto next = reader->Next()) found.emplace(next->key, next->record);
  EXPECT_EQ(found,
            (std::map<std::string, Record>{{KeyOf("both"), Value(1)}, {KeyOf("only1"), Value(1)}}));
  EXPECT_EQ(reader->flaw_count(), 2u);
  EXPECT_EQ(reader->rows(), 4u);
}

TEST(BackupReader, BeginsWhereItIsTold) {
  auto engine = std::make_unique<storage::MemoryEngine>();
  std::vector<std::string> keys;
  for (int i = 0; i < 1000; ++i) keys.push_back(KeyOf("k" + std::to_string(i)));
  std::ranges::sort(keys);
  for (const std::string& key : keys) {
    Put(engine.get(), Space::kData, key, Value(1));
    Put(engine.get(), Space::kHints, storage::EncodeHintKey({1, 5}, key), Value(2));
  }
  std::vector<BackupReader::Directory> directories;
  directories.push_back({.name = "n1", .engine = std::move(engine)});
  auto reader = BackupReader::Open(std::move(directories),
                                   storage::FirstKeyOf(storage::TokenOfKey(keys[400])));
  ASSERT_TRUE(reader.has_value());
  size_t at = 400;
  while (auto next = reader->Next()) {
    ASSERT_EQ(next->key, keys.at(at++));
    ASSERT_EQ(next->record.siblings().size(), 2u);
  }
  EXPECT_EQ(at, keys.size());
}

}  // namespace
}  // namespace eddy::tools

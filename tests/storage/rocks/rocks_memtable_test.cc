// Through RocksDB, which is who calls it. Nothing is flushed, so all is read from the memtable.
#include "storage/rocks/rocks_memtable.h"

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/random.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

using SortedRows = std::map<std::string, std::string>;

// Counts what memory is waited for.
class CountingComparator final : public rocksdb::Comparator {
 public:
  int Compare(const rocksdb::Slice& a, const rocksdb::Slice& b) const override {
    ++comparisons;
    return a.compare(b);
  }
  const char* Name() const override { return "leveldb.BytewiseComparator"; }
  void FindShortestSeparator(std::string* /*start*/, const rocksdb::Slice&) const override {}
  void FindShortSuccessor(std::string* /*key*/) const override {}

  mutable std::atomic<uint64_t> comparisons = 0;
};

class Memtable : public testing::Test {
 protected:
  Memtable() {
    rocksdb::Options options;
    options.comparator = &comparator_;
    options.create_if_missing = true;
    options.write_buffer_size = size_t{256} << 20;
    options.allow_concurrent_memtable_write = false;
    options.memtable_factory = memtables_;
    rocksdb::DB* db = nullptr;
    const rocksdb::Status opened = rocksdb::DB::Open(options, directory_ / "db", &db);
    CHECK(opened.ok());
    db_.reset(db);
  }
  ~Memtable() override {
    uint64_t files = 1;
    EXPECT_TRUE(db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kTotalSstFilesSize, &files));
    EXPECT_EQ(files, 0u) << "something was flushed, and so not read from the memtable";
  }

  void Put(const std::string& key, const std::string& value) {
    memtables_->Expect(std::array{rocksdb::Slice(key)});
    ASSERT_TRUE(db_->Put({}, key, value).ok());
    rows_[key] = value;
  }

  SortedRows All(const rocksdb::ReadOptions& options = {}) {
    SortedRows rows;
    const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator(options));
    std::string last;
    for (row->SeekToFirst(); row->Valid(); row->Next()) {
      EXPECT_TRUE(rows.empty() || last < row->key().ToString()) << "out of order";
      last = row->key().ToString();
      rows.emplace(last, row->value().ToString());
    }
    return rows;
  }

  static std::string KeyAt(const rocksdb::Iterator& row) {
    return row.Valid() ? row.key().ToString() : std::string();
  }

  // Every way to read finds what the map holds.
  void ExpectReadsAsWritten(const std::vector<std::string>& probes) {
    EXPECT_EQ(All(), rows_);
    const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator({}));
    auto expected = rows_.rbegin();
    for (row->SeekToLast(); row->Valid(); row->Prev(), ++expected) {
      ASSERT_NE(expected, rows_.rend());
      ASSERT_EQ(row->key().ToString(), expected->first);
    }
    EXPECT_EQ(expected, rows_.rend());
    for (const std::string& probe : probes) {
      std::string value;
      const rocksdb::Status got = db_->Get({}, probe, &value);
      const auto stored = rows_.find(probe);
      ASSERT_EQ(got.ok(), stored != rows_.end()) << got.ToString();
      EXPECT_EQ(value, got.ok() ? stored->second : "");

      const auto after = rows_.lower_bound(probe);
      row->Seek(probe);
      ASSERT_EQ(row->Valid(), after != rows_.end());
      ASSERT_EQ(KeyAt(*row), row->Valid() ? after->first : "");
      const auto past = rows_.upper_bound(probe);
      row->SeekForPrev(probe);
      ASSERT_EQ(row->Valid(), past != rows_.begin());
      ASSERT_EQ(KeyAt(*row), row->Valid() ? std::prev(past)->first : "");
    }
  }

  const CountingComparator comparator_;
  TempDir directory_;
  const std::shared_ptr<TokenMemtables> memtables_ = std::make_shared<TokenMemtables>();
  std::unique_ptr<rocksdb::DB> db_;
  SortedRows rows_;  // as they should be
};

std::string KeyOf(uint64_t token, std::string_view rest) {
  std::string key;
  AppendBigEndian64(&key, token);
  return key.append(rest);
}

// Spread over the ring, crowded in a corner of it as the keys of one hash tag are, equal in all
// that the ways go by, or shorter than a token.
std::string AnyKey(Random* random) {
  switch (random->Below(4)) {
    case 0:
      return KeyOf(random->Next(), "spread");
    case 1:
      return KeyOf((uint64_t{0x2a5} << 50) + (random->Next() >> 14), "tagged");
    case 2:
      return KeyOf(uint64_t{0x2a5} << 50, std::string(1 + random->Below(3), 'x'));
    default:
      return std::string(1 + random->Below(7), static_cast<char>(random->Below(3)));
  }
}

TEST_F(Memtable, HoldsWhatWasWrittenInOrder) {
  Random random(1);
  std::vector<std::string> probes;
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = AnyKey(&random);
    if (probes.size() < 500) probes.push_back(key);
    if (random.Below(5) == 0) {
      ASSERT_TRUE(db_->Delete({}, key).ok());
      rows_.erase(key);
    } else {
      Put(key, std::to_string(i));
    }
    if (i == 10 || i == 1'000) ExpectReadsAsWritten(probes);
  }
  for (int i = 0; i < 500; ++i) probes.push_back(AnyKey(&random));
  ExpectReadsAsWritten(probes);
}

// The chunks of a large collection share a token, and some are written again and again.
TEST_F(Memtable, FindsItsWayAmongManyRowsOfOneToken) {
  constexpr int kRows = 20'000;
  for (const std::string_view order : {"up", "down", "any", "again"}) {
    Random random(3);
    comparator_.comparisons = 0;
    for (int i = 0; i < kRows; ++i) {
      std::string rest(order);
      AppendBigEndian64(&rest, order == "up"     ? static_cast<uint64_t>(i)
                               : order == "down" ? static_cast<uint64_t>(kRows - i)
                               : order == "any"  ? random.Next()
                                                 : random.Below(10));
      Put(KeyOf(7, rest), "");
    }
    EXPECT_LT(comparator_.comparisons, 60u * kRows) << order;
  }
  comparator_.comparisons = 0;
  std::string value;
  for (const auto& [key, unused] : rows_) EXPECT_TRUE(db_->Get({}, key, &value).ok());
  EXPECT_LT(comparator_.comparisons, 60u * rows_.size());
}

TEST_F(Memtable, NeedsFewComparisonsForRowsOfOneTokenThatAreRewrittenInOrder) {
  constexpr uint64_t kRows = 5'000;
  for (int pass = 0; pass < 3; ++pass) {
    comparator_.comparisons = 0;
    for (uint64_t i = 0; i < kRows; ++i) {
      std::string rest;
      AppendBigEndian64(&rest, i);
      Put(KeyOf(7, rest), std::to_string(pass));
    }
  }
  EXPECT_LT(comparator_.comparisons, 8 * kRows);
  for (const auto& [key, unused] : rows_) {
    std::string value;
    ASSERT_TRUE(db_->Get({}, key, &value).ok());
    ASSERT_EQ(value, "2");
  }
}

TEST_F(Memtable, SkipsTheVersionsOfAHotKey) {
  for (int i = 0; i < 5'000; ++i) Put(KeyOf(7, "hot"), std::to_string(i));
  comparator_.comparisons = 0;
  std::string value;
  EXPECT_TRUE(db_->Get({}, KeyOf(7, "later"), &value).IsNotFound());
  EXPECT_LT(comparator_.comparisons, 60u);
}

TEST_F(Memtable, FindsWhatLiesBehindHotKeysAndLargeCollections) {
  Random random(4);
  const auto any_key = [&](uint64_t tokens, uint64_t names) {
    const uint64_t token = random.Below(tokens);
    return KeyOf(token, std::to_string(random.Below(token % 2 == 0 ? 1 : names)));
  };
  std::vector<std::string> probes;
  for (int i = 0; i < 200; ++i) probes.push_back(any_key(8, 80));
  for (uint64_t tokens = 1; tokens <= 6; ++tokens) {
    for (int i = 0; i < 500; ++i) Put(any_key(tokens, 40), std::to_string(i));
    ExpectReadsAsWritten(probes);
  }
}

TEST_F(Memtable, KeepsVersionsForThoseWhoReadOlderOnes) {
  Random random(2);
  std::vector<std::pair<const rocksdb::Snapshot*, SortedRows>> moments;
  for (int i = 0; i < 5'000; ++i) {
    Put(KeyOf(random.Below(20) << 40, "hot"), std::to_string(i));
    if (i % 1'000 == 500) moments.emplace_back(db_->GetSnapshot(), rows_);
  }
  for (const auto& [snapshot, rows] : moments) {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot;
    EXPECT_EQ(All(options), rows);
    db_->ReleaseSnapshot(snapshot);
  }
}

TEST_F(Memtable, IsReadWhileItIsWritten) {
  constexpr uint64_t kWrites = 50'000;
  std::atomic<uint64_t> written = 0;
  std::thread reader([&] {
    while (written < kWrites) {
      const uint64_t before = written;
      const uint64_t found = All().size();
      EXPECT_GE(found, before);
      EXPECT_LE(found, kWrites);
    }
  });
  // Crowded, so that ways are made all the time; no two are equal, the factor being odd.
  for (uint64_t i = 1; i <= kWrites; ++i) {
    const uint64_t spread = (i * 0x9e3779b97f4a7c15) >> 24;
    EXPECT_TRUE(db_->Put({}, KeyOf((uint64_t{7} << 50) + spread, std::to_string(i)), "").ok());
    written = i;
  }
  reader.join();
  EXPECT_EQ(All().size(), kWrites);
}

}  // namespace
}  // namespace eddy::storage

#include "storage/rocks/rocks_engine.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/iostats_context.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/write_buffer_manager.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/random.h"
#include "storage/rocks/rocks_cache.h"
#include "storage/rocks/rocks_options.h"
#include "tests/storage/data_files.h"
#include "tests/storage/engine_promises.h"
#include "tests/storage/scan_promises.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

std::unique_ptr<RocksEngine> Open(const std::string& path) {
  Result<std::unique_ptr<RocksEngine>> engine = RocksEngine::Open({.path = path});
  if (!engine.has_value()) ADD_FAILURE() << engine.error().text;
  CHECK(engine.has_value());
  return *std::move(engine);
}

Error OpenError(const RocksEngineOptions& options) {
  const Result<std::unique_ptr<RocksEngine>> engine = RocksEngine::Open(options);
  if (engine.has_value()) return Error{Code{}, "opened"};
  return engine.error();
}

class RocksHost final : public EngineHost {
 public:
  Engine* engine() override { return engine_.get(); }
  void Kill() override {
    const fs::path after = directory_.path() / std::to_string(++life_);
    CopyFiles(path_, after);
    path_ = after;
    engine_ = Open(path_);
  }

 private:
  TempDir directory_;
  int life_ = 0;
  fs::path path_ = directory_.path() / "0";
  std::unique_ptr<RocksEngine> engine_ = Open(path_);
};

INSTANTIATE_TEST_SUITE_P(Rocks, EngineTest,
                         testing::Values(EngineKind{"Rocks",
                                                    [] { return std::make_unique<RocksHost>(); }}),
                         [](const auto& kind) { return kind.param.name; });

WriteBatch Row(const std::string& key, const std::string& value) {
  return {{Space::kData, key, value}};
}

TEST(RocksEngine, ASmallCacheKeepsTheLargeRowAtWhichAListingHasStopped) {
  const TempDir directory;
  const auto engine = RocksEngine::Open(
      {.path = directory.path() / "data", .memory_limit_bytes = RocksEngine::kMemoryLimitBytesMin});
  ASSERT_TRUE(engine.has_value());
  ASSERT_TRUE((*engine)->Write(Row("large", std::string(1 << 20, 'v')), Logging::kLogged));
  ASSERT_TRUE((*engine)->Flush());
  ASSERT_TRUE((*engine)->Browse("a", "z", Engine::Direction::kAscending,
                                [](std::string_view, std::string_view) { return false; }));
  EXPECT_EQ((*engine)->Get(Space::kData, "large", Tier::kCache, nullptr), Presence::kFound);
}

TEST(RocksEngine, ReopensWithEverythingAfterAStop) {
  TempDir directory;
  {
    const auto engine = Open(directory / "data");
    ASSERT_TRUE(engine->Write(Row("logged", "1"), Logging::kLogged).has_value());
    ASSERT_TRUE(engine->Write(Row("unlogged", "2"), Logging::kUnlogged).has_value());
    ASSERT_TRUE(engine->Flush().has_value());
  }
  const auto engine = Open(directory / "data");
  std::string value;
  EXPECT_EQ(engine->Get(Space::kData, "logged", Tier::kDisk, &value), Presence::kFound);
  EXPECT_EQ(engine->Get(Space::kData, "unlogged", Tier::kDisk, &value), Presence::kFound);
}

TEST(RocksEngine, TellsWhatItTakesOfMemoryAndDisk) {
  TempDir directory;
  const auto engine = Open(directory / "data");
  const EngineUsage before = engine->Usage();
  EXPECT_GT(before.cache_bytes_max, 0u);
  ASSERT_TRUE(engine->Write(Row("k", std::string(1 << 20, 'v')), Logging::kLogged).has_value());
  const EngineUsage written = engine->Usage();
  EXPECT_GE(written.memtable_bytes, before.memtable_bytes + (1 << 20));
  EXPECT_EQ(written.files_bytes, before.files_bytes);
  // Memtables are charged to the cache.
  EXPECT_GE(written.cache_bytes, before.cache_bytes + (1 << 20));
  ASSERT_TRUE(engine->Flush().has_value());
  const EngineUsage flushed = engine->Usage();
  EXPECT_GT(flushed.files_bytes, before.files_bytes);
  EXPECT_LT(flushed.memtable_bytes, written.memtable_bytes);
  // The thread that flushed may still be at putting its things away.
  const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (engine->Usage().flushes > 0) {
    ASSERT_LT(std::chrono::steady_clock::now(), give_up);
    std::this_thread::yield();
  }
}

TEST(RocksEngine, ReadsFromTheCacheWhatADiskReadBroughtThere) {
  TempDir directory;
  {
    const auto engine = Open(directory / "data");
    ASSERT_TRUE(engine->Write(Row("key", "value"), Logging::kLogged).has_value());
    ASSERT_TRUE(engine->Flush().has_value());
  }
  const auto engine = Open(directory / "data");
  std::string value;
  EXPECT_EQ(engine->Get(Space::kData, "key", Tier::kCache, &value), Presence::kNotCached);
  EXPECT_EQ(engine->Get(Space::kData, "key", Tier::kDisk, &value), Presence::kFound);
  EXPECT_EQ(engine->Get(Space::kData, "key", Tier::kCache, &value), Presence::kFound);
  EXPECT_EQ(value, "value");
}

// Power loss: the disk has everything up to the last sync and any part of what followed.
TEST(RocksEngine, ATornLogLosesOnlyWholeBatchesAfterTheSync) {
  constexpr size_t kSynced = 3, kUnsynced = 4;
  TempDir directory;
  const auto engine = Open(directory / "data");
  const auto write = [&](size_t number) {
    ASSERT_TRUE(engine
                    ->Write({{Space::kData, std::to_string(number), std::string(10, 'v')},
                             {Space::kMeta, std::to_string(number), "row"}},
                            Logging::kLogged)
                    .has_value());
  };
  for (size_t i = 0; i < kSynced; ++i) write(i);
  ASSERT_TRUE(engine->Sync().has_value());
  const std::vector<fs::path> logs = FilesEndingWith(directory / "data", ".log");
  ASSERT_EQ(logs.size(), 1u);
  const uintmax_t synced_bytes = fs::file_size(logs[0]);
  for (size_t i = 0; i < kUnsynced; ++i) write(kSynced + i);
  const uintmax_t all_bytes = fs::file_size(logs[0]);
  ASSERT_GT(all_bytes, synced_bytes);

  size_t least = kSynced + kUnsynced;
  for (uintmax_t bytes = synced_bytes; bytes <= all_bytes; bytes += 7) {
    const fs::path torn = directory / ("torn" + std::to_string(bytes));
    CopyFiles(directory / "data", torn);
    fs::resize_file(torn / logs[0].filename(), bytes);
    const auto after = Open(torn);
    size_t left = 0;
    for (size_t i = 0; i < kSynced + kUnsynced; ++i) {
      std::string value;
      const auto data = after->Get(Space::kData, std::to_string(i), Tier::kDisk, &value);
      const auto meta = after->Get(Space::kMeta, std::to_string(i), Tier::kDisk, &value);
      ASSERT_EQ(data, meta) << "half of a batch";
      if (data == Presence::kFound) {
        ASSERT_EQ(left, i) << "a batch without the one before it";
        ++left;
      }
    }
    EXPECT_GE(left, kSynced);
    least = std::min(least, left);
    fs::remove_all(torn);
  }
  EXPECT_EQ(least, kSynced) << "the truncation lost nothing, so this test shows nothing";
}

TEST(RocksEngine, ASecondOpeningIsRefusedAndHarmsNothing) {
  TempDir directory;
  const std::string path = directory / "data";
  const auto engine = Open(path);
  ASSERT_TRUE(engine->Write(Row("key", "1"), Logging::kLogged).has_value());
  const Error error = OpenError({.path = path});
  EXPECT_EQ(error.code, Code::kConflict);
  EXPECT_THAT(error.text, HasSubstr(path));
  EXPECT_THAT(error.text, HasSubstr("in use"));
  ASSERT_TRUE(engine->Write(Row("key", "2"), Logging::kLogged).has_value());
  ASSERT_TRUE(engine->Sync().has_value());
  std::string value;
  ASSERT_EQ(engine->Get(Space::kData, "key", Tier::kDisk, &value), Presence::kFound);
  EXPECT_EQ(value, "2");
}

TEST(RocksEngine, RefusesADirectoryOfSomethingElse) {
  TempDir directory;
  std::ofstream(directory / "photo.jpg") << "x";
  const Error error = OpenError({.path = directory.path()});
  EXPECT_EQ(error.code, Code::kInvalidArgument);
  EXPECT_THAT(error.text, HasSubstr(directory.path().string()));
  EXPECT_THAT(error.text, HasSubstr("photo.jpg"));
  EXPECT_EQ(std::distance(fs::directory_iterator(directory.path()), {}), 1) << "left files behind";
}

TEST(RocksEngine, RefusesAnotherProgramsDatabase) {
  TempDir directory;
  const std::string path = directory / "data";
  rocksdb::Options options;
  options.create_if_missing = true;
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, path, &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  rocksdb::ColumnFamilyHandle* family = nullptr;
  ASSERT_TRUE(db->CreateColumnFamily({}, "photos", &family).ok());
  ASSERT_TRUE(db->DestroyColumnFamilyHandle(family).ok());
  ASSERT_TRUE(db->Close().ok());
  const Error error = OpenError({.path = path});
  EXPECT_EQ(error.code, Code::kInvalidArgument);
  EXPECT_THAT(error.text, HasSubstr(path));
  EXPECT_THAT(error.text, HasSubstr("photos"));
}

TEST(RocksEngine, RefusesAFileInPlaceOfADirectory) {
  TempDir directory;
  std::ofstream(directory / "file") << "x";
  const Error error = OpenError({.path = directory / "file"});
  EXPECT_EQ(error.code, Code::kInvalidArgument);
  EXPECT_THAT(error.text, HasSubstr(directory / "file"));
  EXPECT_EQ(OpenError({.path = directory / "file/data"}).code, Code::kIo);
}

TEST(RocksEngine, MakesNoDirectoryUnlessAllowed) {
  TempDir directory;
  const std::string path = directory / "data";
  EXPECT_EQ(OpenError({.path = path, .create_if_missing = false}).code, Code::kInvalidArgument);
  EXPECT_FALSE(fs::exists(path));
  fs::create_directory(path);
  EXPECT_EQ(OpenError({.path = path, .create_if_missing = false}).code, Code::kInvalidArgument);
  Open(path);
  EXPECT_EQ(OpenError({.path = path, .create_if_missing = false}).text, "opened");
}

// A first start can be killed before there is a database; the next one must go on.
TEST(RocksEngine, OpensWhatAnInterruptedFirstOpeningLeft) {
  TempDir directory;
  const fs::path path = directory / "data";
  Open(path);
  for (const fs::path& log : FilesEndingWith(path, ".log")) fs::remove(log);
  fs::remove(path / "CURRENT");
  const auto engine = Open(path);
  EXPECT_TRUE(engine->Write(Row("key", "1"), Logging::kLogged).has_value());
}

TEST(RocksEngine, NeverBeginsAnewWhereDataLies) {
  TempDir directory;
  const fs::path path = directory / "data";
  Open(path);
  fs::remove(path / "CURRENT");
  const Error error = OpenError({.path = path});
  EXPECT_EQ(error.code, Code::kCorruption);
  EXPECT_THAT(error.text, HasSubstr(path.string()));
  EXPECT_THAT(error.text, HasSubstr("CURRENT"));
}

TEST(RocksEngine, RefusesADirectoryWithARottenManifest) {
  TempDir directory;
  const std::string path = directory / "data";
  Open(path);
  std::ofstream(path + "/CURRENT") << "MANIFEST-999999\n";
  const Error error = OpenError({.path = path});
  EXPECT_NE(error.text, "opened");
  EXPECT_THAT(error.text, HasSubstr(path));
}

TEST(RocksEngine, RefusesALimitThatCannotHoldItsMemtables) {
  TempDir directory;
  const Error error = OpenError({.path = directory / "data", .memory_limit_bytes = 1 << 20});
  EXPECT_EQ(error.code, Code::kInvalidArgument);
  EXPECT_THAT(error.text, HasSubstr("memory limit"));
}

TEST(RocksOptions, SteersRoundTheBugsOfDebiansRelease) {
  const RocksOptions options = MakeRocksOptions(256 << 20);
  EXPECT_FALSE(options.database.track_and_verify_wals_in_manifest);
  EXPECT_EQ(options.database.wal_compression, rocksdb::kNoCompression);
  EXPECT_FALSE(options.database.atomic_flush);
  EXPECT_EQ(options.database.recycle_log_file_num, 0u);
  for (const rocksdb::ColumnFamilyOptions& space : options.spaces) {
    EXPECT_EQ(space.comparator, rocksdb::BytewiseComparator()) << "no user-defined timestamps";
  }
}

TEST(RocksOptions, AreThoseOfADurableStore) {
  const rocksdb::DBOptions database = MakeRocksOptions(256 << 20).database;
  EXPECT_EQ(database.wal_recovery_mode, rocksdb::WALRecoveryMode::kPointInTimeRecovery);
  EXPECT_FALSE(database.manual_wal_flush);
  EXPECT_FALSE(database.avoid_flush_during_recovery);
  EXPECT_TRUE(database.paranoid_checks);
  EXPECT_GT(database.max_total_wal_size, 0u);
  EXPECT_GT(database.wal_bytes_per_sync, 0u);
  EXPECT_EQ(database.max_background_jobs, 2);
}

TEST(RocksOptions, BoundMemoryByOneCache) {
  constexpr size_t kLimit = 64 << 20;
  const RocksOptions options = MakeRocksOptions(kLimit);
  ASSERT_NE(options.database.write_buffer_manager, nullptr);
  EXPECT_TRUE(options.database.write_buffer_manager->cost_to_cache());
  EXPECT_LE(options.database.write_buffer_manager->buffer_size(), kLimit / 2);
  EXPECT_GT(options.database.max_open_files, 0);
  rocksdb::Cache* cache = nullptr;
  for (const rocksdb::ColumnFamilyOptions& space : options.spaces) {
    const auto* table = space.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
    ASSERT_NE(table, nullptr);
    if (cache == nullptr) cache = table->block_cache.get();
    EXPECT_EQ(table->block_cache.get(), cache);
    EXPECT_EQ(cache->GetCapacity(), kLimit);
    EXPECT_TRUE(table->cache_index_and_filter_blocks);
    EXPECT_NE(table->filter_policy, nullptr);
    EXPECT_TRUE(table->whole_key_filtering);
    EXPECT_EQ(table->index_type, rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch);
    EXPECT_TRUE(table->partition_filters);
    EXPECT_TRUE(space.level_compaction_dynamic_level_bytes);
    EXPECT_LE(space.write_buffer_size, size_t{8} << 20);
  }
}

TEST(RocksOptions, MemtablesGrowWithTheMemoryAndStayWithinHalfOfIt) {
  for (const auto& [limit_mib, memtable_mib] :
       {std::pair<size_t, size_t>{32, 4}, {256, 32}, {1024, 32}, {1536, 48}, {65'536, 64}}) {
    const RocksOptions options = MakeRocksOptions(limit_mib << 20);
    const rocksdb::ColumnFamilyOptions& data = options.spaces[static_cast<size_t>(Space::kData)];
    EXPECT_EQ(data.write_buffer_size, memtable_mib << 20);
    EXPECT_LE(options.database.write_buffer_manager->buffer_size(), limit_mib << 19);
    EXPECT_EQ(data.target_file_size_base, data.write_buffer_size);
    EXPECT_EQ(data.max_bytes_for_level_base, 10 * data.write_buffer_size);
  }
}

TEST(RocksOptions, NodesFillMemtablesOfDifferentSizes) {
  constexpr size_t kLimit = size_t{256} << 20;
  const auto memtable = [](uint64_t draw) {
    return MakeRocksOptions(kLimit, draw)
        .spaces[static_cast<size_t>(Space::kData)]
        .write_buffer_size;
  };
  std::set<size_t> sizes;
  for (uint64_t draw = 0; draw < 1000; ++draw) sizes.insert(memtable(draw));
  EXPECT_GE(sizes.size(), 20u);
  EXPECT_EQ(*sizes.rbegin(), memtable(0));
  EXPECT_GE(*sizes.begin(), memtable(0) / 8 * 5);
}

// RocksDB tells of the beginning and the end of a stall from different threads, in either order:
// whoever believes the last word may hold writes back for ever.
TEST(RocksEngine, IsStalledNoLongerThanRocksDbIs) {
  TempDir directory;
  const auto engine = Open(directory / "data");
  const std::string value(size_t{1} << 20, 'v');
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(
        engine->Write(Row("key" + std::to_string(i % 8), value), Logging::kLogged).has_value());
    const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    while (engine->Health().stalled) {
      ASSERT_LT(std::chrono::steady_clock::now(), give_up) << "stalled for good, after " << i;
      std::this_thread::yield();
    }
  }
}

TEST(RocksEngine, ACheckpointHoldsWhatWasWrittenBeforeItAndChangesNoMore) {
  TempDir directory;
  const std::string path = directory / "data";
  const std::string copy = directory / "data/backup/one";
  const auto read = [](Engine* engine, const std::string& key) {
    std::string value;
    const Result<Presence> found = engine->Get(Space::kData, key, Tier::kDisk, &value);
    EXPECT_TRUE(found.has_value());
    return found == Presence::kFound ? value : "(absent)";
  };
  {
    const auto engine = Open(path);
    ASSERT_TRUE(engine->Write({{Space::kData, "logged", "1"}}, Logging::kLogged).has_value());
    ASSERT_TRUE(engine->Write({{Space::kHints, "hint", "1"}}, Logging::kLogged).has_value());
    ASSERT_TRUE(engine->Write({{Space::kData, "unlogged", "1"}}, Logging::kUnlogged).has_value());
    fs::create_directories(directory / "data/backup");
    const Status made = engine->Checkpoint(copy);
    ASSERT_TRUE(made.has_value()) << made.error().text;
    ASSERT_TRUE(engine->Write({{Space::kData, "logged", "2"}}, Logging::kLogged).has_value());
    ASSERT_TRUE(engine->Flush().has_value());
    EXPECT_FALSE(engine->Checkpoint(copy).has_value()) << "never over another one";

    // Beside the engine that is still open, and without changing a file.
    const auto count = [&] {
      return std::distance(fs::directory_iterator(copy), fs::directory_iterator());
    };
    const auto files = count();
    const auto reader = RocksEngine::OpenToRead(copy);
    ASSERT_TRUE(reader.has_value()) << reader.error().text;
    EXPECT_EQ(read(reader->get(), "logged"), "1");
    EXPECT_EQ(read(reader->get(), "unlogged"), "1");
    std::string hint;
    EXPECT_EQ((*reader)->Get(Space::kHints, "hint", Tier::kDisk, &hint), Presence::kFound);
    EXPECT_EQ(count(), files);
  }
  // The engine does not mind what lies there.
  const auto engine = Open(path);
  EXPECT_EQ(read(engine.get(), "logged"), "2");
}

TEST(RocksEngineTest, APassReadsLargeValuesOnceAndEachPageSeesTheLatestWrites) {
  TempDir directory;
  const auto engine = Open(directory.path() / "data");
  constexpr size_t kValueBytes = 1 << 20;
  const auto key_of = [](int number) {
    return std::string(1, static_cast<char>(number)) + "-------";
  };
  const auto put = [&](const std::string& key, const std::string& value) {
    ASSERT_TRUE(engine->Write({{Space::kData, key, value}}, Logging::kLogged).has_value());
  };
  Random random(1);
  for (const int number : {30, 60, 90, 120}) {
    std::string value;
    while (value.size() < kValueBytes) AppendU64(&value, random.Next());
    put(key_of(number), value);
  }
  ASSERT_TRUE(engine->Flush().has_value());

  const uint64_t read_before = rocksdb::get_iostats_context()->bytes_read;
  size_t rows = 0;
  for (int page = 1; page <= 120; ++page) {
    put(key_of(page) + "new", "small");
    const auto count = [&](std::string_view /*key*/, std::string_view /*value*/) {
      return ++rows > 0;
    };
    ASSERT_TRUE(engine->Scan(Space::kData, key_of(page), key_of(page + 1), count).has_value());
  }
  EXPECT_EQ(rows, 124U);
  EXPECT_LT(rocksdb::get_iostats_context()->bytes_read - read_before, 2 * 4 * kValueBytes);
}

}  // namespace
}  // namespace eddy::storage

// What an engine on disk gives back after a cold start, after rot in any of its files, and after a
// power cut: each row as it was, or silence about the range that it lay in.
#include <algorithm>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/random.h"
#include "storage/damage.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/rocks/salvage/rocks_salvage.h"
#include "storage/rocks/wal/rocks_log_check.h"
#include "storage/rocks/wal/rocks_log_format.h"
#include "tests/storage/data_files.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

namespace fs = std::filesystem;

constexpr size_t kAllRanges = size_t{1} << kTokenRangeBits;

std::unique_ptr<RocksEngine> OpenRocks(const fs::path& path,
                                       const FileSizes& sizes = FileSizes::Tiny()) {
  Result<std::unique_ptr<RocksEngine>> engine = RocksEngine::Open(
      {.path = path, .memory_limit_bytes = RocksEngine::kMemoryLimitBytesMin, .sizes = sizes});
  if (!engine.has_value()) ADD_FAILURE() << engine.error().text;
  return engine.has_value() ? *std::move(engine) : nullptr;
}

std::string KeyOf(int i) {
  const std::string key = "key" + std::to_string(i);
  return EncodeKey({.token = Hash64(key), .bucket = "b", .key = key});
}

// The rows that a directory has to hold, sealed as a store's are.
class Rows {
 public:
  void Write(RocksEngine* engine, int from, int to, size_t bytes = 100) {
    for (int i = from; i < to; ++i) {
      const auto wait_until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
      while (engine->Health().stalled && std::chrono::steady_clock::now() < wait_until) {
        std::this_thread::yield();
      }
      const std::string key = KeyOf(i);
      std::string value;
      while (value.size() < bytes) AppendBigEndian64(&value, random_.Next());
      SealRow(key, &value);
      ASSERT_TRUE(engine->Write({{Space::kData, key, value}}, Logging::kLogged).has_value());
      rows_[key] = value;
    }
  }
  void Remove(RocksEngine* engine, int i) {
    ASSERT_TRUE(engine->Write({{Space::kData, KeyOf(i), std::nullopt}}, Logging::kLogged));
    rows_.erase(KeyOf(i));
  }

  struct Found {
    size_t sound = 0;
    size_t lost = 0;     // in ranges that are known to be damaged
    size_t damaged = 0;  // ranges
  };
  // Each row is as it was written last, or lies in a damaged range; and there is no other one.
  Found Check(RocksEngine* engine) const {
    const std::vector<TokenRange> damaged = ReadDamage(engine).value();
    const auto known = [&](const std::string& key) {
      return std::ranges::binary_search(damaged, TokenRangeOf(TokenOfKey(key)));
    };
    Found found{.damaged = damaged.size()};
    size_t wrong = 0;
    std::map<std::string, std::string> there;
    const Status scanned =
        engine->Scan(Space::kData, "", "", [&](std::string_view key, std::string_view value) {
          return there.emplace(key, value).second;
        });
    EXPECT_TRUE(scanned.has_value()) << scanned.error().text;
    for (const auto& [key, value] : there) {
      const auto row = rows_.find(key);
      wrong += (row == rows_.end() || row->second != value) && !known(key) ? 1 : 0;
    }
    for (const auto& [key, value] : rows_) {
      std::string read;
      const Result<Presence> presence = engine->Get(Space::kData, key, Tier::kDisk, &read);
      const bool sound = presence == Presence::kFound && read == value;
      found.sound += sound ? 1 : 0;
      found.lost += !sound && known(key) ? 1 : 0;
      wrong += !sound && !known(key) ? 1 : 0;
      EXPECT_EQ(there.contains(key), presence == Presence::kFound);
    }
    EXPECT_EQ(wrong, 0u) << "rows that are wrong, and nobody knows that";
    return found;
  }
  size_t size() const { return rows_.size(); }
  const std::map<std::string, std::string>& all() const { return rows_; }

 private:
  std::map<std::string, std::string> rows_;
  Random random_{7};
};

void FlipByte(const fs::path& file, uint64_t offset) {
  BreakFile(file);
  std::fstream stream(file, std::ios::in | std::ios::out | std::ios::binary);
  stream.seekg(static_cast<std::streamoff>(offset));
  const char byte = static_cast<char>(stream.get() ^ 0x40);
  stream.seekp(static_cast<std::streamoff>(offset));
  stream.put(byte);
  ASSERT_TRUE(stream.good());
}

void Overwrite(const fs::path& file, uint64_t offset, size_t bytes) {
  BreakFile(file);
  std::fstream stream(file, std::ios::in | std::ios::out | std::ios::binary);
  stream.seekp(static_cast<std::streamoff>(offset));
  stream << std::string(bytes, '\0');
  ASSERT_TRUE(stream.good());
}

// RocksDB opens few tables at a start. Of the others its cache tier says that a row is there, and
// empty.
TEST(ColdStart, NoRowOfATableThatIsNotOpenIsTakenForAnEmptyOne) {
  TempDir directory;
  Rows rows;
  {
    const auto engine = OpenRocks(directory / "data");
    rows.Write(engine.get(), 0, 6000);
    ASSERT_TRUE(engine->Flush().has_value());
  }
  ASSERT_GT(FilesEndingWith(directory / "data", ".sst").size(), 20u) << "all are open at once";
  const auto engine = OpenRocks(directory / "data");
  size_t from_memory = 0;
  size_t from_disk = 0;
  for (const auto& [key, value] : rows.all()) {
    std::string read;
    const Result<Presence> cached = engine->Get(Space::kData, key, Tier::kCache, &read);
    if (cached == Presence::kNotCached) {
      ++from_disk;
      ASSERT_EQ(engine->Get(Space::kData, key, Tier::kDisk, &read), Presence::kFound);
    } else {
      ++from_memory;
      ASSERT_EQ(cached, Presence::kFound);
    }
    ASSERT_EQ(read, value);
  }
  EXPECT_GT(from_disk, 0u);
  EXPECT_GT(from_memory, 0u);
}

// Thousands of rows in every level, written over and removed, through restarts that begin cold.
TEST(ColdStart, EveryRowIsAsItWasWrittenLastThroughRestartsAndCompactions) {
  TempDir directory;
  Rows rows;
  for (int life = 0; life < 4; ++life) {
    const auto engine = OpenRocks(directory / "data");
    rows.Write(engine.get(), life * 1000, life * 1000 + 3000);
    for (int i = life * 1000; i < life * 1000 + 3000; i += 7) rows.Remove(engine.get(), i);
    const Rows::Found found = rows.Check(engine.get());
    EXPECT_EQ(found.sound, rows.size());
    EXPECT_EQ(found.damaged, 0u);
  }
}

// Nothing goes on in the background.
void WaitUntilIdle(RocksEngine* engine) {
  const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  const auto busy = [&] {
    const EngineUsage usage = engine->Usage();
    return usage.flushes + usage.compactions > 0;
  };
  while (busy() && std::chrono::steady_clock::now() < give_up) std::this_thread::yield();
}

class RotTest : public testing::Test {
 protected:
  explicit RotTest(const FileSizes& sizes = FileSizes::Tiny()) : sizes_(sizes) {}

  // A directory with rows in many tables, a log, and the whole of it as it was when it was killed.
  void SetUp() override {
    const auto engine = OpenRocks(directory_ / "live", sizes_);
    ASSERT_TRUE(engine->Write({{Space::kMeta, "me", Sealed("me", "n1")}}, Logging::kLogged));
    rows_.Write(engine.get(), 0, 3000);
    for (int i = 0; i < 3000; i += 11) rows_.Remove(engine.get(), i);
    // Their logs stay there for a while after a flush, and a kill may come before they go.
    fs::create_directories(directory_ / "killed");
    for (const fs::path& log : FilesEndingWith(directory_ / "live", ".log")) {
      std::error_code gone;
      fs::copy(log, directory_ / "killed" / log.filename(), gone);
    }
    ASSERT_TRUE(engine->Flush().has_value());
    rows_.Write(engine.get(), 2900, 3100);
    ASSERT_TRUE(engine->Sync().has_value());
    WaitUntilIdle(engine.get());
    CopyFiles(directory_ / "live", directory_ / "killed");
  }

  static std::string Sealed(const std::string& key, std::string value) {
    SealRow(key, &value);
    return value;
  }

  // The only one whose rows are in no table.
  fs::path NewestLog() const { return FilesEndingWith(directory_ / "killed", ".log").back(); }

  // A copy of the killed one, to be broken.
  fs::path Copy() {
    const fs::path copy = directory_ / std::to_string(++copies_);
    CopyFiles(directory_ / "killed", copy);
    return copy;
  }

  // A scan reads no filters, so a corrupt one may show only in the read of a single row.
  Status ReadEverything(RocksEngine* engine) const {
    const Status scanned =
        engine->Scan(Space::kData, "", "", [](std::string_view, std::string_view) { return true; });
    if (!scanned) return scanned;
    std::string value;
    for (const auto& row : rows_.all()) {
      const Result<Presence> read = engine->Get(Space::kData, row.first, Tier::kDisk, &value);
      if (!read) return std::unexpected(read.error());
    }
    return {};
  }

  // Opens it, has it mended as a node does that meets rot, and looks at what is there.
  Rows::Found Settle(const fs::path& path) {
    for (int opening = 0; opening < 3; ++opening) {
      const auto engine = OpenRocks(path, sizes_);
      if (engine == nullptr) return {};
      std::string me;
      EXPECT_EQ(engine->Get(Space::kMeta, "me", Tier::kDisk, &me), Presence::kFound);
      EXPECT_EQ(me, Sealed("me", "n1"));
      const Status read = ReadEverything(engine.get());
      if (read.has_value()) {
        const Rows::Found found = rows_.Check(engine.get());
        EXPECT_FALSE(engine->Health().damaged.has_value());
        EXPECT_TRUE(engine->Write({{Space::kData, "later", "row"}}, Logging::kLogged));
        return found;
      }
      EXPECT_EQ(read.error().code, Code::kCorruption) << read.error().text;
      EXPECT_TRUE(engine->Health().damaged.has_value());
      EXPECT_TRUE(engine->AskForSalvage().has_value());
    }
    ADD_FAILURE() << "it rots on and on";
    return {};
  }

  const FileSizes sizes_;
  TempDir directory_;
  Rows rows_;
  int copies_ = 0;
};

// Memtables that hold some thousand rows, so that logs do as well.
constexpr FileSizes kWithLogs = {.table_bytes = 64 << 10};
class LogRotTest : public RotTest {
 protected:
  LogRotTest() : RotTest(kWithLogs) {}
};

TEST_F(RotTest, AWrongByteAnywhereInATableCostsNoMoreThanItsRange) {
  const std::vector<fs::path> tables = FilesEndingWith(directory_ / "killed", ".sst");
  ASSERT_GT(tables.size(), 10u);
  Random random(3);
  size_t lost = 0;
  int narrow = 0;
  constexpr int kRounds = 60;
  for (int round = 0; round < kRounds; ++round) {
    const fs::path copy = Copy();
    const fs::path& table = tables[random.Below(tables.size())];
    const uint64_t bytes = fs::file_size(table);
    // A third of them at the end, where a table says what is in it.
    const uint64_t at = round % 3 == 0 ? bytes - 1 - random.Below(600) : random.Below(bytes);
    SCOPED_TRACE(table.filename().string() + " of " + std::to_string(bytes) + " at " +
                 std::to_string(at));
    FlipByte(copy / table.filename(), at);
    const Rows::Found found = Settle(copy);
    EXPECT_GE(found.sound + 300, rows_.size()) << "more than a table's";
    lost += found.lost;
    // Those that were flushed last have rows of all ranges.
    narrow += found.damaged < kAllRanges / 8 ? 1 : 0;
    fs::remove_all(copy);
  }
  EXPECT_GT(lost, 0u) << "nothing was lost, so this test shows nothing";
  EXPECT_GT(narrow, kRounds / 2);
}

TEST_F(RotTest, AWrongByteInAPartitionOfAFilterOrIndexDoesNotKeepTheStoreClosed) {
  const std::vector<fs::path> tables = FilesEndingWith(directory_ / "killed", ".sst");
  const auto bytes_of = [](const fs::path& table) { return fs::file_size(table); };
  // The smallest is that of the node's own rows.
  for (const fs::path& table : {std::ranges::min(tables, {}, bytes_of), tables.back()}) {
    const uint64_t bytes = bytes_of(table);
    // They lie between the rows and the table's properties, and a filter has 69 bytes at least.
    for (uint64_t back = 900; back <= std::min<uint64_t>(bytes, 1'500); back += 50) {
      SCOPED_TRACE(table.filename().string() + " at " + std::to_string(bytes - back));
      const fs::path copy = Copy();
      FlipByte(copy / table.filename(), bytes - back);
      EXPECT_GE(Settle(copy).sound + 300, rows_.size());
      fs::remove_all(copy);
    }
  }
}

TEST_F(RotTest, ATableThatIsGoneCostsNoMoreThanItsRange) {
  const std::vector<fs::path> tables = FilesEndingWith(directory_ / "killed", ".sst");
  size_t lost = 0;
  for (size_t i = 0; i < tables.size(); i += 5) {
    const fs::path copy = Copy();
    fs::remove(copy / tables[i].filename());
    const Rows::Found found = Settle(copy);
    EXPECT_GE(found.sound + 800, rows_.size());
    lost += found.lost;
  }
  EXPECT_GT(lost, 0u);
}

TEST_F(LogRotTest, AWrongByteAnywhereInALogIsPutRight) {
  const std::vector<fs::path> logs = FilesEndingWith(directory_ / "killed", ".log");
  Random random(5);
  int rounds = 0;
  for (const fs::path& log : logs) {
    const uint64_t bytes = fs::file_size(log);
    if (bytes == 0) continue;
    for (int round = 0; round < 40; ++round, ++rounds) {
      const fs::path copy = Copy();
      // Each byte of the first header, then any.
      const uint64_t at = round < 7 ? static_cast<uint64_t>(round) : random.Below(bytes);
      SCOPED_TRACE(log.filename().string() + " at " + std::to_string(at));
      FlipByte(copy / log.filename(), at);
      EXPECT_EQ(LogsHaveRotted(copy), true);
      const Rows::Found found = Settle(copy);
      EXPECT_EQ(found.sound, rows_.size());
      EXPECT_EQ(found.damaged, 0u);
      fs::remove_all(copy);
    }
  }
  EXPECT_GT(rounds, 0);
}

TEST_F(LogRotTest, APageThatALogHasLostLeavesWhatFollowsAndAllToBeCompared) {
  const fs::path log = NewestLog();
  const uint64_t bytes = fs::file_size(log);
  ASSERT_GT(bytes, 20'000u);
  for (const uint64_t at : {uint64_t{0}, uint64_t{4096}, bytes - 5000}) {
    SCOPED_TRACE(at);
    const fs::path copy = Copy();
    Overwrite(copy / log.filename(), at, 4096);
    EXPECT_EQ(LogsHaveRotted(copy), true);
    const Rows::Found found = Settle(copy);
    EXPECT_EQ(found.damaged, kAllRanges);
    EXPECT_GT(found.lost, 0u);
    EXPECT_LT(found.lost, 60u) << "what a page holds, and no more";
    EXPECT_EQ(LogsHaveRotted(copy), false);
    EXPECT_EQ(fs::file_size(copy / "corrupt" / log.filename()), bytes);
  }
}

TEST_F(LogRotTest, ALogThatHasLostItsEndIsFoundOut) {
  const fs::path log = NewestLog();
  const fs::path copy = Copy();
  fs::resize_file(copy / log.filename(), fs::file_size(log) - 2000);
  const Rows::Found found = Settle(copy);
  EXPECT_GT(found.lost, 0u);
  EXPECT_EQ(found.damaged, kAllRanges);
}

TEST(Rot, ALogThatHasLostItsEndDoesNotTurnTheRoundsOfTombstoneRemovalBack) {
  TempDir directory;
  const auto engine = OpenRocks(directory / "data", kWithLogs);
  const auto confirm = [&](uint64_t round) {
    const Write row{Space::kMeta, RemovalsRowKey(), RemovalsRowValue({.confirmed = round})};
    ASSERT_TRUE(engine->Write({row}, Logging::kLogged).has_value());
  };
  confirm(1);
  ASSERT_TRUE(engine->Flush().has_value());
  confirm(2);
  ASSERT_TRUE(engine->Sync().has_value());
  confirm(3);
  CopyFiles(directory / "data", directory / "killed");
  fs::resize_file(FilesEndingWith(directory / "killed", ".log").back(), 0);

  const auto repaired = OpenRocks(directory / "killed", kWithLogs);
  EXPECT_EQ(ReadDamage(repaired.get()).value().size(), kAllRanges);
  std::string row;
  EXPECT_EQ(repaired->Get(Space::kMeta, RemovalsRowKey(), Tier::kDisk, &row), Presence::kFound);
  EXPECT_EQ(row, RemovalsRowValue({.confirmed = 2}));
}

// Power loss: of what no sync had covered the disk has got any part, in any order.
TEST_F(LogRotTest, APowerCutTakesWhatWasNotSyncedAndNothingElse) {
  const auto engine = OpenRocks(directory_ / "killed", sizes_);
  ASSERT_NE(engine, nullptr);
  rows_.Write(engine.get(), 5000, 5100);
  ASSERT_TRUE(engine->Sync().has_value());
  const fs::path log = NewestLog().filename();
  const uint64_t synced = fs::file_size(directory_ / "killed" / log);
  Rows unsynced;
  unsynced.Write(engine.get(), 6000, 6200);
  const uint64_t all = fs::file_size(directory_ / "killed" / log);
  ASSERT_GT(all, synced + 20'000);
  for (uint64_t page = synced / 4096 + 1; (page + 1) * 4096 < all; ++page) {
    const fs::path copy = Copy();
    Overwrite(copy / log, page * 4096, 4096);
    EXPECT_EQ(LogsHaveRotted(copy), false);
    auto after = OpenRocks(copy, sizes_);
    ASSERT_NE(after, nullptr);
    EXPECT_EQ(after->news(), "");
    EXPECT_TRUE(ReadDamage(after.get()).value().empty());
    // A prefix of what was written.
    size_t found = 0;
    for (int i = 6000; i < 6200; ++i) {
      std::string value;
      if (after->Get(Space::kData, KeyOf(i), Tier::kDisk, &value) != Presence::kFound) continue;
      EXPECT_EQ(found, static_cast<size_t>(i - 6000));
      ++found;
    }
    EXPECT_LT(found, 200u);
    for (const auto& [key, value] : rows_.all()) {
      std::string read;
      ASSERT_EQ(after->Get(Space::kData, key, Tier::kDisk, &read), Presence::kFound);
      ASSERT_EQ(read, value);
    }
    after.reset();
    fs::remove_all(copy);
  }
}

TEST_F(LogRotTest, ATornFirstRecordIsDamageOnlyIfItWasSynced) {
  const auto engine = OpenRocks(directory_ / "killed", sizes_);
  Rows().Write(engine.get(), 6000, 6002, 3000);
  for (const bool synced : {false, true}) {
    ASSERT_TRUE(!synced || engine->Sync().has_value());
    WaitUntilIdle(engine.get());
    for (const bool keeps_header : {false, true}) {
      SCOPED_TRACE(keeps_header);
      const fs::path copy = Copy();
      const fs::path log = copy / NewestLog().filename();
      keeps_header ? fs::resize_file(log, 512) : Overwrite(log, 0, 512);
      EXPECT_EQ(LogsHaveRotted(copy), synced);
      const Rows::Found found = Settle(copy);
      EXPECT_EQ(found.sound, rows_.size());
      EXPECT_EQ(found.damaged, synced ? kAllRanges : 0u);
    }
  }
}

// A log that a killed node left behind an older one, in which something has rotted.
TEST(Rot, InALogThatIsNotTheNewestKeepsNobodyFromOpening) {
  TempDir directory;
  Rows rows;
  {
    const auto engine = OpenRocks(directory / "live", FileSizes());
    // Meta's memtable keeps the logs from going.
    ASSERT_TRUE(engine->Write({{Space::kMeta, "me", "n1"}}, Logging::kLogged).has_value());
    rows.Write(engine.get(), 0, 6000, 2000);
    ASSERT_TRUE(engine->Sync().has_value());
    WaitUntilIdle(engine.get());
    CopyFiles(directory / "live", directory / "killed");
  }
  std::vector<fs::path> logs = FilesEndingWith(directory / "killed", ".log");
  std::erase_if(logs, [](const fs::path& log) { return fs::file_size(log) == 0; });
  ASSERT_GT(logs.size(), 1u);
  for (const fs::path& log : logs) {
    SCOPED_TRACE(log.filename());
    for (const bool page : {false, true}) {
      const fs::path copy = directory / "copy";
      CopyFiles(directory / "killed", copy);
      const uint64_t middle = fs::file_size(log) / 2;
      page ? Overwrite(copy / log.filename(), middle, 4096)
           : FlipByte(copy / log.filename(), middle);
      auto engine = OpenRocks(copy, FileSizes());
      ASSERT_NE(engine, nullptr);
      const Rows::Found found = rows.Check(engine.get());
      EXPECT_EQ(found.damaged, page ? kAllRanges : 0u);
      EXPECT_GT(found.sound + 60, rows.size());
      engine.reset();
      fs::remove_all(copy);
    }
  }
}

// Rows in several logs. The memtable of the meta rows keeps the older ones from going.
class OlderLogTest : public testing::Test {
 protected:
  void WriteLogs(bool with_unlogged) {
    const auto engine = OpenRocks(directory_ / "live", FileSizes());
    ASSERT_TRUE(engine->Write({{Space::kMeta, "me", "n1"}}, Logging::kLogged).has_value());
    for (int i = 0; i < 6000; ++i) {
      rows_.Write(engine.get(), i, i + 1, 2000);
      // Small syncs make the logs padded.
      ASSERT_TRUE(i % 25 != 0 || engine->Sync().has_value());
      if (!with_unlogged) continue;
      ASSERT_TRUE(engine->Write({{Space::kMeta, "x", "y"}}, Logging::kUnlogged).has_value());
    }
    ASSERT_TRUE(engine->Sync().has_value());
    WaitUntilIdle(engine.get());
    CopyFiles(directory_ / "live", killed_);
    const std::vector<fs::path> logs = FilesEndingWith(killed_, ".log");
    ASSERT_GT(logs.size(), 1u);
    older_ = logs.front();
  }

  TempDir directory_;
  const fs::path killed_ = directory_ / "killed";
  fs::path older_;
  Rows rows_;
};

TEST_F(OlderLogTest, RecordsThatHaveTurnedIntoZerosAreDamage) {
  ASSERT_NO_FATAL_FAILURE(WriteLogs(/*with_unlogged=*/false));
  std::string header(kLogHeaderBytes, '\0');
  std::ifstream(older_, std::ios::binary).read(header.data(), std::ssize(header));
  for (const uint64_t from : {uint64_t{kLogHeaderBytes + FragmentLength(header)}, uint64_t{0}}) {
    SCOPED_TRACE(from);
    const fs::path copy = directory_ / std::to_string(from);
    CopyFiles(killed_, copy);
    Overwrite(copy / older_.filename(), from, fs::file_size(older_) - from);
    EXPECT_EQ(LogsHaveRotted(copy), true);
    const auto engine = OpenRocks(copy, FileSizes());
    ASSERT_NE(engine, nullptr);
    EXPECT_EQ(rows_.Check(engine.get()).damaged, kAllRanges);
  }
}

TEST_F(OlderLogTest, PaddingIsNoDamage) {
  ASSERT_NO_FATAL_FAILURE(WriteLogs(/*with_unlogged=*/false));
  Overwrite(older_, fs::file_size(older_), kLogBlockBytes);
  EXPECT_EQ(LogsHaveRotted(killed_), false);
}

TEST_F(OlderLogTest, UnloggedWritesBetweenTwoLogsAreNoDamage) {
  ASSERT_NO_FATAL_FAILURE(WriteLogs(/*with_unlogged=*/true));
  EXPECT_EQ(LogsHaveRotted(killed_), false);
}

// Tables keep their levels, so that nothing has to be compacted before writes go on.
TEST_F(RotTest, WritesGoOnAfterASalvage) {
  const fs::path copy = Copy();
  const fs::path table = FilesEndingWith(copy, ".sst").back();
  FlipByte(table, 300);
  ASSERT_TRUE(AskForSalvage(copy).has_value());
  const auto engine = OpenRocks(copy);
  ASSERT_NE(engine, nullptr);
  EXPECT_NE(engine->news(), "");
  EXPECT_FALSE(SalvageIsAskedFor(copy));
  EXPECT_FALSE(engine->Health().stalled);
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(engine->Write({{Space::kData, KeyOf(i), "v"}}, Logging::kLogged).has_value());
    EXPECT_FALSE(engine->Health().stalled);
  }
}

TEST_F(RotTest, ASalvageThatWasInterruptedBeginsAnew) {
  const fs::path copy = Copy();
  // What it would have left half-way: another family, with something in it that is only there.
  {
    auto families = Families::Open(copy, MakeRocksOptions(64 << 20, 0, FileSizes::Tiny()),
                                   Families::Access::kWrite);
    ASSERT_TRUE(families.has_value()) << families.error().text;
    rocksdb::DB* db = (*families)->db();
    rocksdb::ColumnFamilyHandle* half = nullptr;
    ASSERT_TRUE(db->CreateColumnFamily({}, OtherFamilyName("data"), &half).ok());
    ASSERT_TRUE(db->Put({}, half, "half", "way").ok());
    ASSERT_TRUE(db->DestroyColumnFamilyHandle(half).ok());
  }
  ASSERT_TRUE(AskForSalvage(copy).has_value());
  const Rows::Found found = Settle(copy);
  EXPECT_EQ(found.sound, rows_.size());
  EXPECT_EQ(found.damaged, 0u);
  EXPECT_FALSE(SalvageIsAskedFor(copy));
}

}  // namespace
}  // namespace eddy::storage

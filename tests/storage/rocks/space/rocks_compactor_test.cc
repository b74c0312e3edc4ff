#include "storage/rocks/space/rocks_compactor.h"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/records/record_patch.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class RocksCompactorTest : public testing::Test {
 protected:
  using Rows = std::map<std::string, std::string>;
  static constexpr size_t kValueBytes = 2000;

  void Open(const FileSizes& sizes = {}) {
    engine_.reset();
    auto engine = RocksEngine::Open({.path = directory_.path(),
                                     .memory_limit_bytes = 32 << 20,
                                     .sizes = sizes,
                                     .with_compactor = true});
    ASSERT_TRUE(engine.has_value()) << engine.error().text;
    engine_ = *std::move(engine);
  }

  // Incompressible.
  std::string NewValue() {
    std::string value(kValueBytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random_.Next());
    return value;
  }
  void Set(uint64_t number, const std::optional<std::string>& value, Space space = Space::kData,
           Logging logging = Logging::kLogged) {
    const std::string key = fmt::format("{:016}", number);
    ASSERT_TRUE(engine_->Write({{space, key, value}}, logging).has_value());
    if (value) {
      expected_[space][key] = *value;
    } else {
      expected_[space].erase(key);
    }
  }
  // Changes the end of the row.
  void Patch(uint64_t number) {
    const std::string key = fmt::format("{:016}", number);
    std::string& row = expected_[Space::kData][key];
    const std::string end = std::to_string(random_.Next());
    PatchWriter patch(row);
    patch.Add({}, std::string_view(row).substr(0, kValueBytes - 100));
    const Write write{Space::kData, key, StoredPatchOf(std::move(patch).Finish({}), end), true};
    ASSERT_TRUE(engine_->Write({write}, Logging::kLogged).has_value());
    row.replace(kValueBytes - 100, std::string::npos, end);
  }
  void Fill(Space space = Space::kData) {
    for (uint64_t i = 0; i < 500; ++i) Set(i, NewValue(), space);
    ASSERT_TRUE(engine_->Flush().has_value());
  }

  CompactionProgress AwaitPass() {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (engine_->compactor()->Progress().running &&
           std::chrono::steady_clock::now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(2));  // poll
    }
    const CompactionProgress progress = engine_->compactor()->Progress();
    EXPECT_FALSE(progress.running);
    EXPECT_FALSE(progress.error) << progress.error->text;
    EXPECT_EQ(progress.bytes_checked, progress.bytes_total);
    return progress;
  }
  CompactionProgress Compact() {
    engine_->compactor()->Start();
    return AwaitPass();
  }

  void ExpectRowsAsWritten() {
    for (const auto& [space, expected] : expected_) {
      Rows rows;
      const auto keep = [&](std::string_view key, std::string_view value) {
        return rows.emplace(key, value).second;
      };
      ASSERT_TRUE(engine_->Scan(space, "", "", keep).has_value());
      EXPECT_TRUE(rows == expected) << rows.size() << " rows instead of " << expected.size();
    }
  }

  const TempDir directory_;
  Random random_{1};
  std::unique_ptr<RocksEngine> engine_;
  std::map<Space, Rows> expected_;
};

TEST_F(RocksCompactorTest, KeepsTheRowsThatPatchesRestOn) {
  Open();
  const auto collection = [&] { return NewValue().replace(0, 1, "\x02"); };
  for (uint64_t i = 0; i < 600; ++i) Set(i, collection());
  ASSERT_TRUE(engine_->Flush().has_value());
  for (uint64_t i = 0; i < 600; ++i) Patch(i);
  ASSERT_TRUE(engine_->Flush().has_value());
  for (uint64_t i = 0; i < 600; i += 3) {
    Patch(i);
    Set(i + 1, std::nullopt);
    Set(i + 2, collection());
    Patch(i + 2);
  }
  EXPECT_GT(Compact().bytes_freed, 380 * kValueBytes);
  ExpectRowsAsWritten();
  Patch(0);
  Open();
  ExpectRowsAsWritten();
  engine_->compactor()->StartPurge();
  AwaitPass();
  ExpectRowsAsWritten();
}

TEST_F(RocksCompactorTest, APatchWithoutItsBaseIsACorruptRowAndStopsNoCompaction) {
  Open();
  Set(1, NewValue());
  ASSERT_TRUE(engine_->Write({{Space::kData, fmt::format("{:016}", 1), {}}}, Logging::kLogged));
  Patch(1);
  expected_[Space::kData].begin()->second = kUnpatchedRow;
  engine_->compactor()->StartPurge();
  AwaitPass();
  ExpectRowsAsWritten();
  EXPECT_FALSE(engine_->Health().refuses_writes);
  EXPECT_FALSE(engine_->Health().damaged);
}

TEST_F(RocksCompactorTest, FreesTheSpaceOfReplacedRecordsAndRemovedHints) {
  Open();
  Fill();
  Fill(Space::kHints);
  for (uint64_t i = 0; i < 500; i += 2) {
    Set(i, "tombstone");
    Set(i, std::nullopt, Space::kHints);
  }
  const CompactionProgress progress = Compact();
  EXPECT_EQ(progress.files_rewritten, 2U);
  EXPECT_GT(progress.bytes_freed, 480 * kValueBytes);
  EXPECT_LT(engine_->Usage().files_bytes, 550 * kValueBytes);
  ExpectRowsAsWritten();
}

TEST_F(RocksCompactorTest, DropsARemovedLargeRowThatScansKeepReading) {
  Open();
  std::string large;
  while (large.size() < 2 * Engine::kLargeRowBytes) large += NewValue();
  for (uint64_t i = 0; i < 5; ++i) Set(i, large);
  ASSERT_TRUE(engine_->Flush().has_value());
  // By itself it is too small a part of the tables.
  engine_->NoteReplaced(fmt::format("{:016}", 2), Engine::kLargeRowBytes);
  Set(2, std::nullopt);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (engine_->Usage().files_bytes > 9 * large.size() / 2) {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline);
    ExpectRowsAsWritten();
    std::this_thread::sleep_for(std::chrono::milliseconds(100));  // poll
  }
  ExpectRowsAsWritten();
  EXPECT_EQ(engine_->compactor()->Progress().files_rewritten, 0U) << "it was no pass";
}

TEST_F(RocksCompactorTest, APurgeLeavesNoKeyOfARemovedRowInAnyFile) {
  // It is the last key of its tables, which the manifest records.
  const std::string key = "zq8-confidential-7wk";
  const auto files_with_key = [&] {
    std::vector<std::string> names;
    for (const auto& file : std::filesystem::recursive_directory_iterator(directory_.path())) {
      std::ifstream in(file.path(), std::ios::binary);
      if (!file.is_regular_file()) continue;
      if (std::string(std::istreambuf_iterator<char>(in), {}).contains(key))
        names.push_back(file.path());
    }
    return names;
  };
  Open();
  for (const Space space : {Space::kData, Space::kHints, Space::kMeta}) {
    ASSERT_TRUE(engine_->Write({{space, key, "value"}}, Logging::kLogged).has_value());
  }
  Fill();
  for (const Space space : {Space::kData, Space::kHints, Space::kMeta}) {
    ASSERT_TRUE(engine_->Write({{space, key, std::nullopt}}, Logging::kLogged).has_value());
  }
  Compact();
  EXPECT_FALSE(files_with_key().empty());

  engine_->compactor()->StartPurge();
  AwaitPass();
  EXPECT_EQ(files_with_key(), std::vector<std::string>());
  Open();
  ExpectRowsAsWritten();
}

TEST_F(RocksCompactorTest, LeavesTablesAloneThatHaveLittleToGive) {
  Open();
  Fill();
  Set(7, "tombstone");
  EXPECT_EQ(Compact().files_rewritten, 0U);
}

// The engine does not flush when it closes, so this is what a crash leaves.
TEST_F(RocksCompactorTest, DropsARowOnlyWhenItsSuccessorSurvivesACrash) {
  Open();
  Fill();
  for (uint64_t i = 0; i < 500; ++i) Set(i, "newer", Space::kData, Logging::kUnlogged);
  EXPECT_EQ(Compact().files_rewritten, 1U);
  Open();
  ExpectRowsAsWritten();
}

TEST_F(RocksCompactorTest, ChangesNoRowWhileWritesAndAutomaticCompactionsRun) {
  Open(FileSizes::Tiny());
  uint64_t rewritten = 0;
  for (int pass = 0; pass < 8; ++pass) {
    engine_->compactor()->Start();
    for (int i = 0; i < 300; ++i) {
      const uint64_t kind = random_.Next() % 4;
      // Equal values, too: a row can be obsolete although its key has that value again later.
      const std::string value = kind == 1 ? std::string(kValueBytes, 'v') : NewValue();
      Set(random_.Next() % 600, kind == 0 ? std::nullopt : std::optional(value));
    }
    rewritten += AwaitPass().files_rewritten + Compact().files_rewritten;
    ExpectRowsAsWritten();
  }
  EXPECT_GT(rewritten, 0U);
  engine_->compactor()->Start();
  ASSERT_TRUE(engine_->Sync().has_value());
  Open(FileSizes::Tiny());
  ExpectRowsAsWritten();
}

}  // namespace
}  // namespace eddy::storage

// The column family of undo pages: how pages leave it.
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "storage/features/undo/undo_page.h"
#include "storage/features/undo/undo_state.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class RocksUndoTest : public testing::Test {
 protected:
  RocksUndoTest() { Reopen(); }

  void Reopen() {
    engine_.reset();
    engine_ = RocksEngine::Open({.path = path_}).value();
  }
  void WritePage(uint64_t tick) {
    const WriteBatch batch = {{Space::kUndo, UndoPageKey(tick, 0), "page"}};
    EXPECT_TRUE(engine_->Write(batch, Logging::kLogged).has_value());
  }
  std::vector<uint64_t> Ticks() {
    std::vector<uint64_t> ticks;
    const auto visit = [&](std::string_view key, std::string_view /*page*/) {
      ticks.push_back(TickOfUndoKey(key));
      return true;
    };
    EXPECT_TRUE(engine_->Scan(Space::kUndo, "", "", visit).has_value());
    return ticks;
  }

  const TempDir directory_;
  const std::string path_ = directory_ / "data";
  std::unique_ptr<RocksEngine> engine_;
};

TEST_F(RocksUndoTest, DropsPagesFromFilesAndFromMemory) {
  WritePage(1);
  Reopen();
  WritePage(2);
  WritePage(3);
  ASSERT_TRUE(engine_->DropUndoPages(2, true).has_value());
  Reopen();
  EXPECT_EQ(Ticks(), std::vector<uint64_t>{3});
  ASSERT_TRUE(engine_->DropUndoPages(3, true).has_value());
  EXPECT_EQ(engine_->UndoBytes(), 0u);
}

TEST_F(RocksUndoTest, ACorruptFileOfPagesEndsAllWindows) {
  WritePage(2);
  ASSERT_TRUE(engine_->Flush().has_value());
  std::vector<std::filesystem::path> tables;
  for (const auto& file : std::filesystem::directory_iterator(path_)) {
    if (file.path().extension() == ".sst") tables.push_back(file.path());
  }
  ASSERT_EQ(tables.size(), 1u);
  UndoState state;
  state.clock = HistoryClock(2, {});
  state.windows["b"] = {.mode = UndoWindow::Mode::kOn, .since = 1};
  ASSERT_TRUE(engine_->Write({state.TickRow(), state.StateRow()}, Logging::kLogged).has_value());
  ASSERT_TRUE(ReadUndoState(engine_.get())->Since("b").has_value());
  ASSERT_TRUE(engine_->AskForSalvage().has_value());
  engine_.reset();
  std::fstream(tables.front(), std::ios::in | std::ios::out | std::ios::binary) << "corrupt";
  Reopen();
  EXPECT_FALSE(ReadUndoState(engine_.get())->Since("b").has_value());
  WritePage(3);
  EXPECT_EQ(Ticks(), std::vector<uint64_t>{3});
}

}  // namespace
}  // namespace eddy::storage

#include "server/monitor/disk_monitor.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/test_context.h"
#include "tests/storage/temp_dir.h"

namespace eddy::server {
namespace {

class CorruptFilesEngine final : public storage::Engine {
 public:
  Result<storage::Presence> Get(storage::Space, std::string_view, storage::Tier,
                                std::string*) override {
    return storage::Presence::kAbsent;
  }
  Status Write(const storage::WriteBatch&, storage::Logging) override { return {}; }
  Status Sync() override { return {}; }
  Status Flush() override { return {}; }
  Status Scan(storage::Space, std::string_view, std::string_view, const Visitor&) override {
    return {};
  }
  storage::EngineEstimate Estimate() override { return {}; }
  uint64_t Revision() override { return 0; }
  storage::EngineHealth Health() override {
    return {.damaged = Error{Code::kCorruption, "bad block"}};
  }
  Status AskForSalvage() override {
    ++salvages;
    return {};
  }

  int salvages = 0;
};

class DiskMonitorTest : public testing::Test {
 protected:
  DiskMonitorTest() { process_.config.disk_reserve_percent = 5; }

  bool AcceptsWritesAt(uint64_t free_percent) {
    disk_.NoteFreeSpace(free_percent);
    disk_.UpdateRefusal({});
    return !disk_.refusal();
  }

  TestContext process_;
  DiskMonitor disk_{process_.context, &process_.events, std::nullopt};
  CorruptFilesEngine engine_;
};

TEST_F(DiskMonitorTest, RefusesWritesBelowTheReserveAndResumesAboveIt) {
  EXPECT_TRUE(AcceptsWritesAt(5));
  EXPECT_FALSE(AcceptsWritesAt(4));
  EXPECT_FALSE(AcceptsWritesAt(3));
  EXPECT_THAT(disk_.refusal()->text, testing::StartsWith("node n1: only 3 %"));
  EXPECT_FALSE(AcceptsWritesAt(5));
  EXPECT_TRUE(AcceptsWritesAt(6));
  EXPECT_THAT(process_.EventKinds(), testing::ElementsAre("n1 unwritable", "n1 writable"));
  EXPECT_THAT(process_.log.Take(),
              testing::ElementsAre(testing::StartsWith("error: "), testing::StartsWith("info: ")));
}

TEST_F(DiskMonitorTest, RemembersWhenItWasLastFull) {
  EXPECT_TRUE(AcceptsWritesAt(50));
  EXPECT_FALSE(disk_.WasFullSince(std::nullopt));
  const MonotonicTime before = process_.context.monotonic();
  EXPECT_FALSE(AcceptsWritesAt(1));
  EXPECT_TRUE(AcceptsWritesAt(50));
  EXPECT_TRUE(disk_.WasFullSince(std::nullopt));
  EXPECT_TRUE(disk_.WasFullSince(before));
  EXPECT_FALSE(disk_.WasFullSince(process_.context.monotonic() + std::chrono::seconds(1)));
}

TEST_F(DiskMonitorTest, SparesCachesUntilTheEngineNeedsTheRemainingSpace) {
  EXPECT_FALSE(AcceptsWritesAt(3));
  EXPECT_TRUE(disk_.spares_caches());
  disk_.NoteFreeSpace(3, /*exhausted=*/true);
  EXPECT_TRUE(disk_.UpdateRefusal({}));
  EXPECT_FALSE(disk_.spares_caches());
}

TEST_F(DiskMonitorTest, ResumesWritesWhenAReloadRemovesTheReserve) {
  EXPECT_FALSE(AcceptsWritesAt(0));
  process_.config.disk_reserve_percent = 0;
  EXPECT_TRUE(AcceptsWritesAt(0));
}

TEST_F(DiskMonitorTest, RefusesWritesWithoutAReserveWhileTheEngineNeedsTheRemainingSpace) {
  process_.config.disk_reserve_percent = 0;
  disk_.NoteFreeSpace(9, /*exhausted=*/true);
  disk_.UpdateRefusal({});
  EXPECT_THAT(disk_.refusal()->text, testing::HasSubstr("the space that deletes need"));
  EXPECT_TRUE(AcceptsWritesAt(9));
}

TEST_F(DiskMonitorTest, AnErrorOfTheEngineComesBeforeAShortage) {
  const storage::EngineHealth failing{.refuses_writes = Error{Code::kIo, "sync failed"}};
  disk_.NoteFreeSpace(1);
  EXPECT_TRUE(disk_.UpdateRefusal(failing));
  EXPECT_FALSE(disk_.UpdateRefusal(failing));
  EXPECT_THAT(disk_.refusal()->text, testing::EndsWith("sync failed"));
  EXPECT_TRUE(disk_.UpdateRefusal({}));
  EXPECT_THAT(disk_.refusal()->text, testing::HasSubstr("disk_reserve_percent"));
}

TEST_F(DiskMonitorTest, CorruptRecordsMakeOneEventAndTheirRepairAnother) {
  for (const size_t ranges : {0U, 1U, 3U, 2U, 0U, 0U}) disk_.NoteCorruptRecords(ranges, ranges);
  EXPECT_THAT(process_.EventKinds(), testing::ElementsAre("n1 damaged", "n1 mended"));
}

TEST_F(DiskMonitorTest, LostRecordsAreRememberedAndNotCalledRepaired) {
  const TempDir directory;
  process_.config.data_dir = directory.path().string();
  DiskMonitor disk(process_.context, &process_.events, std::nullopt);
  for (const char* bucket : {"", "a b"}) {
    disk.NoteCorruptRecords(1, 1);
    disk.NoteUnrepairable({.buckets = {bucket}});
    disk.NoteCorruptRecords(0, 0);
  }
  EXPECT_THAT(process_.EventKinds(), testing::ElementsAre("n1 damaged", "n1 records_lost",
                                                          "n1 damaged", "n1 records_lost"));
  EXPECT_THAT(LostRecords(process_.config.data_dir).buckets(), testing::ElementsAre("", "a b"));
  disk.lost_records().Clear();
  EXPECT_TRUE(LostRecords(process_.config.data_dir).buckets().empty());
}

TEST_F(DiskMonitorTest, RecordsThatOnlyOtherRegionsHaveAreNeitherLostNorRepaired) {
  disk_.NoteCorruptRecords(1, 1);
  disk_.NoteUnrepairable({.needs_other_regions = true});
  disk_.NoteCorruptRecords(0, 0);
  EXPECT_THAT(process_.EventKinds(), testing::ElementsAre("n1 damaged"));
}

TEST_F(DiskMonitorTest, NothingIsCalledRepairedWhileFilesAreCorrupt) {
  disk_.NoteCorruptRecords(1, 1);
  EXPECT_TRUE(disk_.RequestSalvage(&engine_, {}));
  disk_.NoteCorruptRecords(0, 0);
  EXPECT_THAT(process_.EventKinds(), testing::ElementsAre("n1 damaged"));
}

TEST_F(DiskMonitorTest, AsksOnceToHaveCorruptFilesRewritten) {
  EXPECT_TRUE(disk_.RequestSalvage(&engine_, {}));
  EXPECT_FALSE(disk_.RequestSalvage(&engine_, {}));
  EXPECT_EQ(engine_.salvages, 1);
}

TEST_F(DiskMonitorTest, DoesNotRewriteFilesAgainSoonAfterReopening) {
  const MonotonicTime reopened_at;
  DiskMonitor soon(process_.context, &process_.events, reopened_at);
  EXPECT_FALSE(soon.RequestSalvage(&engine_, reopened_at + std::chrono::minutes(1)));
  EXPECT_THAT(process_.log.Take(), testing::ElementsAre(testing::HasSubstr("replace the disk")));
  DiskMonitor later(process_.context, &process_.events, reopened_at);
  EXPECT_TRUE(later.RequestSalvage(&engine_, reopened_at + DiskMonitor::kSalvageAgainAfter));
}

}  // namespace
}  // namespace eddy::server

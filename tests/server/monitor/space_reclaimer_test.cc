#include "server/monitor/space_reclaimer.h"

#include <chrono>
#include <cstdint>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class CountingCompactor final : public storage::Compactor {
 public:
  void Start() override {
    ++passes;
    progress = {.running = true};
  }
  void StartPurge() override {
    ++purges;
    progress = {.running = true};
  }
  storage::CompactionProgress Progress() const override { return progress; }
  bool NeedsRemainingSpace() const override { return false; }

  int passes = 0;
  int purges = 0;
  storage::CompactionProgress progress;
};

class SpaceReclaimerTest : public testing::Test {
 protected:
  void Wait(int seconds, bool full) {
    for (int i = 0; i < seconds; ++i) reclaimer_.Tick(now_ += std::chrono::seconds(1), full);
  }

  CountingCompactor compactor_;
  bool releasing_ = false;
  uint64_t revision_ = 1;
  uint64_t first_page_ = 1;
  MonotonicTime now_;
  SpaceReclaimer reclaimer_{
      {.compactor = compactor_,
       .release_expired = [this] { releasing_ = true; },
       .releases_expired = [this] { return releasing_; },
       .revision = [this] { return revision_; },
       .leftover_mark = [] { return 5; },
       .has_leftovers = [this](uint64_t mark) { return first_page_ < mark; }}};
};

TEST_F(SpaceReclaimerTest, DoesNothingWhileWritesAreAccepted) {
  Wait(60, false);
  EXPECT_EQ(compactor_.passes, 0);
  EXPECT_FALSE(releasing_);
}

TEST_F(SpaceReclaimerTest, CompactsAFullDiskAgainOnlyAfterAWriteOrAFailure) {
  Wait(5, true);
  compactor_.progress = {};
  Wait(60, true);
  EXPECT_EQ(compactor_.passes, 1);
  ++revision_;
  Wait(1, true);
  EXPECT_EQ(compactor_.passes, 2);
  compactor_.progress = {.error = Error{Code::kIo, "full"}};
  Wait(20, true);
  EXPECT_EQ(compactor_.passes, 3);
}

TEST_F(SpaceReclaimerTest, ContinuesForAMinuteAfterWritesResume) {
  Wait(1, true);
  for (const int seconds : {50, 20}) {
    compactor_.progress = {};
    Wait(seconds, false);
    ++revision_;
    Wait(1, false);
    EXPECT_EQ(compactor_.passes, 2);
  }
}

TEST_F(SpaceReclaimerTest, KeepsLookingForExpiredValuesOnAFullDisk) {
  Wait(1, true);
  EXPECT_TRUE(releasing_);
  releasing_ = false;
  Wait(5, true);
  EXPECT_FALSE(releasing_);
  Wait(5, true);
  EXPECT_TRUE(releasing_);
}

TEST_F(SpaceReclaimerTest, ARequestReleasesExpiredValuesFirstAndKeepsItsResult) {
  reclaimer_.Request();
  Wait(5, false);
  EXPECT_EQ(compactor_.passes, 0);
  releasing_ = false;
  Wait(2, false);
  EXPECT_EQ(compactor_.passes, 1);
  compactor_.progress = {.bytes_freed = 7};
  Wait(3, true);
  EXPECT_EQ(compactor_.passes, 2);
  EXPECT_EQ(reclaimer_.phase(), SpaceReclaimer::Phase::kIdle);
  EXPECT_EQ(reclaimer_.progress().bytes_freed, 7U);
}

TEST_F(SpaceReclaimerTest, APurgeWaitsForLeftoversAndSurvivesAPlainRequest) {
  reclaimer_.RequestPurge();
  reclaimer_.Request();
  releasing_ = false;
  Wait(10, false);
  EXPECT_EQ(reclaimer_.phase(), SpaceReclaimer::Phase::kHandingOver);
  first_page_ = 5;
  Wait(1, false);
  releasing_ = false;
  Wait(2, false);
  EXPECT_EQ(compactor_.purges, 1);
  EXPECT_EQ(compactor_.passes, 0);
}

}  // namespace
}  // namespace eddy::server

#include "server/memory/memory_governor.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class MemoryGovernorTest : public testing::Test {
 protected:
  static constexpr size_t kMegabyte = 1'000'000;

  bool AllowsAfter(int ms) {
    now_ += std::chrono::milliseconds(ms);
    return governor_.Tick(now_, [this] { return compacting_; });
  }

  MonotonicTime now_{std::chrono::seconds(1000)};
  uint64_t used_ = 100 * kMegabyte;
  uint64_t freed_ = 0;
  size_t shrunk_by_ = 0;
  bool compacting_ = true;
  bool keeps_ = false;
  MemoryGovernor governor_{200 * kMegabyte,
                           {.resident_bytes = [this] { return used_ + freed_; },
                            .return_freed = [this] { freed_ = 0; },
                            .shrink_cache = [this](size_t bytes) { shrunk_by_ = bytes; },
                            .keep_large_buffers = [this](bool keeps) { keeps_ = keeps; }}};
};

TEST_F(MemoryGovernorTest, KeepsLargeBuffersOnlyWhileTheyAreInUseAndThereIsAmpleRoom) {
  const auto keeps_after = [this](int ms) {
    EXPECT_TRUE(AllowsAfter(ms));
    return keeps_;
  };
  governor_.NoteRecord(kMegabyte, now_);
  EXPECT_FALSE(keeps_after(1)) << "the record would fit, but a reply of 64 MiB would not";
  used_ = 30 * kMegabyte;
  EXPECT_TRUE(keeps_after(1));
  freed_ = 40 * kMegabyte;
  EXPECT_FALSE(keeps_after(1));
  freed_ = 0;
  EXPECT_TRUE(keeps_after(1));
  EXPECT_FALSE(keeps_after(5'000));
}

TEST_F(MemoryGovernorTest, ReturnsNoMemoryWithoutLargeRecordsOrWhileTheyFit) {
  freed_ = 500 * kMegabyte;
  EXPECT_TRUE(AllowsAfter(1));
  EXPECT_GT(std::exchange(freed_, kMegabyte), 0U);
  governor_.NoteRequest(10 * kMegabyte, now_, std::chrono::milliseconds(300));
  EXPECT_TRUE(AllowsAfter(1));
  EXPECT_EQ(freed_, kMegabyte);
}

TEST_F(MemoryGovernorTest, ReturnsFreedMemoryBeforeItShrinksTheCachesFurther) {
  freed_ = 80 * kMegabyte;
  governor_.NoteRequest(10 * kMegabyte, now_, std::chrono::milliseconds(300));
  EXPECT_TRUE(AllowsAfter(1));
  EXPECT_EQ(freed_, 0U);
  EXPECT_EQ(shrunk_by_, 90 * kMegabyte) << "for flushes and compactions";
  freed_ = 80 * kMegabyte;
  EXPECT_TRUE(AllowsAfter(1));
  EXPECT_EQ(freed_, 0U) << "at once, because the process has grown";
  EXPECT_EQ(shrunk_by_, 90 * kMegabyte);
  used_ = 170 * kMegabyte;
  EXPECT_FALSE(AllowsAfter(1));
  EXPECT_EQ(shrunk_by_, 110 * kMegabyte);
}

TEST_F(MemoryGovernorTest, TheCachesLendWhatRequestsHoldAndNoRequestWaitsForIt) {
  governor_.NoteBorrowed(30 * kMegabyte, now_);
  EXPECT_TRUE(AllowsAfter(1));
  EXPECT_EQ(shrunk_by_, 30 * kMegabyte);
  used_ = 210 * kMegabyte;
  EXPECT_TRUE(AllowsAfter(1));
  EXPECT_EQ(shrunk_by_, 40 * kMegabyte);
  EXPECT_TRUE(AllowsAfter(5'000));
  EXPECT_EQ(shrunk_by_, 0U);
}

TEST_F(MemoryGovernorTest, ARequestWaitsForMemoryButNotForEver) {
  governor_.NoteRequest(30 * kMegabyte, now_, std::chrono::milliseconds(300));
  EXPECT_FALSE(AllowsAfter(1));
  EXPECT_EQ(shrunk_by_, 200 * kMegabyte);
  compacting_ = false;
  EXPECT_TRUE(AllowsAfter(1)) << "no memory is about to come back";
  compacting_ = true;
  governor_.NoteRecord(30 * kMegabyte, now_ + std::chrono::milliseconds(290));
  EXPECT_TRUE(AllowsAfter(300)) << "however much the other nodes write";
  EXPECT_TRUE(AllowsAfter(5'000));
  EXPECT_EQ(shrunk_by_, 0U);
}

}  // namespace
}  // namespace eddy::server

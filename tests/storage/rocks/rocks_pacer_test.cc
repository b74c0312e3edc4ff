// A database whose compactions stand still, so that it slows every write down.
#include "storage/rocks/rocks_pacer.h"

#include <future>
#include <memory>
#include <string>
#include <thread>

#include <gtest/gtest.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

class Standstill final : public rocksdb::EventListener {
 public:
  explicit Standstill(std::shared_future<void> until) : until_(std::move(until)) {}
  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*job*/) override {
    until_.wait();
  }

 private:
  const std::shared_future<void> until_;
};

// For how many ns a write of so many bytes was held up. What is not paid for sleeps a ms at least.
constexpr uint64_t kSleep = 1'000'000;
uint64_t SleptIn(rocksdb::DB* db, size_t bytes) {
  rocksdb::get_perf_context()->Reset();
  EXPECT_TRUE(db->Put({}, "k", std::string(bytes, 'v')).ok());
  return rocksdb::get_perf_context()->write_delay_time;
}

TEST(RocksPacer, SleepsForThoseWhoMustNot) {
  TempDir directory;
  std::promise<void> go_on;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.level0_file_num_compaction_trigger = 1;
  options.level0_slowdown_writes_trigger = 2;
  options.level0_stop_writes_trigger = 1000;
  options.delayed_write_rate = 16 << 20;
  options.avoid_flush_during_shutdown = true;  // as storage/rocks/rocks_options.cc has it
  options.listeners.push_back(std::make_shared<Standstill>(go_on.get_future().share()));
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory / "db", &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;  // or it waits until there is none
  for (int file = 0; file < 4; ++file) {
    ASSERT_TRUE(db->Put({}, std::to_string(file), "v").ok());
    ASSERT_TRUE(db->Flush(flush).ok());
  }
  uint64_t rate = 0;
  ASSERT_TRUE(db->GetIntProperty(rocksdb::DB::Properties::kActualDelayedWriteRate, &rate));
  ASSERT_GT(rate, 0u) << "nothing is slowed down, so this test shows nothing";

  constexpr size_t kBytes = size_t{1} << 20;
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableTime);
  SleptIn(db.get(), kBytes);
  EXPECT_GE(SleptIn(db.get(), kBytes), kSleep) << "for the one before";
  {
    RocksPacer pacer(db.get());
    for (int batch = 0; batch < 5; ++batch) {
      EXPECT_FALSE(pacer.IsPaid());
      while (!pacer.IsPaid()) std::this_thread::yield();
      EXPECT_LT(SleptIn(db.get(), kBytes), kSleep);
      pacer.Wrote();
    }
    // Now no write goes through at all, and still it ends.
    ASSERT_TRUE(db->SetOptions({{"level0_stop_writes_trigger", "2"}}).ok());
    uint64_t stopped = 0;
    ASSERT_TRUE(db->GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &stopped));
    EXPECT_EQ(stopped, 1u);
    EXPECT_FALSE(pacer.IsPaid());
  }
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  go_on.set_value();
}

}  // namespace
}  // namespace eddy::storage

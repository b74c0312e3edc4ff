// That a store which could not write a file for a while refuses writes at once, says why, and takes
// them again by itself, with all that it had acknowledged.
#include "storage/rocks/salvage/rocks_recovery.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include "base/check.h"
#include "storage/rocks/rocks_engine.h"
#include "tests/storage/temp_dir.h"

namespace eddy::storage {
namespace {

using std::chrono::steady_clock;
using testing::HasSubstr;

// A soft limit of the process, put back at the end.
class LoweredLimit {
 public:
  LoweredLimit(__rlimit_resource_t of, rlim_t to) : of_(of) {
    CHECK(getrlimit(of, &before_) == 0);
    const rlimit lowered{.rlim_cur = to, .rlim_max = before_.rlim_max};
    CHECK(setrlimit(of, &lowered) == 0);
  }
  ~LoweredLimit() { CHECK(setrlimit(of_, &before_) == 0); }
  LoweredLimit(const LoweredLimit&) = delete;
  LoweredLimit& operator=(const LoweredLimit&) = delete;

 private:
  const __rlimit_resource_t of_;
  rlimit before_{};
};

class RocksRecoveryTest : public testing::Test {
 protected:
  static constexpr auto kAtMost = std::chrono::seconds(60);

  void SetUp() override {
    std::signal(SIGXFSZ, SIG_IGN);
    Open();
  }
  void Open() {
    engine_.reset();
    auto engine = RocksEngine::Open({.path = directory_.path(), .memory_limit_bytes = 32 << 20});
    ASSERT_TRUE(engine.has_value()) << engine.error().text;
    engine_ = *std::move(engine);
  }
  // As the daemon writes: not while the engine stalls, unless it refuses.
  std::optional<Error> Write() {
    while (true) {
      const EngineHealth health = engine_->Health();
      if (!health.stalled || health.refuses_writes) break;
      std::this_thread::yield();
    }
    const auto began = steady_clock::now();
    Status written = engine_->Write({{Space::kData, KeyOf(written_), value_}}, Logging::kLogged);
    if (written) written = engine_->Sync();
    slowest_ = std::max(slowest_, steady_clock::now() - began);
    if (!written) return written.error();
    ++written_;
    return std::nullopt;
  }
  // Writes until that is refused, or is no longer.
  Error UntilRefused() {
    const auto deadline = steady_clock::now() + kAtMost;
    while (steady_clock::now() < deadline) {
      if (auto refused = Write()) return *std::move(refused);
    }
    return {Code::kTimeout, "never refused"};
  }
  bool UntilTaken() {
    const auto deadline = steady_clock::now() + kAtMost;
    while (Write()) {
      if (steady_clock::now() >= deadline) return false;
      std::this_thread::yield();
    }
    return true;
  }
  void ExpectAllThere() {
    for (int i = 0; i < written_; ++i) {
      std::string value;
      const auto found = engine_->Get(Space::kData, KeyOf(i), Tier::kDisk, &value);
      ASSERT_TRUE(found.has_value()) << found.error().text;
      ASSERT_EQ(*found, Presence::kFound) << i;
      ASSERT_EQ(value, value_);
    }
  }
  static std::string KeyOf(int i) { return "aaaaaaaa" + std::to_string(i); }

  TempDir directory_;
  std::unique_ptr<RocksEngine> engine_;
  const std::string value_ = std::string(200'000, 'v');
  int written_ = 0;
  steady_clock::duration slowest_{};
};

TEST_F(RocksRecoveryTest, GoesOnOnceThereAreDescriptorsAgain) {
  ASSERT_FALSE(Write().has_value());
  {
    std::vector<int> held;
    const LoweredLimit few(RLIMIT_NOFILE, 256);
    for (int fd = 0; (fd = ::open("/dev/null", O_RDONLY | O_CLOEXEC)) >= 0;) held.push_back(fd);
    EXPECT_THAT(UntilRefused().text, HasSubstr("Too many open files"));
    ASSERT_TRUE(engine_->Health().refuses_writes.has_value());
    // What is in memory is read all the same.
    std::string value;
    EXPECT_TRUE(engine_->Get(Space::kData, KeyOf(0), Tier::kDisk, &value).has_value());
    for (const int fd : held) ::close(fd);
  }
  EXPECT_TRUE(UntilTaken());
  for (int i = 0; i < 50; ++i) EXPECT_FALSE(Write().has_value());
  ExpectAllThere();
  Open();
  ExpectAllThere();
}

TEST_F(RocksRecoveryTest, GoesOnOnceTheLogCanBeWrittenAgain) {
  ASSERT_FALSE(Write().has_value());
  {
    // Less than one row takes, in the log and in a table.
    const LoweredLimit small(RLIMIT_FSIZE, 100'000);
    EXPECT_THAT(UntilRefused().text, HasSubstr("File too large"));
    for (int i = 0; i < 20; ++i) EXPECT_TRUE(Write().has_value()) << "what fails is not taken";
  }
  EXPECT_LT(slowest_, std::chrono::seconds(5)) << "refused, and not kept waiting";
  EXPECT_TRUE(UntilTaken());
  for (int i = 0; i < 50; ++i) EXPECT_FALSE(Write().has_value());
  ExpectAllThere();
  Open();
  ExpectAllThere();
}

TEST_F(RocksRecoveryTest, GoesOnAfterTheFirstWriteToANewLogHasFailed) {
  ASSERT_FALSE(Write().has_value());
  ASSERT_TRUE(engine_->Flush().has_value());
  {
    const LoweredLimit small(RLIMIT_FSIZE, 100'000);
    EXPECT_TRUE(Write().has_value());
    EXPECT_FALSE(engine_->Sync().has_value());
  }
  EXPECT_TRUE(UntilTaken());
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(Write().has_value());
  Open();
  ExpectAllThere();
}

TEST_F(RocksRecoveryTest, ResumesOrAsksToBeReopenedIfTheLogFailsWhileAFlushIsQueued) {
  // Every thread for flushes waits for the promise.
  rocksdb::Env* const env = rocksdb::Env::Default();
  std::promise<void> begin_flushes;
  const std::shared_future<void> begun = begin_flushes.get_future().share();
  const auto wait = [](void* future) {
    const std::unique_ptr<std::shared_future<void>> own(
        static_cast<std::shared_future<void>*>(future));
    own->wait();
  };
  for (int i = 0; i < env->GetBackgroundThreads(rocksdb::Env::HIGH); ++i) {
    env->Schedule(wait, new std::shared_future(begun), rocksdb::Env::HIGH);
  }
  // More than one memtable holds.
  for (int i = 0; i < 30; ++i) EXPECT_FALSE(Write().has_value());
  {
    const LoweredLimit small(RLIMIT_FSIZE, 100'000);
    UntilRefused();
    begin_flushes.set_value();
  }
  const auto deadline = steady_clock::now() + kAtMost;
  while (Write() && !engine_->NeedsReopening()) {
    ASSERT_LT(steady_clock::now(), deadline);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));  // poll
  }
  Open();
  EXPECT_FALSE(Write().has_value());
  ExpectAllThere();
}

TEST_F(RocksRecoveryTest, WhoCannotOpenFilesIsNotToldThatAnotherProcessHasThem) {
  engine_.reset();
  const LoweredLimit none(RLIMIT_NOFILE, 3);
  const auto engine = RocksEngine::Open({.path = directory_.path()});
  ASSERT_FALSE(engine.has_value());
  EXPECT_EQ(engine.error().code, Code::kIo);
  EXPECT_THAT(engine.error().text, HasSubstr("Too many open files"));
}

TEST_F(RocksRecoveryTest, ClosesWhileItCannotWrite) {
  ASSERT_FALSE(Write().has_value());
  const LoweredLimit small(RLIMIT_FSIZE, 100'000);
  UntilRefused();
  engine_.reset();
}

}  // namespace
}  // namespace eddy::storage

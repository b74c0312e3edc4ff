// How long coroutines live. Each holds a reference to its sum, so the use count shows if it exists.
#include "server/runtime/task.h"

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <gtest/gtest.h>

namespace eddy::server {
namespace {

class CoroutineLifetime : public testing::Test {
 public:
  Task<bool> AddInTask(int count) {
    const std::shared_ptr<int> held = sum;
    for (int i = 0; i < count; ++i) {
      const int number = co_await NextNumber();
      *held += number;
    }
    co_return true;
  }
  Detached AddDetached(int count) {
    const std::shared_ptr<int> held = sum;
    for (int i = 0; i < count; ++i) {
      const int number = co_await NextNumber();
      *held += number;
    }
  }
  Task<bool> AddInNestedTask() {
    const Task<bool> inner = AddInTask(1);
    co_return co_await inner;
  }

  Future<int> NextNumber() {
    Future<int> number;
    callback = number.Callback();
    before_await();
    return number;
  }
  void Resolve(int number) { std::exchange(callback, nullptr)(number); }
  bool IsAlive() const { return sum.use_count() > 1; }

  std::shared_ptr<int> sum = std::make_shared<int>(0);
  std::function<void(int)> callback;
  std::function<void()> before_await = [] {};
};

TEST_F(CoroutineLifetime, DestroyingATaskCancelsItAndTheTaskThatItAwaits) {
  std::optional<Task<bool>> task = AddInNestedTask();
  EXPECT_TRUE(IsAlive());
  task.reset();
  EXPECT_FALSE(IsAlive());
  Resolve(1);
  EXPECT_EQ(*sum, 0);
}

TEST_F(CoroutineLifetime, ATaskOutlivesItsCallbacks) {
  const Task<bool> task = AddInTask(1);
  callback = nullptr;
  EXPECT_TRUE(IsAlive());
  EXPECT_FALSE(task.done());
}

TEST_F(CoroutineLifetime, ADetachedCoroutinePassesFromCallbackToCallbackUntilItEnds) {
  AddDetached(2);
  Resolve(1);
  EXPECT_TRUE(IsAlive());
  Resolve(2);
  EXPECT_FALSE(IsAlive());
  EXPECT_EQ(*sum, 3);
}

TEST_F(CoroutineLifetime, ADetachedCoroutineIsCancelledWithItsLastCallback) {
  AddDetached(1);
  std::function<void(int)> copy = callback;
  callback = nullptr;
  EXPECT_TRUE(IsAlive());
  copy = nullptr;
  EXPECT_FALSE(IsAlive());
}

TEST_F(CoroutineLifetime, ADetachedCoroutineIsCancelledIfNoCallbackIsLeftToAwait) {
  before_await = [this] { callback = nullptr; };
  AddDetached(1);
  EXPECT_FALSE(IsAlive());
}

TEST_F(CoroutineLifetime, ResultsThatComeAtOnceDoNotGrowTheStack) {
  constexpr int kNumbers = 100;
  const void* first_frame = nullptr;
  before_await = [&] {
    const void* const frame = __builtin_frame_address(0);
    if (first_frame == nullptr) first_frame = frame;
    EXPECT_EQ(frame, first_frame);
    Resolve(1);
  };
  AddDetached(kNumbers);
  EXPECT_EQ(*sum, kNumbers);
}

}  // namespace
}  // namespace eddy::server

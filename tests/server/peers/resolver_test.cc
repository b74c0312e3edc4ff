#include "server/peers/resolver.h"

#include <pthread.h>

#include <atomic>
#include <memory>
#include <thread>

#include <gtest/gtest.h>

#include "server/net/socket_address.h"
#include "server/runtime/detached_call.h"

namespace eddy::server {
namespace {

class ResolverTest : public testing::Test {
 protected:
  static constexpr int kFails = 0;
  static constexpr int kHangs = -1;

  ~ResolverTest() override { Answer(kFails); }

  static sockaddr_storage AddressOfHost(int number, uint16_t port) {
    sockaddr_storage address{};
    NumericAddress("127.0.0." + std::to_string(number), port, &address);
    return address;
  }
  void Answer(int number) {
    *answer_ = number;
    answer_->notify_all();
  }
  Result<Resolver::Addresses> Find(const std::string& host = "n1") {
    std::this_thread::yield();
    now_ += std::chrono::seconds(1);
    return resolver_.Find(host, 7401, now_, {});
  }
  bool Finds(int number) {
    const auto found = Find();
    return found && found->size() == 1 && SameAddress(found->front(), AddressOfHost(number, 7401));
  }
  bool InTime() const { return std::chrono::steady_clock::now() < deadline_; }
  uint64_t failures() const { return resolver_.failures(); }

 private:
  std::chrono::steady_clock::time_point deadline_ =
      std::chrono::steady_clock::now() + std::chrono::minutes(1);
  MonotonicTime now_;
  std::shared_ptr<std::atomic<int>> answer_ = std::make_shared<std::atomic<int>>(kHangs);
  Resolver resolver_{[answer = answer_](const std::string&) -> Result<Resolver::Addresses> {
    answer->wait(kHangs);
    const int number = *answer;
    if (number <= kFails) return Fail(Code::kUnavailable, "no answer");
    return Resolver::Addresses{AddressOfHost(number, 0)};
  }};
};

TEST_F(ResolverTest, PutsALookupOffWhileNoThreadCanStart) {
  pthread_attr_t usual;
  pthread_attr_t too_large;
  ASSERT_EQ(pthread_getattr_default_np(&usual), 0);
  pthread_attr_init(&too_large);
  pthread_attr_setstacksize(&too_large, size_t{1} << 60U);
  ASSERT_EQ(pthread_setattr_default_np(&too_large), 0);
  Answer(1);
  const uint64_t before = FailedThreadStarts();
  EXPECT_FALSE(Finds(1));
  EXPECT_FALSE(Finds(1));
  EXPECT_EQ(FailedThreadStarts(), before + 2);
  pthread_setattr_default_np(&usual);
  pthread_attr_destroy(&usual);
  pthread_attr_destroy(&too_large);
  while (!Finds(1)) ASSERT_TRUE(InTime());
}

TEST_F(ResolverTest, KeepsTheLastGoodAddressUntilItFindsAnother) {
  EXPECT_TRUE(Find()->empty());
  Answer(1);
  while (!Finds(1)) ASSERT_TRUE(InTime());
  Answer(kFails);
  while (failures() < 2) ASSERT_TRUE(Finds(1) && InTime());
  Answer(kHangs);
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(Finds(1));
  Answer(2);
  while (!Finds(2)) ASSERT_TRUE(InTime());
}

TEST_F(ResolverTest, ANameBeyondTheLimitOfLookupsGetsItsTurn) {
  for (size_t i = 0; i < Resolver::kLookupsMax; ++i)
    EXPECT_TRUE(Find("h" + std::to_string(i))->empty());
  EXPECT_TRUE(Find()->empty());
  Answer(kFails);
  while (Find().has_value()) ASSERT_TRUE(InTime());
  EXPECT_EQ(Find().error().text, "no answer");
}

}  // namespace
}  // namespace eddy::server

#include "server/metrics/key_samples.h"

#include <string>

#include <gtest/gtest.h>

#include "base/text/words.h"
#include "node/features/commands/reads/read_run.h"

namespace eddy::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

wire::ClientRequest SampledGet(std::string key) {
  return {.bucket = "b", .key = std::move(key), .action = wire::GetAction{}};
}
wire::ClientRequest SampledPut(std::string key) {
  return {.bucket = "b", .key = std::move(key), .action = wire::PutAction{}};
}

class KeySamplesTest : public testing::Test {
 protected:
  // So many requests in one second, each fifth for `hot`.
  void Second(int requests) {
    for (int i = 0; i < requests; ++i) {
      if (i % (requests / 20) == 0) samples_.Tick(now_ += milliseconds(50));
      taken_ +=
          samples_.Begin(SampledGet(i % 5 == 0 ? "hot" : std::to_string(i)), now_) != 0 ? 1 : 0;
    }
  }

  MonotonicTime now_{seconds(1000)};
  KeySamples samples_{Random(3)};
  int taken_ = 0;
};

TEST_F(KeySamplesTest, AListingIsNoHotKey) {
  samples_.Begin({.bucket = "b", .key = "*", .action = wire::ListAction{}}, now_);
  EXPECT_TRUE(samples_.Loads(now_ + seconds(1), 10).keys.empty());
}

TEST_F(KeySamplesTest, NoKeyOfALongRunLooksHot) {
  node::ReadRunBuilder run;
  for (int key = 0; key < 600; ++key) run.Add(SampledGet(std::to_string(key)));
  samples_.Begin(std::move(run).Finish("b"), now_);
  const KeyLoads loads = samples_.Loads(now_ + seconds(1), 1);
  EXPECT_NEAR(static_cast<double>(loads.requests), 600, 10);
  EXPECT_LT(loads.keys.at(0).reads, 10U);
}

TEST_F(KeySamplesTest, SeesEveryRequestOfAQuietNode) {
  const uint64_t sample = samples_.Begin(SampledPut("k"), now_);
  ASSERT_NE(sample, KeySamples::kNone);
  samples_.Ended(sample, 700);
  samples_.Begin(SampledGet("k"), now_);
  samples_.Begin(SampledGet("other"), now_);
  const KeyLoads loads = samples_.Loads(now_ + seconds(1), 10);
  EXPECT_EQ(loads.requests, 3u);
  EXPECT_EQ(loads.over, seconds(1));
  ASSERT_EQ(loads.keys.size(), 2u);
  EXPECT_EQ(loads.keys[0].key, "k");
  EXPECT_EQ(loads.keys[0].reads, 1u);
  EXPECT_EQ(loads.keys[0].writes, 1u);
  EXPECT_EQ(loads.keys[0].bytes, 700u);
}

TEST_F(KeySamplesTest, TakesFewOfManyAndStillKnowsTheirShares) {
  constexpr int kASecond = 50'000;
  Second(kASecond);
  taken_ = 0;
  for (int i = 0; i < 20; ++i) Second(kASecond);
  EXPECT_LT(taken_, 20 * 3 * static_cast<int>(KeySamples::kPerSecond));
  EXPECT_GT(taken_, 20 * static_cast<int>(KeySamples::kPerSecond) / 3);
  const KeyLoads loads = samples_.Loads(now_, 10);
  EXPECT_NEAR(static_cast<double>(loads.requests), 21.0 * kASecond, 0.2 * 21 * kASecond);
  ASSERT_FALSE(loads.keys.empty());
  EXPECT_EQ(loads.keys[0].key, "hot");
  const double share =
      static_cast<double>(loads.keys[0].reads) / static_cast<double>(loads.requests);
  EXPECT_NEAR(share, 0.2, 0.05);
}

TEST_F(KeySamplesTest, NoticesSoonThatABusyNodeHasBecomeQuiet) {
  for (int i = 0; i < 3; ++i) Second(50'000);
  for (int i = 0; i < 30; ++i) samples_.Tick(now_ += seconds(1));
  EXPECT_NE(samples_.Begin(SampledGet("k"), now_), KeySamples::kNone);
}

TEST_F(KeySamplesTest, ForgetsWhatIsOlderThanAMinute) {
  samples_.Begin(SampledGet("old"), now_);
  now_ += KeySamples::kWindow + seconds(1);
  samples_.Begin(SampledGet("new"), now_);
  const KeyLoads loads = samples_.Loads(now_, 10);
  ASSERT_EQ(loads.keys.size(), 1u);
  EXPECT_EQ(loads.keys[0].key, "new");
}

TEST_F(KeySamplesTest, NamesLargeValuesBesideBusyKeys) {
  for (int i = 0; i < 3; ++i) {
    for (const char* key : {"a", "b", "c"}) samples_.Begin(SampledGet(key), now_);
  }
  samples_.Begin(SampledGet("small"), now_);
  samples_.Ended(samples_.Begin(SampledGet("large"), now_), 1'000'000);
  const KeyLoads loads = samples_.Loads(now_, 3);
  ASSERT_GT(loads.keys.size(), 3u);
  EXPECT_EQ(loads.keys[3].key, "large");
}

TEST_F(KeySamplesTest, WhoAsksForTheSizeOfAKeyIsNoLoad) {
  const std::string_view words = "MEMORY|USAGE";
  wire::ClientRequest request = SampledGet("k");
  request.action = wire::GetAction{.words = PackWords({&words, 1})};
  EXPECT_EQ(samples_.Begin(request, now_), KeySamples::kNone);
  EXPECT_EQ(samples_.Loads(now_, 10).requests, 0u);
}

TEST_F(KeySamplesTest, KeepsNoMoreOfLongKeysThanItShows) {
  samples_.Begin(SampledGet(std::string(100'000, 'x')), now_);
  const KeyLoads loads = samples_.Loads(now_, 10);
  EXPECT_EQ(loads.keys[0].key.size(), KeySamples::kKeyShown);
  EXPECT_EQ(loads.keys[0].key_bytes, 100'000u);
}

}  // namespace
}  // namespace eddy::server

// Listing a colocated database among its tombstones.
#include "storage/census/live_tokens.h"

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "storage/census/bucket_directory.h"
#include "storage/damage.h"
#include "storage/memory_engine.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/scan.h"

namespace eddy::storage {
namespace {

constexpr TokenSpan kLastSlotTokens{~(UINT64_MAX >> kTokenRangeBits), UINT64_MAX};

TEST(LiveTokens, CoverEveryRowAlsoBeyondTheLimitOfSpans) {
  Random random(1);
  LiveTokens live;
  std::vector<uint64_t> tokens = {kLastSlotTokens.first, kLastSlotTokens.last};
  while (tokens.size() < 8000) tokens.push_back(kLastSlotTokens.first | random.Next());
  for (const uint64_t token : tokens) live.Add(token);
  for (const size_t left : {6000U, 500U, 2U, 0U}) {
    for (; tokens.size() > left; tokens.pop_back()) live.Remove(tokens.back());
    const auto spans = live.Spans({0, UINT64_MAX}).value_or(std::vector<TokenSpan>());
    EXPECT_LE(spans.size(), std::min(left, LiveTokens::kSpansMax));
    for (const uint64_t token : tokens) {
      const auto span = std::ranges::lower_bound(spans, token, {}, &TokenSpan::last);
      ASSERT_TRUE(span != spans.end() && span->first <= token);
    }
  }
  live.Remove(kLastSlotTokens.first);
  EXPECT_FALSE(live.Spans(kLastSlotTokens).has_value());
}

TEST(LiveTokens, LetOnePageListWhatWasWrittenAfterAFlush) {
  lattice::Record record;
  record.Put({}, {.dot = {{9, 9}, 1}, .value = "v"}, {});
  const std::string value = EncodeRecord(record);
  record.Delete(lattice::CausalContext(record.context()));
  const std::string tombstone = EncodeRecord(record);

  Random random(2);
  MemoryEngine engine;
  BucketDirectory directory;
  for (int number = 0; number < 6000; ++number) {
    const uint64_t token = kLastSlotTokens.first | random.Next();
    const std::string key = EncodeKey({token, "redis:3", "k"});
    const auto row = [&](const std::string& encoded) {
      return BucketTally::Row{.token = token, .bytes = 1, .lifetime = LifetimeOf(encoded, false)};
    };
    std::string stored = number < 5980 ? tombstone : value;
    directory.Replace(key, {}, row(value));
    directory.Replace(key, row(value), row(stored));
    SealRecord(key, 0, &stored);
    ASSERT_TRUE(engine.Write({{Space::kData, key, stored}}, Logging::kLogged));
  }
  ScanVerb scan{.end = {}, .bucket = "redis:3", .skips_tombstones = true};
  const StoreResult uncounted = ScanPage(&engine, {.key = FirstKeyOf(0), .action = scan});
  EXPECT_LT(uncounted.rows.size(), 20U);
  EXPECT_FALSE(uncounted.next.empty()) << "a page passes only so many tombstones";

  scan.spans = directory.LiveSpansOf("redis:3", kLastSlotTokens).value_or(scan.spans);
  const StoreResult page = ScanPage(&engine, {.key = FirstKeyOf(0), .action = scan});
  EXPECT_EQ(page.rows.size(), 20U);
  EXPECT_TRUE(page.next.empty());
}

}  // namespace
}  // namespace eddy::storage

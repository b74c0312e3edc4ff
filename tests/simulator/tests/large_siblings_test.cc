// Siblings that replicas have taken while they were apart, each within its limit, are joined and
// carried everywhere, however large they are together; and whoever has seen them settles them.
#include <string>

#include <gtest/gtest.h>

#include "base/limits.h"
#include "tests/simulator/scenario_runner/scenario_run.h"

namespace eddy::sim {
namespace {

constexpr size_t kPhotoBytes = 12'000'000;
static_assert(2 * kPhotoBytes < kWrittenRecordBytesMax && 3 * kPhotoBytes > kWrittenRecordBytesMax);
static_assert(6 * kPhotoBytes > kRecordBytesMax);

// One word.
std::string Photo(char what) { return std::string(kPhotoBytes, what); }

TEST(LargeSiblings, OfAPartitionBecomeEqualAndCanBeSettled) {
  std::string text =
      "nodes 4\n"
      "place anna on A B C D\n"
      "anti-entropy every 2s\n"
      "partition A | B | C D\n"
      "wait 5s\n";
  char photo = 'a';
  for (const char* node : {"A", "B", "C"}) {
    for (int i = 0; i < 2; ++i) {
      text += "put anna " + Photo(photo++) + " at " + node + " w 1\nexpect done\n";
    }
    text += "put anna " + Photo('x') + " at " + node + " w 1\nexpect not done too-large\n";
  }
  text +=
      "heal\n"
      "wait until healthy\n"
      "wait until no hints within 2min\n"
      "wait until converged within 2min\n"
      "get anna at A r 3 keep all\n"
      "expect 6 siblings\n"
      "put anna settled at B seen all\n"
      "expect done\n"
      "get anna at C r 3\n"
      "expect value settled\n"
      "wait until converged\n";
  const auto scenario = ParseScenario("large", text);
  ASSERT_TRUE(scenario.has_value()) << scenario.error().text;
  const std::string failure = RunScenario(*scenario, {}).failure;
  EXPECT_TRUE(failure.empty()) << failure.substr(0, 300);
}

}  // namespace
}  // namespace eddy::sim

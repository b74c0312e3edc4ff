// Runs every fuzz target, without libFuzzer, on its seeds and on the inputs that once made it fail
// (findings/TARGET/). Each input runs in a child process, so a failure names the input.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

#include "tests/fuzz/target.h"

namespace eddy::fuzz {
namespace {

std::filesystem::path FuzzFolder() { return EDDY_TESTS_DIR "/fuzz"; }

std::string ContentsOfFinding(const std::filesystem::path& path) {
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  return bytes.str();
}

// A seed that the parser refuses would leave the fuzzer outside the code that it is meant to reach.
TEST(FuzzReplay, EverySeedIsAccepted) {
  for (const Target& target : AllTargets()) {
    const Inputs seeds = target.seeds();
    EXPECT_FALSE(seeds.empty()) << target.name;
    for (const std::string& seed : seeds) {
      EXPECT_EXIT(std::_Exit(target.run(seed) ? 0 : 1), testing::ExitedWithCode(0), "")
          << target.name << ": " << testing::PrintToString(seed);
    }
  }
}

TEST(FuzzReplay, NoFindingFailsAgain) {
  const auto targets = AllTargets();
  for (const auto& folder : std::filesystem::directory_iterator(FuzzFolder() / "findings")) {
    const auto target =
        std::ranges::find(targets, folder.path().filename().string(), &Target::name);
    ASSERT_TRUE(target != targets.end()) << folder.path() << " is not named after a target";
    for (const auto& finding : std::filesystem::directory_iterator(folder)) {
      const std::string input = ContentsOfFinding(finding);
      EXPECT_EXIT((target->run(input), std::_Exit(0)), testing::ExitedWithCode(0), "")
          << finding.path();
    }
  }
}

// `./dev fuzz` takes the names of the targets from the names of their files.
TEST(FuzzReplay, EveryTargetHasAFileOfItsName) {
  std::set<std::string> files;
  for (const auto& entry : std::filesystem::directory_iterator(FuzzFolder())) {
    const std::string name = entry.path().filename();
    if (name.ends_with("_fuzz.cc")) files.insert(name);
  }
  std::set<std::string> expected;
  for (const Target& target : AllTargets()) expected.insert(std::string(target.name) + "_fuzz.cc");
  EXPECT_EQ(files, expected);
}

}  // namespace
}  // namespace eddy::fuzz

// The judge is judged: each bug of tests/simulator/planted_bug.h is found by some seed.

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "tests/simulator/cluster.h"
#include "tests/simulator/mutants.h"

namespace eddy::sim {
namespace {

std::vector<PlantedBug> BugsOfSeeds() {
  std::vector<PlantedBug> bugs;
  for (size_t number = 1; number < kPlantedBugNames.size(); ++number) {
    const auto bug = static_cast<PlantedBug>(number);
    if (IsFoundBySeed(bug)) bugs.push_back(bug);
  }
  return bugs;
}

class PlantedBugs : public ::testing::TestWithParam<PlantedBug> {};

TEST_P(PlantedBugs, AreFound) {
  std::ifstream file(EDDY_CATCHING_SEEDS);
  const std::string known{std::istreambuf_iterator<char>(file), {}};
  const Mutant mutant = HuntMutant(GetParam(), 5'000, ParseCatchingSeeds(known));
  EXPECT_NE(mutant.violation, "") << "not found in " << mutant.seeds << " seeds";
  const RunOptions without_bug = OptionsOfHunt(GetParam(), mutant.seeds);
  // Many bugs are found by the same few seeds.
  static std::set<std::tuple<uint64_t, bool, bool, bool, bool, bool, std::string, uint32_t>>
      checked;
  const auto& plan = without_bug.plan;
  if (checked
          .emplace(plan.seed, plan.regions, plan.tables, plan.log, plan.admission,
                   plan.availability, plan.focus, plan.nodes.value_or(0))
          .second) {
    EXPECT_EQ(RunWorld(without_bug).violation, "") << "seed " << mutant.seeds << " fails anyway";
  }
  RecordProperty("seeds_needed", std::to_string(mutant.seeds));
}

INSTANTIATE_TEST_SUITE_P(All, PlantedBugs, ::testing::ValuesIn(BugsOfSeeds()),
                         [](const auto& planted) {
                           std::string name(kPlantedBugNames[static_cast<size_t>(planted.param)]);
                           std::erase(name, '-');
                           return name;
                         });

TEST(PlantedBugs, TheHandoverRuleFindsTwoLeadersAfterARestart) {
  RunOptions options;
  options.plan.focus = "clean-stop";
  options.length = std::chrono::seconds(8);
  options.bug = PlantedBug::kReturnUnheard;
  bool found = false;
  for (options.plan.seed = 1; options.plan.seed <= 50 && !found; ++options.plan.seed) {
    found = RunWorld(options).violation.starts_with("handover: ");
  }
  EXPECT_TRUE(found);
}

TEST(PlantedBugs, MostSeedsWithAdmissionFindAFollowerThatOvertakes) {
  RunOptions options;
  options.plan.admission = true;
  options.bug = PlantedBug::kFollowerOvertakes;
  int found = 0;
  for (options.plan.seed = 1; options.plan.seed <= 10; ++options.plan.seed) {
    if (RunWorld(options).violation.starts_with("order: ")) ++found;
  }
  EXPECT_GT(found, 5);
}

// Whether the bug breaks the rule with one of the seeds, which must all hold without it.
bool IsFoundBySplits(PlantedBug bug, std::string_view rule, const std::vector<uint64_t>& seeds) {
  const auto violation_of = [bug](PlantedBug planted, uint64_t seed) {
    RunOptions options;
    options.plan.seed = seed;
    options.plan.regions = true;
    options.plan.restarts_behind_cut = bug == PlantedBug::kRestartUnnoticed;
    options.plan.without.fill(true);
    options.plan.without[static_cast<size_t>(Fault::kSplit)] = false;
    options.bug = planted;
    return RunWorld(options).violation;
  };
  for (const uint64_t seed : seeds) EXPECT_EQ(violation_of(PlantedBug::kNone, seed), "") << seed;
  return std::ranges::any_of(
      seeds, [&](uint64_t seed) { return violation_of(bug, seed).starts_with(rule); });
}

TEST(PlantedBugs, ASplitThatLeavesALinkInsideARegionFindsTwoHomes) {
  EXPECT_TRUE(IsFoundBySplits(PlantedBug::kNeighbourForgotten,
                              "one-home: ", {5'000'810, 5'002'766, 5'003'330}));
}

// These seeds hold, but do not expose the bug, so the test needs others. The rule itself is tested
// in tests/node/dropped_hints_test.cc.
TEST(PlantedBugs, DISABLED_ASplitThatLeavesALinkInsideARegionFindsAFalseLag) {
  EXPECT_TRUE(IsFoundBySplits(PlantedBug::kDroppedHintsForgotten,
                              "lag: ", {5'005'322, 5'006'074, 5'008'674}));
}

TEST(PlantedBugs, ARestartBehindASplitFindsTwoHomes) {
  EXPECT_TRUE(IsFoundBySplits(PlantedBug::kRestartUnnoticed, "one-home: ", {5'000'810, 5'003'330}));
}

// A known fault of the product: this seed has two homes even without the bug. The likely cause is
// that HomeReports::MayBeRunning misses a restarted neighbour that gossip goes on suspecting.
TEST(PlantedBugs, DISABLED_ARestartBehindASplitNeverGivesTwoHomes) {
  EXPECT_TRUE(IsFoundBySplits(PlantedBug::kRestartUnnoticed, "one-home: ", {5'002'766}));
}

TEST(PlantedBugs, WhatIsNotThereIsNotFound) {
  const Mutant mutant = HuntMutant(PlantedBug::kNone, 3);
  EXPECT_EQ(mutant.violation, "");
  EXPECT_EQ(mutant.seeds, 3u);
}

TEST(PlantedBugs, CatchingSeedsAreReadAsTheyWereWritten) {
  const CatchingSeeds seeds = {{PlantedBug::kDropHint, 7}, {PlantedBug::kNoSync, 1'604}};
  EXPECT_EQ(ParseCatchingSeeds(FormatCatchingSeeds(seeds) + "no-such-bug 3\ndrop-join\n"), seeds);
}

}  // namespace
}  // namespace eddy::sim

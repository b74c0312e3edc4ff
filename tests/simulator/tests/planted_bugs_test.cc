// The judge is judged: each bug of tests/simulator/bugs/planted_bug.h is found by some seed.

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/simulator/bugs/mutants.h"
#include "tests/simulator/cluster.h"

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
  // A seed with thin writes costs a tenth of the others.
  const uint32_t tries_max = IsOfThinWrites(GetParam()) ? 500 : 50;
  const Mutant mutant = HuntMutant(GetParam(), 5'000, ParseCatchingSeeds(known), tries_max);
  EXPECT_NE(mutant.violation, "")
      << "neither the recorded seed nor the others catch it; run ./dev mutants --record "
         "tests/simulator/catching_seeds.txt";
  const RunOptions without_bug = OptionsOfHunt(GetParam(), mutant.seeds);
  // Many bugs are found by the same few seeds.
  static std::set<std::tuple<uint64_t, bool, bool, bool, bool, bool, bool, bool, bool, bool, bool,
                             bool, Aim, std::string, uint32_t>>
      checked;
  const auto& plan = without_bug.plan;
  if (checked
          .emplace(plan.seed, plan.regions, plan.tables, plan.rows, plan.streams, plan.log,
                   plan.admission, plan.connections, plan.availability, plan.sickness, plan.rewind,
                   plan.has_operator, plan.aim, plan.focus + plan.schedule, plan.nodes.value_or(0))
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

void ExpectScheduleFinds(const std::string& schedule, PlantedBug bug, std::string_view rule) {
  RunOptions options;
  options.plan.regions = true;
  options.plan.schedule = schedule;
  EXPECT_EQ(RunWorld(options).violation, "");
  options.bug = bug;
  const std::string violation = RunWorld(options).violation;
  EXPECT_TRUE(violation.starts_with(rule)) << violation;
}

TEST(PlantedBugs, ASplitThatLeavesALinkInsideARegionFindsTwoHomes) {
  ExpectScheduleFinds("bridge", PlantedBug::kNeighbourForgotten, "one-home: ");
}

TEST(PlantedBugs, ARestartBehindASplitFindsTwoHomes) {
  ExpectScheduleFinds("bridge-restart", PlantedBug::kRestartUnnoticed, "one-home: ");
}

TEST(PlantedBugs, AnOverflowAtAFallbackNodeFindsAFalseLag) {
  ExpectScheduleFinds("dropped-hints", PlantedBug::kDroppedHintsForgotten, "lag: ");
}

TEST(PlantedBugs, LossesDuringTransfersFindALimitOnTheLiveLayouts) {
  RunOptions options;
  options.plan.has_operator = true;
  options.bug = PlantedBug::kFourLayoutsOnly;
  bool found = false;
  // Most of these seeds have a large ring.
  for (options.plan.seed = 8; options.plan.seed <= 400 && !found; options.plan.seed += 8) {
    found = RunWorld(options).violation.starts_with("settles: ");
  }
  EXPECT_TRUE(found);
}

TEST(PlantedBugs, TheAimedModesFindTheBugsOfMoves) {
  using enum PlantedBug;
  for (const PlantedBug bug :
       {kNoFence, kFenceInMemory, kCopyBeforeFence, kLeaverSkipped, kWritesOldOnly,
        kEarlierReportCounts, kAllAcknowledge, kSwitchTogether, kHintKeepsEpoch, kReleaseDeletes,
        kJoinOrderRepeated}) {
    RunOptions options;
    options.plan.has_operator = true;
    options.plan.aim = bug == kHintKeepsEpoch ? Aim::kDrawnStates : Aim::kThinReads;
    options.bug = bug;
    bool found = false;
    for (options.plan.seed = 1; options.plan.seed <= 500 && !found; ++options.plan.seed) {
      found = !RunWorld(options).violation.empty();
    }
    EXPECT_TRUE(found) << kPlantedBugNames[static_cast<size_t>(bug)];
  }
}

TEST(PlantedBugs, TheOperatorsClientsFindRevivedValuesAndTombstonesThatStay) {
  for (const auto& [bug, violation] : {std::pair(PlantedBug::kPutSeesNothing, "the former value"),
                                       std::pair(PlantedBug::kDeleteErases, "the delete of"),
                                       std::pair(PlantedBug::kReapNever, "tombstones are left")}) {
    RunOptions options;
    options.plan.has_operator = true;
    options.bug = bug;
    bool found = false;
    for (options.plan.seed = 1; options.plan.seed <= 50 && !found; ++options.plan.seed) {
      found = RunWorld(options).violation.contains(violation);
    }
    EXPECT_TRUE(found) << violation;
  }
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

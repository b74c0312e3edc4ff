#include "tests/simulator/bugs/mutants.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ranges>

#include <fmt/core.h>

#include "model/types/structures/number.h"
#include "tests/simulator/availability/availability_plan.h"
#include "tests/simulator/cluster.h"
#include "tests/simulator/redis/connection_plan.h"
#include "tests/simulator/regions/region_plan.h"
#include "tests/simulator/rewind/rewind_plan.h"
#include "tests/simulator/tables/table_plan.h"

namespace eddy::sim {

namespace {

// Short runs of a small cluster with one kind of fault, for a bug that full runs rarely expose.
struct FocusedHunt {
  std::string_view bug;
  std::string_view focus;
  bool linearizable = false;
  uint32_t nodes = 3;
  std::chrono::seconds length{5};
};

constexpr auto kFocusedHunts = std::to_array<FocusedHunt>({
    {.bug = "stage-mute", .focus = "leave", .nodes = 4},
    {.bug = "set-erases-later", .focus = "split", .nodes = 5, .length = std::chrono::seconds(10)},
    {.bug = "condition-in-steps", .focus = "none"},
    {.bug = "slot-read-key-by-key", .focus = "none"},
    {.bug = "runs-behind-failure", .focus = "split"},
    {.bug = "promise-forgotten", .focus = "reset", .linearizable = true},
    {.bug = "votes-for-all", .focus = "split", .linearizable = true},
    {.bug = "commit-repeats", .focus = "none", .linearizable = true},
    {.bug = "log-applied-undecided", .focus = "split"},
    {.bug = "cold-read-ignores-term", .focus = "reset"},
    {.bug = "log-promise-ignored", .focus = "split"},
    {.bug = "reply-in-later-entry", .focus = "power-loss"},
    {.bug = "row-keeps-replies", .focus = "none"},
    // A third replica would repair the damaged record.
    {.bug = "patch-base-lost", .focus = "power-loss", .nodes = 2},
});

void NarrowHunt(PlantedBug bug, RunOptions* options) {
  const std::string_view name = kPlantedBugNames[static_cast<size_t>(bug)];
  const auto* const hunt = std::ranges::find(kFocusedHunts, name, &FocusedHunt::bug);
  if (hunt != kFocusedHunts.end()) {
    options->length = hunt->length;
    options->plan.nodes = hunt->nodes;
    options->plan.operations_per_second = 1;
    options->plan.focus = hunt->focus;
    options->plan.linearizable = hunt->linearizable;
  } else if (bug == PlantedBug::kFailedDiskLeads || bug == PlantedBug::kSlowNodeLeads) {
    options->plan.nodes = 3;
    options->plan.operations_per_second = 1;
    options->plan.log = true;
  } else if (bug == PlantedBug::kNoteWithoutRecord) {
    options->plan.schedule = "dropped-hints";
  }
}

// False if the seed's world lacks what the bug needs, which costs far less to tell than a run.
bool MayExpose(PlantedBug bug, uint64_t seed) {
  const PlanOptions options = OptionsOfHunt(bug, seed).plan;
  if (bug == PlantedBug::kRepairAwaitsRest) return DrawPlan(options).converges_under_writes;
  if (bug == PlantedBug::kCoresAreMachines) return !DrawPlan(options).machine_of.empty();
  if (bug == PlantedBug::kAbsentIsBlind || bug == PlantedBug::kDeleteUnnoticed) {
    return DrawPlan(options).claims;
  }
  if (bug >= PlantedBug::kEvictedReturns && bug <= PlantedBug::kCountsExpired) {
    const Plan plan = DrawPlan(options);
    return plan.redis && plan.redis->cache;
  }
  if (bug == PlantedBug::kSetErasesLater) {
    return DrawPlan(options).faults.lasts.least > std::chrono::seconds(4);
  }
  if (bug == PlantedBug::kSlowAskedFirst) return DrawPlan(options).limp != Limp::kNone;
  if (bug == PlantedBug::kLoopStallsUntold) {
    return DrawPlan(options).lasting->sickness->symptom == Symptom::kBusyCores;
  }
  if (bug != PlantedBug::kFillBeforeNotes) return true;
  const Plan plan = DrawRegionPlan(options);
  return plan.regions->change == RegionPlan::Change::kAdd &&
         plan.node.anti_entropy_period == Duration{};
}

Mutant RunMutant(PlantedBug bug, uint64_t seed) {
  RunOptions options = OptionsOfHunt(bug, seed);
  options.bug = bug;
  return {.bug = bug, .seeds = seed, .violation = RunWorld(options).violation};
}

}  // namespace

RunOptions OptionsOfHunt(PlantedBug bug, uint64_t seed) {
  RunOptions options;
  options.plan.seed = seed;
  options.plan.regions = IsOfRegions(bug);
  options.plan.tables = IsOfTables(bug);
  options.plan.log = IsOfLogs(bug);
  options.plan.admission = IsOfAdmission(bug);
  options.plan.connections = IsOfConnections(bug);
  if (options.plan.connections) options.length = kConnectionsLength;
  if (bug == PlantedBug::kLeaseIgnored) options.plan.focus = "clog";
  if (bug == PlantedBug::kLeaderUnwatched) options.plan.focus = "split";
  options.plan.availability = IsOfAvailability(bug);
  options.plan.sickness = IsOfSickness(bug);
  if (options.plan.sickness) options.length = kSicknessLength;
  options.plan.carts = IsOfCarts(bug);
  options.plan.has_operator = IsOfOperators(bug) || IsOfThinWrites(bug);
  if (IsOfThinWrites(bug)) options.plan.aim = Aim::kThinWrites;
  options.plan.rewind = IsOfRewinds(bug);
  if (options.plan.rewind) options.length = kRewindLength;
  options.plan.rows = IsOfRows(bug);
  options.plan.streams = IsOfStreams(bug);
  if (options.plan.streams) options.length = kStreamsLength;
  NarrowHunt(bug, &options);
  return options;
}

CatchingSeeds ParseCatchingSeeds(std::string_view text) {
  CatchingSeeds seeds;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view line(part.begin(), part.end());
    const size_t space = line.find(' ');
    const auto name = std::ranges::find(kPlantedBugNames, line.substr(0, space));
    const auto seed = types::ParseInteger(line.substr(space + 1));
    if (name == kPlantedBugNames.end() || !seed) continue;
    seeds[static_cast<PlantedBug>(name - kPlantedBugNames.begin())] = static_cast<uint64_t>(*seed);
  }
  return seeds;
}

std::string FormatCatchingSeeds(const CatchingSeeds& seeds) {
  std::string text = "# Generated by ./dev mutants --record tests/simulator/catching_seeds.txt\n";
  for (const auto& [bug, seed] : seeds) {
    text += fmt::format("{} {}\n", kPlantedBugNames[static_cast<size_t>(bug)], seed);
  }
  return text;
}

Mutant HuntMutant(PlantedBug bug, uint64_t seeds_max, const CatchingSeeds& known,
                  uint32_t tries_max) {
  Mutant mutant{.bug = bug};
  if (const auto seed = known.find(bug); seed != known.end()) mutant = RunMutant(bug, seed->second);
  for (uint64_t seed = 1; seed <= seeds_max && tries_max > 0 && mutant.violation.empty(); ++seed) {
    if (!MayExpose(bug, seed)) continue;
    mutant = RunMutant(bug, seed);
    --tries_max;
  }
  return mutant;
}

}  // namespace eddy::sim

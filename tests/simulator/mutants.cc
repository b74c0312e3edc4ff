#include "tests/simulator/mutants.h"

#include <array>
#include <utility>

#include "tests/simulator/cluster.h"

namespace eddy::sim {

namespace {

// Any change of a protocol may end their luck; `eddy-sim --seeds A..B --plant BUG` finds another.
constexpr auto kCatchingSeeds = std::to_array<std::pair<PlantedBug, uint64_t>>({
    {PlantedBug::kDamageForgotten, 633},
    {PlantedBug::kStageMute, 98},
    {PlantedBug::kSlowAskedFirst, 122},
    {PlantedBug::kReservedForEver, 222},
    {PlantedBug::kDigestsUnheard, 212},
    {PlantedBug::kChecksUnheard, 283},
    {PlantedBug::kCoresAreMachines, 1603},
    {PlantedBug::kAbsentIsBlind, 1604},
    {PlantedBug::kDeleteUnnoticed, 1604},
    {PlantedBug::kPauseIgnored, 1657},
});

Mutant RunMutant(PlantedBug bug, uint64_t seed) {
  RunOptions options;
  options.plan.seed = seed;
  options.bug = bug;
  return {.bug = bug, .seeds = seed, .violation = RunWorld(options).violation};
}

}  // namespace

Mutant HuntMutant(PlantedBug bug, uint64_t seeds_max) {
  Mutant mutant{.bug = bug};
  for (const auto& [caught, seed] : kCatchingSeeds) {
    if (caught == bug) mutant = RunMutant(bug, seed);
  }
  for (uint64_t seed = 1; seed <= seeds_max && mutant.violation.empty(); ++seed) {
    mutant = RunMutant(bug, seed);
  }
  return mutant;
}

}  // namespace eddy::sim

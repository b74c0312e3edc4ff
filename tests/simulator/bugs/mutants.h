// The judge is judged: a planted bug (tests/simulator/bugs/planted_bug.h) is run from seed to seed
// until some promise is seen to be broken.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "tests/simulator/bugs/planted_bug.h"
#include "tests/simulator/cluster.h"

namespace eddy::sim {

struct Mutant {
  PlantedBug bug = PlantedBug::kNone;
  uint64_t seeds = 0;     // the last that was run, which caught it if one did
  std::string violation;  // empty: it escaped
};

// For each bug, a seed that caught it when tests/simulator/catching_seeds.txt was generated. Any
// change of a protocol may end a seed's luck, which only makes the hunt longer.
using CatchingSeeds = std::map<PlantedBug, uint64_t>;
// A line has a bug's name and its seed. Other lines are ignored.
CatchingSeeds ParseCatchingSeeds(std::string_view text);
std::string FormatCatchingSeeds(const CatchingSeeds& seeds);

// The run in which `bug` is hunted, without the bug itself.
RunOptions OptionsOfHunt(PlantedBug bug, uint64_t seed);

// Tries the known seed, and then the seeds up to `seeds_max`, until the bug is caught. The search
// skips seeds whose world lacks what the bug needs, and ends after `tries_max` others.
Mutant HuntMutant(PlantedBug bug, uint64_t seeds_max, const CatchingSeeds& known = {},
                  uint32_t tries_max = UINT32_MAX);

}  // namespace eddy::sim

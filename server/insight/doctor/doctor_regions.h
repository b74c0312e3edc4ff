// What the doctor finds about regions. Names are as layouts store them. Pure functions.
#pragma once

#include <string>
#include <vector>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

// Whether the members are in several regions.
bool HasRegions(const std::vector<NodeFacts>& nodes);
// Or some node asks to join a new one.
bool ConcernsRegions(const std::vector<NodeFacts>& nodes);
// There are several regions, and no member of this one answers.
bool IsRegionSilent(const std::vector<NodeFacts>& nodes, const std::string& region);
bool IsLinkCut(const std::vector<NodeFacts>& nodes, const std::string& from, const std::string& to);
// Of a node that has asked `member` to be let in.
bool AsksForNewRegion(const std::vector<NodeFacts>& nodes, const NodeFacts& member,
                      const std::string& asker);

void ExamineRegions(Diagnosis* diagnosis, std::string& good);

}  // namespace eddy::insight

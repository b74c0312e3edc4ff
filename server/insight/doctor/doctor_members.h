// The doctor's checks of which members are up, their versions, and the layout. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

void ExamineNodes(Diagnosis* diagnosis, const std::optional<BucketRules>& rules, std::string& good);
void ExamineCopiedDirectories(Diagnosis* diagnosis);
void ExamineClusters(Diagnosis* diagnosis, std::string& good);
void ExamineVersions(Diagnosis* diagnosis, std::string_view version, std::string& good);
void ExamineLayout(Diagnosis* diagnosis, std::string& good);

}  // namespace eddy::insight

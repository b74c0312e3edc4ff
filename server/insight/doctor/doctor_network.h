// The doctor's checks of whether, and how quickly, the nodes reach each other. Pure functions.
#pragma once

#include <string>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

void ExamineNetwork(Diagnosis* diagnosis, std::string& good);
void ExamineSpeed(Diagnosis* diagnosis, std::string& good);
void ExamineTunnels(Diagnosis* diagnosis);

}  // namespace eddy::insight

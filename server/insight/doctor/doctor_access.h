// Who may pass the doors, as doctor judges it: strangers, and nodes whose certificate runs out.
#pragma once

#include <string>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

void ExamineAccess(Diagnosis* diagnosis, std::string& good);

}  // namespace eddy::insight

// What doctor finds in the nodes' configuration. A cause has one finding, however many nodes,
// buckets or settings it affects.
#pragma once

#include <string>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

void ExamineConfiguration(Diagnosis* diagnosis, std::string& good);

}  // namespace eddy::insight

// What a doctor's visit finds of the keys that clients ask for.
#pragma once

#include <string>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

void ExamineKeys(Diagnosis* diagnosis, std::string& good);

}  // namespace eddy::insight

// The doctor's checks of each machine's clock, disk and open-file limit. Pure functions.
#pragma once

#include <string>

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

void ExamineClocks(Diagnosis* diagnosis, std::string& good);
void ExamineDisks(Diagnosis* diagnosis, std::string& good);
void ExamineUndoSpace(Diagnosis* diagnosis);
void ExamineFiles(Diagnosis* diagnosis, std::string& good);

}  // namespace eddy::insight

// The doctor's checks for Redis workloads that have run into a limit of a node. Pure functions.
#pragma once

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

void ExamineExpiryTimers(Diagnosis* diagnosis);
void ExamineGarbageSchedule(Diagnosis* diagnosis);
void ExamineHotLeaves(Diagnosis* diagnosis);
void ExamineReaders(Diagnosis* diagnosis);
void ExamineScripts(Diagnosis* diagnosis);

}  // namespace eddy::insight

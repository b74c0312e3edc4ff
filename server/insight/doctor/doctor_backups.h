// The doctor's checks of backups. Pure.
#pragma once

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

// Adds the subject "backups", unless the nodes keep no record. `recovery` is as for Diagnose.
void ExamineBackups(Diagnosis* diagnosis, const nlohmann::ordered_json& recovery);

// Restores the last backup from before a loss of replicas, as far as the nodes know it.
Command CommandToRestoreLoss(const Diagnosis& diagnosis);

}  // namespace eddy::insight

// The doctor's checks that buckets are available and replicas are in sync. Pure functions.
#pragma once

#include <string>

#include "server/insight/doctor/diagnosis.h"
#include "server/insight/verdict/bucket_rules.h"

namespace eddy::insight {

void ExamineBuckets(Diagnosis* diagnosis, const BucketRules& rules, std::string& good);
void ExamineReplicas(Diagnosis* diagnosis, std::string& good);

}  // namespace eddy::insight

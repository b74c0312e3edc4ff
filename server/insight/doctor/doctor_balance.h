// Whether data and requests are spread over the members as the layout intends. Only a ring with
// more members than replicas can be uneven.
#pragma once

#include "server/insight/doctor/diagnosis.h"

namespace eddy::insight {

// Finds nothing while a member is down or data moves, because that makes any ring uneven.
void ExamineBalance(Diagnosis* diagnosis);

}  // namespace eddy::insight

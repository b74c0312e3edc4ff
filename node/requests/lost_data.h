// The refusal of requests for data that has lost all its replicas. Without it, a counter would
// begin again at zero, and a held lock would be free. Pure.
#pragma once

#include "base/status.h"
#include "ring/bucket_loss.h"
#include "wire/client_message.h"

namespace eddy::node {

// kInvalidArgument, so that clients do not retry, if the answer depends on keys that the loss of
// the request's bucket refuses. The requests of a restore pass.
[[nodiscard]] Status CheckNotLost(const ring::BucketLoss& loss, const wire::ClientRequest& request);

}  // namespace eddy::node

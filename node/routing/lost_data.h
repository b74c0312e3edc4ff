// The refusal of requests for data that has lost all its replicas. Without it, a counter would
// begin again at zero, and a held lock would be free. Pure.
#pragma once

#include "base/status.h"
#include "node/routing/bucket.h"
#include "ring/bucket_loss.h"
#include "wire/client_message.h"

namespace eddy::node {

// kInvalidArgument, so that clients do not retry, if the answer depends on keys that the loss of
// the request's bucket refuses. The requests of a restore pass.
[[nodiscard]] Status CheckNotLost(const ring::BucketLoss& loss, const wire::ClientRequest& request);

// For a read that has passed that check and will be submitted again. If its key is refused, it is a
// restore's, and gets back the mark that the node has removed.
void KeepPassingLoss(const BucketTable& buckets, wire::ClientRequest* read);

}  // namespace eddy::node

// Deletes the keys that the node's evictor has chosen (node/features/caches/evictor.h), as a client
// would. Loop thread only.
#pragma once

#include <utility>

#include "model/types/reply.h"
#include "node/node.h"
#include "wire/client_message.h"
#include "wire/key_list.h"

namespace eddy::server {

// `submit` is as Front::Submit. `on_evicted` gets each key that was deleted.
template <class Submit, class OnEvicted>
void SubmitEvictions(node::Node* node, Submit submit, OnEvicted on_evicted) {
  for (node::Eviction& eviction : node->TakeEvictions()) {
    wire::ListedKey key{.bucket = eviction.request.bucket, .key = eviction.request.key};
    submit(std::move(eviction.request), [node, on_evicted, key = std::move(key),
                                         bytes = eviction.bytes](const wire::ClientReply& reply) {
      // Only a command says whether it has found the key.
      const auto deleted = types::ReplyReader(reply.result).Next();
      const bool evicted = !reply.error && (!deleted || deleted->number == 1);
      node->EvictionEnded(bytes, evicted);
      if (evicted) on_evicted(key);
    });
  }
}

}  // namespace eddy::server

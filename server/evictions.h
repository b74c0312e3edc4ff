// Deletes the keys that the node's evictor has chosen (node/upkeep/evictor.h), as a client would.
// Loop thread only.
#pragma once

#include <array>
#include <string_view>
#include <utility>

#include "base/words.h"
#include "model/types/reply.h"
#include "node/node.h"
#include "wire/client_message.h"
#include "wire/key_list.h"

namespace eddy::server {

// `submit` is as Front::Submit. `on_evicted` gets each key that was deleted.
template <class Submit, class OnEvicted>
void SubmitEvictions(node::Node* node, Submit submit, OnEvicted on_evicted) {
  for (wire::ListedKey& key : node->TakeEvictions()) {
    wire::ClientRequest request{
        .bucket = key.bucket,
        .key = key.key,
        .action = wire::EditAction{PackWords(std::array<std::string_view, 1>{"DEL"})}};
    submit(std::move(request),
           [node, on_evicted, key = std::move(key)](const wire::ClientReply& reply) {
             const auto deleted = types::ReplyReader(reply.result).Next();
             const bool evicted = !reply.error && deleted && deleted->number == 1;
             node->EvictionEnded(evicted);
             if (evicted) on_evicted(key);
           });
  }
}

}  // namespace eddy::server

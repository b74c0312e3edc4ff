// What the work on rows and indexes needs of its node. eddyd and the simulator each provide it.
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/time.h"
#include "node/routing/bucket.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

class RowHost {
 public:
  using Done = std::move_only_function<void(wire::ClientReply&&)>;

  virtual ~RowHost() = default;

  // To the node itself. `done` is called once, and never from inside.
  virtual void SubmitToNode(wire::ClientRequest&& request, Done done) = 0;
  virtual Now now() = 0;
  virtual const node::BucketTable& buckets() = 0;
  virtual uint32_t common_format() = 0;
  virtual uint64_t Draw() = 0;

  Future<wire::ClientReply> Ask(wire::ClientRequest request) {
    Future<wire::ClientReply> reply;
    SubmitToNode(std::move(request), reply.Callback());
    return reply;
  }
};

// A request for another key that serves `whole`, with its quorums and its deadline.
inline wire::ClientRequest PartOf(const wire::ClientRequest& whole, std::string key,
                                  decltype(wire::ClientRequest::action) action) {
  return {.bucket = whole.bucket,
          .key = std::move(key),
          .quorum = whole.quorum,
          .deadline = whole.deadline,
          .action = std::move(action),
          .restore_run = whole.restore_run};
}

}  // namespace eddy::server

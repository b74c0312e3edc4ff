// Stands between an API and its node, and serves the requests that take several of the node's:
// ranges of rows, look-ups, writes with index entries, and commands with a request id. Every API
// therefore has them with the same behaviour. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/api/rows/row_host.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

class RowService {
 public:
  // Borrows the host.
  explicit RowService(RowHost* host) : host_(host) {}

  // False: the request goes to the node, which also refuses those that break a rule.
  bool Takes(const wire::ClientRequest& request) const;
  // Requires Takes. `done` is called once unless the service is destroyed, and never from inside.
  void Submit(wire::ClientRequest&& request, RowHost::Done done);

  bool idle() const { return running_.size() == ended_.size(); }

 private:
  Task<bool> Run(uint64_t number, wire::ClientRequest request, RowHost::Done done);
  Task<wire::ClientReply> Serve(wire::ClientRequest request,
                                std::function<void(const wire::ClientReply&)> answer_early);

  RowHost* const host_;
  std::map<uint64_t, Task<bool>> running_;
  // A coroutine cannot destroy itself, so the next request does.
  std::vector<uint64_t> ended_;
  uint64_t next_number_ = 0;
};

}  // namespace eddy::server

// The HTTP requests for data that are more than one get, put or delete. Loop thread only.
//
//   POST /kv/BUCKET/KEY            a command (command_call.h)
//   POST /batch                    many keys (batch_call.h)
//   GET, DELETE /rows/BUCKET/KEY   a range of rows (range_call.h)
//   GET /index/BUCKET/INDEX        a look-up (range_call.h)
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "server/api/front.h"
#include "server/api/http/data/batch_turn.h"
#include "server/api/http/http_kv.h"
#include "server/api/http/http_message.h"
#include "server/auth/authority.h"
#include "server/memory/reply_memory.h"

namespace eddy::server {

class DataApi {
 public:
  struct Parts {
    Front* front = nullptr;          // borrowed
    Authority* authority = nullptr;  // borrowed; null: everybody may do everything
    TraitsOf traits_of = {};
    std::function<void(ReplyMemory::Admitted)> admit_reply = {};  // empty: there is no limit
  };
  using Done = std::move_only_function<void(const HttpReply&)>;

  explicit DataApi(Parts parts) : parts_(std::move(parts)) {}

  static bool Takes(const HttpRequest& request);
  // `done` is called at most once, perhaps from inside. `turn` may be null.
  void Handle(HttpRequest request, const Caller& caller, const std::shared_ptr<BatchTurn>& turn,
              Done done) const;

  const TraitsOf& traits_of() const { return parts_.traits_of; }

 private:
  void RunCommand(const HttpRequest& request, const Caller& caller, Done done) const;
  void RunBatch(const HttpRequest& request, const Caller& caller,
                const std::shared_ptr<BatchTurn>& turn, Done done) const;
  void RunRange(HttpRequest request, const Caller& caller, Done done) const;

  const Parts parts_;
};

}  // namespace eddy::server

// The requests of a command on many keys, for its steps (server/api/redis/programs/resp_steps.h) to
// take one reply at a time. Only a window of them is under way, so the command's memory does not
// grow with the number of its keys.
//
//   for (RespReads reads(&way.front(), keys.size(), request_at); !reads.done();) {
//     const wire::ClientReply reply = co_await reads.Next();
//     if (way.Failed(reply)) co_return;
//   }
//
// The steps may end early; replies that come afterwards are dropped. Loop thread only.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "server/api/front.h"
#include "server/net/reply_window.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"

namespace eddy::server {

class RespReads {
 public:
  // nullopt: there is nothing to ask, and the reply is empty.
  using RequestAt = std::function<std::optional<wire::ClientRequest>(size_t index)>;

  RespReads(Front* front, size_t count, RequestAt request_at);
  RespReads(const RespReads&) = delete;
  RespReads& operator=(const RespReads&) = delete;

  // How many replies were taken, which is the index of the next one.
  size_t taken() const { return taken_; }
  bool done() const { return taken_ == count_; }
  // Requires that it is not done, and that the previous reply was awaited.
  Future<wire::ClientReply> Next();
  // Only the requests that are under way are still to be taken.
  void BeginNoMore() { count_ = taken_ + replies_.size(); }

 private:
  Future<wire::ClientReply> Begin(size_t index);

  Front* const front_;
  size_t count_;
  const RequestAt request_at_;
  // Shared with the requests, which may outlive this object.
  std::shared_ptr<ReplyWindow> window_ = std::make_shared<ReplyWindow>();
  size_t taken_ = 0;
  std::deque<Future<wire::ClientReply>> replies_;  // from `taken_` on, of all that began
};

}  // namespace eddy::server

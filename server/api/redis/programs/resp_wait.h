// One client that waits for its keys, at its own node.
//
// Keys that have one first owner are one program there, which takes what it finds. Keys that lie
// apart must not be: two owners might both take something. So each owner only peeks, and this node
// takes, from one key at a time:
//
//   take from each key in order ── nothing ──▶ peek at each ── one has something ──▶ take from it
//                                                  ▲                                     │
//                                                  └──── another client was faster ──────┘
// Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/api/front.h"
#include "server/api/redis/commands/stream_failures.h"
#include "server/api/redis/connection/resp_pipeline.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_clients.h"

namespace eddy::server {

// Shared with whoever answers it, who may come after its client has gone.
struct RespWait : std::enable_shared_from_this<RespWait> {
  // `program`: of one command that waits. `wait_max`: zero is for ever.
  RespWait(RespClient* client, Front* front, RespProgram program, std::vector<std::string> keys,
           Duration wait_max, RespPipeline::Finish finish);

  void Begin(StreamFollowUp follow_up);
  // Whether the leaders of all its keys have found nothing. Only then is the client shown as
  // blocked: before that, a write can still come first, and XREAD with "$" would skip it.
  bool IsBlocked() const;
  // Ends the wait with this error, or, without one, as if its time were over. An element that was
  // already taken for the client is still delivered, because it would be lost otherwise.
  void Unblock(std::string error);
  // Unblocks the client if it may no longer run the command.
  void CheckRights(Authority* authority);
  // The client is about to go, so nothing is to be taken for it any more. What a pop in flight
  // takes is put back (server/api/redis/programs/resp_put_back.h).
  void GiveUp();

 private:
  struct Source {
    wire::ClientRequest wait;
    wire::ClientRequest take{};
    bool is_due = false;                  // may have something to take
    std::optional<uint64_t> ticket = {};  // of `wait`, while that is out
  };

  void GoApart();
  void CheckStreams();
  void Proceed();
  void Woken(size_t source, wire::ClientReply reply);
  void Taken(size_t source, wire::ClientReply reply);
  // Ends the connection if it puts something back.
  void PutBackIfGone(const wire::ClientReply& reply);
  void End(const wire::ClientReply& reply);
  void CancelWaits();

  RespClient* client_;  // null: it is gone, or has its answer
  Front& front_;
  const RespProgram program_;
  const std::vector<std::string> keys_;
  const std::optional<MonotonicTime> until_;
  RespPipeline::Finish finish_;
  std::vector<Source> sources_;
  bool is_apart_ = false;
  bool waits_answer_ = true;  // otherwise they only say where to take
  bool of_streams_ = false;
  bool takes_ = false;
  size_t checks_open_ = 0;
  bool is_unblocked_ = false;
  std::string error_;                           // of Unblock
  std::multimap<size_t, std::string> streams_;  // by source; they all are in the answer
  StreamFollowUp follow_up_;
  std::optional<wire::ClientReply> ending_;
};

}  // namespace eddy::server

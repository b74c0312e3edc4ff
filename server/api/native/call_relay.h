// Passes a client's calls on to a member that the client cannot reach, as admin calls on the peer
// connection. The caller has checked the client's rights, and the member trusts that, as a replica
// trusts a coordinator. A call is sent once and has no deadline: it ends with its answer, the peer
// connection or the client's session. No I/O of its own. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <utility>

#include "base/ids.h"
#include "base/status.h"
#include "wire/admin.h"
#include "wire/hello.h"
#include "wire/key_list.h"

namespace eddy::server {

// By which a node asks another one for its wire::NodeStatus: the answer's `data` is a frame.
inline constexpr std::string_view kStatusQuestion = "status";

class CallRelay {
 public:
  static constexpr size_t kCallsMax = 4096;  // further ones get kBusy
  // Few, because the members' own messages wait behind the replies.
  static constexpr size_t kCallsPerSessionMax = 2;
  // Its arguments are the frame of a wire::KeyListRequest, and its result that of the reply.
  static constexpr std::string_view kKeyListCall = "peer.keys";

  struct Route {
    uint64_t session = 0;
    NodeId member;
  };
  // Fails if the member cannot be asked.
  using Ask = std::function<Status(NodeId member, const wire::AdminRequest&)>;
  template <class Reply>
  using Done = std::move_only_function<void(Reply)>;

  explicit CallRelay(Ask ask) : ask_(std::move(ask)) {}

  // Each calls `done` at most once, perhaps before it returns. Replies have the request's id.
  void Admin(Route route, wire::AdminRequest request, Done<wire::AdminReply> done);
  void AskStatus(Route route, Done<Result<wire::NodeStatus>> done);
  void ListKeys(Route route, const wire::KeyListRequest& request, Done<wire::KeyListReply> done);
  // Drops the calls of a session that has ended.
  void Forget(uint64_t session);

  // Whether a call between nodes, or its reply, is a relayed one.
  static bool IsMine(RequestId id) { return id.client == kClient; }
  void Take(NodeId from, wire::AdminReply reply);
  void PeerDown(NodeId peer);

  // The member's side of kKeyListCall.
  static Result<wire::KeyListRequest> KeyListIn(const wire::AdminRequest& request);
  static wire::AdminReply AnswerWith(const wire::KeyListReply& reply);

  uint64_t calls_sent() const { return sent_; }
  uint64_t calls_refused() const { return refused_; }  // beyond kCallsMax

 private:
  static constexpr uint64_t kClient = UINT64_MAX - 3;

  struct Call {
    Route route;
    RequestId id;  // the client's
    Done<wire::AdminReply> done;
  };

  const Ask ask_;
  std::map<uint64_t, Call> calls_;  // by the sequence in the id that the member sees
  uint64_t sent_ = 0;
  uint64_t refused_ = 0;
};

}  // namespace eddy::server

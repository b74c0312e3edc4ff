// A request that reached a node which is no replica of its key: it is handed to one that is
// (Dynamo, section 5), or, when none can be reached, to one that stands in; that one coordinates
// it. Of the replicas it is the first of the preference list, but for those that usually take
// longer than another one (base/answer_time.h). A replica that is known not to have done it is
// followed by the next. A read whose replica says nothing for a while is handed to one more, and
// the first answer counts; a write whose replica fell silent is not tried elsewhere, since that
// could make two dots of one request.
//
// Whether one that is passed over is well again is found out by handing a read to it besides, and
// now and then a write to it alone.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "node/operation.h"

namespace eddy::node {

class ForwardOp {
 public:
  // `coordinator`: whom the same write was handed to before, or kSelf. It knows the request again.
  // Of a read: the one node that is to serve it, as long as that can be reached.
  ForwardOp(uint64_t op, const Origin& origin, wire::ClientRequest&& request,
            MonotonicTime deadline, const Placement& placement, bool sloppy, PeerIndex coordinator);

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context);
  bool OnForwardReply(OpContext& context, PeerIndex from, wire::ForwardReply&& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

  RequestId request() const { return request_.id; }
  // Of a write: who coordinates it, if that is another one than when this was asked last.
  std::optional<PeerIndex> TakeNewCoordinator();

 private:
  struct Try {
    PeerIndex peer;
    MonotonicTime at;
    bool answered = false;
  };

  Work work() const { return request_.IsWrite() ? Work::kForwardedWrite : Work::kForwardedRead; }
  bool MayTry(const OpContext& context, PeerIndex member) const;
  // Whom to hand it to; on the way there it may go to one that is passed over as well.
  std::optional<PeerIndex> Choose(OpContext& context);
  bool TakeTest(OpContext& context, PeerIndex member) const;
  // How long a replica that coordinates may say nothing: it has its own to wait for.
  Duration Patience(const OpContext& context) const;
  static Duration LeastPatience(const OpContext& context);

  bool TryNext(OpContext& context);
  void Hand(OpContext& context, PeerIndex to);
  bool OthersAreLeft(const OpContext& context) const;
  bool GiveUp(OpContext& context, Error error);
  // Its client has its answer. Who has not answered yet may do so, since how long it takes says
  // whom to ask the next time.
  bool Over();

  uint64_t op_;
  Origin origin_;
  wire::ClientRequest request_;
  MonotonicTime deadline_;
  // The owners that reads go by, those that newer layouts add, then stand-ins if those may act.
  InlineVector<PeerIndex, Placement::kPlacesMax + ring::kWalkMax> candidates_;
  size_t readers_ = 0;      // of them, the first
  PeerIndex coordinator_;   // of a write, the last that it was handed to; kSelf: nobody
  PeerIndex told_ = kSelf;  // that was taken as the new one
  std::vector<Try> tries_;  // the last of them is asked now, of a read the others still
  bool patient_ = true;     // the last of them is not late yet
  bool over_ = false;       // its client has its answer
};

}  // namespace eddy::node

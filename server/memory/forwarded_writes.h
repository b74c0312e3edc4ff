// Admission for the writes that other nodes forward to this one. Their coordinators have admitted
// them already, but may not know how large the records are, and many coordinators can turn to one
// key leader. These writes never wait for those of this node's own clients: two nodes that
// forward writes to each other would then wait for ever.
//
// Values, no clock: time is passed in. Loop thread only.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/effects.h"
#include "server/memory/admission.h"
#include "storage/records/record_sizes.h"
#include "wire/peer_message.h"

namespace eddy::server {

class ForwardedWrites {
 public:
  // As for Admission. `patience`: how long a read without a timeout may follow other requests.
  ForwardedWrites(size_t bytes_max, Duration patience, const storage::RecordSizes* sizes)
      : patience_(patience), admission_(bytes_max, Duration::max(), sizes) {}

  // The PendingRequest::order of a request to a database with a replicated log.
  static uint64_t OrderOf(NodeId from, const wire::ForwardRequest& request);

  // Whether the node may have the write now. If not it is taken, and waits. It also takes a read
  // for which FollowsWaiting is true. `has_log`: its database has a replicated log.
  [[nodiscard]] bool Admit(NodeId from, wire::ForwardRequest* write, MonotonicTime now,
                           bool has_log = false);
  // Whether an earlier request of its connection waits here, which it must not overtake.
  bool FollowsWaiting(NodeId from, const wire::ForwardRequest& request) const;
  // The next write that the node may have, with the time that is left as its deadline.
  [[nodiscard]] std::optional<Admission::Envelope> Next(MonotonicTime now);
  bool HasNext() const { return admission_.HasNext(); }
  // For any request; those that are not charged here are ignored. Returns the size of its records.
  size_t Ended(const node::Requester& requester);
  // The writes that have waited too long, early enough for their senders to hear that nothing was
  // done. Also ends the charges that are past their deadline, which the node may never answer.
  [[nodiscard]] std::vector<Admission::Envelope> TakeExpired(MonotonicTime now);
  // Its clients have been told of a broken connection, and may have written again since.
  void PeerDown(NodeId peer) { admission_.Drop(peer); }
  void HoldOrder(uint64_t order) { admission_.HoldOrder(order); }
  void ReleaseOrder(uint64_t order, MonotonicTime now) { admission_.ReleaseOrder(order, now); }
  void HoldWrites(bool held, MonotonicTime now) { admission_.HoldWrites(held, now); }
  void AllowLargeWrites(bool allowed) { admission_.AllowLargeWrites(allowed); }

  // Charged to those that wait or run.
  size_t bytes() const { return admission_.memory().bytes() + admission_.large_write_bytes(); }
  size_t waiting() const { return admission_.waiting(); }

 private:
  struct Running {
    Admission::Charge charge;
    MonotonicTime until;
  };

  Admission::Envelope Begin(Admission::Request write, MonotonicTime now);

  const Duration patience_;
  Admission admission_;
  std::multimap<node::Requester, Running> running_;
  std::vector<Admission::Envelope> expired_;  // that Next has met
};

}  // namespace eddy::server

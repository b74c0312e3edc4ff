// Decides when the node gets each request, of its own clients or forwarded by another node, and
// refuses those that have waited too long (node/time_limit.h).
//
//   Submit ─────────▶ Admission ───────┬─────────────────────┬─▶ Host::Run ─▶ Ended
//   AdmitForwarded ─▶ ForwardedWrites ─┴─▶ LargeReads ───────┘       │
//                                              ▲──── HandBack ◀──────┘
//
// In a database with a replicated log, the node gets the requests of a connection in the order of
// their arrival, whichever queues they wait in. Only a read that the node hands back loses its
// place, because later requests may be running by then.
//
// It has no clock and does no I/O, so the simulator runs it too. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/prefetch.h"
#include "base/time.h"
#include "node/effects.h"
#include "node/time_limit.h"
#include "server/memory/admission.h"
#include "server/memory/forwarded_writes.h"
#include "server/memory/large_reads.h"
#include "server/memory/pending_request.h"
#include "server/memory/reply_memory.h"
#include "storage/records/record_sizes.h"

namespace eddy::server {

class AdmissionStage {
 public:
  struct Options {
    Duration deadline{};  // the default
    size_t request_bytes = 0;
    size_t forwarded_bytes = 0;
    size_t large_read_bytes = 0;  // and as much again for ReplyMemory
  };

  class Host {
   public:
    virtual ~Host() = default;
    // A client's request has this ticket until Ended. Tickets count from 0 and are reused. The host
    // takes the request's callback, and may change its quorum.
    virtual void Admitted(uint32_t ticket, PendingRequest* request) = 0;
    // These two give the request to the node. `read_bytes_max` is for Node::LimitReads.
    virtual void Run(uint32_t ticket, wire::ClientRequest&& request, uint32_t read_bytes_max) = 0;
    virtual void RunForwarded(NodeId from, wire::ForwardRequest&& message,
                              uint32_t read_bytes_max) = 0;
    // A client's request has waited too long for a ticket. The host answers it after this call.
    virtual void RefuseUnadmitted(PendingRequest&& request) = 0;
    // Any other request has waited too long. The host answers it, and calls Ended for a ticket.
    virtual void Refuse(const node::Requester& requester, RequestId id) = 0;
    // Sends wire::ForwardReply::queued_for.
    virtual void ReportQueued(const node::Requester& requester, Duration reply_within) = 0;
    // As for LargeReads::Next.
    virtual bool HasRoomForReply(NodeId forwarder) = 0;
    // A write of a large record begins or ends, or a large read begins. Both may call AllowLarge.
    virtual void NoteLargeWrite(size_t /*bytes*/) {}
    virtual void NoteLargeRead(size_t /*bytes*/) {}
  };

  // `sizes` and `host` outlive it.
  AdmissionStage(const Options& options, const storage::RecordSizes* sizes, Host* host);

  // `has_log`: the request's database has a replicated log.
  void Submit(MonotonicTime now, wire::ClientRequest&& request, ReplyCallback&& done, Door door,
              bool has_log);
  // True: the caller gives it to the node now, with read_bytes_max(). False: it has been taken.
  [[nodiscard]] bool AdmitForwarded(MonotonicTime now, NodeId from, wire::ForwardRequest* message,
                                    bool has_log);
  // For a request that builds its reply from many reads, each of which it then submits.
  void AdmitReply(MonotonicTime now, ReplyMemory::Admitted admitted) {
    replies_.Admit(now + patience(), std::move(admitted));
  }
  // The node has stopped a read that needs more memory than it was allowed.
  void HandBack(MonotonicTime now, node::OversizedRead&& read);
  // `reply_bytes` is nullopt if the request has failed.
  void Ended(MonotonicTime now, uint32_t ticket, std::optional<size_t> reply_bytes);
  // For every wire::ForwardReply that the node sends.
  void NoteReply(MonotonicTime now, NodeId forwarder, const wire::ForwardReply& reply);
  void PeerDown(MonotonicTime now, NodeId peer);

  // Call both regularly while requests wait, and BeginWaiting also as soon as HasNext is true.
  void BeginWaiting(MonotonicTime now);
  void RefuseExpired(MonotonicTime now);
  bool HasNext() const {
    return waiting() > 0 && (clients_.HasNext() || forwarded_.HasNext() || replies_.HasNext() ||
                             (large_reads_changed_ && large_reads_.waiting() > 0));
  }

  // As in Admission. AllowLarge also applies to reads.
  void HoldWrites(bool held, MonotonicTime now);
  void AllowLarge(bool allowed);
  bool IsLoaded(MonotonicTime now) const { return clients_.IsLoaded(now); }
  // A large write for another node's client counts as load too, because it delays this node's.
  void NoteWriteOfPeer(MonotonicTime now, size_t bytes) {
    if (bytes >= Admission::kLargeRecordBytes) clients_.NoteWritten(bytes, now);
  }
  void WaitForSpace(Admission::NeedsSpace needs_space, MonotonicTime now) {
    clients_.WaitForSpace(std::move(needs_space), now);
  }
  uint32_t read_bytes_max() const { return clients_.read_bytes_max(); }
  RequestMemory& memory() { return clients_.memory(); }
  // The use of each budget in Options.
  size_t request_bytes() const {
    return clients_.memory().bytes() + clients_.large_write_bytes() + replies_.bytes();
  }
  size_t forwarded_bytes() const { return forwarded_.bytes(); }
  size_t large_read_bytes() const { return large_reads_.running_bytes(); }

  size_t waiting() const {
    return clients_.waiting() + forwarded_.waiting() + large_reads_.waiting() + replies_.waiting();
  }
  size_t tickets_in_use() const { return tickets_.size() - free_tickets_.size(); }

  // For prefetching: the ticket that the next request gets, and the state of any ticket.
  size_t next_ticket() const {
    return free_tickets_.empty() ? tickets_.size() : free_tickets_.back();
  }
  void Expect(size_t ticket) const {
    if (ticket < tickets_.size()) PrefetchObject(tickets_[ticket]);
  }

 private:
  struct Ticket {
    Admission::Charge charge;
    node::TimeLimit limit;
    MonotonicTime admitted_at;
  };
  // A large read that the later requests of its connection wait for.
  struct OrderedRead {
    uint64_t order = 0;
    wire::ForwardRequest message = {};  // if it was forwarded; without its request
  };

  Duration patience() const { return node::TimeLimit::Patience(deadline_); }
  void Begin(MonotonicTime now, PendingRequest* begun);
  void ParkForwardedRead(MonotonicTime now, Admission::Envelope read, size_t bytes);
  // `since`: when its wait began, in any queue.
  void ParkLargeRead(MonotonicTime since, node::OversizedRead&& read);
  void BeginLargeReads(MonotonicTime now);
  // Lets the followers of a large read go on. Returns the message to run it in, if it is forwarded.
  wire::ForwardRequest ReleaseFollowers(MonotonicTime now, node::Requester requester);
  void EndLargeRead(const node::Requester& requester);
  void NoteWrite(size_t bytes);

  const Duration deadline_;
  Host& host_;

  Admission clients_;
  ForwardedWrites forwarded_;
  LargeReads large_reads_;
  ReplyMemory replies_;
  std::multimap<node::Requester, OrderedRead> ordered_reads_;  // all wait in large_reads_
  bool allows_large_ = true;
  bool large_reads_changed_ = false;  // since BeginLargeReads
  std::vector<Ticket> tickets_;
  std::vector<uint32_t> free_tickets_;
};

}  // namespace eddy::server

// Sends the keys of one region's queue (node/features/regions/region_queue.h) to that region.
//
//   take a key ── read its record here ─┬────────────────────────────┬─▶ parcel ─▶ reply: arrived,
//                                       └─ it may have left this node:│                or try again
//                                          read the replicas too ─────┘
//
// Every try reads the record anew, as an operation that fences wait for (node/tombstones/fences.h).
// The records that one event-loop iteration has read for one receiver form a parcel. The bytes in
// flight follow the link (node/features/regions/link_window.h). Part of the node, on its thread.
//
// A chunk that a large delete has emptied must not arrive before the delete's note
// (model/types/chunks/deleted_dots.h). So a parcel with chunks waits until their keys' own records
// have been read too, and takes along each that has a note which the region may lack.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/background/parcel.h"
#include "node/features/regions/link_window.h"
#include "node/features/regions/region_queue.h"
#include "node/operation_table.h"
#include "node/services.h"

namespace eddy::node {

class ParcelSender {
 public:
  // `node`, `outbox` and `codec` outlive it.
  ParcelSender(const Services& node, Outbox* outbox, ParcelCodec* codec, ring::RegionId region);

  // The region whose sender has made an id among kTransferIds.
  static ring::RegionId RegionOfId(uint64_t id);

  RegionQueue& queue() { return queue_; }
  const RegionQueue& queue() const { return queue_; }

  // A comparison has found that the region lacks this record.
  void AddMissing(std::string key, uint64_t exchange);
  // For each such record that has ended: its comparison, and whether it has arrived.
  std::vector<std::pair<uint64_t, bool>> TakeEndedMissing() {
    return std::exchange(ended_missing_, {});
  }

  // Begins what is due. Keys wait a moment for more, unless a client waits: `is_urgent`.
  void Advance(OpContext& context, bool is_urgent);
  // Sends the parcels.
  void EndTurn(OpContext& context);
  void Tick(OpContext& context);

  void Complete(OpContext& context, storage::StoreResult&& result);
  void Receive(OpContext& context, PeerIndex from, wire::ReadReply&& reply);
  void Receive(OpContext& context, PeerIndex from, const wire::ParcelReply& reply);
  void PeerDown(OpContext& context, PeerIndex peer);

  std::vector<uint64_t> Carriers() const { return transfers_.Ids(); }
  bool Lives(uint64_t id) const { return transfers_.Find(id) != nullptr; }
  // It has something to do before the next idle tick.
  bool is_busy() const { return is_reachable_ && (waiting() > 0 || queue_.has_urgent()); }

 private:
  // A key on its way.
  struct Transfer {
    RegionQueue::Item item;
    size_t charged = 0;  // of the window
    MonotonicTime began_at;
    std::string record = {};
    // Of the replicas in this region that were asked for the record.
    std::vector<PeerIndex> awaited = {};
    size_t answers_needed = 0;
    MonotonicTime give_up_at = MonotonicTime::max();
    // Not 0: it reads a key's own record for this UnsentParcel, and has no note.
    uint64_t for_parcel = 0;
  };
  struct UnsentParcel {
    PeerIndex to;
    std::vector<uint64_t> transfers;  // by key
    // That must be stored with their chunks.
    std::map<std::string, std::string> own_records = {};
    size_t reads = 0;  // of own records, under way
    bool has_failed = false;
  };
  struct SentParcel {
    PeerIndex to;
    std::vector<uint64_t> transfers;  // one for each record; 0: that was taken along
    size_t bytes = 0;                 // of the window
    bool has_patches = false;
    MonotonicTime sent_at;
    MonotonicTime give_up_at;
  };

  size_t waiting() const { return queue_.size() + missing_.size(); }
  RegionQueue::Item Take();
  void Arrived(const RegionQueue::Item& item);
  void Retry(RegionQueue::Item item);
  void EndMissing(uint64_t exchange, bool has_arrived);

  void ScanDroppedHints(OpContext& context);
  void OnDroppedHints(MonotonicTime now, const storage::StoreResult& page);

  uint64_t NewScanId() const;
  void ReadPages(OpContext& context);
  void OnPages(OpContext& context, const storage::StoreResult& result);
  // Whether one more key may be read, if the bytes in flight are to stay below these.
  bool HasRoom(size_t bytes_max, size_t unsent_max) const;
  void Begin(OpContext& context, RegionQueue::Item item);
  void Read(OpContext& context, RegionQueue::Item item, uint64_t for_parcel);
  // From now on the transfer counts with so many bytes against the window.
  void Charge(Transfer* transfer, size_t bytes);
  void OnRead(OpContext& context, uint64_t id, Transfer* transfer, storage::StoreResult&& result);
  void OnReplicaAnswered(OpContext& context, uint64_t id, Transfer* transfer);
  // Its record is complete.
  void Address(OpContext& context, uint64_t id, Transfer* transfer);
  // Sends the parcel once they have been read.
  void ReadOwnRecords(OpContext& context, UnsentParcel parcel);
  // Requires a transfer with `for_parcel`.
  void EndOwnRecord(uint64_t id, bool has_failed);
  void SendWithOwnRecords(OpContext& context, const UnsentParcel& parcel);
  // `part`: of its transfers.
  void Send(OpContext& context, const UnsentParcel& unsent, std::span<const uint64_t> part);
  RegionQueue::Item End(uint64_t id);
  void Fail(MonotonicTime now, uint64_t id);

  const Services& node_;
  Outbox& outbox_;
  ParcelCodec& codec_;
  const ring::RegionId region_;
  RegionQueue queue_;
  std::deque<RegionQueue::Item> missing_;
  std::vector<std::pair<uint64_t, bool>> ended_missing_;

  bool is_reachable_ = false;  // some member of the region, as of the last tick
  MonotonicTime begin_at_;     // the next keys
  MonotonicTime paused_until_;
  std::optional<uint64_t> scan_;  // the id of the read of pages that is under way
  uint64_t scan_end_ = 0;
  std::optional<uint64_t> hint_scan_;  // like `scan_`, of dropped hints
  OperationTable<Transfer> transfers_;
  std::map<PeerIndex, std::vector<uint64_t>> ready_;  // by receiver
  std::map<uint64_t, UnsentParcel> unsent_;           // by the id of their first transfer
  std::map<uint64_t, SentParcel> parcels_;            // likewise
  size_t sent_ = 0;                                   // transfers in those
  size_t asking_ = 0;                                 // transfers that await replicas

  LinkWindow window_;
  size_t bytes_in_flight_ = 0;
  size_t urgent_bytes_ = 0;   // of those
  size_t unsent_max_;         // follows how long the reads take
  size_t usual_bytes_ = 256;  // of a key and its record
};

}  // namespace eddy::node

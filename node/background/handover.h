// Brings what this node holds and should hold no longer to those who own it now, and lets it go
// (Dynamo, section 4.9): records of partitions that the layout has taken away, and hints for a node
// that has left or does not own their key any more. A record goes only when every owner of its key
// has said, durably, that it holds all of it; so a crash of either side at any moment repeats work
// and loses nothing. Only a former replica does without an absent minority, because the new
// replicas have copied from it already, unless that would leave the record in one zone. The rows
// are in the store; what is here is only where to look.
//
//   at its release ─ scan a page of a partition that is not ours ── ask its owners for it
//        ▲                    ▲                                       │
//        │                    ├── the page is through ◀── remove it ◀─┼ a row that all hold as is
//        │                    │                               ▲       └ each other: ask its owners
//        │                    │                               │         │ one lacks some of it:
//        │                    │                               │         │ send it, wait for durable
//        └── after a pause, ──┘                               └─────────┴ all hold it
//            if all rows failed
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/hash.h"
#include "node/anti_entropy/segment.h"
#include "node/background/errand.h"
#include "node/quorum/served_op.h"

namespace eddy::node {

// One row on its way. Whoever begins it says what follows from its end.
class HandoverRow : public Errand {
 public:
  static constexpr Duration kRowMax = std::chrono::seconds(10);

  struct Setting {
    std::string key;
    std::string record;
    std::vector<PeerIndex> owners;     // at most kWalkMax of each live layout
    std::optional<NodeId> hint_owner;  // it is a hint for this node
    bool held = false;                 // all owners have said that they hold just this
  };

  // `topology`: that named the owners.
  HandoverRow(Setting setting, const Topology& topology);

  Progress Begin(OpContext& context);
  Progress OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply) override;
  Progress OnWriteReply(OpContext& context, PeerIndex from, const wire::WriteReply& reply) override;
  // The row is gone: kDone.
  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnPeerDown(OpContext& context, PeerIndex down) override;
  Progress OnTick(OpContext& context) override;

  // What is being removed must be known to be gone before copies of it may count.
  bool GoesOn() const override { return removing_; }
  void GivenUp(OpContext& context) override { context.budget.Return(bytes_); }
  bool CarriesRecords() const override { return true; }

 protected:
  size_t bytes() const { return bytes_; }
  // The topology is still the one that named the owners.
  bool IsCurrent() const { return epoch_ == topology_.epoch(); }

 private:
  // Set: the row is a hint that its owners have to send to other regions.
  wire::OutboxMark MarkForOwners(const OpContext& context) const;
  Progress Held(OpContext& context, size_t owner);
  Progress Remove(OpContext& context);

  Setting setting_;
  const Topology& topology_;
  const uint64_t epoch_;
  const Digest digest_;
  const size_t bytes_;
  PlaceMask asked_ = 0;    // by place in `owners`
  PlaceMask holding_ = 0;  // likewise
  // The owners have said yes, and the verb is on its way.
  bool removing_ = false;
  MonotonicTime give_up_at_;
};

class Handover final : public Activity {
 public:
  Handover(const Setting& setting, unsigned partition_bits)
      : setting_(setting), partition_bits_(partition_bits) {}

  void Start(OpContext& context) override;

  // The topology has changed, or the process has started: every partition is to be looked at that
  // this node does not own for each number of replicas.
  void Follow(const std::vector<ReplicaCount>& counts);
  // Whether the partition is not ours for some number of replicas.
  bool MayBeForeign(uint32_t partition) const {
    return partition < foreign_.size() && !foreign_[partition].empty();
  }
  // A record of such a partition was written here that is not ours.
  void NoteForeign(uint32_t partition);
  // A record with this key is about to be written here, as to an owner; and was. Both, since a scan
  // between the two does not see it yet.
  WrittenTo NoteWrite(const std::string& key);
  void NoteWritten(WrittenTo to);

  // The verb of the next scan; nullopt: nothing now.
  std::optional<storage::StoreVerb> NextScan(OpContext& context);
  void OnScanned(OpContext& context, storage::StoreResult result);

  // How often something came that is not ours, in one partition.
  uint64_t NotedIn(uint32_t partition) const {
    const auto found = notes_in_.find(partition);
    return found == notes_in_.end() ? 0 : found->second;
  }

  // Partitions that may hold something of that, still to be looked through.
  size_t left() const { return todo_.size() + (reading_ ? 1 : 0); }
  // An earlier topology is removing records, which might be ours again.
  bool removing() const { return rows_ > in_flight_; }
  // Nothing is held any more that others should hold.
  bool done() const { return todo_.empty() && !reading_ && rows_ == 0; }
  // Likewise in one partition. Rows that an earlier topology has left under way may be of any.
  bool IsDone(uint32_t partition) const {
    return !todo_.contains(partition) && reading_ != partition && rows_ <= in_flight_;
  }
  // The node stops, and all errands with it.
  void Stop() { rows_ = in_flight_ = 0; }

 private:
  class OwnRow;
  class Check;  // owners being asked what they hold of a page

  // No more than an owner answers at once.
  static constexpr uint32_t kPageRows = wire::kSegmentRowsMax;
  static constexpr size_t kPageBytes = size_t{1} << 20;
  static constexpr size_t kRowsMax = 256;  // under way
  static constexpr Duration kCheckMax = std::chrono::seconds(5);
  static constexpr Duration kPause = std::chrono::seconds(1);

  struct Row {
    std::string key;
    std::string record;
    Digest digest;
    size_t holders = 0;  // owners that have said that they hold just this
  };

  // The owners that must hold such a record before it goes. Empty if this node is one.
  std::vector<PeerIndex> ReceiversOf(const Peers& peers, uint32_t partition, ReplicaCount n) const;
  // Whether all that is left of the partition needs a member that cannot be reached.
  bool IsHeldUp(const Peers& peers, uint32_t partition) const;
  // Asks the owners of the page that was scanned, if that is to be done.
  void StartCheck(OpContext& context);
  bool StartRow(OpContext& context);
  // An owner's answer. True: that was the last, or there is no use in waiting for more.
  bool OnOwnersPage(OpContext& context, PeerIndex from, const wire::SegmentReply& reply);
  void RowEnded(OpContext& context, bool gone);

  const Setting setting_;
  const unsigned partition_bits_;
  std::vector<ReplicaCount> counts_;
  size_t rows_ = 0;  // under way, of whatever topology
  // By partition: the numbers of replicas for which it is not ours.
  std::vector<std::vector<ReplicaCount>> foreign_;
  std::set<uint32_t> todo_;  // partitions to be looked at
  // Of those, the ones that have only rows left whose receivers were absent: the rows' numbers of
  // replicas. They are not read again meanwhile, and the others go first.
  std::map<uint32_t, std::vector<ReplicaCount>> held_up_;
  // The one that is, until all that was found in it has gone or failed. Whatever comes to it
  // meanwhile puts it down to be looked at again.
  std::optional<uint32_t> reading_;
  bool scanning_ = false;
  bool failed_ = false;                // something of it
  bool progressed_ = false;            // a row of it is gone
  std::vector<ReplicaCount> skipped_;  // of its rows whose receivers are absent
  std::string from_;                   // where its next page begins
  bool at_end_ = false;                // its last page was read
  std::deque<Row> page_;
  bool unchecked_ = false;  // its owners are still to be asked
  Segment segment_;         // what they are asked for
  std::vector<PeerIndex> owners_;
  std::vector<PeerIndex> asked_;  // of them, still to answer
  size_t in_flight_ = 0;
  MonotonicTime not_before_;
  std::map<uint32_t, uint64_t> notes_in_;  // by partition
};

}  // namespace eddy::node

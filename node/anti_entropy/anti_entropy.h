// When this node compares which partition with whom (Dynamo, section 4.7). Each pair of owners
// compares each partition, and each number of replicas that buckets have, once a period; the one
// with the smaller id begins. Where a layout gives a partition to this node, comparing it with
// those who had it is what copies it (section 4.9): from one of them, and then the others find that
// little is missing. What was not found equal is looked at again soon, and ever later while it is
// not; a peer that comes back is waited for a little, and until it has its hints, since those bring
// it most of what it missed without a comparison.
//
// Between two regions only their first owners compare a partition, and less often, because the
// outbox brings each write there. A region that gets a partition copies it across once: its first
// owner does, the others copy from that one, and then all check against every former owner.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "node/anti_entropy/sync_exchange.h"
#include "node/node_report.h"
#include "node/operation.h"
#include "node/routing/topology.h"

namespace eddy::node {

class AntiEntropy {
 public:
  // What two owners have to agree on.
  struct Task {
    uint32_t partition = 0;
    ReplicaCount n;
    PeerIndex peer;
    Topology::Versions versions = {};  // of the partition
    bool begins = false;               // we do
    // Set: the peer is in this other region, and not in a quorum with us.
    std::optional<ring::RegionId> far = {};
    // The peer is the owner in our region that copies the partition from another region.
    bool relays = false;
    // The newest layout gives us the partition, and the peer holds it by an older one: what it has
    // must come here before the older one can go.
    bool source = false;
    // Of those that are due at the same time the least goes first: whom to copy a partition from is
    // another one for each, so that all former owners give their part.
    uint32_t turn = 0;
    std::optional<MonotonicTime> levelled_at;  // since when all that the peer had then is here
    bool was_damaged = false;                  // the peer then, so it may have had more before
    // Of a source: what it holds from then on is all that was not also written here.
    std::optional<MonotonicTime> counts_from;
    uint64_t records = 0;  // that came from the peer, as a source
    uint64_t bytes = 0;
    // When both last said that they hold the same.
    std::optional<MonotonicTime> equal_at;
    uint32_t misses = 0;       // exchanges since then
    bool was_unequal = false;  // the roots, in the last exchange that compared them
    bool under_way = false;
    bool again = false;  // at once when this exchange has ended
    bool asked = false;  // somebody started it, and waits until it is found equal
    MonotonicTime due;

    bool is_filled() const { return !source || (counts_from && levelled_at >= counts_from); }
    bool has_damaged_source() const { return source && was_damaged; }
  };

  // `period` zero: only what has to be copied, and what somebody starts.
  explicit AntiEntropy(Duration period) : period_(period) {}

  // The topology has changed. `counts`: the numbers of replicas that buckets have. A task stays
  // under way only if it copies a partition that the change leaves as it was, and the buckets are
  // the same. The exchanges of all others must be given up.
  void Follow(MonotonicTime now, const Topology& topology, const Peers& peers,
              const std::vector<ReplicaCount>& counts, bool has_same_buckets);
  // The place in tasks() of one that is under way.
  std::optional<size_t> FindUnderWay(uint32_t partition, ReplicaCount n, PeerIndex peer) const;
  // The fenced sources take no more writes that miss this node, so they are compared with again,
  // and that copy counts. This lasts for as long as the newest layout is the same.
  void BeginFill(MonotonicTime now, const std::function<bool(PeerIndex)>& is_fenced);
  // Takes that back for some partitions, until it is called again.
  void ForgetFills(const std::function<bool(uint32_t)>& is_doubted);
  // Of how many exchanges with sources, and how many of them are done.
  size_t fills() const { return fills_; }
  size_t filled() const;

  // This replica has lost something of the partition: every other owner, whoever begins otherwise,
  // is compared with from now on, until all that it had has come.
  void Mend(MonotonicTime now, uint32_t partition);
  void EndMend(uint32_t partition) { mending_.erase(partition); }
  bool IsMending(uint32_t partition) const { return mending_.contains(partition); }
  enum class Mended : uint8_t { kNotYet, kLevel, kNobodyElse };
  // Requires Mend before.
  Mended IsMended(uint32_t partition) const;
  // Whether all has come that the partition's other replicas held at that time. If not, it is
  // compared with them until then, or until the next Follow.
  enum class Copied : uint8_t { kBegun, kNotYet, kAll };
  Copied Copy(MonotonicTime now, uint32_t partition, MonotonicTime since);
  // That region may lack writes of this node, whose notes were dropped: every owner there is
  // compared with from now on, until it has all that was here.
  void CatchUp(MonotonicTime now, ring::RegionId region);
  // Whether the task's next exchange only serves that.
  bool CatchesUp(const Task& task) const {
    return task.far && !task.source && !task.asked && !Mends(task) && !IsMended(task);
  }
  // Requires CatchUp before. True only once.
  bool TakeCaughtUp(ring::RegionId region);
  // Comparing with these regions would only find what the outbox is about to send.
  void PauseFar(ring::RegionMask regions) { paused_ = regions; }
  // Whether this node is the one to copy such keys from another region, and has not yet.
  bool AwaitsFarCopy(uint32_t partition, ReplicaCount n) const;
  // Whether this node is a new replica of such keys, and has not copied them from any source yet.
  bool IsFilling(uint32_t partition, ReplicaCount n) const;
  // What the peer has must come here, whether owners are compared otherwise or not.
  bool IsNeeded(const Task& task) const {
    return !task.is_filled() || task.has_damaged_source() || !IsMended(task);
  }
  // While hints are arriving (node/hinted_handoff/hint_notices.h), this node begins and answers no
  // comparison that may wait. Transfers, the repair of damage and a region's catch-up may not.
  void AwaitHints(bool awaits) { awaits_hints_ = awaits; }
  bool awaits_hints() const { return awaits_hints_; }
  bool MayWait(const Task& task) const {
    return !task.source && !Mends(task) && (!task.far || IsMended(task));
  }
  // So many have come, by this task.
  void Pulled(size_t task, size_t records, size_t bytes);
  // As Node::Filling.
  NodeFilling Filling(const Peers& peers) const;

  // The partitions that this node owns.
  const std::vector<uint32_t>& partitions() const { return partitions_; }

  // The task whose exchange is to begin now: it is under way until Ended.
  std::optional<size_t> Next(OpContext& context);
  void Ended(OpContext& context, const SyncExchange& exchange);
  // A peer has found that we had the same records at that time.
  void FoundEqual(MonotonicTime at, uint32_t partition, ReplicaCount n, PeerIndex peer);
  void PeerUp(MonotonicTime now, PeerIndex peer);
  // From now on this node knows its tree: what has to come goes on at once.
  void TreeBuilt(MonotonicTime now, uint32_t partition);
  // As Node::StartSync and Node::StopSyncs.
  size_t Start(MonotonicTime now, std::optional<uint32_t> partition);
  size_t Stop(MonotonicTime now);
  // Of what Start began since there was none of it: how many comparisons those are, and how many of
  // them have not ended equal.
  size_t asked() const { return asked_; }
  size_t asked_left() const;

  // Of the task that was found equal least lately; nullopt: one never was.
  std::optional<MonotonicTime> EqualSince() const;
  // As Node::SyncStates.
  std::vector<SyncState> States() const;
  bool enabled() const { return period_ > Duration{}; }

  const std::vector<Task>& tasks() const { return tasks_; }
  std::span<const Task> TasksOf(uint32_t partition, ReplicaCount n) const;

 private:
  static constexpr size_t kExchangesMax = 4;
  // The same while this node is being filled: each waits for syncs most of its time.
  static constexpr size_t kFillingExchangesMax = 16;
  // The same for a region that catches up: each waits for round trips most of its time.
  static constexpr size_t kCatchUpExchangesMax = 32;
  static constexpr Duration kSoon = std::chrono::milliseconds(250);
  static constexpr Duration kPause = std::chrono::seconds(1);
  static constexpr int kFarPeriods = 10;

  // Of this partition and n, with the owners that this node shares them with; none if it is no
  // owner.
  static std::vector<Task> TasksOf(const Topology& topology, const Peers& peers, uint32_t partition,
                                   ReplicaCount n);
  Duration PeriodOf(const Task& task) const { return task.far ? kFarPeriods * period_ : period_; }
  // The task's exchange begins now, or again when the one under way has ended.
  void Hasten(size_t index, MonotonicTime now);
  bool AwaitsRelay(const OpContext& context, const Task& task) const;
  // Another exchange sends the partition's records to all its replicas in that region.
  bool AwaitsCatchUp(const Task& task) const;

  // Where a task that is not under way waits.
  using Place = std::tuple<MonotonicTime, uint32_t, size_t>;  // due, turn, and which
  Place PlaceOf(size_t index) const { return {tasks_[index].due, tasks_[index].turn, index}; }
  void Postpone(size_t index, MonotonicTime due);
  // Somebody brings us what we lack of the task's partition: whoever else had it too is asked later
  // for what is missing then.
  bool IsBeingFilled(const Task& task) const;
  bool AwaitsFence(const Task& task, MonotonicTime now) const;
  bool AwaitsOwnHints(const OpContext& context, PeerIndex peer);
  // Lets the rest of a partition whose copy has begun go before others, so that it can switch.
  void FinishFirst(uint32_t partition);
  size_t FillingExchangesMax() const;
  // Adds the sources among these tasks that are no sources any more to `finished_`.
  void NoteFinishedFills(std::span<const Task> before);
  bool Mends(const Task& task) const { return !task.far && IsMending(task.partition); }
  bool IsMended(const Task& task) const {
    std::optional<MonotonicTime> from;
    if (task.far) from = catching_up_[task.far->value];
    if (Mends(task)) from = std::max(from, std::optional(mending_.at(task.partition)));
    if (const auto found = copying_.find(task.partition); found != copying_.end() && !task.far) {
      from = std::max(from.value_or(found->second), found->second);
    }
    return !from || (task.levelled_at && *task.levelled_at >= *from);
  }

  const Duration period_;
  std::vector<uint32_t> partitions_;
  std::vector<Task> tasks_;  // by partition, n and peer
  std::set<Place> queue_;    // of those that we begin, not under way
  size_t under_way_ = 0;
  size_t asked_ = 0;
  size_t fills_ = 0;
  bool awaits_hints_ = false;
  std::map<PeerIndex, MonotonicTime> hinted_since_;  // since when comparisons wait for our hints
  MonotonicTime fills_resume_at_;
  uint64_t target_ = 0;  // the newest version
  // What this fill has copied of the partitions that have switched since.
  std::map<PeerIndex, FillSource> finished_;
  size_t finished_partitions_ = 0;
  std::map<uint32_t, MonotonicTime> mending_;  // by partition: since when
  std::map<uint32_t, MonotonicTime> copying_;  // likewise
  std::optional<MonotonicTime> filling_since_;
  std::array<std::optional<MonotonicTime>, ring::kRegionsMax> catching_up_;  // since when
  ring::RegionMask paused_ = 0;
};

}  // namespace eddy::node

// What a node does in the background is made of errands: each is one thing under way, waits for
// results and replies, and ends. They lie in one table, which knows nothing of their kinds, so a
// new kind of background work is a class of errands and the Activity that begins them.
//
//   Activity::Start ─▶ Errands::Begin ─▶ handlers, as results and replies come ─▶ Ended
//                                                └─ the topology has changed ───▶ GivenUp
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "node/operation.h"
#include "node/operation_table.h"
#include "node/routing/bucket.h"
#include "node/routing/topology.h"
#include "storage/store.h"

namespace eddy::node {

enum class Progress : uint8_t { kUnderWay, kDone, kFailed };

class Errand {
 public:
  virtual ~Errand() = default;

  // Its verbs and messages have this id, by which their results and replies find it.
  uint64_t id() const { return id_; }

  // Handlers. What it does not wait for leaves it as it is.
  virtual Progress OnStore(OpContext&, storage::StoreResult) { return Progress::kUnderWay; }
  virtual Progress OnReadReply(OpContext&, PeerIndex, wire::ReadReply) {
    return Progress::kUnderWay;
  }
  virtual Progress OnWriteReply(OpContext&, PeerIndex, const wire::WriteReply&) {
    return Progress::kUnderWay;
  }
  virtual Progress OnTreeReply(OpContext&, PeerIndex, const wire::TreeReply&) {
    return Progress::kUnderWay;
  }
  virtual Progress OnSegmentReply(OpContext&, PeerIndex, wire::SegmentReply) {
    return Progress::kUnderWay;
  }
  virtual Progress OnSweepReply(OpContext&, PeerIndex, const wire::SweepReply&) {
    return Progress::kUnderWay;
  }
  virtual Progress OnCountReply(OpContext&, PeerIndex, const wire::CountReply&) {
    return Progress::kUnderWay;
  }
  virtual Progress OnPeerDown(OpContext&, PeerIndex) { return Progress::kUnderWay; }
  virtual Progress OnTick(OpContext&) { return Progress::kUnderWay; }

  // A handler has said so, and nobody finds it any more.
  virtual void Ended(OpContext&, bool /*done*/) {}
  // Whether it goes on when the topology has changed. Where not, it is given up.
  virtual bool GoesOn() const { return false; }
  virtual void GivenUp(OpContext&) {}
  // Whether it brings records to others: fences wait for those (node/tombstones/fences.h).
  virtual bool CarriesRecords() const { return false; }

 private:
  friend class Errands;
  uint64_t id_ = 0;
};

class Errands {
 public:
  // As an OperationTable has them.
  Errands(size_t errands_max, uint32_t first_generation, uint32_t base)
      : table_(errands_max, first_generation, base) {}

  bool full() const { return table_.full(); }
  size_t size() const { return table_.size(); }
  // Of the one that is begun next.
  uint64_t NextId() const { return table_.NextId(); }

  // Requires that it is not full. Stays where it is until it has ended.
  template <class Kind, class... Args>
  Kind& Begin(Args&&... args) {
    auto errand = std::make_unique<Kind>(std::forward<Args>(args)...);
    Kind& begun = *errand;
    begun.id_ = table_.NextId();
    table_.Insert(std::move(errand));
    return begun;
  }
  // An errand that has one verb executed and passes its result on. The verb's id is set here.
  using Then = std::move_only_function<void(OpContext&, storage::StoreResult)>;
  enum class Lasts : uint8_t { kForThisTopology, kForAny };
  void Ask(OpContext& context, storage::StoreVerb verb, Then then,
           Lasts lasts = Lasts::kForThisTopology);

  // Null: it has ended, or been given up.
  Errand* Find(uint64_t id);
  // After any handler, with what it gave.
  void Settle(OpContext& context, const Errand& errand, Progress progress);

  // Runs `handle` on each that there is now, and settles it.
  template <class Handle>
  void ForEach(OpContext& context, Handle handle) {
    for (const uint64_t id : table_.Ids()) {
      // It may have ended with another one.
      if (Errand* errand = Find(id)) Settle(context, *errand, handle(*errand));
    }
  }
  void TopologyChanged(OpContext& context);
  void Clear();
  std::vector<uint64_t> Carriers();

 private:
  OperationTable<std::unique_ptr<Errand>> table_;
};

// One kind of background work.
class Activity {
 public:
  // What all of them share, and outlives them.
  struct Setting {
    const Topology& topology;
    const BucketTable& buckets;
    Errands& errands;
  };

  virtual ~Activity() = default;
  // Begins whatever can begin now.
  virtual void Start(OpContext& context) = 0;
};

}  // namespace eddy::node

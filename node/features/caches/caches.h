// Keeps each bucket with `bytes_max` within that size.
//
//   a client's write ─▶ takes credit, or waits (write_credit.h)
//   credit is used ───▶ count the bucket ─┬▶ there is room: the credit returns
//                                         └▶ too large: order replicas to evict (evictor.h)
//
// A node also counts a cache when its limit changes and when its own replica has grown, so a cache
// that nobody writes to costs nothing. Part of the node, on its thread.
//
// The limit must hold at any write rate without a leader. The members together may admit writes of
// 5% of the limit. That credit returns only while the bucket is below 102% of its limit, so the
// bucket holds at most 107%. The margin up to 110% allows for replicas that lag. A batch of scripts
// takes credit for its own size and a number of reserved bytes, and the leader stops it when it has
// added that much. A fixed share of the limit for each node needs no messages. But keys with one
// hash tag could then fill only one share, and would be evicted from a cache that is nearly empty.
//
// The node that counts tells one replica of each partition how many bytes to keep. Two requests for
// the same excess therefore evict it once. The count of a partition is that of the replica that
// gets the request, so a stale replica can only make itself evict, and its deletes repair it.
//
// A bucket can exceed that bound in these cases:
//   - Each node may have one write under way that is larger than its share of the credit.
//   - In a bucket that evicts, a single script is expected to add one key of average size, and
//     more is noticed only when it has run.
//   - Writes from other regions do not wait, so the backlog after a cut can overfill the bucket.
//   - After all replicas of a partition have started, or when a bucket with keys gets its first
//     limit, those keys count only once the nodes have read them in the background. A first limit
//     on a Redis database needs no such reading.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/features/caches/evictor.h"
#include "node/features/caches/key_uses.h"
#include "node/features/caches/use_reports.h"
#include "node/features/caches/write_credit.h"
#include "node/features/listing/key_count.h"
#include "node/node_options.h"

namespace eddy::node {

class DatabaseLogs;

class Caches {
 public:
  Caches(const Activity::Setting& setting, const NodeOptions& options);

  // Borrows them. Required before Begin.
  void SetLogs(DatabaseLogs* logs) { logs_ = logs; }
  // Before Begin and after BeginStop, writes do not wait and nothing is evicted.
  void Begin() { is_running_ = true; }
  void BeginStop();
  void FollowBuckets();
  // While the disk is full, each cache keeps the size that it had then, so that it pays for its own
  // writes. `shrink`: the disk takes no writes at all, and caches shrink until it does.
  void NoRoom(bool no_room, bool shrink);

  // Whether a request of this node's client may begin now. Otherwise it is taken, and either
  // answered with an error or returned by TakeAdmitted.
  [[nodiscard]] bool Admit(OpContext& context, const Origin& origin, wire::ClientRequest* request);
  bool has_limits() const { return has_limits_; }
  bool has_admitted() const { return !admitted_.empty(); }
  std::vector<WriteCredit::Write> TakeAdmitted() { return std::exchange(admitted_, {}); }
  size_t waiting() const { return waiting_ + admitted_.size(); }
  // While this is true, EndTurn must see the effects before they are taken.
  bool is_busy() const { return !charges_.empty() || evictor_.is_busy(); }
  void EndTurn(OpContext& context);
  Now last_event() const { return last_event_; }

  void NoteUse(OpContext& context, const wire::ClientRequest& request, ring::Token token,
               const Placement& placement, const BucketProperties& bucket);
  void Receive(OpContext& context, wire::CacheNotice notice);
  void Tick(OpContext& context);

  Evictor& evictor() { return evictor_; }
  const Evictor& evictor() const { return evictor_; }

 private:
  // A cache that is over its limit shrinks to the first of these. Writers go on up to the second.
  static constexpr uint64_t kTargetPercent = 97;
  static constexpr uint64_t kWaitAbovePercent = 102;
  // Between two counts: while writers wait for eviction, and when nobody waits.
  static constexpr Duration kRecountAfter = std::chrono::milliseconds(2);
  static constexpr Duration kCountEvery = std::chrono::milliseconds(100);
  static constexpr Duration kGrowthEvery = std::chrono::seconds(1);
  static constexpr size_t kCountsMax = 32;  // under way, that nobody waits for
  static constexpr Duration kShrinkEvery = std::chrono::seconds(2);
  static constexpr uint64_t kShrinkPercent = 5;
  // By so much a cache may still grow on a full disk, so that a few writes evict nothing.
  static constexpr uint64_t kFullDiskGrowthBytes = uint64_t{1} << 20;

  struct Bucket {
    std::string name;
    uint64_t bytes_max = 0;  // 0: its limit was lifted
    EvictionPolicy policy = EvictionPolicy::kNoEviction;
    std::optional<uint64_t> full_disk_bytes_max = {};
    bool must_shrink = false;
    WriteCredit credit = {};
    std::optional<storage::KeyTotals> counted = {};
    bool may_be_over = false;  // for another reason than this node's writes
    bool is_counting = false;
    MonotonicTime counted_at = {};

    uint64_t limit() const { return std::min(bytes_max, full_disk_bytes_max.value_or(bytes_max)); }
  };
  struct Charge {
    Bucket* bucket = nullptr;
    uint64_t bytes = 0;
  };

  uint64_t members() const { return setting_.topology.others().size() + 1; }
  void SetCredit(Bucket* bucket) const;
  void NoteCharge(Bucket* bucket, const Origin& origin, uint64_t bytes);
  void Suspect(Bucket* bucket);
  void LetBegin(OpContext& context, WriteCredit::Write write);
  // nullopt: the bucket needs no count.
  std::optional<MonotonicTime> CountDueAt(const Bucket& bucket) const;
  void CountIfDue(OpContext& context, Bucket* bucket);
  void BeginCount(OpContext& context, Bucket* bucket);
  void OnCounted(OpContext& context, Bucket* bucket, const CountedBucket& counted);
  // False: the bucket has nothing to evict.
  bool OrderEvictions(OpContext& context, const Bucket& bucket, const CountedBucket& counted,
                      uint64_t excess_bytes);
  void Release(OpContext& context, Bucket* bucket, WriteCredit::Room room);
  void AskForGrowth(OpContext& context);

  const Activity::Setting setting_;
  const Duration patience_;  // a write without a timeout fails when none has begun for so long
  const uint64_t credit_percent_;
  DatabaseLogs* logs_ = nullptr;
  KeyUses uses_;
  UseReports reports_;
  Evictor evictor_;

  bool is_running_ = false;
  bool has_limits_ = false;
  Now last_event_;
  std::map<std::string, Bucket, std::less<>> buckets_;
  std::set<std::string> watched_;                 // those that Tick has to look at
  std::unordered_map<uint64_t, Charge> charges_;  // lookup only, by ticket
  std::vector<WriteCredit::Write> admitted_;
  size_t waiting_ = 0;
  size_t counts_ = 0;  // under way

  MonotonicTime growth_at_;
  bool no_room_ = false;
  bool shrinks_ = false;
  MonotonicTime shrink_at_;
};

}  // namespace eddy::node

// Buckets: the properties that Dynamo tunes per application (paper, sections 4.5 and 6): N, R, W,
// how conflicts show, how long values live and how durable an acknowledgement is. A bucket without
// properties of its own has the defaults.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "base/status.h"
#include "base/text/short_less.h"
#include "node/routing/bucket_regions.h"
#include "node/routing/eviction_policy.h"
#include "node/routing/replica_count.h"
#include "node/routing/restore_locks.h"
#include "node/routing/staleness_target.h"
#include "ring/bucket_loss.h"
#include "ring/leader_settings.h"
#include "storage/features/transaction_buckets.h"
#include "storage/store.h"
#include "wire/client_message.h"
#include "wire/releases.h"

namespace eddy::node {

enum class Conflict : uint8_t {
  kSiblings,    // concurrent writes all show, and the client resolves them
  kLastWriter,  // the latest of the concurrent writes shows (`lww`)
};

enum class Consistency : uint8_t {
  kEventual,      // always writable; concurrent writes merge
  kLinearizable,  // the changes of a key have one order, and need a majority of its owners
};

// Which side of a cut runs the commands of a bucket with a home (node/features/regions/homes.h).
enum class Failover : uint8_t {
  kAny,   // each side, in the first of its regions
  kVote,  // only the side that has a majority of the regions
};

// Buckets already have the new name, and layouts may still have the old one. As layouts store them.
struct RegionRename {
  std::string from;
  std::string to;
};

struct BucketProperties {
  // Settled when the bucket is made: the two keep records in different ways.
  Consistency consistency = Consistency::kEventual;
  // Of a linearizable Redis database: one replicated log orders all its keys (node/features/log/).
  bool log = false;
  // Of the bucket "redis": the colocated databases have a log unless they say otherwise.
  bool log_databases = false;
  // Of kBuiltInParent: the tables that name no bucket have its n and regions.
  bool holds_tables = false;
  // With `log`: the records hold all that it acknowledges. Without: its row stays in place.
  bool gives_up_log = false;
  uint8_t n = 3;
  // In the layouts before the one that n counts from (BucketTable::replicas_since); n where not
  // given.
  std::optional<uint8_t> n_before = {};
  std::optional<uint8_t> r;  // a majority of n where not given
  std::optional<uint8_t> w;  // likewise
  uint8_t pr = 0;
  uint8_t pw = 0;
  // Whether stand-ins count towards r and w while owners cannot be reached (Dynamo, section 4.6).
  bool sloppy = true;
  Conflict conflict = Conflict::kSiblings;
  std::chrono::milliseconds ttl{0};               // zero: for ever
  std::optional<storage::Durability> durability;  // the node's where not given
  // For how long what was deleted is seen dead at the least before it is forgotten, where that is
  // longer than with the node's other buckets.
  std::chrono::minutes reap_age{0};
  // How many siblings a key may have: at that number a write that replaces none is refused.
  uint32_t siblings_max = 100;
  // It takes nothing but deletes, as before it is dropped. Redis databases do not inherit this.
  bool closed = false;
  // Reads ask fewer than r where that meets it (node/routing/read_choice.h).
  std::optional<StalenessTarget> staleness = {};
  // Its size limit (node/features/caches/caches.h); 0: it has none.
  uint64_t bytes_max = 0;
  std::optional<EvictionPolicy> eviction = {};  // see eviction_policy
  RegionShares regions = {};
  std::optional<RegionShares> regions_before = {};  // like n_before
  // The region that runs all its commands, as people name it; empty: the default of the bucket
  // (BucketTable::HasHome).
  std::string home = {};
  std::optional<std::string> former_home = {};  // as RegionShare::former_name
  Failover failover = Failover::kAny;
  // A write is acknowledged when so many regions have it.
  uint8_t w_regions = 1;
  // With 2, a write fails unless two zones have it. With 1, a zone that is cut off stays writable.
  uint8_t w_zones = 1;
  // Replicas keep what its rows held before each change (storage/features/undo/undo_log.h).
  bool point_in_time = false;
  // Whether writes may have metadata (model/record/metadata.h), and reads show it. Where it is not
  // given they may, but siblings that differ only in their metadata are one value.
  std::optional<bool> metadata = {};
  // By name, whether each index is ordered (server/api/rows/index_writer.h).
  std::map<std::string, bool, std::less<>> indexes = {};
  uint64_t spread = 0;  // as in ReplicaCount; the table sets it

  // As `home`: each region runs the commands of its own clients.
  static constexpr std::string_view kNoHome = "none";

  EvictionPolicy eviction_policy() const {
    return eviction.value_or(bytes_max > 0 ? EvictionPolicy::kAllKeysLru
                                           : EvictionPolicy::kNoEviction);
  }
  bool KeepsMetadata(uint32_t common_format) const {
    return metadata.value_or(common_format >= wire::kFormatOfRows);
  }
  // Whether it evicts keys.
  bool is_cache() const { return bytes_max > 0 && eviction != EvictionPolicy::kNoEviction; }
  bool one_order() const { return consistency == Consistency::kLinearizable; }
  // Whether each key is a Paxos register (storage/features/voted/voted.h).
  bool votes_on_keys() const { return one_order() && !log; }
  bool keeps_log() const { return log && !gives_up_log; }
  ReplicaCount replicas() const { return {n_before.value_or(n), n, spread}; }
  // Whether `home` names this region of a layout.
  bool IsHome(std::string_view region) const;
  // The replicas that form a quorum in this region: all of them if the bucket is linearizable.
  uint8_t QuorumSizeIn(std::string_view region) const;
};

// Whether a command must not drop a sibling. Redis's commands never fail for that reason.
inline bool KeepsSiblings(std::string_view name, const BucketProperties& bucket) {
  return bucket.conflict == Conflict::kSiblings && name != "redis" && !name.starts_with("redis:");
}

// From so many siblings on, a key is worth a word to whoever writes it.
inline constexpr uint32_t kSiblingsMany = 25;

// What one request needs, settled.
struct Quorum {
  uint8_t n = 0;
  uint8_t r = 0;
  uint8_t w = 0;
  uint8_t pr = 0;
  uint8_t pw = 0;
  bool sloppy = true;
};

// A linearizable bucket needs a majority for everything, and takes no other figure from a request.
// kInvalidArgument for a combination that can never be met, such as r > n, and for any n but the
// bucket's own: it says where a key lives, and no request can. The text names the two figures. A
// cluster of fewer than n members has fewer replicas, and majorities are of those it
// has; a figure that was asked for in so many words is not lowered.
[[nodiscard]] Result<Quorum> ResolveQuorum(const BucketProperties& properties,
                                           const wire::QuorumOptions& request, size_t members);
// Likewise in a layout in which the bucket has n_before replicas: figures that were asked for, and
// are greater than that, mean all of them.
[[nodiscard]] Result<Quorum> ResolveQuorumBefore(const BucketProperties& properties,
                                                 const wire::QuorumOptions& request,
                                                 size_t members);

// Constant after construction.
class BucketTable {
 public:
  static constexpr size_t kBucketsMax = 1024;

  // RESP's keys live here; a cache's users expect the last writer to win.
  static constexpr std::string_view kRedisBucket = "redis";
  // Their databases 1 to 15 are buckets of their own, "redis:1" and so on, with the properties of
  // that one where they have none.
  static constexpr uint32_t kRedisDatabases = 16;
  // Database 0 of the standalone port is the bucket "redis:0", and has this number inside Eddy.
  static constexpr uint32_t kStandaloneDatabase = kRedisDatabases;
  static std::string RedisBucket(uint32_t database) {
    if (database == kStandaloneDatabase) return std::string(kRedisBucket) + ":0";
    return std::string(kRedisBucket) + (database == 0 ? "" : ":" + std::to_string(database));
  }

  // Eddy's own: what becomes of transactions
  // (node/features/commands/transactions/transaction_op.h).
  static constexpr std::string_view kTransactionsBucket = storage::kTransactionsBucket;
  // What the name of a record ends with if the transaction is in this bucket.
  std::string TransactionSuffix(std::string_view bucket) const;
  static bool IsOfClients(std::string_view bucket) {
    return !storage::HoldsTransactions(bucket) && !IsOrderedBucket(bucket);
  }
  // kDenied for a bucket of Eddy's own.
  [[nodiscard]] static Status IsForClients(std::string_view bucket);

  BucketTable();

  // kInvalidArgument for impossible properties, kTooLarge beyond kBucketsMax.
  [[nodiscard]] Status Set(const std::string& bucket, const BucketProperties& properties);
  // kInvalidArgument for properties that only a bucket with a name can have.
  [[nodiscard]] static Status MayBeDefault(const BucketProperties& properties);
  // kInvalidArgument if the properties contradict each other.
  [[nodiscard]] static Status Check(const BucketProperties& properties);
  // Settles `log` and `consistency` after these properties were given to a bucket. A database
  // loses the log that it has by default if one of them is meant for another kind of bucket.
  [[nodiscard]] static Status ResolveLog(std::string_view bucket,
                                         const std::set<std::string, std::less<>>& given,
                                         BucketProperties* properties);
  void SetDefault(const BucketProperties& properties);
  // Whether some live layout has regions. Linearizable buckets then get hash trees of their own,
  // because only one region stores them by default.
  void UseRegions(bool has_regions);
  bool uses_regions() const { return uses_regions_; }
  // Whether one region runs all commands of the bucket. Colocated Redis databases do by default.
  static bool HasHome(std::string_view bucket, const BucketProperties& properties);
  const BucketProperties& Find(std::string_view bucket) const;
  // Whether any bucket has an index.
  bool has_indexes() const { return has_indexes_; }
  const BucketProperties& defaults() const { return default_; }
  const std::map<std::string, BucketProperties, ShortLess>& named() const { return named_; }
  // The numbers of replicas count from the layout `since` on. Before it these buckets had others;
  // by the empty name, all that had no properties of their own. Some of them had other `regions`
  // too.
  void SetBefore(uint64_t since, const std::map<std::string, uint8_t>& before,
                 const std::map<std::string, RegionShares>& regions_before = {});
  uint64_t replicas_since() const { return replicas_since_; }
  // After a cancelled change, n_before counts only from this layout on.
  void SetReplicasFrom(uint64_t layout) { replicas_from_ = layout; }
  uint64_t replicas_from() const { return replicas_from_; }
  bool CountsBefore(uint64_t layout) const {
    return layout >= replicas_from_ && layout < replicas_since_;
  }
  // Call it after the buckets are set.
  void SetRename(const RegionRename& rename);
  const std::optional<RegionRename>& rename() const { return rename_; }
  // As in server/insight/settings/lost_buckets.h.
  void SetLost(ring::BucketLosses lost) { lost_ = std::move(lost); }
  // Null if the bucket has lost nothing.
  const ring::BucketLoss* LossOf(std::string_view bucket) const;
  size_t CountLost() const;

  void SetRestoreLocks(RestoreLocks locks) { restore_locks_ = std::move(locks); }
  const RestoreLocks& restore_locks() const { return restore_locks_; }
  void SetLeaders(ring::LeaderSettings leaders) { leaders_ = std::move(leaders); }
  const ring::LeaderSettings& leaders() const { return leaders_; }
  // The ids of the tables and indexes that exist, each with its table's newest id, and the least id
  // that none has had (base/ordered_bucket.h).
  void SetTables(std::map<uint64_t, uint64_t> newest_ids, uint64_t next_id);
  struct ItemBucket {
    std::string table;
    bool point_in_time;  // the table's own
    bool has_stream = false;
  };
  // Of all tables, by the bucket's name.
  const std::map<std::string, ItemBucket, std::less<>>& item_buckets() const {
    return item_buckets_;
  }
  void AddItemBucket(const std::string& bucket, ItemBucket items) {
    item_buckets_[bucket] = std::move(items);
  }
  // Whether the bucket has `point_in_time`. A table has it by itself, or from its parent.
  bool KeepsHistory(std::string_view bucket) const;
  std::chrono::hours undo_hours() const { return undo_hours_; }
  void SetUndoHours(std::chrono::hours hours) { undo_hours_ = hours; }
  // Whether a table exists that names no bucket.
  bool uses_built_in_parent() const { return uses_built_in_parent_; }
  void UseBuiltInParent() { uses_built_in_parent_ = true; }
  const DroppedTables& dropped_tables() const { return dropped_tables_; }
  // Whether this node can serve a request for a table's bucket. A write says which ids its sender
  // knew. The reason of an error is kTableChanged, and its code is kUnavailable if this node is the
  // one that is behind.
  [[nodiscard]] Status CheckTable(std::string_view bucket, uint64_t known_id = UINT64_MAX) const;
  // Tells tables apart in which some bucket has another number of replicas or consistency.
  Digest ReplicasDigest() const;
  // Which Merkle tree counts the rows of each bucket in this table, as a function with a copy of
  // it. Null if `next` says the same of every bucket.
  std::function<uint64_t(std::string_view)> TreeNamesReplacedBy(const BucketTable& next) const;
  // The buckets whose keys the stores count, ascending: Redis's databases and those below.
  std::vector<std::string> Counted() const;
  // Those with a size limit.
  std::vector<std::string> Limited() const;
  // The numbers of replicas that buckets have, each once, ascending.
  std::vector<ReplicaCount> ReplicaCounts() const;
  // By their ids.
  std::map<uint64_t, Spread> Spreads() const;

 private:
  static Spread SpreadOf(const BucketProperties& properties);
  void SetSpread(BucketProperties* properties) const;
  void GiveDatabasesLogs(BucketProperties properties);
  // Derives the rest from the properties of a bucket; the empty name stands for the defaults.
  void Complete(std::string_view name, BucketProperties* properties);

  bool uses_regions_ = false;
  bool has_indexes_ = false;
  BucketProperties default_;
  BucketProperties database_;  // what the other Redis databases inherit from kRedisBucket
  std::map<std::string, BucketProperties, ShortLess> named_;
  // By suffix, one for each linearizable bucket, with its replicas.
  std::map<std::string, BucketProperties, std::less<>> transactions_of_;
  BucketProperties transactions_{.consistency = Consistency::kLinearizable};
  std::map<std::string, BucketProperties, std::less<>> tables_of_;  // by parent
  std::map<uint64_t, uint64_t> newest_table_ids_;
  std::map<std::string, ItemBucket, std::less<>> item_buckets_;
  std::chrono::hours undo_hours_ = storage::kUndoHoursDefault;
  bool uses_built_in_parent_ = false;
  DroppedTables dropped_tables_;
  uint64_t replicas_since_ = 0;
  uint64_t replicas_from_ = 0;
  std::optional<RegionRename> rename_;
  ring::BucketLosses lost_;
  ring::LeaderSettings leaders_;
  RestoreLocks restore_locks_;
};

}  // namespace eddy::node

// What a seed says a world is: its cluster, its network, its disks, its clients and the faults they
// will meet. Everything that is drawn once is drawn here; each run turns on a random subset of the
// faults (swarm testing), since some bugs show only where most faults are absent. A plain value.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/node.h"
#include "node/routing/bucket.h"
#include "storage/scan_cursor.h"

namespace eddy::sim {

enum class Fault : uint8_t {
  kPowerLoss,  // a machine stops at once: what no sync covered is gone, but for a drawn part of it
  kKill,       // a process stops at once: the operating system keeps what was logged
  kCleanStop,  // a process stops in order, and comes back
  kPause,      // a process stands still and goes on as if nothing had happened
  kWipe,       // a machine stops, and comes back with an empty disk, in its own place
  kSplit,      // two groups of nodes that do not hear each other
  kOneWay,     // one node's messages to another do not arrive
  kClog,       // a link that has become slow
  kReset,      // a connection breaks
  kSlowDisk,   // syncs and reads that take long
  kIoError,    // a read, a write or a sync of the store fails
  kClockJump,  // a node's wall clock jumps
  kLostReplies,  // a client's connection breaks before the reply
  kStorm,        // datagrams are lost, repeated and late
  kLeave,        // a member is told to leave; its machine comes back as another one
  kReplace,      // a node that waits to be let in is told to take over from a member
  kDiskFull,     // a store refuses what needs room
  kRot,          // a bit of a stored record flips, on a machine that runs or does not
  kZone,         // the nodes of one zone, or region, and all others do not hear each other
  kRolling,      // one process after the other stops in order and comes back
  kDrift,        // all of a node's clocks run faster or slower
  kSlowNode,     // all that a node sends and is sent takes long
  kRollback,     // a machine starts from a snapshot that was taken some seconds before
};
inline constexpr size_t kFaults = 23;
inline constexpr std::array<std::string_view, kFaults> kFaultNames = {
    "power-loss", "kill",    "clean-stop", "pause",    "wipe",       "split",           "one-way",
    "clog",       "reset",   "slow-disk",  "io-error", "clock-jump", "lost-replies",    "storm",
    "leave",      "replace", "disk-full",  "rot",      "zone",       "rolling-restart", "drift",
    "slow-node",  "rollback"};

struct Span {
  Duration least{};
  Duration most{};
};

struct NetworkPlan {
  Span delay;
  // How long a connection stays while its packets do not get through; and until it is tried again.
  Span stall_before_reset;
  Span reconnect;
  uint32_t datagrams_lost_per_10000 = 0;
};

struct DiskPlan {
  Span sync;
  Span turn;                   // from a verb to the turn of the store that executes it
  Span commit;                 // from a turn to its write to the engine
  uint32_t miss_per_1000 = 0;  // reads that must be fetched first
  uint32_t page_rows_max =
      0;  // of scans, which may always give less than they were asked for; 0: no bound
  Span fetch;
  bool cold_starts = false;  // a process finds nothing in memory of what lies on the disk
};

// The one that `moves`.
inline constexpr std::string_view kMovingBucket = "moving";

struct BucketPlan {
  std::string name;
  node::BucketProperties properties;
  bool moves = false;  // it gets other numbers of replicas (tests/simulator/replica_changes.h)
};

struct WorkloadPlan {
  uint32_t clients = 8;
  uint32_t operations_per_second = 100;
  uint32_t keys_per_bucket = 8;
  uint32_t hot_percent = 0;  // of all operations, on one key
  // Weights of what a client does next.
  struct Mix {
    uint32_t get = 30;
    uint32_t get_then_put = 30;
    uint32_t get_then_delete = 8;
    uint32_t put_seen = 10;     // with a context kept from earlier
    uint32_t put_blind = 12;    // with none
    uint32_t delete_blind = 4;  // likewise
    uint32_t bad = 2;           // a request that must be refused
  };
  Mix mix;
  uint32_t expiring_percent = 0;    // of puts
  uint32_t own_quorum_percent = 0;  // of requests, that choose n, r or w themselves
  uint32_t large_percent = 0;       // of values
  uint32_t attempts_max = 3;
  uint32_t impatient_percent = 0;  // of attempts, given up before their deadline and tried again
  Span deadline;
};

struct FaultPlan {
  // The mean time between two of a kind; none: this run does without.
  std::array<std::optional<Duration>, kFaults> every;
  Span lasts;
  uint32_t wipes_max = 1;
};

// When all is well again, one node stays slow for a while, and clients must not feel it
// (tests/simulator/cluster_end.cc).
enum class Limp : uint8_t { kNone, kNetwork, kDisk };

// Redis clients (tests/simulator/redis/redis_workload.h).
struct RedisPlan {
  static constexpr uint32_t kLinearizableDatabase = 2;
  static constexpr uint32_t kFlushedDatabase = 4;
  static constexpr uint64_t kCacheBytes = 1'600;

  uint32_t database = 0;  // 0 is spread over the ring, 1 has one slot
  Duration burst_every{};
  uint32_t burst_max = 1;              // operations that begin at the same moment
  std::optional<uint32_t> cache = {};  // another database, which has a size limit
  node::EvictionPolicy eviction = node::EvictionPolicy::kAllKeysLru;

  bool has_log = false;  // the linearizable database, and a colocated cache

  bool linearizable() const { return database == kLinearizableDatabase; }
};

// With many kinds of faults every anomaly has an excuse. So a focused run has Redis clients and one
// kind of fault, of which the next begins only when the cluster is healthy again. Its focus is the
// name of that kind, or one of these.
inline constexpr std::string_view kFocusNone = "none";
inline constexpr std::string_view kFocusOverload = "overload";  // nodes take few operations at once
inline constexpr std::string_view kFocusWrongClock = "wrong-clock";  // one is two hours off
inline constexpr std::string_view kFocusFreeze = "freeze";  // pauses that outlast failure detection
inline constexpr std::string_view kFocusAny = "any";        // only in PlanOptions: it is drawn
// All that a run can have; those that matter most are there several times.
inline constexpr auto kFocuses = std::to_array<std::string_view>(
    {kFocusNone,     kFocusNone,   kFocusNone,        kFocusOverload,
     kFocusOverload, "disk-full",  "disk-full",       "disk-full",
     "clean-stop",   "clean-stop", "rolling-restart", "rolling-restart",
     "leave",        "slow-node",  "slow-disk",       "power-loss",
     "kill",         "pause",      "split",           "one-way",
     "clog",         "reset",      "io-error",        kFocusWrongClock,
     kFocusFreeze});

// A cluster of several regions (tests/simulator/regions/region_plan.h).
struct RegionPlan {
  // All but kMoveBucket happen to the last region that holds data.
  enum class Change : uint8_t { kNone, kAdd, kDrain, kLose, kMoveBucket };

  Change change = Change::kNone;
  Duration one_way{};
  uint32_t count = 2;  // of regions that hold data; the arbiter's has this number
  bool has_arbiter = false;
  bool nodes_fail = false;          // and not only the links between regions
  std::vector<uint32_t> region_of;  // by node
  // The node that a split leaves with one neighbour restarts as the split begins.
  bool restarts_behind_cut = false;

  // The rest is never set in a world with tables.
  bool has_queues = false;  // tests/simulator/checkers/home_judge.h
  bool is_calm = false;     // there are no faults at all
  // The only fault: a node fails while its writes reach other regions sooner than its neighbours.
  bool strands_writes = false;
  bool moves_homes = false;
  bool closes_bucket = false;
  bool renews_keys = false;  // tests/simulator/checkers/renewal_judge.h
  bool returns = false;      // tests/simulator/regions/region_return.h
};

// Clients of streams (tests/simulator/tables/stream_clients.h).
struct StreamPlan {
  bool begins_enabled = true;
  bool switches = false;
  std::chrono::seconds retention = std::chrono::hours(24);
};

// Clients of tables (tests/simulator/tables/table_clients.h).
struct TablePlan {
  bool has_rows = false;  // the clients are those of tests/simulator/rows/row_clients.h instead
  std::string parent;     // of the linearizable tables
  std::optional<std::string> global_parent;  // nullopt: there is no global table
  Duration deadline{};                       // as server::TableService is told
  Duration pause_max{};                      // between two requests of a client
  unsigned background_percent = 100;
  bool requests_fail = false;  // tests/simulator/tables/table_faults.h
  bool stores_stall = false;   // likewise
  // All machines lose power when a client has seen a write that is not yet acknowledged.
  bool blackouts = false;
  bool transactions = false;
  bool log = false;
  bool definitions_change = false;  // indexes and tables come and go
  std::optional<StreamPlan> streams = {};
};

// Requests pass eddyd's admission stage (tests/simulator/node/sim_admission.h).
struct AdmissionPlan {
  size_t request_bytes = 0;
  Span stall;  // the part of each process's life in which it admits no write
};

enum class Impairment : uint8_t { kNone, kSlow, kFailedDisk, kHangingDisk };

// Partial failures (tests/simulator/availability/sickness.h).
enum class Symptom : uint8_t {
  kDelay,
  kLossIn,
  kLossOut,
  kLossBothWays,
  kStallingDisk,
  kLossyLink,
  kBusyCores
};
struct SicknessPlan {
  Symptom symptom = Symptom::kDelay;
  bool hits_relay = false;  // of the plan's one cut, in place of the plan's node
  bool cut_heals = false;   // when the symptom begins
};

// Faults that begin together and stay (tests/simulator/availability/availability.h).
struct LastingFaults {
  Duration begin{};
  std::set<std::pair<uint8_t, uint8_t>> cuts;  // from one node to another
  uint8_t node = 0;                            // that is impaired
  Impairment impairment = Impairment::kNone;
  bool has_tunnels = true;
  bool tunnels_close = false;  // once, soon after they have opened
  std::optional<SicknessPlan> sickness;

  Impairment ImpairmentOf(uint8_t index) const {
    return index == node ? impairment : Impairment::kNone;
  }
  bool HasBadDisk(uint8_t index) const { return ImpairmentOf(index) >= Impairment::kFailedDisk; }
};

struct Plan {
  uint64_t seed = 0;
  uint32_t nodes = 3;
  // Of them, the members at the beginning; the others join in the first part of the run.
  uint32_t founders = 3;
  bool found = false;  // they found the cluster as eddyd does, the first of them for all
  // Whether nodes that come later are let in by themselves, or wait for an order, since either they
  // or all nodes are set so.
  enum class Joining : uint8_t { kFreely, kWaiting, kOrdered };
  Joining joining = Joining::kFreely;
  bool omits_link_reports = false;  // so that one broken link gives a key two leaders
  uint32_t zones = 1;
  // By node, the machine of which it is a core. Empty: each has its own. The cores of a machine are
  // in one zone, and lose their power, their disk and their network together.
  std::vector<uint32_t> machine_of;
  uint32_t MachineOf(uint32_t index) const {
    return machine_of.empty() ? index : machine_of[index];
  }
  // As a member: "n2", and for another core of that machine "n2.core5".
  std::string NameOf(uint32_t index) const;
  unsigned partition_bits = 6;
  size_t scan_changes_max = storage::kScanChangesMax;
  node::NodeOptions node;
  // At the end the replicas must become equal with no read at all; needs node.anti_entropy_period.
  bool converge_unread = false;
  // After the faults, clients write on until anti-entropy has verified every replica.
  bool converges_under_writes = false;
  std::vector<BucketPlan> buckets;
  NetworkPlan network;
  DiskPlan disk;
  // How long a view takes from the cluster to its node, and a report back (node/cluster/view.h).
  Span views;
  uint64_t hint_bytes_max = storage::HintLedger::kBytesMaxDefault;
  WorkloadPlan workload;
  FaultPlan faults;
  Limp limp = Limp::kNone;
  std::chrono::milliseconds clock_skew_max{};  // either way, jumps included
  uint32_t drift_ppm_max = 0;                  // either way: how much too fast or slow clocks run
  bool settings_change = false;                // people change them while all this goes on
  bool replicas_change = false;                // and with them how many replicas buckets have
  bool edits = false;  // clients count and collect, too (tests/simulator/checkers/edit_judge.h)
  bool registers =
      false;  // and use a linearizable bucket (tests/simulator/checkers/register_judge.h)
  bool claims =
      false;  // and race for its keys, which come and go (tests/simulator/checkers/claim_judge.h)
  bool sessions = false;  // and sessions (tests/simulator/checkers/session_judge.h)
  bool transactions =
      false;  // and several of its keys at once (tests/simulator/checkers/transaction_judge.h)
  bool rewinds = false;       // tests/simulator/rewind/rewind_judge.h
  bool has_ledger = false;    // tests/simulator/rewind/ledger.h
  bool has_admin = false;     // tests/simulator/operator/sim_admin.h
  bool has_operator = false;  // the settings define the buckets; requires `has_admin`
  bool connections = false;   // tests/simulator/redis/connection_plan.h
  std::optional<RedisPlan> redis;
  std::optional<RegionPlan> regions;
  std::optional<TablePlan> tables;
  std::optional<AdmissionPlan> admission;
  std::optional<LastingFaults> lasting;
  std::string focus;  // empty: the run is not focused
  // Whether nodes stop in order or leave, and nothing else happens.
  bool HandsOver() const {
    return focus == "clean-stop" || focus == "rolling-restart" || focus == "leave";
  }
  // Whether processes are killed, one at a time, and nothing else goes wrong.
  bool OnlyKills() const { return focus == "kill"; }
  // Whether the first life of node 0 stands for the previous release.
  bool MixesVersions() const { return OnlyKills() && seed % 4 == 0 && !connections; }
  bool HasSickness() const { return lasting && lasting->sickness; }
  // One judge has RedisPlan::kFlushedDatabase to itself.
  bool FlushesDatabase() const {
    return redis && redis->linearizable() && redis->has_log && !admission && !lasting &&
           !connections && !MixesVersions() && seed % 3 != 0;
  }
  // Whether all running nodes see each other throughout.
  bool AllConnected() const {
    return HandsOver() || focus == kFocusNone || focus == kFocusOverload || focus == "disk-full" ||
           focus == "slow-node" || focus == "slow-disk" || focus == kFocusWrongClock;
  }
  uint32_t ZoneOf(uint32_t index) const { return MachineOf(index) % zones; }
  // Whether preference lists change in this run.
  bool MembersChange() const {
    return founders != nodes || faults.every[static_cast<size_t>(Fault::kLeave)] ||
           faults.every[static_cast<size_t>(Fault::kWipe)];
  }
  // How many a bucket can have whose number changes. Where one is lost another one must be there;
  // and as with other buckets there are no more than there are always members.
  uint8_t ReplicasLeast() const {
    const bool lost = faults.every[static_cast<size_t>(Fault::kRot)].has_value() ||
                      faults.every[static_cast<size_t>(Fault::kWipe)].has_value();
    return lost ? 2 : 1;
  }
  uint8_t ReplicasMost() const { return MembersChange() ? 3 : 5; }
  bool codec = false;  // every message is encoded and decoded on its way
  bool mixed =
      false;  // processes are of this version, or of the next (tests/simulator/next_version.h)
};

// What a run with an operator concentrates on (tests/simulator/operator/operator_world.h).
enum class Aim : uint8_t { kNone, kThinWrites, kThinReads, kDrawnStates };

struct PlanOptions {
  uint64_t seed = 1;
  std::optional<uint32_t> nodes;
  std::optional<uint32_t> operations_per_second;
  std::array<bool, kFaults> without{};  // kinds of faults that are left out
  std::string focus = {};               // empty: as the seed says
  bool linearizable = false;  // Redis clients use such a database, where the network allows any
  bool log = false;           // likewise, and it has a replicated log
  bool regions = false;       // a world of tests/simulator/regions/region_world.h
  bool tables = false;
  bool streams = false;              // requires `tables`
  bool rows = false;                 // requires `tables`
  bool restarts_behind_cut = false;  // as in RegionPlan
  bool admission = false;            // implies `log` and a focus
  bool connections = false;          // tests/simulator/redis/connection_plan.h
  bool availability = false;         // tests/simulator/availability/availability_plan.h
  std::string schedule = {};         // with `regions`: tests/simulator/regions/region_schedules.h
  bool rewind = false;               // tests/simulator/rewind/rewind_plan.h
  bool has_operator = false;         // tests/simulator/operator/operator_world.h
  Aim aim = Aim::kNone;              // requires `has_operator`
  bool sickness = false;             // tests/simulator/availability/sickness.h
  bool carts = false;                // tests/simulator/availability/cart_world.h
};

inline constexpr uint32_t kNodesMax = 50;

Plan DrawPlan(const PlanOptions& options);

// One line a part, for people.
std::string DescribePlan(const Plan& plan);

}  // namespace eddy::sim

// What `eddyctl chaos` writes down while it breaks a cluster: every operation with what its client
// was told, and when a disk was lost. Plain values, judged afterwards (tools/chaos/chaos_judge.h).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_clock.h"
#include "base/status.h"
#include "base/time.h"
#include "model/vector_clock/causal_context.h"
#include "model/vector_clock/dot.h"

namespace eddy::tools {

struct ChaosKey {
  std::string bucket;
  std::string key;
  bool last_writer = false;  // the bucket shows the last writer's value, and no siblings
};

struct ChaosShown {
  lattice::Dot dot;
  Timestamp timestamp;
  // The operation that the value names as its writer; 0: it names none, so nobody wrote it.
  uint64_t writer = 0;
};

enum class ChaosKind : uint8_t { kGet, kPut, kDelete };

struct ChaosOperation {
  enum class Outcome : uint8_t {
    kDone,
    kNotDone,
    kUnknown,  // of a write, which may be stored; also what was not answered when the run ended
  };

  uint64_t number = 0;  // not 0; of a put, what its value names
  ChaosKind kind = ChaosKind::kGet;
  uint32_t key = 0;  // in ChaosHistory::keys
  // Read after all faults were healed and the replicas found equal, through one node alone.
  bool final = false;
  uint8_t node = 0;  // then: which one
  Duration began{};  // since the run began
  Duration ended{};
  Outcome outcome = Outcome::kUnknown;
  Code error{};  // where it is not done
  uint8_t n = 0;
  uint8_t quorum = 0;             // r of a read, w of a write
  uint8_t primaries = 0;          // how many of those who answered are owners
  uint8_t region = 0;             // that has answered
  lattice::CausalContext seen;    // what the write replaces
  lattice::CausalContext told;    // the context of the reply
  std::vector<ChaosShown> shown;  // of a read
};

// On numbers in a linearizable bucket; with one step, a plain command.
struct ChaosTransaction {
  static constexpr uint32_t kPaired = 2;  // the keys below are only counted together
  struct Step {
    uint32_t key = 0;
    bool counts = false;  // up by one; or reads
    int64_t number = 0;   // as it was answered
  };

  std::vector<Step> steps;  // of different keys
  Duration began{};
  Duration ended{};
  ChaosOperation::Outcome outcome = ChaosOperation::Outcome::kDone;
};

// A Redis command on a queue or a lock.
struct ChaosQueueCommand {
  enum class Kind : uint8_t {
    kPush,
    kPop,
    kMove,
    kLock,
    kLeft,  // no command: the job is still in a list at the end
  };

  Kind kind = Kind::kPush;
  bool linearizable = false;  // which of the two databases
  // A null reply counts as not done.
  ChaosOperation::Outcome outcome = ChaosOperation::Outcome::kDone;
  std::string name = {};  // of the job or lock
};

// What the clients of tools/chaos/chaos_tables.h have found.
struct ChaosTableChecks {
  struct WrongQuery {
    bool of_index = false;
    std::string text;
  };

  uint64_t requests = 0;  // that were answered
  std::vector<WrongQuery> wrong = {};
  std::string unread = {};  // why the table could not be read at the end; empty: it was
};

// What a client of tools/chaos/chaos_carts.h was promised, and whether it holds after the healing.
struct ChaosCartPromise {
  std::string key;
  std::string item;  // that was added; empty: the key was written and then deleted
  Duration began{};
  Duration ended{};
  bool holds = false;
};

// The workloads, as the report lists them.
enum class ChaosLoad : uint8_t {
  kSiblings,
  kSpreadKeys,
  kTransactions,
  kQueues,
  kCache,
  kTable,
  kCarts
};
inline std::string_view ChaosLoadName(ChaosLoad load) {
  constexpr std::array kLoadNames = {"siblings", "spread keys", "transactions", "queues",
                                     "cache",    "table",       "carts"};
  return kLoadNames[static_cast<size_t>(load)];
}

// A write of tools/chaos/chaos_probes.h.
struct ChaosProbe {
  ChaosLoad load = ChaosLoad::kSiblings;
  size_t node = 0;
  Duration began{};
  Duration ended{};
  bool succeeded = false;
  bool stale = false;  // the cache returned an overwritten value
};

// The last part of a lasting fault, when the cluster has had time to adapt.
struct ChaosWindow {
  std::string fault;
  std::optional<size_t> impaired = {};  // the node that need not serve
  Duration began{};
  Duration ended{};
  uint64_t elections = 0;
  uint64_t idle_percent = 100;  // of the machine's processors
  bool is_partition = false;    // with W nodes on each side, so only eventual workloads must serve
};

struct ChaosHistory {
  std::vector<ChaosKey> keys;
  std::vector<ChaosOperation> operations;
  // When a disk with acknowledged writes on it was taken away, ascending.
  std::vector<Duration> disk_losses;
  // How far the nodes' clocks were apart, and the timestamps of writes with them.
  Duration clock_skew{};
  std::vector<ChaosTransaction> transactions = {};
  std::vector<ChaosQueueCommand> queue_commands = {};
  // Why the lists could not be read at the end; empty: they were.
  std::string queues_unread = {};
  ChaosTableChecks tables = {};
  std::vector<ChaosCartPromise> cart_promises = {};
  std::string carts_unread = {};  // like `queues_unread`
  std::vector<ChaosProbe> probes = {};
  std::vector<ChaosWindow> windows = {};
  std::optional<ChaosWindow> baseline = {};  // before the first fault
};

}  // namespace eddy::tools

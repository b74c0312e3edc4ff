// Checks that an acknowledged write is on two machines in two zones, and stays so whenever a node
// deletes a hint or hands a record over. The marks of loss rely on that, because the loss of one
// machine or zone marks nothing. It reads the disks, so it needs no loss to see a missing copy, and
// it runs during faults and moves, in every kind of world.
//
// It follows the synced puts, and deletes with a context, that have w > 1 in eventually consistent
// buckets, in the region of their coordinator. A later write that has seen a write counts as its
// copy. A write is promised less:
//
//   - one machine or zone, once all replicas of its key have been on one;
//   - one zone, if a node has counted a write in one zone while the write was under way;
//   - nothing, once a disk has lost a copy of it, or the key's tombstone has been removed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model/record/record.h"
#include "storage/verb.h"
#include "tests/simulator/plan.h"
#include "tests/simulator/world.h"
#include "wire/client_message.h"

namespace eddy::sim {

class SimNode;

class CopyChecker {
 public:
  // Borrows all three.
  CopyChecker(World* world, const Plan* plan, const std::vector<std::unique_ptr<SimNode>>* nodes,
              std::function<void(std::string)> fail);

  void Submitted(const SimNode& at, uint64_t ticket, const wire::ClientRequest& request);
  void Answered(const SimNode& at, uint64_t ticket, const wire::ClientReply& reply);
  // Before the reply to that write leaves its coordinator.
  void NoteWriteInOneZone() { ++writes_in_one_zone_; }

  // The node's store is about to execute the verb.
  void NoteVerb(const SimNode& at, const storage::StoreVerb& verb);
  // The node's store has written its changes to the disk.
  void Committed(const SimNode& at);

  // The disk is about to be lost, or replaced by an older copy.
  void NoteLostDisk(const SimNode& node);
  // Some copy of the key is corrupt or gone.
  void NoteLostRecord(const std::string& key);

 private:
  // Over how many machines and zones some nodes are spread; 2 stands for more too.
  struct Spread {
    size_t machines = 0;
    size_t zones = 0;

    void LimitTo(const Spread& other);
  };
  // If these counts differ between a write's first attempt and its reply, they excuse it.
  struct Excuses {
    uint64_t losses = 0;
    uint64_t writes_in_one_zone = 0;
  };
  struct Attempt {
    std::string bucket;
    std::string key;
    std::string encoded_key;
    uint64_t value_hash = 0;
    std::optional<lattice::CausalContext> deleted;  // nullopt: it is a put
    Excuses before;
  };
  struct Write {
    lattice::CausalContext context;
    bool is_delete = false;
    std::string region;
    Spread promised;

    bool IsIn(const lattice::Record& record) const;
  };
  struct Key {
    std::vector<Write> writes;
    uint64_t losses = 0;
    // By the hash of a value: the regions whose nodes have coordinated its put. Deletes
    // share one entry.
    std::map<uint64_t, std::set<std::string>> regions;
  };
  using Records = std::vector<lattice::Record>;  // by node: what it has of one key

  Excuses ExcusesNow(const std::string& key);
  Spread SpreadOf(const std::vector<NodeId>& nodes) const;
  // The least by any layout that the node may use.
  Spread SpreadOfReplicas(const SimNode& at, const std::string& region, std::string_view key) const;
  Records RecordsOf(const std::string& key) const;
  void Check(const std::string& key, const Write& write, const Records& records, const SimNode& at,
             std::string_view event) const;

  World& world_;
  const Plan& plan_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  const std::function<void(std::string)> fail_;

  std::map<std::pair<NodeId, uint64_t>, Attempt> attempts_;  // by node and ticket
  std::map<RequestId, Excuses> first_attempts_;
  std::map<std::string, Key> keys_;
  std::map<NodeId, std::vector<std::string>> removed_keys_;  // since the node's last commit
  // As of its last write, because the ring forgets the region of a removed node.
  std::map<NodeId, std::string> region_of_disk_;
  std::vector<NodeId> hint_owners_;
  uint64_t lost_disks_ = 0;
  uint64_t writes_in_one_zone_ = 0;
};

}  // namespace eddy::sim

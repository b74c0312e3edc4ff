// The clients of a world with regions, and what is promised to them. Each violation begins with the
// name of its invariant:
//
//   arrives    after healing, each acknowledged write is in all regions of its bucket, and counters
//              and sets are exact
//   lag        what was acknowledged before the time that a node names is on w disks there
//   w-regions  a write with w_regions = 2 is on w disks in two regions when it is acknowledged
//   deleted    no value returns after its tombstone was removed
//   local      while only links between regions fail, no request fails or waits for another region
//   own-writes a client reads what it has written through the same node
//
// Each value has a key of its own, so that no later write can make up for a lost one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/simulator/node/sim_node.h"

namespace eddy::sim {

class RegionJudge {
 public:
  // Every key of the bucket that stays in one region contains this.
  static constexpr std::string_view kResidentMark = "confidential";

  // Borrows all three.
  RegionJudge(World* world, const Plan* plan, const std::vector<std::unique_ptr<SimNode>>* nodes);

  struct Ask {
    NodeIndex node;
    uint64_t ticket = 0;
    wire::ClientRequest request;
  };
  // The next request of a client of that node, or a read of an earlier write through its node.
  Ask Draw(NodeIndex node);
  // A write to a counter or a set.
  Ask DrawAdd(NodeIndex node);
  // Reads of all counters and sets, which have to be exact.
  std::vector<Ask> FinalReads(NodeIndex node);
  // Nobody has taken it.
  void Refused(uint64_t ticket);
  size_t final_reads_open() const { return final_reads_open_; }

  void Answered(uint64_t ticket, const wire::ClientReply& reply);
  void Applied(NodeIndex at, const AppliedWrite& write);
  void Reaped(std::string_view key);
  // The region's disks are gone. Its writes count only as far as some lag has promised them.
  void Lose(uint32_t region);

  // Both may be called at any time.
  void CheckLag(NodeIndex at);
  void CheckDeleted();
  // What a region of its bucket still lacks; empty: nothing.
  std::string Missing(const ring::Layout& layout, const node::BucketTable& buckets) const;

  void Fail(std::string what);
  const std::string& violation() const { return violation_; }
  uint64_t done() const { return done_; }
  uint64_t failed() const { return failed_; }

 private:
  enum class Kind : uint8_t { kPut, kDelete, kReadBack, kAdd, kFinalRead };

  struct Value {
    std::string bucket;
    std::string key;
    std::string encoded;
    NodeIndex client;
    // Of its writes as they were applied: a resent one may have several.
    std::vector<lattice::Dot> dots = {};
    uint32_t region = 0;  // of the last one
    std::string context = {};
    std::optional<VirtualTime> acknowledged_at = {};
    bool is_promised = false;  // to be in another region
    bool may_be_deleted = false;
    bool is_deleted = false;
    bool is_reaped = false;
  };
  // A counter, or a set. Clients in different regions often add the same member at the same time.
  struct Sum {
    std::string bucket;
    bool is_set = false;
    // By member, or by ticket for a counter.
    std::set<uint64_t> acknowledged = {};
    std::multiset<uint64_t> asked = {};
    std::optional<int64_t> final = {};
  };
  struct Asked {
    Kind kind;
    size_t index = 0;  // of the value or the sum
    NodeIndex node;
    VirtualTime at;
    uint64_t member = 0;
    bool must_be_local = false;
  };

  Ask Record(Asked asked, const std::string& bucket, const std::string& key);
  Ask DrawPut(NodeIndex node);
  bool MustBeLocal(NodeIndex node, std::string_view bucket) const;
  void PutAnswered(size_t index, const wire::ClientReply& reply);
  void CheckReadBack(const Value& value, const wire::ClientReply& reply);
  void CheckFinalRead(const Asked& asked, const wire::ClientReply& reply);
  // On how many of the region's disks it is, as a record or a hint.
  size_t CopiesOf(const Value& value, uint32_t region) const;
  uint32_t RegionOf(NodeIndex node) const { return regions_.region_of[node.value]; }

  World& world_;
  const Plan& plan_;
  const RegionPlan& regions_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  std::vector<NodeId> ids_;
  Random random_;

  std::vector<Value> values_;
  std::map<std::string, size_t, std::less<>> by_key_;
  // Of buckets that all regions store: by region, in the order of their acknowledgement.
  std::map<uint32_t, std::vector<size_t>> acknowledged_;
  std::map<std::pair<uint32_t, uint32_t>, size_t> promised_;  // how many of those, by link
  std::vector<size_t> reaped_;
  std::vector<Sum> sums_;
  std::map<uint64_t, Asked> asked_;  // by ticket
  uint64_t next_ticket_ = 1;
  size_t final_reads_open_ = 0;
  std::optional<uint32_t> lost_;
  std::optional<VirtualTime> ready_at_;  // all founders, for the first time

  std::string violation_;
  uint64_t done_ = 0;
  uint64_t failed_ = 0;
};

}  // namespace eddy::sim

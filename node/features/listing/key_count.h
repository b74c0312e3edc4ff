// Counts the keys and bytes of a bucket over the whole cluster, from the censuses of the replicas
// (storage/census/census.h). It reads no record, and sends one message to each member.
//
// A partition's count is settled when a read quorum of its replicas has the same keys, so it
// reflects every write that was acknowledged before. While writes are on their way, the replicas
// may differ in every round; then the count of the first replica stands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/background/errand.h"
#include "storage/census/census_verb.h"

namespace eddy::node {

struct CountedBucket {
  // Those that hold something of the bucket, ascending.
  std::vector<storage::PartitionCount> partitions;
  std::vector<PeerIndex> replicas;  // for each of those, the one whose count it is
  // Set if too few replicas of some partition have a count. kBusy: they are still counting.
  std::optional<Error> incomplete;
  bool is_settled = false;  // in every partition

  storage::KeyTotals Totals() const;
};

class KeyCount final : public Errand {
 public:
  using Done = std::move_only_function<void(OpContext&, CountedBucket)>;

  enum class Aim : uint8_t {
    kKeys,
    // For eviction: one round, and the count of the first replica unless it is far from the median.
    kSize,
  };

  // Until `deadline` it waits for replicas that are slow, or still counting.
  KeyCount(const Activity::Setting& setting, std::string bucket, Aim aim, MonotonicTime deadline,
           Done done)
      : setting_(setting),
        bucket_(std::move(bucket)),
        aim_(aim),
        deadline_(deadline),
        done_(std::move(done)) {}

  // This replica has applied all acknowledged writes, so its count is settled by itself.
  void Trust(NodeId replica) { trusted_ = replica; }
  // As wire::ListAction::log_time.
  void CountAt(WallTime log_time) { log_time_ = log_time; }
  Progress Begin(OpContext& context);
  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnCountReply(OpContext& context, PeerIndex from, const wire::CountReply& reply) override;
  Progress OnPeerDown(OpContext& context, PeerIndex peer) override;
  Progress OnTick(OpContext& context) override;
  void Ended(OpContext& context, bool /*done*/) override { done_(context, std::move(counted_)); }
  bool GoesOn() const override { return true; }

 private:
  static constexpr size_t kRoundsMax = 3;
  // For a replica whose answer could only settle a difference; and between rounds while replicas
  // are still counting.
  static constexpr Duration kPatience = std::chrono::milliseconds(50);

  struct Partition {
    uint32_t number = 0;
    std::vector<PeerIndex> replicas;
  };
  struct ReplicaAnswer {
    PeerIndex replica;
    const storage::PartitionCount* count = nullptr;
  };
  using ReplicaAnswers = InlineVector<ReplicaAnswer, ring::kWalkMax>;
  struct Verdict {
    bool differs = false;   // no quorum has the same keys
    bool lacking = false;   // fewer than a quorum have a count
    bool counting = false;  // and one of the others has said that it has none yet
  };

  Progress AskAll(OpContext& context);
  Progress Take(OpContext& context, PeerIndex from, std::optional<std::string_view> counts);
  Progress Decide(OpContext& context);
  void AddPartition(const OpContext& context, const Partition& partition, std::optional<uint8_t> r,
                    Verdict* verdict);
  // Requires some answers.
  static ReplicaAnswer ChooseForSize(ReplicaAnswers answers);

  const Activity::Setting& setting_;
  const std::string bucket_;
  const Aim aim_;
  const MonotonicTime deadline_;
  Done done_;
  NodeId trusted_;
  WallTime log_time_;

  std::vector<Partition> partitions_;
  ring::Epoch epoch_ = 0;  // of their replicas
  size_t rounds_ = 0;
  MonotonicTime asked_at_;
  std::vector<PeerIndex> awaited_;
  std::map<PeerIndex, std::vector<storage::PartitionCount>> answers_;
  CountedBucket counted_;
};

// Answers another member's request.
void ServeCount(OpContext& context, Errands& errands, PeerIndex from, wire::CountRequest request);

// The result of a wire::ListAction that counts.
std::string CountResultOf(const CountedBucket& counted, std::string_view bucket,
                          unsigned partition_bits, uint64_t seed);

}  // namespace eddy::node

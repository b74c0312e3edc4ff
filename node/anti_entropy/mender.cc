#include "node/anti_entropy/mender.h"

#include <algorithm>
#include <utility>

#include "storage/trees/hash_tree.h"

namespace eddy::node {

using storage::HashTree;
using storage::TokenRange;

Mender::Mender(const Setting& setting, AntiEntropy& anti_entropy, TreeBuild& trees,
               unsigned partition_bits, const std::vector<TokenRange>& damaged)
    : setting_(setting),
      anti_entropy_(anti_entropy),
      trees_(trees),
      partition_bits_(partition_bits),
      ranges_(damaged.begin(), damaged.end()) {
  for (const TokenRange range : damaged) {
    partitions_[PartitionOf(uint64_t{range} << (64 - storage::kTokenRangeBits))];
  }
}

uint32_t Mender::PartitionOf(uint64_t token) const {
  return partition_bits_ == 0 ? 0 : static_cast<uint32_t>(token >> (64 - partition_bits_));
}

void Mender::FoundEverywhere(MonotonicTime now, uint64_t number) {
  catches_up_ = true;
  for (TokenRange range = 0; range < storage::kTokenRanges; ++range) ranges_.insert(range);
  for (uint32_t partition = 0; partition < (1U << partition_bits_); ++partition) {
    State& state = partitions_[partition];
    state.number = std::max(state.number, number);
    Compare(now, partition);
  }
}

void Mender::Found(OpContext& context, const storage::FoundDamage& damage) {
  if (damage.is_everywhere) return FoundEverywhere(context.now.monotonic, damage.number);
  const auto [found, fresh] = partitions_.try_emplace(PartitionOf(damage.token));
  State& state = found->second;
  if (!fresh && damage.number <= state.number) return;
  state.number = damage.number;
  ranges_.insert(storage::TokenRangeOf(damage.token));
  context.counters.Add(Count::kRotFound);
  Compare(context.now.monotonic, found->first);
}

void Mender::Compare(MonotonicTime now, uint32_t partition) {
  partitions_[partition].versions = setting_.topology.VersionsOf({partition});
  anti_entropy_.Mend(now, partition);
  trees_.Want(now, partition);
}

void Mender::Start(OpContext& context) {
  while (any() && !is_held_ && !setting_.errands.full() && StartNext(context)) {
  }
}

bool Mender::StartNext(OpContext& context) {
  for (auto& [partition, state] : partitions_) {
    if (state.as_of != 0) continue;
    const AntiEntropy::Mended mended = anti_entropy_.IsMended(partition);
    if (mended == AntiEntropy::Mended::kNotYet) continue;
    state.as_of = state.number;
    const uint64_t first = storage::TokensOfLeaf(partition, 0, partition_bits_).first;
    const uint64_t last =
        storage::TokensOfLeaf(partition, HashTree::kLeaves - 1, partition_bits_).last;
    setting_.errands.Ask(
        context,
        storage::StoreVerb{
            .key = {},
            .action = storage::MendVerb{.first = first,
                                        .last = last,
                                        .as_of = state.as_of,
                                        .drop_bad = mended == AntiEntropy::Mended::kLevel}},
        [this, which = partition](OpContext& now, const storage::StoreResult& result) {
          if (!IsMended(which, result)) return Compare(now.now.monotonic, which);
          now.counters.Add(Count::kMended);
          anti_entropy_.EndMend(which);
        });
    return true;
  }
  return false;
}

bool Mender::IsMended(uint32_t partition, const storage::StoreResult& result) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return true;
  State& state = found->second;
  const uint64_t as_of = std::exchange(state.as_of, 0);
  if (!result.record || state.number != as_of) return false;
  partitions_.erase(found);
  if (partitions_.empty()) catches_up_ = false;
  std::erase_if(ranges_, [&](TokenRange range) {
    return PartitionOf(uint64_t{range} << (64 - storage::kTokenRangeBits)) == partition;
  });
  return true;
}

void Mender::Stop() {
  for (auto& [partition, state] : partitions_) state.as_of = 0;
}

void Mender::Follow(MonotonicTime now) {
  Stop();
  const Topology& topology = setting_.topology;
  const bool is_new_epoch = std::exchange(epoch_, topology.ring_epoch()) != topology.ring_epoch();
  for (const auto& [partition, state] : partitions_) {
    // The steps of other partitions can follow each other faster than this one is compared.
    if (is_new_epoch && state.versions == topology.VersionsOf({partition})) {
      trees_.Want(now, partition);
    } else {
      Compare(now, partition);
    }
  }
}

}  // namespace eddy::node

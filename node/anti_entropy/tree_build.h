// Makes the hash trees of this node's partitions known (storage/trees/tree_keeper.h): after a
// start, when the store has forgotten them, and now and then anew, since what is only kept up can
// drift. After a change of settings it reads only the rows that move to other trees, as far as
// the store knows where they are. A partition whose scan fails is tried again later.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/anti_entropy/anti_entropy.h"
#include "node/background/partition_scan.h"
#include "node/node_report.h"

namespace eddy::node {

class TreeBuild final : public ScanConsumer {
 public:
  // `again_after`: a tree of this age is built anew; zero: never. `known`: partitions whose trees
  // the store has from an earlier life, nobody knows how old: they are built anew one after the
  // other within that time, from the one that `first` picks on, so that a node which is started
  // often gets to all of them.
  TreeBuild(AntiEntropy& anti_entropy, unsigned partition_bits, Duration again_after,
            std::vector<uint32_t> known, uint32_t first);

  Rows rows() const override { return Rows::kDigests; }
  std::optional<uint32_t> Due(MonotonicTime now) override;
  std::optional<Verbs> Join(MonotonicTime now, uint32_t partition) override;
  Verbs Feed(OpContext& context, std::vector<storage::ScannedRow> rows,
             const std::string& next) override;
  bool Continues(const storage::StoreResult& result) override;
  std::vector<storage::TokenSpan> spans() const override { return spans_; }
  void End(OpContext& context, bool is_complete) override;

  // From now on these partitions, ascending. Trees that are known stay so.
  void Follow(MonotonicTime now, const std::vector<uint32_t>& partitions);

  // And this one, until the next Follow.
  void Want(MonotonicTime now, uint32_t partition);

  // The store said that it does not know this one.
  void Forgotten(MonotonicTime now, uint32_t partition);

  size_t known() const { return known_; }
  // Of how many partitions the tree is wanted, and of how many of those it is not known.
  size_t wanted() const;
  size_t missing() const;
  TreeProgress progress() const;
  // nullopt: no tree is being built, or only one that is known.
  std::optional<MonotonicTime> missing_build_began_at() const {
    return building_ && !states_[*building_].known ? std::optional(began_at_) : std::nullopt;
  }

 private:
  static constexpr Duration kPause = std::chrono::seconds(1);

  struct State {
    bool wanted = false;
    bool known = false;
    uint32_t failures = 0;  // of its builds, in a row
    MonotonicTime due;
    MonotonicTime due_when_known;  // moving rows between trees does not make them younger
  };

  void Postpone(uint32_t partition, MonotonicTime due);

  AntiEntropy& anti_entropy_;
  const Duration again_after_;
  std::vector<State> states_;  // by partition
  std::set<std::pair<MonotonicTime, uint32_t>> queue_;
  size_t known_ = 0;
  // Known from an earlier life, in the order in which they are due; until the first step is asked
  // for, since only then the time is known.
  std::vector<uint32_t> old_;

  std::optional<uint32_t> building_;
  MonotonicTime began_at_;
  uint64_t token_ = 0;  // that its scan has reached
  // Not empty: the store only moves rows to other trees, and they have these tokens.
  std::vector<storage::TokenSpan> spans_;
};

}  // namespace eddy::node

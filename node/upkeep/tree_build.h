// Makes the hash trees of this node's partitions known (storage/trees/tree_keeper.h): after a
// start, when the store has forgotten them, and now and then anew, since what is only kept up can
// drift. One partition at a time, a page at a time, within the background budget.
//
//   begin ─▶ scan a page ─▶ feed it ─┬▶ finish: known, until it is built anew
//                 ▲─── more rows ────┘
//
// A step that fails, or a partition in which too much changed meanwhile, is tried again later.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/upkeep/anti_entropy.h"
#include "node/upkeep/errand.h"

namespace eddy::node {

class TreeBuild final : public Activity {
 public:
  // `again_after`: a tree of this age is built anew; zero: never. `known`: partitions whose trees
  // the store has from an earlier life, nobody knows how old: they are built anew one after the
  // other within that time, from the one that `first` picks on, so that a node which is started
  // often gets to all of them.
  TreeBuild(const Setting& setting, AntiEntropy& anti_entropy, unsigned partition_bits,
            Duration again_after, std::vector<uint32_t> known, uint32_t first);

  void Start(OpContext& context) override;

  // From now on these partitions, ascending. Trees that are known stay so.
  void Follow(MonotonicTime now, const std::vector<uint32_t>& partitions);

  // And this one, until the next Follow.
  void Want(MonotonicTime now, uint32_t partition);

  // All of them as soon as may be. Trees that are known stay so meanwhile.
  void BuildAnew(MonotonicTime now);

  // The store said that it does not know this one.
  void Forgotten(MonotonicTime now, uint32_t partition);

  size_t known() const { return known_; }
  // Of how many partitions the tree is wanted, and of how many of those it is not known.
  size_t wanted() const;
  size_t missing() const;

 private:
  static constexpr uint32_t kPageRows = 1024;
  static constexpr size_t kPageBytes = size_t{256} << 10;
  static constexpr Duration kPause = std::chrono::seconds(1);

  enum class Step : uint8_t { kBegin, kScan, kFeed, kFinish };
  struct State {
    bool wanted = false;
    bool known = false;
    MonotonicTime due;
  };

  // The verb of the next step, which is then under way until OnStep; nullopt: nothing now.
  std::optional<storage::StoreVerb> Next(OpContext& context);
  void OnStep(OpContext& context, storage::StoreResult result);
  void Ended(OpContext& context, bool built);
  void Postpone(uint32_t partition, MonotonicTime due);

  const Setting setting_;
  AntiEntropy& anti_entropy_;
  const unsigned partition_bits_;
  const Duration again_after_;
  std::vector<State> states_;  // by partition
  std::set<std::pair<MonotonicTime, uint32_t>> queue_;
  size_t known_ = 0;
  // Known from an earlier life, in the order in which they are due; until the first step is asked
  // for, since only then the time is known.
  std::vector<uint32_t> old_;

  std::optional<uint32_t> building_;
  bool for_nothing_ = false;  // it is to be built anew at once
  bool under_way_ = false;
  Step step_ = Step::kBegin;
  std::string from_;  // where the next page begins
  std::vector<storage::ScannedRow> page_;
};

}  // namespace eddy::node

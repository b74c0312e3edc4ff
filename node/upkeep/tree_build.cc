#include "node/upkeep/tree_build.h"

#include <algorithm>

#include "storage/key.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

using storage::BuildVerb;
using storage::HashTree;

TreeBuild::TreeBuild(const Setting& setting, AntiEntropy& anti_entropy, unsigned partition_bits,
                     Duration again_after, std::vector<uint32_t> known, uint32_t first)
    : setting_(setting),
      anti_entropy_(anti_entropy),
      partition_bits_(partition_bits),
      again_after_(again_after),
      states_(size_t{1} << partition_bits),
      known_(known.size()),
      old_(std::move(known)) {
  for (const uint32_t partition : old_) states_[partition].known = true;
  if (old_.empty()) return;
  std::ranges::rotate(old_, old_.begin() + static_cast<std::ptrdiff_t>(first % old_.size()));
}

void TreeBuild::Start(OpContext& context) {
  if (setting_.errands.full()) return;
  auto verb = Next(context);
  if (!verb) return;
  setting_.errands.Ask(
      context, *std::move(verb),
      [this](OpContext& now, storage::StoreResult result) { OnStep(now, std::move(result)); },
      Errands::Lasts::kForAny);
}

void TreeBuild::Follow(MonotonicTime now, const std::vector<uint32_t>& partitions) {
  for (uint32_t partition = 0; partition < states_.size(); ++partition) {
    State& state = states_[partition];
    const bool wanted = std::ranges::binary_search(partitions, partition);
    if (std::exchange(state.wanted, wanted) == wanted || building_ == partition) continue;
    if (wanted) {
      if (!state.known) state.due = now;
      queue_.emplace(state.due, partition);
    } else {
      queue_.erase({state.due, partition});
    }
  }
}

void TreeBuild::Want(MonotonicTime now, uint32_t partition) {
  State& state = states_[partition];
  if (std::exchange(state.wanted, true) || building_ == partition) return;
  if (!state.known) state.due = now;
  queue_.emplace(state.due, partition);
}

size_t TreeBuild::wanted() const {
  return static_cast<size_t>(std::ranges::count_if(states_, &State::wanted));
}

size_t TreeBuild::missing() const {
  return static_cast<size_t>(std::ranges::count_if(
      states_, [](const State& state) { return state.wanted && !state.known; }));
}

std::optional<storage::StoreVerb> TreeBuild::Next(OpContext& context) {
  if (under_way_) return std::nullopt;
  if (!old_.empty()) {
    const Duration between = again_after_ / static_cast<Duration::rep>(old_.size());
    MonotonicTime due = context.now.monotonic;
    for (const uint32_t partition : std::exchange(old_, {})) {
      due = again_after_ == Duration{} ? MonotonicTime::max() : due + between;
      if (states_[partition].known) Postpone(partition, due);
    }
  }
  if (!building_) {
    if (queue_.empty() || queue_.begin()->first > context.now.monotonic) return std::nullopt;
    building_ = queue_.begin()->second;
    queue_.erase(queue_.begin());
    step_ = Step::kBegin;
  }
  storage::StoreVerb verb;
  switch (step_) {
    case Step::kBegin:
      verb.action = BuildVerb{.step = BuildVerb::Step::kBegin, .partition = *building_};
      from_ = storage::FirstKeyOf(storage::TokensOfLeaf(*building_, 0, partition_bits_).first);
      break;
    case Step::kScan:
      if (!context.budget.Take(context.now.monotonic, kPageBytes)) return std::nullopt;
      verb.key = from_;
      verb.action = storage::ScanVerb{
          .end = storage::FirstKeyAfter(
              storage::TokensOfLeaf(*building_, HashTree::kLeaves - 1, partition_bits_).last),
          .rows_max = kPageRows,
          .bytes_max = kPageBytes,
          .digests_only = true};
      break;
    case Step::kFeed:
      verb.action = BuildVerb{.step = BuildVerb::Step::kFeed,
                              .partition = *building_,
                              .rows = std::move(page_),
                              .next = from_};
      page_.clear();
      break;
    case Step::kFinish:
      verb.action = BuildVerb{.step = BuildVerb::Step::kFinish, .partition = *building_};
      break;
  }
  under_way_ = true;
  return verb;
}

void TreeBuild::OnStep(OpContext& context, storage::StoreResult result) {
  under_way_ = false;
  if (step_ == Step::kScan) {
    size_t read = 0;
    for (const storage::ScannedRow& row : result.rows) read += row.key.size() + row.bytes;
    context.budget.Return(kPageBytes, read);
  }
  if (!result.record) return Ended(context, false);
  switch (step_) {
    case Step::kBegin:
      step_ = Step::kScan;
      break;
    case Step::kScan:
      page_ = std::move(result.rows);
      from_ = std::move(result.next);
      step_ = Step::kFeed;
      break;
    case Step::kFeed:
      step_ = from_.empty() ? Step::kFinish : Step::kScan;
      break;
    case Step::kFinish:
      context.counters.Add(Count::kTreesBuilt);
      return Ended(context, true);
  }
}

void TreeBuild::Ended(OpContext& context, bool built) {
  const MonotonicTime now = context.now.monotonic;
  const uint32_t partition = *std::exchange(building_, std::nullopt);
  State& state = states_[partition];
  if (built && !std::exchange(state.known, true)) ++known_;
  state.due = std::exchange(for_nothing_, false) ? now
              : !built                           ? now + kPause
              : again_after_ == Duration{}       ? MonotonicTime::max()
                                                 : now + again_after_;
  if (state.wanted) queue_.emplace(state.due, partition);
  if (built) anti_entropy_.TreeBuilt(now, partition);
}

void TreeBuild::BuildAnew(MonotonicTime now) {
  old_.clear();
  for_nothing_ = building_.has_value();
  for (uint32_t partition = 0; partition < states_.size(); ++partition) {
    if (building_ != partition) Postpone(partition, now);
  }
}

void TreeBuild::Forgotten(MonotonicTime now, uint32_t partition) {
  State& state = states_[partition];
  if (!std::exchange(state.known, false)) return;  // and so it is queued, or being built
  --known_;
  if (building_ != partition) Postpone(partition, now);
}

void TreeBuild::Postpone(uint32_t partition, MonotonicTime due) {
  State& state = states_[partition];
  queue_.erase({state.due, partition});
  state.due = due;
  if (state.wanted) queue_.emplace(state.due, partition);
}

}  // namespace eddy::node

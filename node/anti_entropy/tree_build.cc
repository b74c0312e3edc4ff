#include "node/anti_entropy/tree_build.h"

#include <algorithm>

#include "storage/census/census_verb.h"
#include "storage/records/key.h"

namespace eddy::node {

using storage::BuildVerb;

TreeBuild::TreeBuild(AntiEntropy& anti_entropy, unsigned partition_bits, Duration again_after,
                     std::vector<uint32_t> known, uint32_t first)
    : anti_entropy_(anti_entropy),
      again_after_(again_after),
      states_(size_t{1} << partition_bits),
      known_(known.size()),
      old_(std::move(known)) {
  for (const uint32_t partition : old_) states_[partition].known = true;
  if (old_.empty()) return;
  std::ranges::rotate(old_, old_.begin() + static_cast<std::ptrdiff_t>(first % old_.size()));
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

TreeProgress TreeBuild::progress() const {
  // A corrupt row or a change of settings interrupts a build once.
  const auto keeps_failing = [](const State& state) {
    return state.wanted && !state.known && state.failures > 2;
  };
  return {.failing = static_cast<size_t>(std::ranges::count_if(states_, keeps_failing)),
          .began_at = missing_build_began_at(),
          .token = missing_build_began_at() ? token_ : 0};
}

std::optional<uint32_t> TreeBuild::Due(MonotonicTime now) {
  if (!old_.empty()) {
    const Duration between = again_after_ / static_cast<Duration::rep>(old_.size());
    MonotonicTime due = now;
    for (const uint32_t partition : std::exchange(old_, {})) {
      due = again_after_ == Duration{} ? MonotonicTime::max() : due + between;
      if (states_[partition].known) Postpone(partition, due);
    }
  }
  if (queue_.empty() || queue_.begin()->first > now) return std::nullopt;
  return queue_.begin()->second;
}

std::optional<ScanConsumer::Verbs> TreeBuild::Join(MonotonicTime now, uint32_t partition) {
  const MonotonicTime due = states_[partition].due;
  if (!Due(now) || due > now || queue_.erase({due, partition}) == 0) return std::nullopt;
  building_ = partition;
  began_at_ = now;
  token_ = 0;
  spans_.clear();
  return Verbs{{.action = BuildVerb{.step = BuildVerb::Step::kBegin, .partition = partition}}};
}

ScanConsumer::Verbs TreeBuild::Feed(OpContext& /*context*/, std::vector<storage::ScannedRow> rows,
                                    const std::string& next) {
  Verbs verbs;
  verbs.push_back({.action = BuildVerb{.step = BuildVerb::Step::kFeed,
                                       .partition = *building_,
                                       .rows = std::move(rows),
                                       .next = next}});
  if (!next.empty()) token_ = storage::TokenOfKey(next);
  return verbs;
}

bool TreeBuild::Continues(const storage::StoreResult& result) {
  if (!result.reply.empty()) spans_ = storage::DecodeSpans(result.reply);
  return true;
}

void TreeBuild::End(OpContext& context, bool is_complete) {
  const bool has_moved = !spans_.empty();
  if (is_complete && !has_moved) context.counters.Add(Count::kTreesBuilt);
  const MonotonicTime now = context.now.monotonic;
  const uint32_t partition = *std::exchange(building_, std::nullopt);
  State& state = states_[partition];
  if (is_complete && !std::exchange(state.known, true)) ++known_;
  state.failures = is_complete ? 0 : state.failures + 1;
  state.due = !is_complete                 ? now + kPause
              : has_moved                  ? std::max(now, state.due_when_known)
              : again_after_ == Duration{} ? MonotonicTime::max()
                                           : now + again_after_;
  if (state.wanted) queue_.emplace(state.due, partition);
  if (is_complete) anti_entropy_.TreeBuilt(now, partition);
}

void TreeBuild::Forgotten(MonotonicTime now, uint32_t partition) {
  State& state = states_[partition];
  if (!std::exchange(state.known, false)) return;  // and so it is queued, or being built
  --known_;
  state.due_when_known = state.due;
  if (building_ != partition) Postpone(partition, now);
}

void TreeBuild::Postpone(uint32_t partition, MonotonicTime due) {
  State& state = states_[partition];
  queue_.erase({state.due, partition});
  state.due = due;
  if (state.wanted) queue_.emplace(state.due, partition);
}

}  // namespace eddy::node

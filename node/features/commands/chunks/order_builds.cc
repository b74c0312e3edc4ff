#include "node/features/commands/chunks/order_builds.h"

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "base/text/words.h"
#include "model/types/reach.h"
#include "node/features/commands/sliced_runs.h"

namespace eddy::node {

namespace {

// While its key is released, a partial order can be dropped to make room for another one. After
// so many such losses the run keeps the key, so that the build ends.
constexpr uint8_t kOrderBuildRestartsMax = 2;

bool IsCommandWithoutRanks(const EditQueue::Edit& edit) {
  if (edit.alone || edit.tends || edit.work != EditQueue::ChunkWork::kNone) return false;
  const auto read = edit.look ? UnpackWords(edit.look->words) : std::nullopt;
  const std::span<const std::string_view> words = read ? *read : edit.words.unpacked();
  return words.empty() || types::ReachOf(words, 0).kind != types::Reach::Kind::kRanks;
}

}  // namespace

bool OrderBuilds::MayYield(const OpContext& context, const Run& run) {
  // A program runs again after each release, which a slow one may do only a few times.
  return context.options.chunks.slice_elements > 0 && !run.coordination().one_order &&
         !run.is_long && run.slow_evaluations == 0;
}

bool OrderBuilds::YieldsAfterSlice(OpContext& context, Run& run) const {
  context.counters.Add(Count::kOrderSlices);
  if (!MayYield(context, run) || run.requests.empty()) return false;
  SlicedRuns::ExtendDeadlines(context, run);
  size_t chunks_left = 0;
  bool is_awaited = run.kind == Run::Kind::kCommands && run.requests.size() > 1;
  for (const Run::Key& key : run.keys()) {
    is_awaited |= queue_.HasWaiters(key.key);
    if (!key.large || !key.large->chunked.has_value()) continue;
    if (key.large->chunked->lacking().to_order.empty()) continue;
    chunks_left += key.large->book->order().deferred_chunks();
  }
  EditQueue::Edit& first = run.requests.front().edit;
  EditQueue::OrderProgress& progress = first.order_progress;
  // A command that is put back after its deadline fails.
  if (!is_awaited || chunks_left == 0 || context.IsLate(first.coordination) ||
      progress.restarts > kOrderBuildRestartsMax) {
    return false;
  }
  if (chunks_left >= std::exchange(progress.chunks_left, static_cast<uint32_t>(chunks_left))) {
    context.counters.Add(Count::kOrderRestarts);
    ++progress.restarts;
  }
  return progress.restarts <= kOrderBuildRestartsMax;
}

void OrderBuilds::LetOthersPass(const std::string& key) {
  // Of the commands that stay. Without a log, only the client's node knows their connections.
  std::set<std::pair<PeerIndex, uint64_t>> connections;
  std::set<PeerIndex> writing_nodes;
  bool has_program = false;
  queue_.MoveAhead(key, [&](const EditQueue::Edit& edit) {
    if (edit.program != 0) {
      // One that waits for another key too could deadlock with what it has passed.
      has_program |= runs_.Find(edit.program)->keys_awaited() > 1 || !writing_nodes.empty();
      return !has_program;
    }
    const PeerIndex sender = edit.coordination.origin.sender();
    const std::pair connection(edit.place.node, edit.place.lane);
    if (!connections.contains(connection) && !writing_nodes.contains(sender) &&
        connections_.IsNext(edit) && IsCommandWithoutRanks(edit)) {
      return true;
    }
    if (edit.place.step != 0) connections.insert(connection);
    if (!edit.coordination.logged && !edit.look) writing_nodes.insert(sender);
    return false;
  });
}

}  // namespace eddy::node

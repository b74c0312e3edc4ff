#include "node/features/commands/blocking/blocking_runs.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/words.h"
#include "node/routing/forward_op.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

bool IsResent(const Run::Request& request) {
  return request.edit.coordination.origin.command.repeated;
}

}  // namespace

bool BlockingRuns::Enter(OpContext& context, const Run& run) {
  const Origin& origin = run.coordination().origin;
  if (const WaitingRoom::Waiter* const known = room_.Find(origin.request)) {
    if (!origin.command.repeated) {
      if (room_.Return(origin, run.id())) return true;
      // Its node has not heard that it waits here.
      Answer(context, origin, {.waiting = wire::Waiting::kBegun});
      return false;
    }
    if (known->run != 0) {
      AnswerError(context, origin, EarlierTryIsInTheWay(), 0, 0);
      return false;
    }
    room_.Leave(origin.request, false);
  }
  if (room_.closed() || room_.size() >= node_.options.operations_max) {
    context.counters.Add(Count::kRefusedBusy);
    AnswerError(
        context, origin,
        {Code::kBusy, "nothing done: the key leader has reached its limit of blocked clients"}, 0,
        0);
    return false;
  }
  WaitingRoom::Waiter waiter{.origin = origin, .run = run.id()};
  for (const Run::Key& key : run.keys()) waiter.keys.push_back(key.key);
  room_.Enter(std::move(waiter));
  return true;
}

bool BlockingRuns::DismissLeaving(OpContext& context, Run& run) {
  const auto leaves = [&](const Run::Request& request) {
    const WaitingRoom::Waiter* const waiter =
        request.may_wait() ? room_.Find(request.id()) : nullptr;
    if (waiter == nullptr || !waiter->leaves || IsResent(request)) return false;
    room_.Leave(request.id(), false);
    node_.operations.recent().Forget(request.id());
    request.edit.Answer(context, {.waiting = wire::Waiting::kOver});
    return true;
  };
  return std::erase_if(run.requests, leaves) > 0;
}

void BlockingRuns::PutToSleep(OpContext& context, Run& run) {
  std::erase_if(run.requests, [&](const Run::Request& request) {
    const ProgramOutput& output = request.output;
    if (!output.waits_as) return false;
    if (IsResent(request)) {
      room_.Leave(request.id(), false);
      return false;
    }
    std::vector<std::string_view> again = {kProgramCommand, *output.waits_as};
    again.insert(again.end(), request.keys.begin(), request.keys.end());
    // The reply carries the request to ask next time, if that is another one.
    request.edit.Answer(
        context, {.result = *output.waits_as == request.edit.words.packed() ? "" : PackWords(again),
                  .waiting = wire::Waiting::kBegun});
    node_.operations.recent().Forget(request.id());
    room_.Sleep(request.id(), room_.Find(request.id())->keys, output.rivals);
    if (!output.rivals.empty()) WakeAtExpiry(context.now.monotonic, run, request);
    return true;
  });
}

// XREADGROUP fails when its stream expires, which changes no record.
void BlockingRuns::WakeAtExpiry(MonotonicTime now, Run& run, const Run::Request& request) {
  constexpr std::chrono::milliseconds kWaitMax = std::chrono::hours(24);
  for (const std::string& name : request.keys) {
    const Run::Key& key = run.KeyNamed(name);
    if (key.opened.record.empty()) continue;
    const WallTime until = storage::LifetimeOf(key.opened.record, /*is_chunk=*/false).visible_until;
    if (until == storage::Lifetime::kNever || until <= run.time || !room_.HasLine(key.key))
      continue;
    room_.ChangeAt(key.key, now + std::min(until - run.time, kWaitMax));
  }
}

void BlockingRuns::MarkDrained(Run& run) {
  // Any other program may delete a stream, whose readers must wake up for their error.
  if (!std::ranges::all_of(run.requests, &Run::Request::may_wait)) return;
  const auto drains = [](const Run::Key& key, const types::ChunkEdit& edit) {
    return !key.large && edit.added.empty() &&
           edit.dropped.size() == storage::SiblingsIn(key.opened.record);
  };
  for (Run::Key& key : run.keys()) key.is_drained = drains(key, {});
  for (const auto& [name, edit] : run.outcome.changes) {
    Run::Key& key = run.KeyNamed(name);
    key.is_drained = drains(key, edit);
  }
}

void BlockingRuns::NoteTaken(const Run& run) {
  for (const Run::Request& request : run.requests) {
    if (request.may_wait()) room_.Leave(request.id(), true);
  }
}

}  // namespace eddy::node

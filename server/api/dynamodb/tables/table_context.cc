#include "server/api/dynamodb/tables/table_context.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

Future<wire::ClientReply> TableContext::Submit(wire::ClientRequest request,
                                               const RequestScope& scope) {
  if (scope.arrival) request.age = now().monotonic - *scope.arrival;
  request.is_background = scope.is_background;
  request.restore_run = scope.restore_run;
  Future<wire::ClientReply> reply;
  host_.front().Submit(std::move(request), reply.Callback());
  return reply;
}

Future<TableContext::Charged> TableContext::AdmitReply() {
  Future<Charged> charged;
  host_.AdmitReply([resume = charged.Callback()](std::unique_ptr<ReplyMemory::Charge> charge) {
    if (charge != nullptr) return resume(std::move(charge));
    resume(Fail(Code::kBusy,
                "this node has no memory for more large replies; try again, or raise "
                "storage.memory_limit"));
  });
  return charged;
}

Duration TableContext::RestAfter(Duration work) {
  const unsigned percent = std::clamp(host_.BackgroundPercent(), 1U, 100U);
  return work * (100 - percent) / percent;
}

Future<bool> TableContext::Pause(Duration length) {
  Future<bool> end;
  After(length, [resume = end.Callback()] { resume(true); });
  return end;
}

void TableContext::After(Duration length, std::function<void()> call) {
  pauses_.emplace(now().monotonic + length, std::move(call));
}

void TableContext::Detach(Task<Status> task) {
  if (!task.done()) detached_.push_back(std::move(task));
}

void TableContext::NoteStall(Now time) {
  const Duration gap =
      time.monotonic - std::exchange(awake_at_, time.monotonic).value_or(time.monotonic);
  if (gap < deadline_) return;
  ++stalls_;
  stalled_since_ = time.wall - std::chrono::ceil<std::chrono::milliseconds>(gap);
  resumed_at_ = time.monotonic;
}

WallTime TableContext::EarliestArrival() {
  const Now time = now();
  NoteStall(time);
  return resumed_at_ && time.monotonic < *resumed_at_ + deadline_ ? stalled_since_ : time.wall;
}

uint64_t TableContext::Stalls() {
  NoteStall(now());
  return stalls_;
}

Status TableContext::CheckNoStallSince(uint64_t stalls) {
  if (Stalls() == stalls) return {};
  return Fail(Code::kUnavailable, "not done: this node stalled during the request; try again");
}

void TableContext::Tick() {
  NoteStall(now());
  const MonotonicTime time = now().monotonic;
  // Strictly before, or a pause that begins here could end here.
  while (!pauses_.empty() && pauses_.begin()->first < time) {
    pauses_.extract(pauses_.begin()).mapped()();
  }
  std::erase_if(detached_, [](const Task<Status>& task) { return task.done(); });
}

void TableContext::Close() {
  is_closed_ = true;
  detached_.clear();
}

bool TableContext::HasPauseWithin(Duration time) {
  return !pauses_.empty() && pauses_.begin()->first < now().monotonic + time;
}

}  // namespace eddy::server

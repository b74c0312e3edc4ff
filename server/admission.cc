#include "server/admission.h"

#include <algorithm>
#include <utility>

namespace eddy::server {

namespace {

// A request's own bookkeeping, here and on its way to other replicas.
constexpr size_t kHeldByAny = 1024;
// A value that is written: here, and in the messages to two others.
constexpr size_t kCopiesOfWritten = 3;
// A value that is read: as it came from a replica, and as the reply that is made of it.
constexpr size_t kCopiesOfRead = 2;
// What is usual is the largest of the last finds, about: what is over it by now goes down by this
// part with each.
constexpr size_t kUsualDecay = 16;
// A read may load this much whatever is usual; and more while only a few are running.
constexpr size_t kReadBytesMin = 16 * 1024;
constexpr size_t kFewReads = 16;
// Reads and writes each get this part of the memory, even if the other kind has filled it.
constexpr size_t kReservedPart = 8;
constexpr size_t kWriteWindowBytesMin = 256 * 1024;
// The window of writes grows by this part with each round of quick writes.
constexpr size_t kWindowGrowthPart = 4;

size_t ValueBytesOf(const wire::ClientRequest& request) {
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) return put->value.size();
  if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) return edit->words.size();
  const auto* restore = std::get_if<wire::RestoreAction>(&request.action);
  return restore == nullptr ? 0 : restore->record.size();
}

size_t WaitingBytesOf(const wire::ClientRequest& request) {
  return kHeldByAny + ValueBytesOf(request);
}

}  // namespace

Admission::Admission(size_t bytes_max, Duration write_time_max)
    : write_time_max_(write_time_max),
      memory_(bytes_max),
      waiting_share_(&memory_.taken),
      under_way_share_(&memory_.under_way) {
  writes_.window_bytes = memory_.under_way.bytes_max();
}

bool Admission::MayBegin(const Queue& queue) const {
  const MemoryAccount& account = memory_.under_way;
  return queue.running_bytes < queue.window_bytes &&
         (!account.full() || queue.running_bytes < account.bytes_max() / kReservedPart);
}

bool Admission::Admit(Request* request) {
  Queue& queue = request->request.IsWrite() ? writes_ : reads_;
  if (queue.waiting.empty() && MayBegin(queue)) return true;
  waiting_share_.Add(WaitingBytesOf(request->request));
  ++memory_.parked;
  queue.waiting.push_back(std::move(*request));
  return false;
}

void Admission::Unpark(const Request& request) {
  waiting_share_.Take(WaitingBytesOf(request.request));
  --memory_.parked;
}

// A queue that stands still gives no more time: its clients may have turned to another node, and a
// late write would pass for the latest.
MonotonicTime Admission::ExpiryOf(const Request& request, const Queue& queue) {
  if (!request.patient) return request.until;
  const Duration wait = request.until - request.since;
  return std::min(request.since + kPatience * wait, std::max(request.since, queue.moved_at) + wait);
}

std::optional<Admission::Request> Admission::Next(MonotonicTime now) {
  if (!HasNext()) return std::nullopt;
  Queue& queue = HasNext(reads_) ? reads_ : writes_;
  Request next = std::move(queue.waiting.front());
  queue.waiting.pop_front();
  Unpark(next);
  next.until = ExpiryOf(next, queue);
  if (next.until > now) queue.moved_at = now;
  return next;
}

std::vector<Admission::Request> Admission::TakeExpired(MonotonicTime now) {
  std::vector<Request> expired;
  for (Queue* queue : {&reads_, &writes_}) {
    if (queue->waiting.empty()) continue;
    for (Request& request : std::exchange(queue->waiting, {})) {
      if (ExpiryOf(request, *queue) > now) {
        queue->waiting.push_back(std::move(request));
        continue;
      }
      Unpark(request);
      expired.push_back(std::move(request));
    }
  }
  return expired;
}

Admission::Charge Admission::Began(const wire::ClientRequest& request) {
  const bool is_write = request.IsWrite();
  const size_t bytes =
      kHeldByAny + request.bucket.size() + request.key.size() +
      (is_write ? kCopiesOfWritten * ValueBytesOf(request) : kCopiesOfRead * found_usual_);
  Queue& queue = is_write ? writes_ : reads_;
  ++queue.running;
  queue.running_bytes += bytes;
  under_way_share_.Add(bytes);
  return {bytes, is_write};
}

void Admission::Ended(Charge charge) {
  if (charge.bytes == 0) return;
  Queue& queue = charge.is_write ? writes_ : reads_;
  --queue.running;
  queue.running_bytes -= charge.bytes;
  under_way_share_.Take(charge.bytes);
}

void Admission::Found(size_t bytes) {
  found_usual_ =
      std::max(found_usual_ - found_usual_ / kUsualDecay, std::min(bytes, kUsualBytesMax));
}

void Admission::Wrote(Charge charge, MonotonicTime began, MonotonicTime now) {
  size_t& window = writes_.window_bytes;
  if (now - began < write_time_max_ / 2) {
    window = std::min(window + charge.bytes / kWindowGrowthPart, memory_.under_way.bytes_max());
  } else if (now - began > write_time_max_ && began >= shrunk_at_) {
    // Once a round: the writes that began earlier say nothing about the smaller window.
    window = std::max(window / 2, kWriteWindowBytesMin);
    shrunk_at_ = now;
  }
}

uint32_t Admission::read_bytes_max() const {
  const size_t usual = reads_.running <= kFewReads ? kUsualBytesMax : found_usual_;
  return static_cast<uint32_t>(std::max(kCopiesOfRead * usual, kReadBytesMin));
}

}  // namespace eddy::server

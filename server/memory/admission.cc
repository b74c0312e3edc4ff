#include "server/memory/admission.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/hash.h"
#include "node/time_limit.h"

namespace eddy::server {

namespace {

// A value that is written: here, and in the messages to two others.
constexpr size_t kCopiesOfWritten = 3;
// The record that a write finds: as it was read, as it becomes, and in the same two messages.
constexpr size_t kCopiesOfRecord = 4;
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
constexpr int kWriteTimesPerDeadline = 4;
// Writing this much within half of `write_time_max` counts as load: about a memtable in a deadline.
// The period is short so that the first writes of a burst, which the others delay, benefit too.
constexpr size_t kLoadBytesMin = size_t{2} << 20;

Admission::Line MainLineOf(const wire::ClientRequest& request) {
  return request.IsWrite() ? Admission::Line::kWrites : Admission::Line::kReads;
}

}  // namespace

Admission::Admission(size_t bytes_max, Duration write_time_max, const storage::RecordSizes* sizes)
    : write_time_max_(write_time_max),
      memory_(bytes_max),
      waiting_share_(&memory_.taken),
      under_way_share_(&memory_.under_way),
      costs_(sizes) {
  QueueOf(Line::kWrites).window_bytes = memory_.under_way.bytes_max();
  QueueOf(Line::kLargeWrites).window_bytes = memory_.under_way.bytes_max();
}

bool Admission::MayBegin(Line line) const {
  const Queue& queue = QueueOf(line);
  if (line == Line::kForSpace || queue.running_bytes >= queue.window_bytes) return false;
  if (writes_held_ && line != Line::kReads) return false;
  if (line == Line::kLargeWrites) return large_writes_allowed_;
  const MemoryAccount& account = memory_.under_way;
  return !account.full() || queue.running_bytes < account.bytes_max() / kReservedPart;
}

bool Admission::HasNext() const {
  return waiting() > 0 &&
         (HasNext(Line::kReads) || HasNext(Line::kWrites) || HasNext(Line::kLargeWrites));
}

Admission::Line Admission::LineOf(const wire::ClientRequest& request,
                                  const WriteCosts::Cost& cost) const {
  const auto has_key = [&](Line line) {
    return memory_.parked_apart > 0 && QueueOf(line).keys.contains(Hash64(request.key));
  };
  // Only the writes of a connection have an order to keep.
  if (needs_space_ &&
      (needs_space_(request) || (request.connection != 0 && has_key(Line::kForSpace)))) {
    return Line::kForSpace;
  }
  const bool is_large = cost.bytes() >= kLargeRecordBytes;
  return is_large || has_key(Line::kLargeWrites) ? Line::kLargeWrites : Line::kWrites;
}

Admission::Charge Admission::ChargeOf(const wire::ClientRequest& request, Line line,
                                      const WriteCosts::Cost& cost) const {
  const size_t copies = line == Line::kReads ? kCopiesOfRead * found_usual_
                                             : kCopiesOfWritten * cost.value_bytes +
                                                   kCopiesOfRecord * cost.record_bytes;
  return {Request::kOverheadBytes + request.bucket.size() + request.key.size() + copies, line,
          cost};
}

bool Admission::Admit(Request* request) {
  if (followers_.IsHeld(request->order)) {
    followers_.Add(std::move(*request));
    return false;
  }
  Line line = MainLineOf(request->request);
  WriteCosts::Cost cost;
  if (line == Line::kWrites && QueueOf(line).waiting.empty()) {
    cost = costs_.Of(request->request);
    line = LineOf(request->request, cost);
  }
  if (!QueueOf(line).waiting.empty() || !MayBegin(line)) {
    followers_.Hold(request->order);
    request->charge.cost = cost;
    Park(line, std::move(*request));
    OvertakeBackground(line);
    return false;
  }
  request->charge = ChargeOf(request->request, line, cost);
  return true;
}

void Admission::Park(Line line, Request&& request) {
  Queue& queue = QueueOf(line);
  waiting_share_.Add(request.WaitingBytes());
  ++(IsApart(line) ? memory_.parked_apart : memory_.parked);
  if (IsApart(line)) ++queue.keys[Hash64(request.request.key)];
  queue.waiting.push_back(std::move(request));
}

void Admission::OvertakeBackground(Line line) {
  std::deque<Request>& waiting = QueueOf(line).waiting;
  if (waiting.back().request.is_background) return;
  const MonotonicTime now = waiting.back().limit.since;
  for (size_t place = waiting.size() - 1; place > 0; --place) {
    Request& before = waiting[place - 1];
    if (!before.request.is_background || now - before.limit.since > write_time_max_) return;
    std::swap(before, waiting[place]);
  }
}

Admission::Request Admission::TakeFirst(Line line) {
  Queue& queue = QueueOf(line);
  Request first = std::move(queue.waiting.front());
  queue.waiting.pop_front();
  waiting_share_.Take(first.WaitingBytes());
  --(IsApart(line) ? memory_.parked_apart : memory_.parked);
  if (IsApart(line)) {
    const auto key = queue.keys.find(Hash64(first.request.key));
    if (--key->second == 0) queue.keys.erase(key);
  }
  return first;
}

void Admission::AdvanceOrder(uint64_t order) {
  if (auto next = followers_.Advance(order)) {
    const Line line = MainLineOf(next->request);
    Park(line, *std::move(next));
  }
}

void Admission::ReleaseOrder(uint64_t order, MonotonicTime now) {
  followers_.RestartWaits(order, now);
  AdvanceOrder(order);
}

size_t Admission::LargeReadBytesOf(const wire::ClientRequest& request) const {
  if (!std::holds_alternative<wire::GetAction>(request.action)) return 0;
  const size_t bytes = costs_.StoredBytesOf(request.bucket, request.key);
  return bytes >= kLargeRecordBytes ? bytes : 0;
}

// A queue that stands still gives no more time: its clients may have turned to another node, and a
// late write would pass for the latest. In a cache that does no harm.
MonotonicTime Admission::ExpiryOf(const Request& request, Line line) const {
  if (!request.limit.patient) return request.limit.until;
  const Duration wait = request.limit.length();
  const Duration patience = node::TimeLimit::Patience(wait);
  const Duration long_patience = node::TimeLimit::LongPatience(wait);
  // Space returns only when enough keys are evicted and a file has been rewritten without them.
  if (line == Line::kForSpace) return request.limit.since + long_patience;
  const MonotonicTime moved_at = std::max(request.limit.since, QueueOf(line).moved_at);
  // The running writes have that much time, too.
  const bool is_held = line != Line::kReads && (writes_held_ || IsLoaded(moved_at));
  const MonotonicTime arrival = request.limit.since - request.request.age;
  // That line also has small writes, which only share their key with a large one.
  const bool is_large =
      line == Line::kLargeWrites && (request.charge.cost.bytes() >= kLargeRecordBytes ||
                                     costs_.Of(request.request).bytes() >= kLargeRecordBytes);
  return std::min(arrival + (is_large ? long_patience : patience),
                  moved_at + (is_held ? patience : wait));
}

std::optional<Admission::Request> Admission::Next(MonotonicTime now) {
  while (HasNext()) {
    const Line line = HasNext(Line::kReads)         ? Line::kReads
                      : HasNext(Line::kLargeWrites) ? Line::kLargeWrites
                                                    : Line::kWrites;
    Request next = TakeFirst(line);
    // The record may have changed its size meanwhile.
    const auto cost = line == Line::kReads ? WriteCosts::Cost() : costs_.Of(next.request);
    if (const Line other = line == Line::kWrites ? LineOf(next.request, cost) : line;
        other != line) {
      // Its time in the main line counts as it did there.
      if (QueueOf(other).waiting.empty()) QueueOf(other).moved_at = QueueOf(line).moved_at;
      next.charge.cost = cost;
      Park(other, std::move(next));
      continue;
    }
    next.limit.until = ExpiryOf(next, line);
    next.charge = ChargeOf(next.request, line, cost);
    if (next.limit.until > now) QueueOf(line).moved_at = now;
    // Waiting only prolongs it: writes also pile up behind replicas that have failed.
    if (next.limit.until > now && line != Line::kReads && IsLoaded(now)) NoteLoad(now);
    // A large write may wait far longer than those that follow it could.
    if (IsApart(line)) followers_.RestartWaits(next.order, now);
    if (next.limit.until <= now || LargeReadBytesOf(next.request) == 0) AdvanceOrder(next.order);
    return next;
  }
  return std::nullopt;
}

std::vector<Admission::Request> Admission::TakeIf(const Filter& is_taken) {
  std::vector<Request> taken =
      followers_.TakeIf([&](const Request& each) { return is_taken(each, std::nullopt); });
  const size_t taken_followers = taken.size();
  for (const Line line : {Line::kReads, Line::kWrites, Line::kLargeWrites, Line::kForSpace}) {
    const std::deque<Request>& waiting = QueueOf(line).waiting;
    if (std::ranges::none_of(waiting, [&](const Request& each) { return is_taken(each, line); })) {
      continue;
    }
    for (size_t left = waiting.size(); left > 0; --left) {
      Request request = TakeFirst(line);
      is_taken(request, line) ? taken.push_back(std::move(request))
                              : Park(line, std::move(request));
    }
  }
  for (const Request& first : std::span(taken).subspan(taken_followers)) AdvanceOrder(first.order);
  return taken;
}

std::vector<Admission::Request> Admission::TakeExpired(MonotonicTime now) {
  return TakeIf([&](const Request& request, std::optional<Line> line) {
    if (!line) return !request.limit.patient && request.limit.until <= now;
    if (ExpiryOf(request, *line) > now) return false;
    // As when it is admitted: it may have waited far longer than those that follow it could.
    if (IsApart(*line)) followers_.RestartWaits(request.order, now);
    return true;
  });
}

void Admission::Drop(NodeId forwarder) {
  TakeIf([&](const Request& request, std::optional<Line> /*line*/) {
    return request.envelope != nullptr && request.envelope->from == forwarder;
  });
}

void Admission::WaitForSpace(NeedsSpace needs_space, MonotonicTime now) {
  needs_space_ = std::move(needs_space);
  if (needs_space_ || QueueOf(Line::kForSpace).waiting.empty()) return;
  // They come before the writes that wait in the main line.
  const size_t later = QueueOf(Line::kWrites).waiting.size();
  while (!QueueOf(Line::kForSpace).waiting.empty()) {
    Request write = TakeFirst(Line::kForSpace);
    // Its wait in the main line begins now.
    write.limit.Restart(now);
    followers_.RestartWaits(write.order, now);
    Park(Line::kWrites, std::move(write));
  }
  std::deque<Request>& writes = QueueOf(Line::kWrites).waiting;
  std::ranges::rotate(writes, writes.begin() + static_cast<std::ptrdiff_t>(later));
  QueueOf(Line::kWrites).moved_at = QueueOf(Line::kLargeWrites).moved_at = now;
}

void Admission::NoteLoad(MonotonicTime now) {
  const Duration deadline =
      kWriteTimesPerDeadline * std::min<Duration>(write_time_max_, std::chrono::days(1));
  loaded_until_ = std::max(loaded_until_, now + node::TimeLimit::Patience(deadline));
}

void Admission::HoldWrites(bool held, MonotonicTime now) {
  if (held) NoteLoad(now);
  if (std::exchange(writes_held_, held) && !held) {
    QueueOf(Line::kWrites).moved_at = QueueOf(Line::kLargeWrites).moved_at = now;
  }
}

Admission::Charge Admission::Began(const Request& request) {
  const Charge& charge = request.charge;
  Queue& queue = QueueOf(charge.line);
  ++queue.running;
  queue.running_bytes += charge.bytes;
  if (!IsApart(charge.line)) under_way_share_.Add(charge.bytes);
  costs_.Began(charge.cost);
  NoteWritten(charge.cost.bytes(), request.limit.since);
  return charge;
}

void Admission::NoteWritten(size_t bytes, MonotonicTime now) {
  if (now - burst_since_ > write_time_max_ / 2) {
    burst_since_ = now;
    burst_bytes_ = 0;
  }
  burst_bytes_ += bytes;
  if (burst_bytes_ >= kLoadBytesMin) NoteLoad(now);
}

void Admission::Ended(const Charge& charge) {
  if (charge.bytes == 0) return;
  Queue& queue = QueueOf(charge.line);
  --queue.running;
  queue.running_bytes -= charge.bytes;
  if (!IsApart(charge.line)) under_way_share_.Take(charge.bytes);
  costs_.Ended(charge.cost);
}

void Admission::Found(size_t bytes) {
  found_usual_ =
      std::max(found_usual_ - found_usual_ / kUsualDecay, std::min(bytes, kUsualBytesMax));
}

void Admission::Wrote(const Charge& charge, MonotonicTime began, MonotonicTime now) {
  size_t& window = QueueOf(charge.line).window_bytes;
  if (now - began < write_time_max_ / 2) {
    window = std::min(window + charge.bytes / kWindowGrowthPart, memory_.under_way.bytes_max());
  } else if (now - began > write_time_max_ && began >= shrunk_at_) {
    // Once a round: the writes that began earlier say nothing about the smaller window.
    window = std::max(window / 2, kWriteWindowBytesMin);
    shrunk_at_ = now;
  }
}

uint32_t Admission::read_bytes_max() const {
  const size_t usual = QueueOf(Line::kReads).running <= kFewReads ? kUsualBytesMax : found_usual_;
  return static_cast<uint32_t>(std::max(kCopiesOfRead * usual, kReadBytesMin));
}

}  // namespace eddy::server

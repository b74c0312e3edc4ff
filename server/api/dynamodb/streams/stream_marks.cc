#include "server/api/dynamodb/streams/stream_marks.h"

#include <algorithm>
#include <chrono>

#include "storage/records/key.h"

namespace eddy::server {

namespace {

constexpr std::chrono::seconds kOverdueAfter{1};
// The store reports a write before it commits it, so a mark in memory may not be on the disk.
constexpr std::chrono::seconds kLeftToDiskAfter{5};

// With its tree node.
size_t MarkBytes(std::string_view key) { return key.size() + 128; }

}  // namespace

void StreamMarks::Backlog::Add(const Backlog& other) {
  items += other.items;
  since = std::min(since, other.since);
}

void StreamMarks::Note(std::string_view key, const storage::WaitingEvents* events, bool is_leader) {
  auto mark = marks_.find(key);
  if (events == nullptr) {
    if (mark == marks_.end()) return;
    bytes_ -= MarkBytes(key);
    marks_.erase(mark);
    return;
  }
  const storage::WaitingEvents known =
      mark == marks_.end() ? storage::WaitingEvents() : mark->second.events;
  if (is_leader && events->last != 0 &&
      (events->last != known.last || events->stream != known.stream)) {
    Send(key, *events, /*is_overdue=*/false);
  }
  if (mark == marks_.end()) {
    if (bytes_ >= kBytesMax) {
      misses_marks_ = true;
      return;
    }
    bytes_ += MarkBytes(key);
    mark = marks_.emplace(key, Mark()).first;
  }
  mark->second.events = *events;
  if (events->first != known.first) {
    mark->second.overdue_at = context_.now().monotonic + kOverdueAfter;
  }
}

void StreamMarks::Send(std::string_view key, const storage::WaitingEvents& events,
                       bool is_overdue) {
  if (const Result<storage::RecordKey> row = storage::DecodeKey(key)) {
    report_(events.stream, row->bucket, {std::string(row->key), events.row_bytes, is_overdue});
  }
}

void StreamMarks::Review() {
  const MonotonicTime now = context_.now().monotonic;
  for (auto each = marks_.begin(); each != marks_.end();) {
    const auto& [key, mark] = *each;
    if (now < mark.overdue_at + kLeftToDiskAfter) {
      if (now >= mark.overdue_at) Send(key, mark.events, /*is_overdue=*/true);
      ++each;
      continue;
    }
    misses_marks_ = true;
    missed_[mark.events.stream].Add({1, mark.events.since});
    bytes_ -= MarkBytes(key);
    each = marks_.erase(each);
  }
  if (misses_marks_ && (!scan_ || scan_->done())) scan_.emplace(Scan());
}

Task<bool> StreamMarks::Scan() {
  // About as many as a mover can take.
  constexpr size_t kMarksPerPage = 1024;
  constexpr std::chrono::milliseconds kPageEvery{50};
  misses_marks_ = false;
  std::map<uint64_t, Backlog> missed;
  for (std::string from;;) {
    const Future<Result<storage::MarkPage>> listed;
    context_.host().ListMarks(from, kMarksPerPage, listed.Callback());
    Result<storage::MarkPage> page = co_await listed;
    if (!page) {
      misses_marks_ = true;
      co_return false;
    }
    // They are not remembered, because their rows may have changed since the page was read.
    for (const auto& [key, events] : page->rows) {
      if (marks_.contains(key)) continue;
      misses_marks_ = true;
      missed[events.stream].Add({1, events.since});
      Send(key, events, /*is_overdue=*/true);
    }
    from = std::move(page->next);
    if (from.empty()) break;
    const Future<bool> pause = context_.Pause(kPageEvery);
    co_await pause;
  }
  missed_ = std::move(missed);
  co_return true;
}

std::map<uint64_t, StreamMarks::Backlog> StreamMarks::Backlogs() const {
  std::map<uint64_t, Backlog> backlogs = missed_;
  for (const auto& [key, mark] : marks_) backlogs[mark.events.stream].Add({1, mark.events.since});
  return backlogs;
}

}  // namespace eddy::server

// How long a request may have waited because the event loop stalled: the process was paused, its
// machine swapped, or a call hung. A request that has waited past its deadline must not run. Its
// client may have turned to another node since, and a late write would pass for the latest.
//
// A stall is one gap between two calls of Look. Stalls do not add up, because the node serves its
// clients between them. When a stall ends, each connection notes how much input had arrived by
// then, and only that input counts as having waited. Time spent under backpressure never counts.
//
// No clock: time is passed in. Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/time.h"

namespace eddy::server {

class InputAge {
 public:
  // Even an idle loop wakes more often (Process::RunTurn).
  static constexpr Duration kStallMin = std::chrono::milliseconds(100);

  // While it exists, Waited is about input that the stalls after `since` have delayed.
  class Scope {
   public:
    // `age` may be null.
    Scope(InputAge* age, MonotonicTime since) : age_(age) {
      if (age_ != nullptr) outer_ = std::exchange(age_->in_use_, since);
    }
    ~Scope() {
      if (age_ != nullptr) age_->in_use_ = outer_;
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    InputAge* const age_;
    std::optional<MonotonicTime> outer_;
  };

  // Input that has arrived and that no session has taken. The two are counted separately because
  // TLS changes the size.
  struct Backlog {
    size_t unread_bytes = 0;  // in the kernel
    size_t held_bytes = 0;    // in the connection's buffer
  };

  // The input of one connection.
  class Source {
   public:
    // `age` outlives it, or is null.
    Source(InputAge* age, std::function<Backlog()> backlog)
        : age_(age), backlog_(std::move(backlog)) {
      if (age_ != nullptr) age_->sources_.insert(this);
    }
    ~Source() {
      if (age_ != nullptr) age_->sources_.erase(this);
    }
    Source(const Source&) = delete;
    Source& operator=(const Source&) = delete;

    // Around the handling of `bytes` that were just read from the socket.
    void BeginRead(MonotonicTime now, size_t bytes) {
      if (age_ == nullptr) return;
      just_read_bytes_ = bytes;
      age_->Look(now);
      just_read_bytes_ = 0;
      reads_old_ = old_.unread_bytes > 0;
      old_.unread_bytes -= std::min(bytes, old_.unread_bytes);
    }
    void EndRead(size_t held_bytes) {
      if (std::exchange(reads_old_, false)) old_.held_bytes = held_bytes;
    }
    // For the input that the session takes next.
    [[nodiscard]] Scope Use() const {
      const bool is_old = reads_old_ || old_.held_bytes > 0;
      return {age_, is_old || age_ == nullptr ? old_since_ : age_->looked_at_};
    }
    void Consumed(size_t bytes) { old_.held_bytes -= std::min(bytes, old_.held_bytes); }

   private:
    friend class InputAge;

    void NoteStall(MonotonicTime began_at, Duration length) {
      // Otherwise later input would inherit the longer stall for as long as short ones follow.
      const bool has_old = old_.unread_bytes + old_.held_bytes > 0;
      if (has_old && age_->LongestSince(old_since_) > length) return;
      old_ = backlog_();
      old_.unread_bytes += just_read_bytes_;
      old_since_ = began_at;
    }

    InputAge* const age_;
    const std::function<Backlog()> backlog_;
    Backlog old_;  // what is left of the input that a stall has delayed
    MonotonicTime old_since_;
    size_t just_read_bytes_ = 0;
    bool reads_old_ = false;
  };

  // Call it before input is used, and before replies leave: a request that is sent after a reply
  // must not count as having waited for the work that produced the reply.
  void Look(MonotonicTime now) {
    const MonotonicTime before = std::exchange(looked_at_, now);
    if (!std::exchange(has_looked_, true) || now - before < kStallMin) return;
    const Duration length = now - before;
    for (Source* source : sources_) source->NoteStall(before, length);
    while (!stalls_.empty() && (stalls_.back().length <= length || stalls_.size() >= kStallsMax)) {
      stalls_.pop_back();
    }
    stalls_.push_back({.ended_at = now, .length = length});
  }

  // Of the input in use, for the Scope of a request that is queued and submitted later.
  MonotonicTime since() const { return in_use_.value_or(looked_at_); }
  // The longest stall that has delayed the input in use; zero outside a Scope.
  Duration Waited() const { return LongestSince(since()); }

 private:
  static constexpr size_t kStallsMax = 16;

  struct Stall {
    MonotonicTime ended_at;
    Duration length;
  };

  Duration LongestSince(MonotonicTime since) const {
    if (stalls_.empty() || stalls_.back().ended_at <= since) return Duration::zero();
    return std::ranges::upper_bound(stalls_, since, {}, &Stall::ended_at)->length;
  }

  bool has_looked_ = false;
  MonotonicTime looked_at_;
  std::optional<MonotonicTime> in_use_;
  std::vector<Stall> stalls_;  // each later and shorter than the one before
  std::unordered_set<Source*> sources_;
};

}  // namespace eddy::server

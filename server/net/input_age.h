// How long a request may have waited because the event loop stalled: the process was paused, its
// machine swapped, or a call hung. A request that has waited past its deadline must not run. Its
// client may have turned to another node since, and a late write would pass for the latest.
//
// A stall is one gap between two calls of Look. Stalls do not add up, because the node serves its
// clients between them. When a stall ends, each connection notes how much input had arrived by
// then, and only that input counts as having waited. Time spent under backpressure never counts.
// The input that a connection has when it is accepted counts as having waited in the listen queue.
//
// No clock: time is passed in. Loop thread only.
//
// If a connection's receive window may have been full, its input counts as old until the node has
// caught up, because the rest has waited in the client's kernel. The rule covers keys, tables,
// messages, and the admin calls that change something. Commands that concern only their connection,
// such as SELECT and AUTH, still run, because later commands depend on them.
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

  // Input has waited for `queued`, and through the stalls that have ended after `since`.
  struct Arrival {
    MonotonicTime since = {};
    Duration queued = {};
  };

  // While it exists, Waited is about this input.
  class Scope {
   public:
    // `age` may be null.
    Scope(InputAge* age, Arrival arrival) : age_(age) {
      if (age_ != nullptr) outer_ = std::exchange(age_->in_use_, arrival);
    }
    ~Scope() {
      if (age_ != nullptr) age_->in_use_ = outer_;
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    InputAge* const age_;
    std::optional<Arrival> outer_;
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

    // The connection has spent `queued` in the listen queue.
    void Accepted(MonotonicTime now, Duration queued) {
      if (age_ == nullptr) return;
      age_->Look(now);
      old_ = {};
      unsent_bytes_ = 0;
      // Waiting for a script is no stall.
      if (now - queued < age_->script_seen_at_) {
        queued = std::min(queued,
                          std::max(now - age_->script_seen_at_, age_->LongestSince(now - queued)));
      }
      if (queued >= kStallMin) NoteDelay({.since = now, .queued = queued}, queued);
    }
    // `bytes` have left the socket, but other connections are handled first and may stall.
    void ReadAhead(size_t bytes) { just_read_bytes_ = bytes; }
    // Around the handling of `bytes` that were just read from the socket.
    void BeginRead(MonotonicTime now, size_t bytes) {
      if (age_ == nullptr) return;
      just_read_bytes_ = bytes;
      age_->Look(now);
      just_read_bytes_ = 0;
      size_t& old_bytes = old_.unread_bytes > 0 ? old_.unread_bytes : unsent_bytes_;
      reads_old_ = old_bytes > 0;
      old_bytes -= std::min(bytes, old_bytes);
    }
    void EndRead(size_t held_bytes) {
      if (std::exchange(reads_old_, false)) old_.held_bytes = held_bytes;
      CheckCaughtUp();
    }
    // For the input that the session takes next.
    [[nodiscard]] Scope Use() const {
      const bool is_old = reads_old_ || old_.held_bytes > 0;
      return {age_, is_old || age_ == nullptr ? old_arrival_ : Arrival{age_->looked_at_}};
    }
    void Consumed(size_t bytes) {
      old_.held_bytes -= std::min(bytes, old_.held_bytes);
      if (!reads_old_) CheckCaughtUp();
    }

   private:
    friend class InputAge;

    // In a long delay, so much input may have closed the receive window. The rest of a pipeline has
    // then waited just as long in the client's kernel, whose buffer has up to 4 MiB on Linux.
    static constexpr Duration kLongDelay = std::chrono::seconds(1);
    static constexpr size_t kFullWindowBytesMin = 32 * 1024;
    static constexpr size_t kUnsentBytesMax = 8 * 1024 * 1024;

    void NoteDelay(Arrival arrival, Duration length) {
      // Otherwise later input would inherit the longer stall for as long as short ones follow.
      const bool has_old = old_.unread_bytes + old_.held_bytes + unsent_bytes_ > 0;
      if (has_old && age_->WaitedBy(old_arrival_) > length) return;
      old_ = backlog_();
      old_.unread_bytes += just_read_bytes_;
      old_arrival_ = arrival;
      const bool was_full = length >= kLongDelay && old_.unread_bytes >= kFullWindowBytesMin;
      unsent_bytes_ = was_full ? kUnsentBytesMax : 0;
    }
    // The client has nothing old left once the input ends with a whole request.
    void CheckCaughtUp() {
      if (unsent_bytes_ > 0 && old_.held_bytes == 0 && backlog_().unread_bytes == 0) {
        unsent_bytes_ = 0;
      }
    }

    InputAge* const age_;
    const std::function<Backlog()> backlog_;
    Backlog old_;              // what is left of the input that was delayed
    size_t unsent_bytes_ = 0;  // how much more of it the client may have
    Arrival old_arrival_;
    size_t just_read_bytes_ = 0;
    bool reads_old_ = false;
  };

  // Call it before input is used, and before replies leave: a request that is sent after a reply
  // must not count as having waited for the work that produced the reply.
  void Look(MonotonicTime now) {
    const MonotonicTime before = std::exchange(looked_at_, now);
    if (!std::exchange(has_looked_, true) || now - before < kStallMin) return;
    const Duration length = now - before;
    for (Source* source : sources_) source->NoteDelay({before}, length);
    while (!stalls_.empty() && (stalls_.back().length <= length || stalls_.size() >= kStallsMax)) {
      stalls_.pop_back();
    }
    stalls_.push_back({.ended_at = now, .length = length});
  }

  // As Look, from within a script.
  void NoteScript(MonotonicTime now) {
    Look(now);
    script_seen_at_ = now;
  }

  // Of the input in use, for the Scope of a request that is queued and submitted later.
  Arrival arrival() const { return in_use_.value_or(Arrival{looked_at_}); }
  // The longest delay of the input in use; zero outside a Scope.
  Duration Waited() const { return WaitedBy(arrival()); }
  Duration WaitedBy(Arrival input) const {
    return std::max(input.queued, LongestSince(input.since));
  }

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
  MonotonicTime script_seen_at_ = MonotonicTime::min();
  std::optional<Arrival> in_use_;
  std::vector<Stall> stalls_;  // each later and shorter than the one before
  std::unordered_set<Source*> sources_;
};

}  // namespace eddy::server

// The stages in which a process stops, and how long each may take. It only decides; the process
// acts on each new stage.
//
//   serving ──Begin──▶ draining ──▶ leaving ──▶ closed
//
// While draining, the node takes no requests, answers those that it has, and hands its keys over
// to other leaders. While leaving, clients read their last replies and the store finishes its
// writes.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

#include "base/time.h"

namespace eddy::server {

class Shutdown {
 public:
  enum class Stage : uint8_t { kServing, kDraining, kLeaving, kClosed };
  // kReopen: a new Process opens the data directory, in the same system process.
  enum class Then : uint8_t { kExit, kReopen };

  static constexpr Duration kDrainMax = std::chrono::seconds(3);
  // Instead, while a request has no answer. Slow disks extend its deadline, and a pop that is cut
  // off loses its job. Compose kills a node after 20 seconds.
  static constexpr Duration kAnswersMax = std::chrono::seconds(15);
  // For writes that were answered but are still on their way to a slower replica.
  static constexpr Duration kStragglersMax = std::chrono::milliseconds(500);
  // Commands that were forwarded during a handover are redirected. If the connection closed before
  // that reply arrives, their clients would get an unknown outcome.
  static constexpr Duration kLinger = std::chrono::milliseconds(100);
  static constexpr Duration kLeaveMax = std::chrono::milliseconds(500);

  struct Progress {
    bool requests_answered = false;
    bool hands_over = false;      // the other nodes do not lead this node's keys yet
    bool requests_ended = false;  // also on the slower replicas
    bool clients_gone = false;
    bool store_idle = false;
  };

  // Requires serving().
  void Begin(MonotonicTime now, Then then);
  // Enters the next stage if this one is complete or has timed out, and returns whether it did.
  bool Advance(MonotonicTime now, const Progress& progress);
  // Has the process exit instead of reopening. Returns whether it was going to reopen.
  bool CancelReopen() { return std::exchange(then_, Then::kExit) == Then::kReopen; }

  Stage stage() const { return stage_; }
  bool serving() const { return stage_ == Stage::kServing; }
  bool reopens() const { return then_ == Then::kReopen; }

 private:
  Stage stage_ = Stage::kServing;
  MonotonicTime stage_since_;
  MonotonicTime handed_over_at_;
  Then then_ = Then::kExit;
};

}  // namespace eddy::server

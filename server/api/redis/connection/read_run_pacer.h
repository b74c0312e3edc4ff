// Decides how many of a connection's reads are sent as a run
// (node/features/commands/reads/read_run.h). A read that its run returns costs an extra round trip,
// so a connection whose keys are cold or large tries runs less and less often. Commands are named
// by their place in the order of replies. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "node/features/commands/reads/read_run.h"

namespace eddy::server {

class ReadRunPacer {
 public:
  static constexpr uint64_t kPauseMin = 16;
  static constexpr uint64_t kPauseMax = 4096;

  // For a run that begins with this command. Below 2, there is none.
  size_t KeysMax(uint64_t place) const {
    if (place < resumes_at_) return 0;
    return std::min(node::kReadRunKeysMax, kPlannedBytes / (usual_bytes_ + 1));
  }
  // Of the reply to a read of one key.
  size_t usual_bytes() const { return usual_bytes_; }
  void NoteReply(size_t bytes) { usual_bytes_ = (3 * usual_bytes_ + bytes) / 4; }

  void NoteSuccess() { pause_ /= 4; }
  // No command up to `last_place` joins a run again.
  void NoteFailure(uint64_t last_place) {
    resumes_at_ = std::max(resumes_at_, last_place + 1 + pause_);
    pause_ = std::clamp(2 * pause_, kPauseMin, kPauseMax);
  }

 private:
  // Below the least that a busy node allows for one reply.
  static constexpr size_t kPlannedBytes = size_t{12} << 10;

  size_t usual_bytes_ = 0;
  uint64_t resumes_at_ = 0;
  uint64_t pause_ = 0;  // in commands, after the next failure
};

}  // namespace eddy::server

// Locks large collections in the record of a restore. Each change of the record takes a vote, so
// keys are locked in groups. While one collection after the other needs its lock, the group also
// includes those that come next. One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "tools/backup/restore/restore.h"
#include "tools/ctl/backup/restore_recorder.h"

namespace eddy::tools {

class HeldKeys final : public KeyHolder {
 public:
  // Borrows the recorder.
  explicit HeldKeys(RestoreRecorder* recorder);

  void Hold(Key key, Held held) override;
  void Settle(const Key& key, bool has_failed) override;

  bool has_waiting() const { return !waiting_.empty(); }
  // Blocks, so no request should be in flight. `next`: the collections that are about to be taken.
  void LockWaiting(const std::vector<Key>& next);
  // At the end of a pass: unlocks the keys that it has not reached.
  void ReleaseUnused();

 private:
  enum class State : uint8_t { kInherited, kAhead, kUsed };

  RestoreRecorder& recorder_;
  std::map<Key, State> held_;
  std::deque<std::pair<Key, Held>> waiting_;
  size_t used_in_row_ = 0;
};

}  // namespace eddy::tools

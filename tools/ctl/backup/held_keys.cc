#include "tools/ctl/backup/held_keys.h"

namespace eddy::tools {

HeldKeys::HeldKeys(RestoreRecorder* recorder) : recorder_(*recorder) {
  for (const Key& key : recorder->Record().held_keys) held_.emplace(key, State::kInherited);
}

void HeldKeys::Hold(Key key, Held held) {
  const auto found = held_.find(key);
  if (found == held_.end()) {
    waiting_.emplace_back(std::move(key), std::move(held));
    return;
  }
  if (found->second == State::kAhead) {
    found->second = State::kUsed;
    ++used_in_row_;
  }
  held({});
}

void HeldKeys::Settle(const Key& key, bool has_failed) {
  const auto found = held_.find(key);
  if (found == held_.end() || (has_failed && found->second == State::kInherited)) return;
  if (found->second == State::kAhead) used_in_row_ = 0;
  held_.erase(found);
  recorder_.Release(key);
}

void HeldKeys::LockWaiting(const std::vector<Key>& next) {
  // The whole record has to fit into one admin call.
  constexpr size_t kGroupBytesMax = size_t{16} << 10;
  constexpr size_t kBytesAroundKey = 16;
  std::vector<Key> keys;
  size_t bytes = 0;
  const auto add = [&](const Key& key) {
    bytes += key.first.size() + key.second.size() + kBytesAroundKey;
    if (bytes > kGroupBytesMax && !keys.empty()) return false;
    keys.push_back(key);
    return true;
  };
  std::vector<Held> waiters;
  for (; !waiting_.empty() && add(waiting_.front().first); waiting_.pop_front()) {
    waiters.push_back(std::move(waiting_.front().second));
  }
  for (size_t i = 0; i < next.size() && i < used_in_row_; ++i) {
    if (!held_.contains(next[i]) && !add(next[i])) break;
  }
  const Status locked = recorder_.Hold(keys);
  for (size_t i = 0; locked && i < keys.size(); ++i) {
    held_.emplace(keys[i], i < waiters.size() ? State::kUsed : State::kAhead);
  }
  used_in_row_ += waiters.size();
  for (Held& held : waiters) held(locked);
}

void HeldKeys::ReleaseUnused() {
  for (const auto& [key, state] : held_) {
    if (state == State::kAhead) recorder_.Release(key);
  }
}

}  // namespace eddy::tools

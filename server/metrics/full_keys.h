// The keys for which this node has refused a write because of their siblings, for `eddyctl doctor`.
// A key is listed until this node stores another write of it, or for kKeptFor. Loop thread only.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/time.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/verb.h"

namespace eddy::server {

class FullKeys {
 public:
  static constexpr size_t kKeysMax = 16;
  // Siblings can also expire, which this class does not notice.
  static constexpr Duration kKeptFor = std::chrono::hours(1);

  struct Key {
    std::string encoded;  // storage/records/key.h
    MonotonicTime refused_at;
  };

  void Refused(const std::string& bucket, const std::string& key, MonotonicTime now) {
    std::string encoded = storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, key});
    Forget(encoded);
    if (keys_.size() == kKeysMax) keys_.erase(keys_.begin());
    keys_.push_back({std::move(encoded), now});
  }

  // A write that is refused again lists its key again.
  void NoteWrites(std::span<const storage::StoreVerb> verbs) {
    if (keys_.empty()) return;
    for (const storage::StoreVerb& verb : verbs) {
      if (std::holds_alternative<storage::PutVerb>(verb.action) ||
          std::holds_alternative<storage::DeleteVerb>(verb.action) ||
          std::holds_alternative<storage::EditVerb>(verb.action) ||
          std::holds_alternative<storage::JoinVerb>(verb.action)) {
        Forget(verb.key);
      }
    }
  }

  void Tick(MonotonicTime now) {
    std::erase_if(keys_, [&](const Key& key) { return now - key.refused_at > kKeptFor; });
  }

  // The latest refusal comes last.
  const std::vector<Key>& keys() const { return keys_; }

 private:
  void Forget(const std::string& encoded) {
    std::erase_if(keys_, [&](const Key& key) { return key.encoded == encoded; });
  }

  std::vector<Key> keys_;
};

}  // namespace eddy::server

// The large row of a replicated log that a store has written last. The next two votes need it and
// its digest, and it is too large for the record cache. It takes over the buffer of the write, so
// keeping it costs no copy. An idle leader soon replaces it by a small row. On the store's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/hash.h"
#include "storage/engine.h"

namespace eddy::storage {

class LastLogRow {
 public:
  struct Facts {
    size_t bytes = 0;  // without the seal
    uint64_t remembered_since = 0;
    Digest digest = {};
  };

  // Smaller rows are cheap to read again, and larger ones would hold too much memory.
  static bool Takes(size_t bytes) { return bytes >= kBytesMin && bytes <= kBytesMax; }

  // The next logged batch writes this row whole.
  void Expect(std::string_view key, const Facts& facts) {
    Clear();
    key_ = key;
    facts_ = facts;
  }
  // That batch has been written.
  void TakeFrom(WriteBatch* batch) {
    if (key_.empty() || !record_.empty()) return;
    for (Write& write : *batch) {
      if (write.space != Space::kData || write.key != key_ || !write.value) continue;
      record_ = *std::move(write.value);
      record_.resize(facts_.bytes);
    }
  }
  void Erase(std::string_view key) {
    if (key == key_) Clear();
  }
  void Clear() {
    key_.clear();
    std::string().swap(record_);
  }

  bool Has(std::string_view key) const { return !record_.empty() && key == key_; }
  // Both require Has.
  std::string_view record() const { return record_; }
  const Facts& facts() const { return facts_; }
  // Whether `view` is what `record` has returned, and no copy or part of it.
  bool Is(std::string_view view) const {
    return view.data() == record_.data() && view.size() == record_.size();
  }

 private:
  static constexpr size_t kBytesMin = size_t{256} << 10;
  static constexpr size_t kBytesMax = size_t{12} << 20;

  std::string key_;
  std::string record_;
  Facts facts_;
};

}  // namespace eddy::storage

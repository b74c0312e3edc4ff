// The rows that a store is going to write at the end of this turn, in their order. A record or hint
// has one write, which later verbs find by its key and change. Adding a write moves the others, so
// it invalidates pointers to them. On the store's thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/flat_map.h"
#include "base/hash.h"
#include "base/time.h"
#include "storage/engine.h"

namespace eddy::storage {

struct StagedWrite {
  Write write;  // a record is not sealed yet
  Logging logging = Logging::kLogged;
  uint64_t remembered_since = 0;
  size_t hint_bytes_before = 0;  // of a hint: its row before this turn
  bool hint_was_note = false;    // likewise
  bool background = false;       // all its verbs were
  std::optional<WallTime> died_at = {};
  std::string patch = {};             // on the engine's record; empty: none is known
  std::optional<Digest> digest = {};  // of the record, if it has been hashed
};

class StagedWrites {
 public:
  bool empty() const { return writes_.empty(); }
  size_t size() const { return writes_.size(); }
  std::span<const StagedWrite> all() const { return writes_; }
  // The caller must not change its key.
  StagedWrite& operator[](size_t index) { return writes_[index]; }

  bool HasRecord(Space space, std::string_view key) const { return PlacesIn(space).contains(key); }
  // Null: it has no write.
  StagedWrite* FindRecord(Space space, std::string_view key) {
    const size_t* const place = PlacesIn(space).Find(key);
    return place == nullptr ? nullptr : &writes_[*place];
  }
  // A hint to the processor that this record is looked up soon.
  void Expect(std::string_view key) const { PlacesIn(Space::kData).Expect(key); }

  // Requires that the record has no write yet.
  StagedWrite& AddRecord(Space space, std::string_view key) {
    Write& write = writes_.emplace_back().write;
    write.space = space;
    // The index borrows these bytes, so they must lie outside the string, which moves.
    write.key.reserve(std::max(key.size(), sizeof(std::string)));
    write.key.append(key);
    PlacesIn(space)[write.key] = writes_.size() - 1;
    return writes_.back();
  }
  // A row of Space::kMeta, which may have several writes.
  void AddMeta(Write write) { writes_.push_back({.write = std::move(write)}); }

  // Leaves an empty write in its place.
  Write Take(size_t index) {
    Write& write = writes_[index].write;
    PlacesIn(write.space).Erase(write.key);
    return std::move(write);
  }
  // Requires that all were taken.
  void Clear() {
    writes_.clear();
    if (writes_.capacity() > kKeptWritesMax) std::vector<StagedWrite>().swap(writes_);
  }

 private:
  // Room for so many is kept for the next turn.
  static constexpr size_t kKeptWritesMax = 2048;

  struct KeyHash {
    size_t operator()(std::string_view key) const { return Hash64(key); }
  };
  using Places = FlatMap<std::string_view, size_t, KeyHash>;

  Places& PlacesIn(Space space) { return places_[static_cast<size_t>(space)]; }
  const Places& PlacesIn(Space space) const { return places_[static_cast<size_t>(space)]; }

  std::vector<StagedWrite> writes_;
  std::array<Places, kSpaces> places_;  // in `writes_`
};

}  // namespace eddy::storage

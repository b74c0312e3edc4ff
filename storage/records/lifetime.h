// How long a record lasts, read from its encoding without copying anything. Every write calls this,
// so it trusts that the record is well formed; of other bytes it returns some lifetime. Pure.
#pragma once

#include <string_view>

#include "base/time.h"
#include "model/record/record.h"

namespace eddy::storage {

struct Lifetime {
  static constexpr WallTime kNever = lattice::Sibling::kNever;
  // The record does not say since when: a tombstone has no time.
  static constexpr WallTime kEnded{};

  // Until then a Redis client finds the key. Of a chunk: until then it has something in it.
  WallTime visible_until = kEnded;
  // From then on no client finds anything. Later than `visible_until` where the last writer's value
  // hides a sibling that outlives it, or a transaction has locked the key.
  WallTime garbage_at = kEnded;
  // Of a collection that never expires, this may be the time of an earlier write.
  WallTime written_at = {};
  // Of a live item: after this time, a vote drops removed data from its receipts.
  WallTime trim_at = kNever;
  bool is_tombstone = false;  // a plain record without siblings
};

Lifetime LifetimeOf(std::string_view encoded, bool is_chunk);

// Whether a value or field of a plain record expires after `from`, and by `until`.
bool HasExpiryBetween(std::string_view encoded, WallTime from, WallTime until);

// Whether it is a string with notes (model/types/string_notes.h).
bool HasNotes(std::string_view encoded);
// Whether a value in it has metadata (model/record/metadata.h).
bool HasMetadata(std::string_view encoded);

}  // namespace eddy::storage

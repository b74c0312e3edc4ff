// Adding a member that a set or sorted set already has gives it a new dot, so that it survives a
// concurrent removal. To WATCH that is no change, as in Redis. The renewed sibling therefore ends
// with a fingerprint of the write that last changed the member:
//
//   set          fingerprint(u64)
//   sorted set   score(u64) fingerprint(u64)
//
// Versions without renewals ignore the extra bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "model/record/record.h"
#include "model/types/contents.h"

namespace eddy::types {

// The sibling's value without a fingerprint.
inline std::string_view PlainValueOf(const lattice::Sibling& sibling) {
  const std::string_view value = sibling.value;
  const Type type = sibling.chain == 0 ? CollectionOf(sibling.field) : Type::kNone;
  const size_t plain_bytes = type == Type::kSortedSet ? sizeof(double) : 0;
  const bool renewed = (type == Type::kSet || type == Type::kSortedSet) &&
                       value.size() == plain_bytes + sizeof(uint64_t);
  return renewed ? value.substr(0, plain_bytes) : value;
}

// A sum of these over a key's siblings differs after each change, but not after a renewal.
inline uint64_t FingerprintOf(const lattice::Sibling& sibling) {
  const std::string_view extra =
      std::string_view(sibling.value).substr(PlainValueOf(sibling).size());
  return extra.empty() ? StateOf(sibling.dot) : ByteReader(extra).U64();
}

}  // namespace eddy::types

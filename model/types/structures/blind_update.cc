#include "model/types/structures/blind_update.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "model/types/string_notes.h"

namespace eddy::types {

WallTime ExpiryBesideSiblings(const lattice::Record& record, const lattice::Sibling& value) {
  if (!value.metadata.is_of_blind_update()) return value.expires_at;
  std::vector<const lattice::Sibling*> ordinary;
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (IsString(sibling) && !sibling.metadata.is_of_blind_update()) ordinary.push_back(&sibling);
  }
  std::ranges::stable_sort(ordinary, {}, &lattice::Sibling::timestamp);
  std::optional<WallTime> key_until;
  for (const lattice::Sibling* sibling : ordinary) {
    if (key_until && sibling->timestamp.wall() >= *key_until) break;
    const WallTime until = ExpiryOfString(record, sibling);
    if (until > value.timestamp.wall()) key_until = std::max(key_until.value_or(until), until);
  }
  return std::min(value.expires_at, key_until.value_or(lattice::Sibling::kNever));
}

}  // namespace eddy::types

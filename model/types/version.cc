#include "model/types/version.h"

#include <vector>

#include "model/types/collection.h"

namespace eddy::types {

std::string VersionOf(const lattice::Record& record, WallTime now, bool last_writer_wins) {
  std::vector<lattice::Dot> shown;
  const bool has_parts = HasParts(record);
  const lattice::Sibling* const winner = WinningString(record);
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (!has_parts && (last_writer_wins ? &sibling != winner : !IsString(sibling))) continue;
    const WallTime until =
        IsString(sibling) ? ExpiryOfString(record, &sibling) : sibling.expires_at;
    if (until > now) shown.push_back(sibling.dot);
  }
  return VersionOf(shown);
}

}  // namespace eddy::types

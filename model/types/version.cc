#include "model/types/version.h"

#include <vector>

#include "model/types/collection.h"

namespace eddy::types {

std::string VersionOf(const lattice::Record& record, WallTime now, bool last_writer_wins) {
  std::vector<lattice::Dot> shown;
  if (last_writer_wins && !HasParts(record)) {
    const lattice::Sibling* const last = record.LastWriter(now);
    if (last != nullptr) shown.push_back(last->dot);
    return VersionOf(shown);
  }
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (!sibling.ExpiredAt(now)) shown.push_back(sibling.dot);
  }
  return VersionOf(shown);
}

}  // namespace eddy::types

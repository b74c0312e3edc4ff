#include "tools/backup/restore/value_summary.h"

#include "base/hash.h"
#include "model/types/chunks/chunked_fields.h"

namespace eddy::tools {

ValueSummary ValueSummary::Unknown() {
  ValueSummary unknown;
  unknown.digest_.reset();
  return unknown;
}

void ValueSummary::Add(std::span<const lattice::Sibling> siblings, WallTime now) {
  if (!digest_) return;
  for (const lattice::Sibling& sibling : siblings) {
    if (types::IsOfBook(sibling) || sibling.ExpiredAt(now)) continue;
    const auto expiry = static_cast<uint64_t>(sibling.expires_at.time_since_epoch().count());
    const uint64_t seed = Hash64(sibling.metadata.encoded(), Hash64(sibling.field, expiry));
    *digest_ += Hash64(sibling.value, seed);
  }
}

bool ValueSummary::Matches(const ValueSummary& saved) const {
  return digest_ && digest_ == saved.digest_;
}

}  // namespace eddy::tools

#include "tools/backup/value_summary.h"

#include <algorithm>
#include <string_view>

#include "base/hash.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/contents.h"

namespace eddy::tools {

ValueSummary::ValueSummary(const wire::ShownSibling& outline)
    : digest_(std::nullopt),
      bytes_(outline.left_out_bytes.value_or(0)),
      written_at_(outline.timestamp),
      expires_at_(outline.expires_at) {}

void ValueSummary::Add(std::span<const lattice::Sibling> siblings, WallTime now) {
  constexpr std::string_view kKeyExpiryField = "e";  // model/types/elements.h
  for (const lattice::Sibling& sibling : siblings) {
    written_at_ = std::max(written_at_, sibling.timestamp);
    if (types::IsOfBook(sibling)) continue;
    // An outline has 32 bits for it.
    bytes_ = std::min<uint64_t>(bytes_ + types::BytesOf(sibling), UINT32_MAX);
    if (sibling.ExpiredAt(now)) continue;
    if (sibling.field == kKeyExpiryField) expires_at_ = sibling.expires_at;
    const auto expiry = static_cast<uint64_t>(sibling.expires_at.time_since_epoch().count());
    *digest_ += Hash64(sibling.value, Hash64(sibling.field, expiry));
  }
}

bool ValueSummary::Matches(const ValueSummary& saved) const {
  if (digest_) return digest_ == saved.digest_;
  return bytes_ == saved.bytes_ && written_at_ <= saved.written_at_ &&
         expires_at_ == saved.expires_at_;
}

}  // namespace eddy::tools

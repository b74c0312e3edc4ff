#include "model/types/structures/blind_additions.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "model/types/string_notes.h"
#include "model/types/structures/confirmed_increments.h"

namespace eddy::types {

void ConfirmInPlace(std::span<const lattice::Dot> dots, lattice::Record* record) {
  const std::set<lattice::Dot> wanted(dots.begin(), dots.end());
  lattice::CausalContext context;
  std::vector<lattice::Sibling> confirmed;
  for (const lattice::Sibling& blind : record->siblings()) {
    if (!IsBlind(blind) || !wanted.contains(blind.dot)) continue;
    context.Add({blind.dot.actor, blind.dot.counter - 1, blind.dot.counter});
    lattice::Sibling& ordinary = confirmed.emplace_back(blind);
    // Each change raises the sibling's rank in a join.
    if (blind.chain != 0) ordinary.value = ConfirmedIncrement::Of(blind, record->marks()).Encode();
    ordinary.field.front() = OrdinaryTagOf(blind);
    ordinary.expires_at = lattice::Sibling::kNever;
  }
  record->Join(*lattice::Record::FromParts(std::move(context), std::move(confirmed)));
}

BlindCollection::BlindCollection(const lattice::Record& record, WallTime now) : now_(now) {
  std::optional<WallTime> key_until;
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (sibling.field == "e") {
      key_until = std::max(key_until.value_or(WallTime::min()), sibling.expires_at);
    } else if (sibling.field.starts_with('h') && sibling.ExpiredAt(now)) {
      fields_ended_at_ = std::max(fields_ended_at_, sibling.expires_at);
    }
  }
  if (const lattice::Sibling* const string = WinningString(record)) {
    value_ended_at_ = ExpiryOfString(record, string);
  } else if (std::ranges::any_of(record.siblings(), &std::string::empty,
                                 &lattice::Sibling::field)) {
    value_ended_at_ = ExpiryOfString(record, nullptr);
  }
  if (key_until) {
    has_expired_ = *key_until <= now;
    is_confirmed_ = !has_expired_;
    if (has_expired_) value_ended_at_ = std::max(value_ended_at_, *key_until);
    if (is_confirmed_) expires_at_ = *key_until;
  }
  const lattice::Sibling* first = nullptr;
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (!IsBlind(sibling) || !Counts(sibling)) continue;
    if (first == nullptr || sibling.timestamp < first->timestamp) first = &sibling;
  }
  if (first == nullptr) return;
  tag_ = OrdinaryTagOf(*first);
  if (is_confirmed_) return;
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (IsBlind(sibling) && Includes(sibling)) {
      expires_at_ = std::max(expires_at_, sibling.expires_at);
    }
  }
}

bool BlindCollection::Counts(const lattice::Sibling& blind) const {
  const WallTime added_at = blind.timestamp.wall();
  return added_at >= value_ended_at_ &&
         (added_at >= fields_ended_at_ || OrdinaryTagOf(blind) == 'h') &&
         (is_confirmed_ || !blind.ExpiredAt(now_));
}

bool BlindCollection::Includes(const lattice::Sibling& sibling) const {
  if (IsBlind(sibling)) return OrdinaryTagOf(sibling) == tag_ && Counts(sibling);
  // A hash's field that has expired takes its earlier increments with it.
  return !has_expired_ && sibling.field.starts_with(tag_);
}

}  // namespace eddy::types

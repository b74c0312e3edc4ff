#include "model/types/chunks/contents_change.h"

#include <algorithm>
#include <string>
#include <vector>

#include "model/types/chunks/chunked_fields.h"

namespace eddy::types {

namespace {

// Each of so many siblings may cost a search of the record. For more, a count of all is cheaper.
constexpr size_t kCountedApartMax = 8;

// Whether it counts the same, whichever other siblings have its field.
bool CountsByItself(const lattice::Sibling& sibling) {
  return !IsElement(sibling) || HasPosition(sibling) || IsStreamEntry(sibling.field);
}

StreamId StreamIdIn(const lattice::Sibling& sibling) {
  const bool has_id = IsStreamEntry(sibling.field) || IsPendingEntry(sibling.field);
  return has_id ? IdOfEntry(sibling.field) : StreamId();
}

}  // namespace

bool ContentsChange::IsDropped(size_t place) const {
  return std::ranges::binary_search(dropped_, place);
}

template <class Counts>
bool ContentsChange::HasField(const lattice::Sibling& sibling, Counts counts) const {
  const std::string& field = sibling.field;
  size_t place = 0;
  for (const lattice::Sibling& other : excerpt_.record().siblings()) {
    // Neighbours mostly differ only at their end.
    const bool is_same = other.field.ends_with(field.back()) && other.field == field;
    if (is_same && counts(place)) return true;
    ++place;
  }
  return false;
}

template <class Value, class ValueOf>
Value ContentsChange::GreatestLeft(Value limit, ValueOf value_of) const {
  const std::vector<lattice::Sibling>& siblings = excerpt_.record().siblings();
  Value greatest{};
  // Later siblings mostly have greater values.
  for (size_t place = siblings.size(); place-- > 0 && greatest < limit;) {
    const Value value = value_of(siblings[place]);
    if (greatest < value && IsElement(siblings[place]) && !IsDropped(place)) greatest = value;
  }
  return greatest;
}

bool ContentsChange::CountsApart() const {
  if (dropped_.size() > kCountedApartMax) return false;
  for (const size_t place : dropped_) {
    const lattice::Sibling& sibling = excerpt_.record().siblings()[place];
    if (!IsElement(sibling)) continue;
    if (!excerpt_.whole() || sibling.expires_at != lattice::Sibling::kNever) return false;
    const auto is_other = [place](size_t other) { return other != place; };
    if (!CountsByItself(sibling) && HasField(sibling, is_other)) return false;
  }
  const auto stays = [this](size_t place) { return !IsDropped(place); };
  const bool may_search = excerpt_.whole() && added_.size() <= kCountedApartMax;
  return std::ranges::all_of(added_, [&](const lattice::Sibling& sibling) {
    return CountsByItself(sibling) || (may_search && !HasField(sibling, stays));
  });
}

void ContentsChange::ApplyTo(WallTime now, Contents* contents) const {
  const Contents more = ContentsOf(added_, now);
  bool loses_latest = false;
  bool loses_last_entry = false;
  for (const size_t place : dropped_) {
    const Contents less = ContentsOf({&excerpt_.record().siblings()[place], 1}, now);
    if (less.empty()) continue;
    contents->Subtract(less);
    loses_latest |= less.written_at >= contents->written_at;
    loses_last_entry |= less.last_entry >= contents->last_entry;
  }
  if (loses_latest && more.written_at < contents->written_at) {
    const auto time_of = [](const lattice::Sibling& sibling) { return sibling.timestamp; };
    contents->written_at = GreatestLeft(contents->written_at, time_of);
  }
  if (loses_last_entry && more.last_entry < contents->last_entry) {
    contents->last_entry = GreatestLeft(contents->last_entry, StreamIdIn);
  }
  AddToRecordContents(more, contents);
}

void AddToRecordContents(const Contents& more, Contents* contents) {
  contents->Add(more);
  contents->until = std::min(contents->until, more.until);
  contents->written_at = std::max(contents->written_at, more.written_at);
  contents->last_entry = std::max(contents->last_entry, more.last_entry);
}

}  // namespace eddy::types

#include "storage/records/lifetime.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "model/record/sibling_bytes.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/string_notes.h"
#include "model/types/structures/blind_additions.h"
#include "model/types/structures/number.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

void SkipVarint(ByteReader* reader) {
  while (reader->U8() >= 0x80) continue;
}

[[gnu::flatten]] void SkipContext(ByteReader* reader) {
  for (uint64_t actors = reader->Varint(); actors > 0 && reader->ok(); --actors) {
    reader->Raw(sizeof(ActorId));
    for (uint64_t intervals = reader->Varint(); intervals > 0 && reader->ok(); --intervals) {
      SkipVarint(reader);
      SkipVarint(reader);
    }
  }
}

// Of the only sibling of a record without fields, which is what a plain SET makes.
[[gnu::flatten]] Lifetime LifetimeOfValue(ByteReader reader) {
  SkipVarint(&reader);  // its actor
  SkipVarint(&reader);  // its counter
  const Timestamp written{reader.U64()};
  const auto expiry = static_cast<int64_t>(reader.Varint() & INT64_MAX);
  const WallTime until =
      expiry == 0 ? Lifetime::kNever : WallTime(std::chrono::milliseconds(expiry - 1));
  return {.visible_until = until, .garbage_at = until, .written_at = written.wall()};
}

// Requires a record of plain values.
WallTime LastExpiryOfValues(std::string_view encoded) {
  const auto record = DecodeOutline(encoded);
  if (!record) return Lifetime::kNever;
  WallTime last = Lifetime::kEnded;
  for (const lattice::Sibling& sibling : record->siblings()) {
    last = std::max(last, types::ExpiryOfString(*record, &sibling));
  }
  return last;
}

// Follows the rules of model/types/elements.h for whether a key has a type. One case would need a
// table of fields, and errs towards visible: of concurrent values of one field, the later expires.
class KeyVisibility {
 public:
  void Add(const lattice::SiblingView& sibling) {
    constexpr std::string_view kElementTags = "hszlpx";
    if (sibling.field.empty() && sibling.chain != 0) {
      has_counter_ = true;
    } else if (sibling.field.empty()) {
      has_several_strings_ |= string_until_.has_value();
      has_blind_update_ |=
          !sibling.metadata.empty() && lattice::Metadata::HasBlindMark(sibling.metadata);
      if (string_until_ && sibling.timestamp < string_written_) return;
      string_until_ = sibling.expires_at;
      string_written_ = sibling.timestamp;
    } else if (sibling.field.front() == 'e') {
      key_until_ = std::max(key_until_.value_or(Lifetime::kEnded), sibling.expires_at);
    } else if (sibling.field == types::kBookField) {
      chunks_until_ = std::max(chunks_until_, sibling.expires_at);
    } else if (kElementTags.contains(sibling.field.front())) {
      elements_until_ = std::max(elements_until_, sibling.expires_at);
    } else if (types::IsBlindField(sibling.field)) {
      blind_added_at_ =
          std::max(blind_added_at_.value_or(Lifetime::kEnded), sibling.timestamp.wall());
      blind_until_ = std::max(blind_until_, sibling.expires_at);
    } else {
      has_origin_note_ |= sibling.field == types::kOriginNoteField;
      has_expiry_note_ |= sibling.field == types::kExpiryNoteField;
    }
  }

  // Notes name values by their dots, which takes decoding.
  void ApplyNotes(std::string_view encoded) {
    const bool is_string = string_until_ || has_counter_;
    const bool depends_on_others = (has_origin_note_ || has_blind_update_) && has_several_strings_;
    if (!is_string || !(has_expiry_note_ || depends_on_others)) return;
    if (const auto record = DecodeOutline(encoded)) {
      string_until_ = types::ExpiryOfString(*record, types::WinningString(*record));
    }
  }

  bool has_blind_update() const { return has_blind_update_; }
  // No further sibling can change the result.
  bool for_ever() const {
    return key_until_ == Lifetime::kNever && collection_until() == Lifetime::kNever;
  }
  WallTime until() const {
    const WallTime string_until =
        string_until_.value_or(has_counter_ ? Lifetime::kNever : Lifetime::kEnded);
    const WallTime ordinary_until = std::max(string_until, collection_until());
    if (!blind_added_at_) return ordinary_until;
    const WallTime ends_at = std::max(string_until, key_until_.value_or(Lifetime::kEnded));
    return std::max(
        {ordinary_until, ends_at, *blind_added_at_ >= ends_at ? blind_until_ : ends_at});
  }

 private:
  WallTime collection_until() const {
    const WallTime contents_until = std::max(elements_until_, chunks_until_);
    if (key_until_) return std::min(*key_until_, contents_until);
    // A string that has replaced a large collection keeps the id of the chunk index, which shows
    // nothing without the collection's expiry field (ChunkedKey::ShowsChunks).
    return string_until_ ? elements_until_ : contents_until;
  }

  std::optional<WallTime> string_until_;
  Timestamp string_written_;
  bool has_counter_ = false;
  bool has_several_strings_ = false;
  bool has_blind_update_ = false;
  bool has_origin_note_ = false;
  bool has_expiry_note_ = false;
  std::optional<WallTime> key_until_;
  WallTime elements_until_ = Lifetime::kEnded;
  WallTime chunks_until_ = Lifetime::kEnded;
  std::optional<WallTime> blind_added_at_;  // of the last one
  WallTime blind_until_ = Lifetime::kEnded;
};

}  // namespace

Lifetime LifetimeOf(std::string_view encoded, bool is_chunk) {
  if (encoded.empty()) return {};
  if (IsVoted(encoded)) {
    const Result<Voted> voted = DecodeVoted(encoded);
    if (!voted) return {};
    Lifetime lifetime = LifetimeOf(voted->record, is_chunk);
    lifetime.is_tombstone = false;
    if (!voted->holder.empty()) lifetime.garbage_at = Lifetime::kNever;
    if (lifetime.garbage_at == Lifetime::kNever) {
      lifetime.trim_at = Outcomes::TrimTimeIn(voted->outcomes).value_or(Lifetime::kNever);
    }
    return lifetime;
  }
  const bool has_fields = HasFields(encoded);
  ByteReader reader(encoded.substr(1));
  SkipContext(&reader);
  uint64_t siblings = reader.Varint();
  if (siblings == 0) return {.is_tombstone = true};
  if (siblings == 1 && !has_fields) return LifetimeOfValue(reader);
  KeyVisibility key;
  WallTime last_expiry = Lifetime::kEnded;
  Timestamp written;
  // Metadata is encoded like a field, but each value that has some is still shown by itself.
  bool has_only_values = true;
  for (std::string_view rest = reader.rest(); siblings > 0 && !key.for_ever(); --siblings) {
    const lattice::ParsedSibling parsed = lattice::ParseSibling(rest, has_fields);
    if (parsed.bytes == 0) break;
    rest.remove_prefix(parsed.bytes);
    key.Add(parsed.view);
    has_only_values &= parsed.view.field.empty() && parsed.view.chain == 0;
    last_expiry = std::max(last_expiry, parsed.view.expires_at);
    written = std::max(written, parsed.view.timestamp);
    if (is_chunk && last_expiry == Lifetime::kNever) break;
  }
  key.ApplyNotes(encoded);
  if (has_only_values && key.has_blind_update()) last_expiry = LastExpiryOfValues(encoded);
  const WallTime until = is_chunk ? last_expiry : key.until();
  return {.visible_until = until,
          .garbage_at = has_only_values ? last_expiry : until,
          .written_at = written.wall()};
}

bool HasExpiryBetween(std::string_view encoded, WallTime from, WallTime until) {
  if (encoded.empty() || IsVoted(encoded) || until <= from) return false;
  const bool has_fields = HasFields(encoded);
  ByteReader reader(encoded.substr(1));
  SkipContext(&reader);
  uint64_t siblings = reader.Varint();
  for (std::string_view rest = reader.rest(); siblings > 0; --siblings) {
    const lattice::ParsedSibling parsed = lattice::ParseSibling(rest, has_fields);
    if (parsed.bytes == 0) break;
    if (parsed.view.expires_at > from && parsed.view.expires_at <= until) return true;
    rest.remove_prefix(parsed.bytes);
  }
  return false;
}

namespace {

// Whether `matches` holds for a sibling. It stops at a collection, which is not worth reading.
template <class Matches>
bool StringHas(std::string_view encoded, Matches matches) {
  if (!HasFields(encoded)) return false;
  if (IsVoted(encoded)) return StringHas(DecodeVoted(encoded)->record, matches);
  ByteReader reader(encoded.substr(1));
  SkipContext(&reader);
  uint64_t siblings = reader.Varint();
  for (std::string_view rest = reader.rest(); siblings > 0; --siblings) {
    const auto [bytes, actor_index, sibling] = lattice::ParseSibling(rest, true);
    if (bytes == 0) return false;
    if (matches(sibling)) return true;
    const bool is_of_string = sibling.field.empty() || types::IsNoteField(sibling.field) ||
                              sibling.field.starts_with(types::kBookField);
    if (!is_of_string) return false;
    rest.remove_prefix(bytes);
  }
  return false;
}

}  // namespace

bool HasNotes(std::string_view encoded) {
  return StringHas(encoded, [](const lattice::SiblingView& sibling) {
    if (!sibling.field.empty()) return types::IsNoteField(sibling.field);
    return sibling.chain != 0 && !types::TailOfAmount(sibling.value).empty();
  });
}

bool HasMetadata(std::string_view encoded) {
  return StringHas(encoded,
                   [](const lattice::SiblingView& sibling) { return !sibling.metadata.empty(); });
}

}  // namespace eddy::storage

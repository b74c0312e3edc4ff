#include "model/types/chunks/chunk_edit.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "model/types/structures/blind_additions.h"
#include "model/types/structures/confirmed_increments.h"
#include "model/types/structures/number.h"

namespace eddy::types {

namespace {

using lattice::Sibling;

lattice::Dot ReadEditedDot(ByteReader* reader) {
  lattice::Dot dot;
  dot.actor.high = reader->U64();
  dot.actor.low = reader->U64();
  dot.counter = reader->Varint();
  return dot;
}

void AppendEditedDot(std::string* packed, const lattice::Dot& dot) {
  AppendU64(packed, dot.actor.high);
  AppendU64(packed, dot.actor.low);
  AppendVarint(packed, dot.counter);
}

// The bits of the byte after an added sibling's expiry.
constexpr uint8_t kAddedAmount = 1;
constexpr uint8_t kAddedWithMetadata = 2;
constexpr uint8_t kAddedWithTimestamp = 4;

// The command's name, its number of dots, the edit and, if there are any, the confirmed dots.
bool HasWordsOfChunkEdit(std::span<const std::string_view> words) {
  return words.size() == 3 || words.size() == 4;
}

std::optional<ChunkEdit> ReadChunkEdit(std::string_view packed) {
  ByteReader reader(packed);
  ChunkEdit edit;
  edit.levels = static_cast<unsigned>(reader.Varint());
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    edit.dropped.push_back(ReadEditedDot(&reader));
  }
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    ChunkEdit::Added& added = edit.added.emplace_back();
    added.field = reader.Bytes();
    added.value = reader.Bytes();
    added.expires_at = WallTime(WallTime::duration(static_cast<WallTime::rep>(reader.U64())));
    const uint8_t kind = reader.U8();
    added.adds = (kind & kAddedAmount) != 0;
    if ((kind & kAddedWithMetadata) != 0) added.metadata = lattice::Metadata(reader.Bytes());
    if ((kind & kAddedWithTimestamp) != 0) added.written_at.value = reader.U64();
    if (!added.metadata.empty() && !added.field.empty()) return std::nullopt;
  }
  for (uint64_t left = reader.Varint(); left > 0 && reader.ok(); --left) {
    lattice::Mark& mark = edit.marks.emplace_back();
    mark.field = reader.Bytes();
    mark.seen = ReadEditedDot(&reader);
    mark.chain = reader.Varint();
    mark.total = reader.Bytes();
  }
  while (reader.ok() && !reader.AtEnd()) {
    const lattice::Dot dot = ReadEditedDot(&reader);
    const WallTime::duration expiry(static_cast<WallTime::rep>(reader.U64()));
    edit.expiry_changes.push_back({dot, WallTime(expiry)});
  }
  return reader.AtEnd() && edit.levels <= kChunkLevelsMax ? std::optional(std::move(edit))
                                                          : std::nullopt;
}

// What the author has added to a number so far: his running total goes on, as long as he remembers
// all of it (model/record/record.h). SIZE_MAX: none.
size_t OwnTotal(const lattice::Record& record, std::string_view field,
                const lattice::Author& author) {
  const auto own = std::ranges::find_if(record.siblings(), [&](const Sibling& sibling) {
    return sibling.chain != 0 && sibling.field == field && sibling.dot.actor == author.actor &&
           sibling.dot.counter >= author.history.begin &&
           !IsConfirmedIncrement(sibling.field, sibling.value);
  });
  return own == record.siblings().end() ? SIZE_MAX
                                        : static_cast<size_t>(own - record.siblings().begin());
}

void SpendDot(const EditTerms& terms, lattice::Record* record) {
  if (terms.dots == 0 || !record->siblings().empty()) return;
  std::vector<Sibling> added(1);
  added[0].dot = {terms.author.actor, terms.first_counter};
  added[0].timestamp = terms.timestamp;
  record->Edit(terms.author, {}, std::move(added));
  record->Edit(terms.author, std::vector<size_t>{0}, {});
}

}  // namespace

ChunkEdit EditBetween(std::span<const lattice::Dot> before, const lattice::Record& after,
                      ActorId author) {
  ChunkEdit edit;
  for (const lattice::Dot& dot : before) {
    if (!std::ranges::binary_search(after.siblings(), dot, {}, &Sibling::dot)) {
      edit.dropped.push_back(dot);
    }
  }
  edit.added.reserve(after.siblings().size() + edit.dropped.size() - before.size());
  for (const Sibling& sibling : after.siblings()) {
    if (sibling.dot.actor != author) continue;
    edit.added.push_back(
        {sibling.field, sibling.value, sibling.expires_at, sibling.chain != 0, sibling.metadata});
  }
  for (const lattice::Mark& mark : after.marks()) {
    if (std::ranges::binary_search(edit.dropped, mark.seen)) edit.marks.push_back(mark);
  }
  return edit;
}

std::string PackChunkEdit(const ChunkEdit& edit) {
  constexpr size_t kBytesAroundUsual = 24;
  size_t bytes = kBytesAroundUsual * (1 + edit.dropped.size() + edit.added.size());
  for (const ChunkEdit::Added& added : edit.added) bytes += added.field.size() + added.value.size();
  std::string packed;
  packed.reserve(bytes);
  AppendVarint(&packed, edit.levels);
  AppendVarint(&packed, edit.dropped.size());
  for (const lattice::Dot& dot : edit.dropped) AppendEditedDot(&packed, dot);
  AppendVarint(&packed, edit.added.size());
  for (const ChunkEdit::Added& added : edit.added) {
    AppendBytes(&packed, added.field);
    AppendBytes(&packed, added.value);
    AppendU64(&packed, static_cast<uint64_t>(added.expires_at.time_since_epoch().count()));
    uint8_t kind = added.adds ? kAddedAmount : 0;
    if (!added.metadata.empty()) kind |= kAddedWithMetadata;
    if (added.written_at.value != 0) kind |= kAddedWithTimestamp;
    AppendU8(&packed, kind);
    if (!added.metadata.empty()) AppendBytes(&packed, added.metadata.encoded());
    if (added.written_at.value != 0) AppendU64(&packed, added.written_at.value);
  }
  AppendVarint(&packed, edit.marks.size());
  for (const lattice::Mark& mark : edit.marks) {
    AppendBytes(&packed, mark.field);
    AppendEditedDot(&packed, mark.seen);
    AppendVarint(&packed, mark.chain);
    AppendBytes(&packed, mark.total);
  }
  for (const auto& [dot, expires_at] : edit.expiry_changes) {
    AppendEditedDot(&packed, dot);
    AppendU64(&packed, static_cast<uint64_t>(expires_at.time_since_epoch().count()));
  }
  const std::string dots = std::to_string(edit.spends_dot ? size_t{1} : edit.added.size());
  std::string confirmed;
  for (const lattice::Dot& dot : edit.confirmed) AppendEditedDot(&confirmed, dot);
  const std::array<std::string_view, 4> words{kChunkEdit, dots, packed, confirmed};
  return PackWords(std::span(words).first(confirmed.empty() ? 3 : 4));
}

uint64_t DotsOfChunkEdit(std::span<const std::string_view> words) {
  const auto dots = HasWordsOfChunkEdit(words) ? ParseInteger(words[1]) : std::nullopt;
  return dots && *dots > 0 ? static_cast<uint64_t>(*dots) : 0;
}

void EditChunk(std::span<const std::string_view> words, const EditTerms& terms,
               lattice::Excerpt* excerpt) {
  auto edit = HasWordsOfChunkEdit(words) ? ReadChunkEdit(words[2]) : std::nullopt;
  if (!edit) return;
  ByteReader confirmed(words.size() == 4 ? words[3] : std::string_view());
  while (confirmed.ok() && !confirmed.AtEnd()) edit->confirmed.push_back(ReadEditedDot(&confirmed));
  if (!confirmed.ok()) return;
  edit->spends_dot = DotsOfChunkEdit(words) > edit->added.size();
  EditChunk(&*edit, terms, excerpt);
}

void EditChunk(ChunkEdit* edit, const EditTerms& terms, lattice::Excerpt* excerpt) {
  if (edit->added.size() > terms.dots) return;
  if (std::exchange(edit->spends_dot, false) && edit->empty())
    return SpendDot(terms, &excerpt->ReadAll());
  if (!edit->confirmed.empty()) ConfirmInPlace(edit->confirmed, &excerpt->ReadAll());
  std::ranges::sort(edit->dropped);
  const bool adds = std::ranges::any_of(edit->added, &ChunkEdit::Added::adds);
  if (!edit->expiry_changes.empty()) {
    for (const auto& [dot, expires_at] : edit->expiry_changes) {
      excerpt->ReadAll().ChangeExpiry({dot, std::max(expires_at, WallTime())});
    }
  } else if (adds || !edit->dropped.empty()) {
    excerpt->Read([&](const lattice::SiblingView& sibling) {
      const auto is_of = [&](const ChunkEdit::Added& each) { return each.field == sibling.field; };
      return std::ranges::binary_search(edit->dropped, sibling.dot) ||
             (adds && sibling.chain != 0 && std::ranges::any_of(edit->added, is_of));
    });
  }
  lattice::Record* const record = &excerpt->record();
  const std::vector<Sibling>& siblings = record->siblings();
  std::vector<size_t> dropped;
  for (const lattice::Dot& dot : edit->dropped) {
    const auto place = std::ranges::lower_bound(siblings, dot, {}, &Sibling::dot);
    if (place != siblings.end() && place->dot == dot) {
      dropped.push_back(static_cast<size_t>(place - siblings.begin()));
    }
  }
  // Dropping a total that is still there marks it anyway.
  std::erase_if(edit->marks, [&](const lattice::Mark& mark) {
    return std::ranges::binary_search(siblings, mark.seen, {}, &Sibling::dot);
  });
  std::vector<Sibling> added;
  added.reserve(edit->added.size());
  for (ChunkEdit::Added& each : edit->added) {
    Sibling& sibling = added.emplace_back();
    sibling.dot = {terms.author.actor, terms.first_counter + added.size() - 1};
    sibling.timestamp = each.written_at.value != 0 ? each.written_at : terms.timestamp;
    sibling.expires_at = each.expires_at;
    sibling.value = each.adds ? each.value : std::exchange(each.value, {});
    sibling.field = each.field;
    if (!each.adds) {
      if (!each.field.empty()) continue;
      sibling.timestamp = TimestampAfterStrings(*record, terms.timestamp);
      sibling.metadata = each.metadata;
      continue;
    }
    sibling.chain = sibling.dot.counter;
    if (IsConfirmedIncrement(each.field, each.value)) continue;
    const size_t own = OwnTotal(*record, each.field, terms.author);
    if (own == SIZE_MAX || std::ranges::find(dropped, own) != dropped.end()) continue;
    Amount total = DecodeAmount(siblings[own].value);
    sibling.value = EncodeAmount(total += DecodeAmount(each.value));
    sibling.value += TailOfAmount(each.value);
    sibling.chain = siblings[own].chain;
    dropped.push_back(own);
  }
  std::ranges::sort(dropped);
  dropped.erase(std::ranges::unique(dropped).begin(), dropped.end());
  record->Edit(terms.author, dropped, std::move(added));
  for (const lattice::Mark& mark : edit->marks) {
    lattice::CausalContext seen;
    seen.Add({mark.seen.actor, mark.seen.counter - 1, mark.seen.counter});
    if (const auto marked = lattice::Record::FromParts(std::move(seen), {}, {mark})) {
      excerpt->ReadAll().Join(*marked);
    }
  }
  if (edit->levels == 0) return;
  excerpt->ReadAll().Join(*lattice::Record::FromParts(ContextOfLevels(edit->levels), {}));
}

}  // namespace eddy::types

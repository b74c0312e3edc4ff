// What a command has made of its view of a large collection, as an edit of each record.
#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/chunks/contents_change.h"
#include "model/types/renewal.h"
#include "model/types/structures/blind_additions.h"
#include "model/types/structures/scores.h"

namespace eddy::types {

namespace {

using lattice::Dot;
using lattice::Record;
using lattice::Sibling;

// One command moves the elements of so many full chunks.
constexpr size_t kChunksMovedMax = 64;
// Of elements that the key's own record takes while its list has chunks.
constexpr size_t kListRootBytes = 4096;
// Every change of a collection reads and writes the key's own record. So once the elements would
// fill so many records, that one takes only a part of its usual number.
constexpr size_t kLargeFromRecords = 4;
constexpr size_t kLargeRootPart = 16;

// When the last field of a hash expires; never for any other key.
WallTime ExpiryOfLastField(const std::vector<Sibling>& siblings) {
  WallTime last = WallTime::min();
  for (const Sibling& sibling : siblings) {
    if (!IsElement(sibling)) continue;
    if (CollectionOf(sibling.field) != Type::kHash) return Sibling::kNever;
    last = std::max(last, sibling.expires_at);
  }
  return last == WallTime::min() ? Sibling::kNever : last;
}

}  // namespace

void ChunkedKey::Change(Rows::value_type* row, Changes changes) {
  auto& [excerpt, contents, dropped, expiry_changes, confirmed, number] = row->second;
  Record& record = excerpt.record();
  changed_ = true;
  std::vector<size_t> places;
  uint64_t difference = 0;  // zero if members are only renewed
  const auto check_again = [this](const Sibling& sibling) {
    if (book_ != nullptr && HasName(sibling) && book_->doubled().Find(NameIn(sibling)) != nullptr) {
      book_->doubled().Suspect(NameIn(sibling));
    }
  };
  for (const Sibling& sibling : changes.added) {
    difference += FingerprintOf(sibling);
    check_again(sibling);
  }
  bool has_names = std::ranges::any_of(changes.added, HasName);
  for (const Dot& dot : changes.dropped) {
    const auto place = std::ranges::lower_bound(record.siblings(), dot, {}, &Sibling::dot);
    places.push_back(static_cast<size_t>(place - record.siblings().begin()));
    difference -= FingerprintOf(*place);
    has_names |= HasName(*place);
    check_again(*place);
    if (dot.actor != terms_.author.actor) dropped.push_back(dot);
  }
  bytes_added_ += changes.bytes;
  const ContentsChange counted(excerpt, places, changes.added);
  const bool counts_changes =
      changes.expiry_changes.empty() && changes.confirmed.empty() && counted.CountsApart();
  if (counts_changes) counted.ApplyTo(terms_.now, &contents);
  const Record before = excerpt.whole() || record.siblings().empty() ? Record() : record;
  record.Edit(terms_.author, places, std::move(changes.added));
  for (const lattice::ExpiryChange& change : changes.expiry_changes) {
    record.ChangeExpiry(change);
    expiry_changes.push_back(change);
    const auto place = std::ranges::lower_bound(record.siblings(), change.dot, {}, &Sibling::dot);
    if (place != record.siblings().end()) check_again(*place);
  }
  if (!changes.confirmed.empty()) {
    ConfirmInPlace(changes.confirmed, &record);
    confirmed.insert(confirmed.end(), changes.confirmed.begin(), changes.confirmed.end());
  }
  if (row == own_row()) {
    root_index_.reset();
  } else if (difference != 0) {
    book_->NoteChange();
  }
  if (!changes.expiry_changes.empty() && book_ != nullptr) book_->NoteChange();
  changed_uncounted_ |= row != own_row() && !book_->whole();
  if (counts_changes) {
    if (row == own_row() || !book_->whole()) return;
    // Only names can change the order of a sorted set.
    return has_names ? Book(row->first, record, contents) : book_->Set(row->first, contents);
  }
  if (excerpt.whole() || book_->order().IsDeferred(row->first)) return Recount(row);

  // What was not read counts as it did.
  const Contents after = ContentsOf(record.siblings(), terms_.now);
  const bool has_read_any = !before.siblings().empty();
  if (has_read_any) contents.Subtract(ContentsOf(before.siblings(), terms_.now));
  AddToRecordContents(after, &contents);
  if (HasSeveralTypes(contents.counts)) return Recount(row);
  book_->Set(row->first, contents);
  if (!book_->ordered()) return;
  if (book_->order().size() == 0 && after.counts[Type::kSortedSet] == 0) return;
  book_->order().Replace(row->first, has_read_any ? MembersOnlyIn(before) : std::vector<Ranked>(),
                         MembersOnlyIn(record));
}

void ChunkedKey::ClearAll(std::span<const Dot> kept) {
  std::vector<Dot> dropped = DotsOf(root().record());
  std::erase_if(dropped, [kept](const Dot& dot) { return std::ranges::binary_search(kept, dot); });
  if (!dropped.empty()) Change(own_row(), {.dropped = std::move(dropped)});
  ClearChunks();
}

void ChunkedKey::ClearChunks() {
  // First, or the members of the chunks that were read would leave the order one by one.
  if (book_->ordered()) book_->order().RemoveAll();
  if (limits_.trims_unread && ExceedsSlice(book_->totals().siblings)) {
    // Like unread chunks, these then go by a clearing, which need not name their elements.
    const std::set<std::string> edited = EditedChunks();
    for (const auto& [chunk, contents] : book_->chunks()) {
      if (!edited.contains(chunk)) rows_.erase(chunk);
    }
  }
  for (auto& row : rows_) {
    if (row.first.empty() || row.second.excerpt.ReadAll().siblings().empty()) continue;
    Change(&row, {.dropped = DotsOf(row.second.record())});
  }
  std::vector<std::string> others;
  for (const auto& [chunk, contents] : book_->chunks()) others.push_back(chunk);
  for (const std::string& chunk : others) {
    cleared_.insert(chunk);
    Book(chunk, {}, {});
  }
  book_->doubled().Clear();
}

bool ChunkedKey::MoveElements() {
  const Type type = ShownOf(root().contents.counts);
  const bool is_oversized =
      root().contents.counts[type] > ChunkLimits::kOversizeFactor * limits_.elements;
  // The old elements of a list or stream leave by themselves.
  const bool is_named = type != Type::kList && type != Type::kStream;
  if (moved_elements_ || !is_oversized || !is_named || limits_.elements == 0) return true;
  std::vector<std::string_view> names;
  for (const Sibling& sibling : root().record().siblings()) {
    if (names.size() == kChunksMovedMax * limits_.elements) break;
    if (CollectionOf(sibling.field) == type) names.push_back(NameIn(sibling));
  }
  std::vector<Seen> seen;
  const Reached by_commands = reached_;
  const bool has_all = GatherNames(names, &seen);
  reached_ = by_commands;
  if (!has_all) return false;
  moved_elements_ = true;
  View(std::move(seen));
  terms_.dots = view_.siblings().size() + 1;
  Elements key(view_, terms_, beyond_);
  if (key.type() != type) return true;
  for (const Elements::Element* element : key.All()) {
    key.Set(type, element->name,
            type == Type::kSortedSet ? EncodeScore(element->score) : std::string(element->value),
            element->expires_at);
  }
  is_moving_ = true;
  Finish(&key);
  is_moving_ = false;
  return true;
}

ChunkedKey::Scattering ChunkedKey::BeginScatter(Elements* key) {
  // While there are chunks, the index counts removals, which saves writing the key's own record.
  terms_.marks_removals = marks_removals_ && key->size() <= root().contents.siblings;
  if (marks_removals_ && key->needs_removal_mark() && book_ != nullptr) book_->NoteChange();
  was_deleted_ |= key->cleared() && book_ != nullptr && !book_->chunks().empty();
  key->Finish(&view_);
  Scattering scattering{.cleared = key->cleared(), .elements = key->expiry_changes().size()};
  const std::span<const Dot> confirmed = key->confirmed_in_place();
  if (!confirmed.empty())
    scattering.changes[own_row()].confirmed.assign(confirmed.begin(), confirmed.end());
  if (scattering.cleared) {
    ClearAll(confirmed);
  } else {
    auto left = view_.siblings().begin();
    auto last = scattering.changes.end();  // neighbouring dots mostly share a row
    for (const auto& [dot, row] : origins_) {
      while (left != view_.siblings().end() && left->dot < dot) ++left;
      if (left != view_.siblings().end() && left->dot == dot) continue;
      last = scattering.changes.try_emplace(last, row);
      last->second.dropped.push_back(dot);
      ++scattering.elements;
    }
    for (const lattice::ExpiryChange& change : key->expiry_changes()) {
      for (const auto& [dot, row] : std::ranges::equal_range(
               origins_, change.dot, {}, [](const auto& origin) { return origin.first; })) {
        scattering.changes[row].expiry_changes.push_back(change);
      }
    }
  }
  for (const Sibling& sibling : view_.siblings()) {
    const Dot& dot = sibling.dot;
    if (dot.actor == terms_.author.actor && dot.counter >= terms_.first_counter) {
      scattering.added.push_back(&sibling);
      scattering.bytes_left += BytesOf(sibling);
    }
  }
  // An element that is replaced counts once.
  scattering.elements = std::max(scattering.elements, scattering.added.size());
  // Chunks of pending entries fill in the order of ids, which RESTORE does not keep.
  const auto pending = std::ranges::stable_partition(
      scattering.added, [](const Sibling* sibling) { return !IsPendingEntry(sibling->field); });
  std::ranges::sort(pending, {}, &Sibling::field);
  scattering.has_pending_entries = !pending.empty();
  terms_.first_counter += terms_.dots;
  return scattering;
}

bool ChunkedKey::Scatter(Scattering* scattering, size_t elements) {
  ChangesOf& changes = scattering->changes;
  size_t done = 0;
  for (; done < elements && scattering->placed < scattering->added.size(); ++done) {
    const Sibling& sibling = *scattering->added[scattering->placed++];
    Changes& place = changes[PlaceOf(sibling, scattering->cleared, changes)];
    place.added.push_back(sibling);
    place.bytes += BytesOf(sibling);
  }
  for (; done < elements && !changes.empty(); changes.erase(changes.begin())) {
    auto& [row, change] = *changes.begin();
    done += 1 + std::max(change.added.size(), change.dropped.size()) + change.expiry_changes.size();
    scattering->bytes_left -= change.bytes;
    if (scattering->has_pending_entries) std::ranges::sort(change.added, {}, &Sibling::dot);
    Change(row, std::move(change));
  }
  // The command has read all parts of the elements that it has changed, so nothing is lacking.
  if (changes.empty()) CheckDoubles();
  return changes.empty();
}

bool ChunkedKey::HasRoom(const Rows::value_type& row, size_t elements,
                         const ChangesOf& changes) const {
  const auto pending = changes.find(const_cast<Rows::value_type*>(&row));
  const Changes none;
  const Changes& more = pending == changes.end() ? none : pending->second;
  return row.second.contents.siblings + more.added.size() < elements + more.dropped.size() &&
         row.second.contents.bytes + more.bytes < limits_.bytes();
}

ChunkedKey::Rows::value_type* ChunkedKey::PlaceOf(const Sibling& added, bool cleared,
                                                  const ChangesOf& changes) {
  Rows::value_type* const own = own_row();
  if (!IsElement(added) || limits_.elements == 0) return own;
  if (IsStreamEntry(added.field)) return PlaceOfEntry(IdOfEntry(added.field), changes);
  if (IsPendingEntry(added.field)) return PlaceOfPending(added.field, changes);
  if (IsStreamConsumer(added.field)) return PlaceOfConsumer(added, changes);
  if (!HasName(added)) {
    // Once a list has chunks, its commands read them anyway, and a full record only costs writes.
    const bool is_full = levels_ > 0 && own->second.contents.bytes >= kListRootBytes;
    if (!is_full && HasRoom(*own, limits_.elements, changes)) return own;
    levels_ = std::max(levels_, 1U);
    return RowOf(ChunkOfPosition(NameIn(added)));
  }
  const std::string_view name = NameIn(added);
  // It stays where it is, but a new value leaves an own record that blind additions have
  // overfilled.
  const bool leaves_own =
      added.chain == 0 && !MayMove() &&
      (own->second.contents.siblings > ChunkLimits::kOversizeFactor * limits_.elements ||
       own->second.contents.bytes > ChunkLimits::kOversizeFactor * limits_.bytes());
  for (unsigned level = leaves_own ? 1 : 0; level <= levels_ && !cleared && !is_moving_; ++level) {
    if (level == 0 && !root_index().names.HasHash(Hash64(name))) continue;
    const auto row = level == 0 ? rows_.begin() : rows_.find(ChunkOf(name, level));
    const auto is_same = [&](const Sibling& there) { return there.field == added.field; };
    if (row != rows_.end() && std::ranges::any_of(row->second.record().siblings(), is_same)) {
      return &*row;
    }
  }
  const size_t siblings =
      book_->whole() ? own->second.contents.siblings + book_->totals().siblings : Total().siblings;
  const bool is_large = siblings >= kLargeFromRecords * limits_.elements;
  if (HasRoom(*own, limits_.elements / (is_large ? kLargeRootPart : 1), changes)) return own;
  for (unsigned level = 1;; ++level) {
    Rows::value_type* const row = RowOf(ChunkOf(name, level));
    if (level < kChunkLevelsMax && !HasRoom(*row, limits_.elements, changes)) continue;
    levels_ = std::max(levels_, level);
    return row;
  }
}

// The book's id stands in the key's own record as long as there is a key.
void ChunkedKey::Mark() {
  if (levels_ == 0 || book_ == nullptr) return;
  Rows::value_type* const own = own_row();
  const std::vector<Sibling>& siblings = own->second.record().siblings();
  // Without counts only commands have run that leave the key's type as it is, and some element.
  const bool has_chunks =
      !book_->chunks().empty() || (!book_->whole() && book_->uncounted_commands() > 0);
  // No chunk can appear later in a linearizable bucket, so a key that has shrunk is small again.
  const bool is_there =
      has_chunks || (limits_.linearizable ? 2 * own->second.contents.siblings > limits_.elements
                                          : !std::ranges::all_of(siblings, IsOfBook));
  std::string value = book_->id();
  const bool is_unknown = !book_->whole() && book_->uncounted_commands() == 0;
  if (is_unknown || HasSeveralTypes(Total().counts)) value.push_back(kSeveralTypesMark);
  // Key counts and the reaper see only this record, and take the id for a sign of live chunks.
  const bool is_all_here = book_->whole() && !has_chunks && !limits_.linearizable;
  const WallTime expires_at = is_all_here ? ExpiryOfLastField(siblings) : Sibling::kNever;
  const auto right = std::ranges::count_if(siblings, [&](const Sibling& sibling) {
    return IsOfBook(sibling) && sibling.value == value && sibling.expires_at == expires_at;
  });
  // The ids of other regions go only with the key.
  const auto is_replaced = [&](const Sibling& sibling) {
    return is_there ? IsOfBookIn(sibling, ChunkBook::RegionOf(value)) : IsOfBook(sibling);
  };
  const auto all = std::ranges::count_if(siblings, is_replaced);
  if (all == right && all == (is_there ? 1 : 0)) return;
  Changes changes;
  for (const Sibling& sibling : siblings) {
    if (is_replaced(sibling)) changes.dropped.push_back(sibling.dot);
  }
  if (is_there) {
    Sibling& mark = changes.added.emplace_back();
    mark.dot = {terms_.author.actor, terms_.first_counter++};
    mark.timestamp = terms_.timestamp;
    mark.expires_at = expires_at;
    mark.value = value;
    mark.field = kBookField;
  }
  Change(own, std::move(changes));
}

std::set<std::string> ChunkedKey::EditedChunks() const {
  const auto is_new = [&](const Sibling& each) { return each.dot.actor == terms_.author.actor; };
  std::set<std::string> chunks;
  for (const auto& [chunk, row] : rows_) {
    const bool is_edited = !row.dropped.empty() || !row.expiry_changes.empty() ||
                           std::ranges::any_of(row.record().siblings(), is_new);
    if (is_edited && !chunk.empty()) chunks.insert(chunk);
  }
  return chunks;
}

std::vector<ChunkedKey::Edit> ChunkedKey::Edits() {
  FinishSlices();
  Mark();
  std::vector<Edit> edits;
  edits.reserve(rows_.size());
  for (const auto& [chunk, row] : rows_) {
    Edit edit{.chunk = chunk,
              .edit = {.dropped = row.dropped,
                       .expiry_changes = row.expiry_changes,
                       .confirmed = row.confirmed}};
    if (chunk.empty() && levels_ > levels_before_) edit.edit.levels = levels_;
    for (const Sibling& sibling : row.record().siblings()) {
      if (sibling.dot.actor != terms_.author.actor) continue;
      edit.edit.added.push_back({.field = sibling.field,
                                 .value = sibling.value,
                                 .expires_at = sibling.expires_at,
                                 .adds = sibling.chain != 0,
                                 .metadata = sibling.metadata});
      if (sibling.timestamp < terms_.timestamp)
        edit.edit.added.back().written_at = sibling.timestamp;
    }
    edit.edit.spends_dot = marks_removals_ && chunk.empty() && bytes_added_ > 0 &&
                           edit.edit.empty() && row.record().siblings().empty();
    if (!edit.edit.empty()) edits.push_back(std::move(edit));
  }
  return edits;
}

void ChunkedKey::Minted(std::string_view chunk, const EditTerms& terms) {
  if (chunk.empty() || !book_->whole()) return;
  auto& [name, row] = *rows_.find(chunk);
  Dot real{terms.author.actor, terms.first_counter};
  for (const Sibling& sibling : row.record().siblings()) {
    if (sibling.dot.actor != terms_.author.actor) continue;
    row.contents.state += StateOf(real) - StateOf(sibling.dot);
    if (sibling.timestamp >= terms_.timestamp) {
      row.contents.written_at = std::max(row.contents.written_at, terms.timestamp);
    }
    ++real.counter;
  }
  book_->Set(name, row.contents);
}

}  // namespace eddy::types

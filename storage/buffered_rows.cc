#include "storage/buffered_rows.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "storage/features/chunk_summaries.h"
#include "storage/hints/hint_key.h"
#include "storage/hints/hint_note.h"
#include "storage/identity.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/record_patch.h"

namespace eddy::storage {

Result<std::optional<LoadedRecord>> BufferedRows::Load(const RowPlace& place, Fetch* fetch,
                                                       std::string* row, const StoreVerb* verb) {
  if (const StagedWrite* const staged = turn_.FindRecord(place.space, place.key)) {
    const auto& value = staged->write.value;
    return LoadedRecord{value ? *value : std::string_view(), staged->remembered_since};
  }
  if (cached_.last_row().Has(place.key) && place.space == Space::kData && verb != nullptr &&
      std::holds_alternative<JoinVerb>(verb->action)) {
    return LoadedRecord{cached_.last_row().record(), cached_.last_row().facts().remembered_since};
  }
  RecordCache::Found cached;
  const bool known = place.space == Space::kData && cached_.cache().Find(place.key, &cached);
  if (known) {
    if (!cached.is_outline) return LoadedRecord{cached.record, cached.remembered_since};
    ByteReader reader(cached.record);
    const Digest digest{.high = reader.U64(), .low = reader.U64()};
    const size_t bytes = reader.Varint();
    const auto* const read = verb != nullptr ? std::get_if<ReadVerb>(&verb->action) : nullptr;
    const bool is_enough = read != nullptr ? read->have == digest && read->hint_owners.empty()
                                           : verb != nullptr && !undo_.Saves(place.key) &&
                                                 ReplacesAll(*verb, *DecodeOutline(reader.rest()));
    if (is_enough) return LoadedRecord{reader.rest(), cached.remembered_since, digest, bytes};
  }
  std::string_view record;
  uint64_t remembered_since = 0;
  FetchedRow* const there = fetch == nullptr ? nullptr : fetch->Find(place.space, place.key);
  if (there != nullptr) {
    if (!there->remembered_since->has_value()) {
      *row = there->record;
      return std::unexpected(there->remembered_since->error());
    }
    remembered_since = **there->remembered_since;
    record = there->record;
  } else {
    const Tier tier = fetch == nullptr ? Tier::kDisk : Tier::kCache;
    const auto since = ReadRecord(engine_, place.space, place.key, tier, row);
    if (!since.has_value()) return std::unexpected(since.error());
    if (!since->has_value()) {
      fetch->rows.push_back({.name = {place.space, std::string(place.key)}});
      return std::nullopt;
    }
    remembered_since = **since;
    record = *row;
  }
  if (record.empty()) {
    // Scripts and blocking pops name the same absent keys again and again. The misses of plain
    // reads are not kept, because they would evict records.
    if (place.space == Space::kData && verb == nullptr && there == nullptr) {
      cached_.cache().Put(place.key, "", 0);
    }
    return LoadedRecord();
  }
  if (place.space == Space::kData && !known) cached_.Cache(place.key, record, remembered_since);
  return LoadedRecord{record, remembered_since};
}

void BufferedRows::StageMeta(std::string key, std::optional<std::string> value) {
  turn_.AddMeta({Space::kMeta, std::move(key), std::move(value)});
}

void BufferedRows::StageRecord(const RowPlace& place, std::string record, uint64_t remembered_since,
                               Logging logging, size_t bytes_before, bool background,
                               std::optional<WallTime> died_at, std::string_view patch,
                               std::optional<Digest> digest) {
  if (damage_.any() && place.space == Space::kData) damage_.Replaced(place.key);
  wrote_unlogged_ = wrote_unlogged_ || logging == Logging::kUnlogged;
  StagedWrite* staged = turn_.FindRecord(place.space, place.key);
  if (staged == nullptr) {
    staged = &turn_.AddRecord(place.space, place.key);
    staged->logging = logging;
    staged->background = background;
    if (place.space == Space::kHints) staged->hint_bytes_before = bytes_before;
    if (!patch.empty()) staged->patch = patch;
  } else {
    // The record holds what both verbs wrote, so it is logged if one of them asks for it.
    if (logging == Logging::kLogged) staged->logging = Logging::kLogged;
    staged->background &= background;
    if (!staged->patch.empty())
      staged->patch = patch.empty() ? "" : ComposePatches(staged->patch, patch);
    staged->write.value.reset();
  }
  if (!record.empty()) staged->write.value = std::move(record);
  staged->remembered_since = remembered_since;
  staged->died_at = died_at;
  staged->digest = digest;
}

void BufferedRows::SaveMetaRow(const std::string& key) {
  if (key != SettingsRowKey() && key != LayoutsRowKey()) return;
  const std::span<const StagedWrite> writes = turn_.all();
  const auto staged = std::find_if(writes.rbegin(), writes.rend(), [&](const StagedWrite& each) {
    return each.write.space == Space::kMeta && each.write.key == key;
  });
  std::string before;
  if (staged != writes.rend()) {
    before = staged->write.value.value_or("");
  } else if (!engine_->Get(Space::kMeta, key, Tier::kDisk, &before).has_value()) {
    return undo_.DropAll();
  }
  undo_.NoteChange({Space::kMeta, key, before}, {});
}

void BufferedRows::StageSummaries() {
  for (size_t i = 0; i < turn_.size(); ++i) {
    WriteBatch& batch = turn_[i].logging == Logging::kLogged ? logged_batch_ : unlogged_batch_;
    AppendSummary(turn_[i].write, &batch, turn_[i].digest);
  }
}

void BufferedRows::ExpectWrites(size_t first) const {
  std::array<std::string_view, kExpectedMax> keys;
  size_t count = 0;
  for (size_t i = first; i < turn_.size() && i - first < kExpectedMax; ++i) {
    const Write& write = turn_.all()[i].write;
    if (write.space == Space::kData) keys[count++] = write.key;
  }
  cached_.cache().Fetch(std::span(keys).first(count));
}

Status BufferedRows::WriteTurn(bool has_room) {
  const bool writes_undo = undo_.has_writes();
  if (writes_undo) undo_.TakeWrites(&logged_batch_);
  StageSummaries();
  for (size_t i = 0; i < turn_.size(); ++i) {
    StagedWrite& staged = turn_[i];
    // The cache entries of a short turn were just read.
    if (i % kExpectedMax == 0 && turn_.size() > 2 * kExpectedMax) ExpectWrites(i);
    if (staged.write.space == Space::kHints) {
      const std::string_view record = staged.write.value ? *staged.write.value : std::string_view();
      hint_changes_.push_back({.owner = DecodeHintKey(staged.write.key)->owner,
                               .logging = staged.logging,
                               .before = {staged.hint_bytes_before, staged.hint_was_note},
                               .after = {RowBytes(staged.write.key, record), IsHintNote(record)}});
    }
    if (staged.write.space != Space::kMeta) cached_.FinishWrite(&staged);
    WriteBatch& batch = staged.logging == Logging::kLogged ? logged_batch_ : unlogged_batch_;
    batch.push_back(turn_.Take(i));
  }
  turn_.Clear();
  Status status = WriteLogged(has_room);
  if (writes_undo) undo_.Written(status.has_value());
  if (status.has_value()) Book(Logging::kLogged);
  if (status.has_value() && !unlogged_batch_.empty()) {
    status = engine_->Write(unlogged_batch_, Logging::kUnlogged);
    if (status.has_value()) Book(Logging::kUnlogged);
  }
  hint_changes_.clear();
  if (!status.has_value()) damage_.BatchLost();
  cached_.Written(status.has_value(), &logged_batch_);
  logged_batch_.clear();
  unlogged_batch_.clear();
  return status;
}

Status BufferedRows::WriteLogged(bool has_room) {
  if (journal_ == nullptr) {
    return logged_batch_.empty() ? Status() : engine_->Write(logged_batch_, Logging::kLogged);
  }
  if (!unlogged_batch_.empty()) journal_->End();
  // On a full disk the trees would take space that is reserved for deletes.
  return journal_->Write(&logged_batch_, has_room);
}

// The hints of this class of the turn's writes are written.
void BufferedRows::Book(Logging logging) {
  for (const HintChange& change : hint_changes_) {
    if (change.logging == logging) hints_.Changed(change.owner, change.before, change.after);
  }
}

}  // namespace eddy::storage

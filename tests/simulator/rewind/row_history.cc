#include "tests/simulator/rewind/row_history.h"

#include <algorithm>
#include <variant>

#include "base/check.h"
#include "storage/features/chunk_summaries.h"
#include "storage/hints/hint_key.h"
#include "storage/identity.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::sim {

namespace {

std::string WithoutSeal(std::string_view key, std::string row) {
  const bool is_sound = storage::UnsealRecord(key, &row).has_value();
  CHECK(is_sound);
  return row;
}

bool MayChangeItsRow(const storage::StoreVerb& verb) {
  if (verb.draft_series != 0) return false;
  return std::holds_alternative<storage::PutVerb>(verb.action) ||
         std::holds_alternative<storage::DeleteVerb>(verb.action) ||
         std::holds_alternative<storage::EditVerb>(verb.action) ||
         std::holds_alternative<storage::JoinVerb>(verb.action) ||
         std::holds_alternative<storage::RemoveVerb>(verb.action) ||
         std::holds_alternative<storage::PromiseVerb>(verb.action);
}

}  // namespace

storage::WriteBatch CopyRows(storage::Engine* engine, storage::Space space) {
  storage::WriteBatch rows;
  const auto copy = [&](std::string_view key, std::string_view value) {
    rows.push_back({.space = space, .key = std::string(key), .value = std::string(value)});
    return true;
  };
  while (!engine->Scan(space, {}, {}, copy)) rows.clear();
  return rows;
}

HeldRows ReadHeldRows(storage::Engine* engine) {
  HeldRows rows;
  for (const storage::Space space : {storage::Space::kData, storage::Space::kHints}) {
    for (storage::Write& row : CopyRows(engine, space)) {
      if (space == storage::Space::kData && storage::IsSummaryKey(row.key)) continue;
      rows[RowPlace(space, row.key)] = WithoutSeal(row.key, std::move(*row.value));
    }
  }
  for (const storage::Write& row : CopyRows(engine, storage::Space::kMeta)) {
    if (row.key != storage::SettingsRowKey() && row.key != storage::LayoutsRowKey()) continue;
    rows[RowPlace(row.space, row.key)] = row.value;
  }
  return rows;
}

std::string_view BucketOfRow(const RowPlace& place) {
  if (place.first == storage::Space::kMeta) return {};
  const size_t prefix = place.first == storage::Space::kHints ? storage::kHintOwnerBytes : 0;
  return storage::BucketIn(std::string_view(place.second).substr(prefix));
}

std::string RowHistory::CurrentRecord(storage::Turns* turns, const std::string& key) const {
  if (auto record = turns->PeekExactly(key, storage::Tier::kCache)) return *std::move(record);
  const std::string* const row = engine_->Peek(storage::Space::kData, key);
  return row == nullptr ? std::string() : WithoutSeal(key, *row);
}

void RowHistory::BeforeVerb(const storage::StoreVerb& verb) {
  if (std::holds_alternative<storage::PutMetaVerb>(verb.action)) {
    touched_.insert(RowPlace(storage::Space::kMeta, verb.key));
  }
  if (!MayChangeItsRow(verb)) return;
  touched_.insert(verb.hint_owner ? RowPlace(storage::Space::kHints,
                                             storage::EncodeHintKey(*verb.hint_owner, verb.key))
                                  : RowPlace(storage::Space::kData, verb.key));
}

void RowHistory::BeginTick(storage::Turns* turns, uint64_t tick) {
  while (!ends_.empty() && ends_.back().tick >= tick - 1) ends_.pop_back();
  HeldRows staged;
  for (const RowPlace& place : touched_) {
    // A store shows no staged hint or setting, so those stay unknown.
    std::optional<std::string>& row = staged[place];
    if (place.first == storage::Space::kData) row = CurrentRecord(turns, place.second);
  }
  ends_.push_back({.tick = tick - 1,
                   .revision = engine_->Revision(),
                   .written = ReadHeldRows(engine_),
                   .staged = std::move(staged)});
}

void RowHistory::ForgetLostWrites() {
  touched_.clear();
  const uint64_t revision = engine_->Revision();
  for (TickEnd& end : ends_) {
    if (end.revision < revision) continue;
    if (end.revision > revision) end.written = ReadHeldRows(engine_);
    end.revision = revision;
    end.staged.clear();
  }
}

HeldRows RowHistory::At(uint64_t tick) const {
  const auto end = std::ranges::lower_bound(ends_, tick, {}, &TickEnd::tick);
  if (end == ends_.end()) return ReadHeldRows(engine_);
  HeldRows rows = end->written;
  if (end->revision < engine_->Revision()) {
    for (const auto& [place, row] : end->staged) rows[place] = row;
  }
  return rows;
}

}  // namespace eddy::sim

#include "storage/store.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/text/words.h"
#include "storage/hints/hint_key.h"
#include "storage/hints/hint_note.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "storage/scan.h"

namespace eddy::storage {

namespace {

// A copy of the record; or itself, where it lies in `row` or in a fetched row that nobody else
// waits for.
std::string Take(std::string_view record, std::string* row, Fetch* fetch) {
  if (record.data() == row->data()) return std::move(*row);
  for (FetchedRow& fetched : fetch->rows) {
    if (fetch->shared || fetched.record.data() != record.data()) continue;
    std::string taken = std::move(fetched.record);
    fetch->rows.clear();
    return taken;
  }
  return std::string(record);
}

// Joins the hints of the owners into the record; false when one has to be fetched first.
Result<bool> JoinHints(BufferedRows* rows, const StoreVerb& verb, Fetch* fetch,
                       std::string* record) {
  for (const NodeId owner : std::get<ReadVerb>(verb.action).hint_owners) {
    const std::string key = EncodeHintKey(owner, verb.key);
    std::string row;
    const auto hint = rows->Load(RowPlace{Space::kHints, key}, fetch, &row);
    if (!hint.has_value()) return std::unexpected(hint.error());
    if (!hint->has_value()) return false;
    JoinVerb join{std::string((*hint)->record)};
    if (join.record.empty() || IsHintNote(join.record)) continue;
    Result<std::string> joined = ApplyJoin(&join, *record, {});
    if (!joined.has_value()) return std::unexpected(joined.error());
    *record = *std::move(joined);
  }
  return true;
}

// Whether the verb reads what this turn has staged and the engine may refuse yet.
bool ReadsStaged(const StagedWrites& turn, const StoreVerb& verb) {
  if (turn.empty()) return false;
  return std::ranges::any_of(
      RowsOf(verb), [&](const RowName& row) { return turn.HasRecord(row.space, row.key); });
}

}  // namespace

bool Store::Call::Answer(StoreResult&& result) const {
  results->push_back(std::move(result));
  return true;
}

bool Store::Call::Refuse(Error error) const {
  return Answer({verb->id, Stage::kApplied, std::unexpected(std::move(error))});
}

RowPlace Store::PlaceOf(const StoreVerb& verb, std::string* hint_key) {
  if (!verb.hint_owner.has_value()) return RowPlace{Space::kData, verb.key};
  *hint_key = EncodeHintKey(*verb.hint_owner, verb.key);
  return RowPlace{Space::kHints, *hint_key};
}

void Store::Expect(std::span<const StoreVerb> verbs) const {
  std::array<std::string_view, kExpectedMax> keys;
  std::array<std::string_view, kExpectedMax> written;
  size_t count = 0;
  size_t writes = 0;
  for (const StoreVerb& verb : verbs.first(std::min(verbs.size(), kExpectedMax))) {
    if (verb.hint_owner || verb.key.size() <= sizeof(uint64_t)) continue;
    keys[count++] = verb.key;
    if (std::holds_alternative<ReadVerb>(verb.action)) continue;
    written[writes++] = verb.key;
    rows_.turn().Expect(verb.key);
  }
  rows_.cached().cache().Fetch(std::span(keys).first(count));
  if (trees_ != nullptr) trees_->Fetch(std::span(written).first(writes));
  census_.Fetch(std::span(written).first(writes));
}

bool Store::Execute(StoreVerb* verb, Tier tier, std::vector<StoreResult>* results) {
  if (std::holds_alternative<ScanVerb>(verb->action)) {
    if (tier == Tier::kCache) return false;
    std::optional<StoreResult> page = PrepareScan(verb);
    if (!page) page = ScanPage(rows_.engine(), *verb);
    FinishScan(*verb, &results->emplace_back(*std::move(page)));
    return true;
  }
  Fetch fetch;
  while (!Execute(verb, &fetch, results)) {
    if (tier == Tier::kCache) return false;
    fetch.Read(rows_.engine());
  }
  return true;
}

bool Store::Execute(StoreVerb* verb, Fetch* fetch, std::vector<StoreResult>* results) {
  const Call call{verb, fetch, results};
  return std::visit([&](auto& action) { return Execute(call, &action); }, verb->action);
}

bool Store::Execute(const Call& call, PutMetaVerb* meta) {
  if (!meta->actor.IsNone()) dots_.ChangeActor(meta->actor);
  if (meta->directory_format != 0)
    rows_.StageMeta(FormatRowKey(), FormatRowValue(meta->directory_format));
  if (rows_.undo().active()) rows_.SaveMetaRow(call.verb->key);
  rows_.StageMeta(std::move(call.verb->key),
                  meta->value.empty() ? std::nullopt : std::optional(std::move(meta->value)));
  // Only the outbox does without a sync.
  const Durability durability =
      call.verb->durability == Durability::kOs ? Durability::kOs : Durability::kSync;
  PendingResults::Waiting& waiting = pending_.Add(call.verb->id, durability);
  if (meta->damages_all) waiting.damage = bad_rows().DamageAll();
  return true;
}

bool Store::Execute(const Call& call, ReadVerb* read) {
  const StoreVerb& verb = *call.verb;
  // A reader has to wait until the record is durable, and a confirmation would not.
  if (read->have && AwaitsSync(verb.key)) read->have.reset();
  if (std::optional<Error> refuses = RefusalByDamage(rows_.damage(), verb))
    return call.Refuse(*std::move(refuses));
  std::string hint_key;
  std::string row;
  const RowPlace place = PlaceOf(verb, &hint_key);
  const Result<std::optional<LoadedRecord>> loaded = rows_.Load(place, call.fetch, &row, &verb);
  if (!loaded.has_value()) {
    StoreResult failed{verb.id, Stage::kApplied, std::unexpected(loaded.error())};
    if (loaded.error().code == Code::kCorruption && place.space == Space::kData) {
      failed.damage = bad_rows().NoteBad(place.key);
    }
    return call.Answer(std::move(failed));
  }
  if (!loaded->has_value()) return false;
  if (const std::optional<Digest>& same = (*loaded)->outlined) {
    return call.Answer({.id = verb.id, .record = std::string(), .hashes = {*same}});
  }
  const std::string_view stored = (*loaded)->record;
  if (read->bytes_max > 0 && stored.size() > read->bytes_max) {
    return call.Answer(
        {.id = verb.id,
         .record = Fail(Code::kTooLarge, "the record is larger than the read allows"),
         .oversized_bytes = stored.size()});
  }
  // Where hints are joined in, one of them may still have to be fetched.
  std::string record =
      read->hint_owners.empty() ? Take(stored, &row, call.fetch) : std::string(stored);
  const Result<bool> joined = JoinHints(&rows_, verb, call.fetch, &record);
  if (!joined.has_value()) return call.Refuse(joined.error());
  if (!*joined) return false;
  const bool unsynced = AwaitsSync(verb.key);
  if (!unsynced && !ReadsStaged(rows_.turn(), verb)) {
    return call.Answer({verb.id, Stage::kApplied, std::move(record)});
  }
  const Durability until = unsynced ? Durability::kSync : Durability::kOs;
  pending_.Add(verb.id, until).read = std::move(record);
  return true;
}

bool Store::Execute(const Call& call, const GlanceVerb* glance) {
  const auto keys = UnpackWords(glance->keys);
  CHECK(keys.has_value());
  StoreResult result{call.verb->id, Stage::kApplied, std::string()};
  result.hashes.resize(keys->size());
  result.rows.resize(glance->records ? keys->size() : 0);
  for (size_t i = 0; i < keys->size(); ++i) {
    if (i % kExpectedMax == 0) {
      rows_.cached().cache().Fetch(
          std::span(*keys).subspan(i, std::min(kExpectedMax, keys->size() - i)));
    }
    std::string row;
    if (std::ranges::binary_search(glance->withheld, i)) continue;
    const std::optional<std::string_view> record = AtHand((*keys)[i], &row);
    if (!record) continue;
    result.hashes[i] = RecordDigest(*record);
    if (glance->records) result.rows[i].record = Take(*record, &row, call.fetch);
  }
  return call.Answer(std::move(result));
}

std::string Store::Peek(std::string_view key, Tier tier) {
  Fetch lacking;
  std::string row;
  const auto loaded =
      rows_.Load({Space::kData, key}, tier == Tier::kDisk ? nullptr : &lacking, &row);
  return loaded.has_value() && *loaded ? Take((*loaded)->record, &row, &lacking) : std::string();
}

std::optional<std::string> Store::PeekExactly(std::string_view key, Tier tier) {
  if (rows_.damage().any() && rows_.damage().Holds(TokenOfKey(key))) return std::nullopt;
  Fetch lacking;
  std::string row;
  const auto loaded =
      rows_.Load({Space::kData, key}, tier == Tier::kDisk ? nullptr : &lacking, &row);
  if (!loaded.has_value() || !*loaded) return std::nullopt;
  return Take((*loaded)->record, &row, &lacking);
}

std::optional<std::string_view> Store::AtHand(std::string_view key, std::string* row) {
  if ((rows_.damage().any() && rows_.damage().Holds(TokenOfKey(key))) || AwaitsSync(key) ||
      rows_.turn().HasRecord(Space::kData, key)) {
    return std::nullopt;
  }
  Fetch lacking;
  const auto loaded = rows_.Load({Space::kData, key}, &lacking, row);
  return loaded.has_value() && *loaded ? std::optional((*loaded)->record) : std::nullopt;
}

bool Store::Execute(const Call& /*call*/, const ScanVerb* /*scan*/) {
  CHECK(false);  // see ScanPage
  return true;
}

uint64_t Store::Commit(std::vector<StoreResult>* results) {
  const Status status = rows_.WriteTurn(/*has_room=*/!refuse_new_values_);
  if (!status.has_value()) {
    dots_.NoteFailedWrite();
    census_.ForgetAll();
    if (trees_ != nullptr) trees_->ForgetAll();
  }
  return pending_.Commit(status, results);
}

void Store::Synced(uint64_t commit, const Status& status, std::vector<StoreResult>* results) {
  pending_.Synced(commit, status, results);
}

}  // namespace eddy::storage

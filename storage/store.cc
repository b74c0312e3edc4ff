#include "storage/store.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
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

}  // namespace

bool Store::Call::Answer(StoreResult&& result) const {
  results->push_back(std::move(result));
  return true;
}

bool Store::Call::Refuse(Error error) const {
  return Answer({verb->id, Stage::kApplied, std::unexpected(std::move(error))});
}

Store::Place Store::PlaceOf(const StoreVerb& verb, std::string* hint_key) {
  if (!verb.hint_owner.has_value()) return Place{Space::kData, verb.key};
  *hint_key = EncodeHintKey(*verb.hint_owner, verb.key);
  return Place{Space::kHints, *hint_key};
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
    turn_.Expect(verb.key);
  }
  cache_.Fetch(std::span(keys).first(count));
  if (trees_ != nullptr) trees_->Fetch(std::span(written).first(writes));
  census_.Fetch(std::span(written).first(writes));
}

bool Store::Execute(StoreVerb* verb, Tier tier, std::vector<StoreResult>* results) {
  if (std::holds_alternative<ScanVerb>(verb->action)) {
    if (tier == Tier::kCache) return false;
    std::optional<StoreResult> page = PrepareScan(verb);
    if (!page) page = ScanPage(engine_, *verb);
    FinishScan(*verb, &results->emplace_back(*std::move(page)));
    return true;
  }
  Fetch fetch;
  while (!Execute(verb, &fetch, results)) {
    if (tier == Tier::kCache) return false;
    fetch.Read(engine_);
  }
  return true;
}

bool Store::Execute(StoreVerb* verb, Fetch* fetch, std::vector<StoreResult>* results) {
  const Call call{verb, fetch, results};
  return std::visit([&](auto& action) { return Execute(call, &action); }, verb->action);
}

bool Store::Execute(const Call& call, PutMetaVerb* meta) {
  if (!meta->actor.IsNone()) actor_ = meta->actor;
  if (meta->directory_format != 0)
    StageMeta(FormatRowKey(), FormatRowValue(meta->directory_format));
  if (undo_.active()) SaveMetaRow(call.verb->key);
  StageMeta(std::move(call.verb->key),
            meta->value.empty() ? std::nullopt : std::optional(std::move(meta->value)));
  // Only the journal of a key leader and the outbox do without a sync.
  const Durability durability =
      call.verb->durability == Durability::kOs ? Durability::kOs : Durability::kSync;
  PendingResults::Waiting& waiting = pending_.Add(call.verb->id, durability);
  if (meta->damages_all) {
    undo_.DropAll();
    waiting.damage = damage_.FoundEverywhere();
    for (TokenRange range = 0; range < kTokenRanges; ++range) {
      StageMeta(DamageRowKey(range), DamageRowValue(range));
    }
  }
  return true;
}

bool Store::Execute(const Call& call, const ReadVerb* read) {
  const StoreVerb& verb = *call.verb;
  if (std::optional<Error> refuses = Refuses(verb)) return call.Refuse(*std::move(refuses));
  std::string hint_key;
  std::string row;
  const Place place = PlaceOf(verb, &hint_key);
  const Result<std::optional<Stored>> loaded = Load(place, call.fetch, &row, &verb);
  if (!loaded.has_value()) {
    StoreResult failed{verb.id, Stage::kApplied, std::unexpected(loaded.error())};
    if (loaded.error().code == Code::kCorruption && place.space == Space::kData) {
      failed.damage = NoteBad(place.key);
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
  const Result<bool> joined = JoinHints(verb, call.fetch, &record);
  if (!joined.has_value()) return call.Refuse(joined.error());
  if (!*joined) return false;
  const bool unsynced = AwaitsSync(verb.key);
  if (!unsynced && !ReadsStaged(verb)) {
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
      cache_.Fetch(std::span(*keys).subspan(i, std::min(kExpectedMax, keys->size() - i)));
    }
    std::string row;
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
  const auto loaded = Load({Space::kData, key}, tier == Tier::kDisk ? nullptr : &lacking, &row);
  return loaded.has_value() && *loaded ? Take((*loaded)->record, &row, &lacking) : std::string();
}

std::optional<std::string> Store::PeekExactly(std::string_view key, Tier tier) {
  if (damage_.any() && damage_.Holds(TokenOfKey(key))) return std::nullopt;
  Fetch lacking;
  std::string row;
  const auto loaded = Load({Space::kData, key}, tier == Tier::kDisk ? nullptr : &lacking, &row);
  if (!loaded.has_value() || !*loaded) return std::nullopt;
  return Take((*loaded)->record, &row, &lacking);
}

std::optional<std::string_view> Store::AtHand(std::string_view key, std::string* row) {
  if ((damage_.any() && damage_.Holds(TokenOfKey(key))) || AwaitsSync(key) ||
      turn_.HasRecord(Space::kData, key)) {
    return std::nullopt;
  }
  Fetch lacking;
  const auto loaded = Load({Space::kData, key}, &lacking, row);
  return loaded.has_value() && *loaded ? std::optional((*loaded)->record) : std::nullopt;
}

bool Store::Execute(const Call& /*call*/, const ScanVerb* /*scan*/) {
  CHECK(false);  // see ScanPage
  return true;
}

Result<bool> Store::JoinHints(const StoreVerb& verb, Fetch* fetch, std::string* record) {
  for (const NodeId owner : std::get<ReadVerb>(verb.action).hint_owners) {
    const std::string key = EncodeHintKey(owner, verb.key);
    std::string row;
    const auto hint = Load(Place{Space::kHints, key}, fetch, &row);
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

Result<std::optional<Store::Stored>> Store::Load(const Place& place, Fetch* fetch, std::string* row,
                                                 const StoreVerb* verb) {
  if (const StagedWrite* const staged = turn_.FindRecord(place.space, place.key)) {
    const auto& value = staged->write.value;
    return Stored{value ? *value : std::string_view(), staged->remembered_since};
  }
  if (last_row_.Has(place.key) && place.space == Space::kData && verb != nullptr &&
      std::holds_alternative<JoinVerb>(verb->action)) {
    return Stored{last_row_.record(), last_row_.facts().remembered_since};
  }
  RecordCache::Found cached;
  const bool known = place.space == Space::kData && cache_.Find(place.key, &cached);
  if (known) {
    if (!cached.is_outline) return Stored{cached.record, cached.remembered_since};
    ByteReader reader(cached.record);
    const Digest digest{.high = reader.U64(), .low = reader.U64()};
    const size_t bytes = reader.Varint();
    const auto* const read = verb != nullptr ? std::get_if<ReadVerb>(&verb->action) : nullptr;
    const bool is_enough = read != nullptr ? read->have == digest && read->hint_owners.empty() &&
                                                 !AwaitsSync(place.key)
                                           : verb != nullptr && !undo_.Saves(place.key) &&
                                                 ReplacesAll(*verb, *DecodeOutline(reader.rest()));
    if (is_enough) return Stored{reader.rest(), cached.remembered_since, digest, bytes};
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
      cache_.Put(place.key, "", 0);
    }
    return Stored();
  }
  if (place.space == Space::kData && !known) Cache(place.key, record, remembered_since);
  return Stored{record, remembered_since};
}

bool Store::ReadsStaged(const StoreVerb& verb) const {
  if (turn_.empty()) return false;
  return std::ranges::any_of(
      RowsOf(verb), [&](const RowName& row) { return turn_.HasRecord(row.space, row.key); });
}

}  // namespace eddy::storage

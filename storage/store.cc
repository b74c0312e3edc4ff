#include "storage/store.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/ordered_bucket.h"
#include "base/prefetch.h"
#include "base/text/words.h"
#include "model/types/chunks/chunks.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"
#include "storage/scan.h"

namespace eddy::storage {

namespace {

using lattice::Record;

// A cold read has to find and apply every patch since the last whole row.
constexpr uint8_t kPatchesPerRowMax = 31;

// Of a record as it is stored; 0: there is none.
size_t RowBytes(std::string_view key, std::string_view record) {
  return record.empty() ? 0 : key.size() + record.size() + kRecordSealBytes;
}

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

// What a RemoveVerb answers. Of a dry run, takes back what it has made of `record`.
std::string EndRemoval(const StoreVerb& verb, std::string_view stored, std::string* record) {
  if (!std::get<RemoveVerb>(verb.action).dry_run) return *record;
  const bool removed = record->empty() && !stored.empty();
  if (removed) *record = stored;
  return removed ? verb.key : std::string();
}

// Whether `joined` holds a value that `stored` has not seen, also as what a transaction is to make
// of the key.
bool HasNewValues(std::string_view joined, std::string_view stored) {
  const Result<Voted> after = DecodeVoted(joined);
  const Result<Voted> before = DecodeVoted(stored);
  if (!after || !before) return true;
  if (!after->held.empty() && after->held != before->held) return true;
  if (after->record == before->record || after->record == before->held) return false;
  if (IsVoted(joined) && HasVotedChunks(joined)) return HasUnseenElements(joined, stored);
  const Result<Record> theirs = DecodeOutline(after->record);
  const Result<Record> ours = DecodeOutline(before->record);
  if (!theirs || !ours) return true;
  return !std::ranges::all_of(theirs->siblings(), [&](const lattice::Sibling& sibling) {
    return ours->context().Covers(sibling.dot);
  });
}

// Removals and most joins have no result before they are durable.
Stage FirstStageOf(const StoreVerb& verb) {
  const auto* const join = std::get_if<JoinVerb>(&verb.action);
  const bool is_quiet =
      join != nullptr ? !join->shows_record : std::holds_alternative<RemoveVerb>(verb.action);
  return is_quiet ? Stage::kDurable : Stage::kApplied;
}

bool PatchesLogRow(const StoreVerb& verb) {
  const auto* const join = std::get_if<JoinVerb>(&verb.action);
  return join != nullptr && IsPatch(join->record) && IsLogKey(verb.key);
}

// If this replica holds another row, the patches stay, and the batch is refused for them.
// True: the vote repeats `last`, so the patch for the row stays too, and needs no write.
bool TakeRecordsFromLogRow(std::string_view row, const LastLogRow& last,
                           std::span<StoreVerb> vote) {
  const Digest digest = last.Is(row) ? last.facts().digest : RecordDigest(row);
  bool repeats = false;
  for (StoreVerb& verb : vote) {
    auto* const join = std::get_if<JoinVerb>(&verb.action);
    if (join == nullptr) continue;
    const auto part = PartNamedBy(join->record, row, digest);
    if (!part) continue;
    if (last.Is(*part) && last.Has(verb.key)) {
      repeats = true;
    } else {
      join->record = CopyForStore(*part);
    }
  }
  return repeats;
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
  NeedFormat(meta->format);
  if (meta->directory_format > directory_format_) {
    directory_format_ = meta->directory_format;
    StageFormats();
  }
  if (undo_.active()) SaveMetaRow(call.verb->key);
  StageMeta(std::move(call.verb->key),
            meta->value.empty() ? std::nullopt : std::optional(std::move(meta->value)));
  // Only the journal of a key leader and the outbox do without a sync.
  const Durability durability =
      call.verb->durability == Durability::kOs ? Durability::kOs : Durability::kSync;
  staged_.push_back(Waiting{call.verb->id, durability, {}, {}, {}, {}});
  if (meta->damages_all) {
    undo_.DropAll();
    staged_.back().damage = damage_.FoundEverywhere();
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
  staged_.push_back(Waiting{verb.id, until, {}, std::move(record), {}, {}});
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

Result<bool> Store::LoadToWrite(const StoreVerb& verb, const Place& place, Fetch* fetch,
                                Found* found) {
  const Result<std::optional<Stored>> loaded = Load(place, fetch, &found->row, &verb);
  if (loaded.has_value()) {
    if (loaded->has_value()) found->stored = **loaded;
    return loaded->has_value();
  }
  if (loaded.error().code != Code::kCorruption) return std::unexpected(loaded.error());
  if (place.space == Space::kData) {
    found->damage = NoteBad(place.key);
  } else if (!found->row.empty()) {
    // What is bad is there still, as it was read.
    found->bad_hint_bytes = place.key.size() + found->row.size();
  }
  const auto* remove = std::get_if<RemoveVerb>(&verb.action);
  const bool removes_bad = remove != nullptr && remove->if_bad && place.space == Space::kHints;
  if (!removes_bad && !std::holds_alternative<JoinVerb>(verb.action)) {
    return std::unexpected(loaded.error());
  }
  if (place.space == Space::kData) census_.Forget(place.key);
  return true;
}

bool Store::ExecuteWrite(const Call& call) {
  Found found;
  Step step = FindPlace(call, &found);
  if (step == Step::kReady) step = PrepareWrite(call, &found);
  if (step == Step::kReady) StageWrite(call, &found);
  return step != Step::kLacksRow;
}

Store::Step Store::FindPlaceInBatch(const Call& call, Found* found) {
  const Step step = FindPlace(call, found);
  std::string_view& record = found->stored.record;
  const bool is_own = record.data() == found->row.data() || last_row_.Is(record) ||
                      std::ranges::any_of(call.fetch->rows, [&](const FetchedRow& fetched) {
                        return fetched.record.data() == record.data();
                      });
  // Loading the next row may evict this one from the cache.
  if (step == Step::kReady && !is_own) record = found->row = std::string(record);
  return step;
}

void Store::NoteIfAbsent(const Found& found, Fetch* fetch) const {
  const Place& place = found.place;
  if (place.space != Space::kData || !fetch->rows.empty() || !found.stored.record.empty() ||
      found.damage || turn_.HasRecord(Space::kData, place.key)) {
    return;
  }
  fetch->rows.push_back({.name = {place.space, std::string(place.key)},
                         .remembered_since = Result<uint64_t>(uint64_t{0})});
}

bool Store::ExecuteBatch(std::span<StoreVerb> verbs, std::span<Fetch> fetches,
                         std::vector<StoreResult>* results) {
  const auto call = [&](size_t i) { return Call{&verbs[i], &fetches[i], results}; };
  std::vector<Found> found(verbs.size());
  // The log's row comes first, because a whole record can replace a stored one without reading it.
  const auto log = static_cast<size_t>(std::ranges::find_if(verbs, PatchesLogRow) - verbs.begin());
  bool repeats_row = false;
  if (log < verbs.size()) {
    const Step step = FindPlaceInBatch(call(log), &found[log]);
    if (step != Step::kReady) return step == Step::kRefused;
    repeats_row = TakeRecordsFromLogRow(found[log].stored.record, last_row_, verbs);
    // With no record before or after, StageWrite only waits for the sync.
    if (repeats_row) found[log].stored = Stored();
  }
  bool lacks_rows = false;
  for (size_t i = 0; i < verbs.size(); ++i) {
    if (i == log) continue;
    const Step step = FindPlaceInBatch(call(i), &found[i]);
    if (step == Step::kRefused) return true;
    lacks_rows |= step == Step::kLacksRow;
  }
  if (lacks_rows) {
    for (size_t i = 0; i < verbs.size(); ++i) NoteIfAbsent(found[i], &fetches[i]);
    return false;
  }
  for (size_t i = 0; i < verbs.size(); ++i) {
    if (repeats_row && i == log) continue;
    if (PrepareWrite(call(i), &found[i]) == Step::kRefused) return true;
  }
  for (size_t i = 0; i < verbs.size(); ++i) StageWrite(call(i), &found[i]);
  return true;
}

Store::Step Store::RefuseWrite(const Call& call, const Found& found, const Error& error,
                               ActorId twin_of) {
  call.Answer({.id = call.verb->id,
               .stage = FirstStageOf(*call.verb),
               .record = std::unexpected(error),
               .damage = found.damage,
               .twin_of = twin_of});
  return Step::kRefused;
}

Store::Step Store::FindPlace(const Call& call, Found* found) {
  if (std::optional<Error> refuses = Refuses(*call.verb)) {
    call.Refuse(*std::move(refuses));
    return Step::kRefused;
  }
  found->place = PlaceOf(*call.verb, &found->hint_key);
  const Result<bool> loaded = LoadToWrite(*call.verb, found->place, call.fetch, found);
  if (!loaded.has_value()) return RefuseWrite(call, *found, loaded.error());
  return *loaded ? Step::kReady : Step::kLacksRow;
}

Store::Step Store::PrepareWrite(const Call& call, Found* found) {
  StoreVerb& verb = *call.verb;
  const auto refuse = [&](const Error& error, ActorId twin_of = {}) {
    return RefuseWrite(call, *found, error, twin_of);
  };
  Stored& stored = found->stored;
  if (stored.record.empty()) stored.remembered_since = minted_ + 1;
  found->remembered_since = std::max(stored.remembered_since, forgotten_ + 1);
  // Of a write of our own, the last dot that was minted for it.
  std::optional<lattice::Dot> minted;
  if (const auto* put = std::get_if<PutVerb>(&verb.action)) minted = put->sibling.dot;
  if (const auto* edit = std::get_if<EditVerb>(&verb.action)) {
    const types::EditTerms& terms = edit->terms;
    minted = {terms.author.actor, terms.first_counter + terms.dots - 1};
  }
  if (minted) minted_ = std::max(minted_, minted->counter);
  if (const auto* join = std::get_if<JoinVerb>(&verb.action)) {
    minted_ = std::max(minted_, join->minted);
  }
  Applied& applied = found->applied;
  Result<std::string> record =
      Apply(&verb, stored.record, found->remembered_since, {actor_, minted_}, &applied);
  if (!record.has_value()) {
    if (record.error().code == Code::kBusy) {
      const Result<Voted> voted = DecodeVoted(stored.record);
      call.Answer({.id = verb.id,
                   .stage = FirstStageOf(verb),
                   .record = std::unexpected(record.error()),
                   .reply = verb.key,
                   .damage = found->damage,
                   .promised = voted.has_value() ? voted->promised.number : 0});
      return Step::kRefused;
    }
    if (record.error().code != Code::kConflict || applied.unseen) return refuse(record.error());
    const ActorId twin_of = minted ? minted->actor : actor_;
    // Whoever hears of it takes another actor, and what this one has written is theirs to know.
    if (twin_of == actor_) actor_ = {};
    return refuse(record.error(), twin_of);
  }
  // Or replicas would copy the rows of a deleted table back to each other.
  if (stored.record.empty() && std::holds_alternative<JoinVerb>(verb.action) &&
      census_.IsDropped(verb.key)) {
    found->record.clear();
    return Step::kReady;
  }
  if (refuse_new_values_ && !IsSpared(verb) && std::holds_alternative<JoinVerb>(verb.action) &&
      HasNewValues(*record, stored.record)) {
    return refuse(*refuse_new_values_);
  }
  if (verb.hint_owner && record->size() > stored.record.size() && !hints_.Admit(*verb.hint_owner)) {
    return refuse({Code::kBusy,
                   fmt::format("this node keeps {} bytes of hints for that replica already "
                               "(hint_bytes_max): start that node, or remove it from the cluster",
                               hints_.bytes_max())});
  }
  found->record = *std::move(record);
  return Step::kReady;
}

void Store::StageWrite(const Call& call, Found* found) {
  const StoreVerb& verb = *call.verb;
  const Place& place = found->place;
  const Stored& stored = found->stored;
  Applied& applied = found->applied;
  std::string& record = found->record;
  const bool removes = std::holds_alternative<RemoveVerb>(verb.action);
  const Stage stage = FirstStageOf(verb);
  if (stage == Stage::kApplied) {
    StoreResult& result = call.results->emplace_back();
    result.id = verb.id;
    const bool is_vote = std::holds_alternative<JoinVerb>(verb.action) && IsLogKey(verb.key);
    result.record = is_vote ? std::string() : record;
    result.siblings = applied.siblings;
    result.reply = std::move(applied.reply);
    if (!applied.patch.empty()) result.patch = applied.patch;
    result.remembered_since = found->remembered_since;
  }
  Await(
      verb, found->damage,
      removes ? std::optional(EndRemoval(verb, stored.record, &record)) : std::move(applied.held));
  Logging logging = verb.durability == Durability::kMemory ? Logging::kUnlogged : Logging::kLogged;
  // What is stored unchanged is covered by the next sync only if it is in the log.
  const bool covered = logging == Logging::kUnlogged || !wrote_unlogged_;
  if (record == stored.record && found->bad_hint_bytes == 0 && (covered || record.empty())) {
    return;
  }
  if (undo_.active() && SaveRecord(verb, *found)) logging = Logging::kLogged;
  std::optional<Digest> digest;
  if (trees_ != nullptr && place.space == Space::kData) {
    digest = DigestOf(record);
    std::optional<Digest> known =
        applied.patch.empty() ? stored.outlined : BaseOfPatch(applied.patch);
    if (last_row_.Is(stored.record)) known = last_row_.facts().digest;
    trees_->Change(place.key, known ? known : DigestOf(stored.record), digest);
  }
  // A reader who asks from now on waits until it is as durable as it is to be. A promise is no
  // change, and what is removed is dead or held by others.
  const bool is_change =
      place.space == Space::kData && !removes && !std::holds_alternative<PromiseVerb>(verb.action);
  if (changes_ != nullptr && is_change) changes_->Note(place.key);
  if (place.space == Space::kData && IsOrderedKey(place.key)) {
    if (table_rows_ && is_change) table_rows_(place.key, record);
    StageMark(verb, *found, record);
  }
  if (is_change && IsForeignJoin(verb) && !ChunkIn(place.key).empty() && record != stored.record) {
    staged_.back().chunk_changed = place.key;
  }
  const size_t bytes_before =
      found->bad_hint_bytes > 0 ? found->bad_hint_bytes : RowBytes(place.key, stored.record);
  const auto died_at =
      place.space == Space::kData ? CountWrite(verb, stored, record) : std::nullopt;
  StageRecord(place, std::move(record), stored.remembered_since, logging, bytes_before,
              verb.background, died_at, applied.patch, digest);
  // What was read is the past now, for the verbs that wait behind this one.
  call.fetch->rows.clear();
}

void Store::Await(const StoreVerb& verb, const std::optional<FoundDamage>& damage,
                  std::optional<std::string> left) {
  Waiting& waiting = staged_.emplace_back();
  Prefetch(&waiting + 1, sizeof(Waiting));
  waiting.id = verb.id;
  waiting.durability = verb.durability;
  waiting.hint_owner = verb.hint_owner;
  waiting.damage = damage;
  waiting.left = std::move(left);
  if (verb.durability != Durability::kSync) return;
  const uint64_t token = HashOfKey(verb.key);
  ++unsynced_tokens_[token];
  waiting.token = token;
}

Result<bool> Store::JoinHints(const StoreVerb& verb, Fetch* fetch, std::string* record) {
  for (const NodeId owner : std::get<ReadVerb>(verb.action).hint_owners) {
    const std::string key = EncodeHintKey(owner, verb.key);
    std::string row;
    const auto hint = Load(Place{Space::kHints, key}, fetch, &row);
    if (!hint.has_value()) return std::unexpected(hint.error());
    if (!hint->has_value()) return false;
    JoinVerb join{std::string((*hint)->record)};
    if (join.record.empty()) continue;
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
    if (verb != nullptr && !undo_.Saves(place.key) &&
        ReplacesAll(*verb, *DecodeOutline(reader.rest()))) {
      return Stored{reader.rest(), cached.remembered_since, digest, bytes};
    }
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

void Store::StageMark(const StoreVerb& verb, const Found& found, std::string_view record) {
  const std::string_view key = found.place.key;
  const std::optional<WaitingEvents> events = EventsIn(key, record);
  const bool is_unknown = found.damage.has_value();  // the stored row cannot be read
  const bool had_events = EventsIn(key, found.stored.record).has_value();
  if (!events && !had_events && !is_unknown) return;
  if (events) NeedFormat(kFormatOfTableStreams);
  if (events.has_value() != had_events || is_unknown) {
    Write mark = MarkWrite(key, events.has_value());
    StageMeta(std::move(mark.key), std::move(mark.value));
  }
  if (events_)
    events_(key, events ? &*events : nullptr, std::holds_alternative<EditVerb>(verb.action));
}

void Store::StageMeta(std::string key, std::optional<std::string> value) {
  turn_.AddMeta({Space::kMeta, std::move(key), std::move(value)});
}

void Store::NeedFormat(uint32_t format) {
  if (format <= std::max(format_, kFormatFounded)) return;
  format_ = format;
  StageFormats();
  if (auto row = summaries_.NoteFormat(format)) turn_.AddMeta(*std::move(row));
}

void Store::StageFormats() {
  const Result<uint32_t> said = FormatOf(engine_);
  // A row that cannot be read may name any format in use, and a lower one would let older versions
  // in.
  const uint32_t stored = said.value_or(common_format_);
  const bool has_both = stored >= kFormatOfFinishedUpgrades;
  format_ = std::max(format_, has_both ? FormatOfRows(engine_).value_or(stored) : stored);
  directory_format_ = std::max({directory_format_, format_, stored});
  if (directory_format_ != said) StageMeta(FormatRowKey(), FormatRowValue(directory_format_));
  if (directory_format_ >= kFormatOfFinishedUpgrades) {
    StageMeta(RowsFormatRowKey(), RowsFormatRowValue(format_));
  }
}

static std::string_view RecordKeyIn(Space space, std::string_view row_key) {
  return space == Space::kHints ? row_key.substr(kHintOwnerBytes) : row_key;
}

void Store::StageRecord(const Place& place, std::string record, uint64_t remembered_since,
                        Logging logging, size_t bytes_before, bool background,
                        std::optional<WallTime> died_at, std::string_view patch,
                        std::optional<Digest> digest) {
  if (damage_.any() && place.space == Space::kData) damage_.Replaced(place.key);
  wrote_unlogged_ = wrote_unlogged_ || logging == Logging::kUnlogged;
  NeedFormat(died_at ? kFormatOfDeathTimes : FormatNeeded(record));
  if (format_ < kFormatOfNotes && HasNotes(record)) NeedFormat(kFormatOfNotes);
  const std::string_view key = RecordKeyIn(place.space, place.key);
  if (format_ < kFormatOfEmptyKey && IsKeyEmpty(key)) NeedFormat(kFormatOfEmptyKey);
  if (format_ < kFormatOfTables && IsOrderedKey(key)) NeedFormat(kFormatOfTables);
  if (format_ < kFormatOfTableStreams && IsStreamBucket(BucketIn(key))) {
    NeedFormat(kFormatOfTableStreams);
  }
  if (IsVoted(record) && IsLogKey(key)) NeedFormat(FormatOfLogRow(record));
  // Its key, too, is one that older versions cannot read.
  const std::string_view chunk = place.space == Space::kData ? ChunkIn(place.key) : "";
  if (types::IsOfConsumers(chunk)) NeedFormat(kFormatOfConsumerChunks);
  if (types::IsOfPending(chunk)) NeedFormat(kFormatOfPendingChunks);
  if (!chunk.empty())
    NeedFormat(types::IsOfStream(chunk) ? kFormatOfStreamChunks : kFormatOfChunks);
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

void Store::ExpectWrites(size_t first) const {
  std::array<std::string_view, kExpectedMax> keys;
  size_t count = 0;
  for (size_t i = first; i < turn_.size() && i - first < kExpectedMax; ++i) {
    const Write& write = turn_.all()[i].write;
    if (write.space == Space::kData) keys[count++] = write.key;
  }
  cache_.Fetch(std::span(keys).first(count));
}

Status Store::WriteTurn() {
  const bool writes_undo = undo_.has_writes();
  if (writes_undo) {
    NeedFormat(kFormatOfUndo);
    undo_.TakeWrites(&logged_batch_);
  }
  StageSummaries();
  for (size_t i = 0; i < turn_.size(); ++i) {
    StagedWrite& staged = turn_[i];
    // The cache entries of a short turn were just read.
    if (i % kExpectedMax == 0 && turn_.size() > 2 * kExpectedMax) ExpectWrites(i);
    if (staged.write.space == Space::kHints) {
      const std::string_view record = staged.write.value ? *staged.write.value : std::string_view();
      hint_changes_.push_back({.owner = DecodeHintKey(staged.write.key)->owner,
                               .logging = staged.logging,
                               .before = staged.hint_bytes_before,
                               .after = RowBytes(staged.write.key, record)});
    }
    if (staged.write.space != Space::kMeta) FinishWrite(&staged);
    WriteBatch& batch = staged.logging == Logging::kLogged ? logged_batch_ : unlogged_batch_;
    batch.push_back(turn_.Take(i));
    // Last, because it may add a write, which moves `staged`.
    if (batch.back().is_patch) NeedFormat(kFormatOfPatches);
  }
  turn_.Clear();
  Status status;
  if (!logged_batch_.empty()) status = engine_->Write(logged_batch_, Logging::kLogged);
  if (writes_undo) undo_.Written(status.has_value());
  if (status.has_value()) Book(Logging::kLogged);
  if (status.has_value() && !unlogged_batch_.empty()) {
    status = engine_->Write(unlogged_batch_, Logging::kUnlogged);
    if (status.has_value()) Book(Logging::kUnlogged);
  }
  hint_changes_.clear();
  // What was written then, and what not, only the engine can tell.
  if (!status.has_value()) {
    format_ = directory_format_ = 0;
    cache_.Clear();
    last_row_.Clear();
    damage_.BatchLost();
  }
  last_row_.TakeFrom(&logged_batch_);
  logged_batch_.clear();
  unlogged_batch_.clear();
  return status;
}

// The hints of this class of the turn's writes are written.
void Store::Book(Logging logging) {
  for (const HintChange& change : hint_changes_) {
    if (change.logging == logging) hints_.Changed(change.owner, change.before, change.after);
  }
}

void Store::FinishWrite(StagedWrite* staged) {
  Write& write = staged->write;
  const std::optional<uint8_t> left =
      staged->patch.empty() ? std::nullopt : PatchesLeftAfter(*staged);
  CacheWrite(*staged, left.value_or(staged->logging == Logging::kLogged ? kPatchesPerRowMax : 0));
  last_row_.Erase(write.key);
  if (!write.value.has_value()) return;
  const size_t record_bytes = write.value->size();
  if (LastLogRow::Takes(record_bytes) && write.space == Space::kData && !left &&
      staged->logging == Logging::kLogged && IsLogKey(write.key)) {
    last_row_.Expect(write.key,
                     {.bytes = record_bytes,
                      .remembered_since = staged->remembered_since,
                      .digest = staged->digest ? *staged->digest : RecordDigest(*write.value)});
  }
  SealRecord(write.key, staged->remembered_since, &*write.value, staged->died_at);
  if (!left) return;
  write.value = StoredPatchOf(staged->patch, std::string_view(*write.value).substr(record_bytes));
  write.is_patch = true;
}

// The cache forgets the count when it drops a record or the engine refuses a write. The next write
// is whole then, so a patch never rests on a row that a crash could take or bring back.
std::optional<uint8_t> Store::PatchesLeftAfter(const StagedWrite& staged) {
  const Write& write = staged.write;
  RecordCache::Found cached;
  if (staged.logging != Logging::kLogged || write.space != Space::kData || !write.value ||
      staged.patch.size() >= write.value->size() || !cache_.Find(write.key, &cached) ||
      cached.patches_left == 0) {
    return std::nullopt;
  }
  return static_cast<uint8_t>(cached.patches_left - 1);
}

void Store::CacheWrite(const StagedWrite& staged, uint8_t patches_left) {
  const Write& write = staged.write;
  if (write.space != Space::kData) return;
  RecordCache::Found cached;
  if (staged.background && !cache_.Find(write.key, &cached)) return;
  if (write.value.has_value()) {
    Cache(write.key, *write.value, staged.remembered_since, patches_left, staged.digest);
  } else {
    cache_.Erase(write.key);
  }
}

void Store::Cache(std::string_view key, std::string_view record, uint64_t remembered_since,
                  uint8_t patches_left, std::optional<Digest> known_digest) {
  if (sizes_ != nullptr && record.size() >= RecordSizes::kListedBytesMin) {
    sizes_->Note(key, record.size());
  }
  if (cache_.Takes(key, record.size())) {
    return cache_.Put(key, record, remembered_since, /*is_outline=*/false, patches_left);
  }
  // An outline has no place for votes.
  if (!cache_.Takes(key, 0) || IsVoted(record)) return cache_.Erase(key);
  // It keeps the names of elements, so making one of a large collection would copy it in vain.
  if (HasFields(record) && !HasNotes(record)) return cache_.Erase(key);
  const Result<Record> outline = DecodeOutline(record);
  if (!outline.has_value()) return cache_.Erase(key);
  const Digest digest = known_digest ? *known_digest : RecordDigest(record);
  std::string kept;
  AppendU64(&kept, digest.high);
  AppendU64(&kept, digest.low);
  AppendVarint(&kept, record.size());
  kept += EncodeRecord(*outline);
  if (!cache_.Takes(key, kept.size())) return cache_.Erase(key);
  cache_.Put(key, kept, remembered_since, true);
}

uint64_t Store::Commit(std::vector<StoreResult>* results) {
  const Status status = WriteTurn();
  if (!status.has_value()) {
    forgotten_ = minted_;
    census_.ForgetAll();
    if (trees_ != nullptr) trees_->ForgetAll();
  }
  bool counted = false;
  for (Waiting& waiting : staged_) {
    if (!status.has_value() || waiting.durability != Durability::kSync) {
      if (waiting.token.has_value()) Release(*waiting.token);
      Finish(&waiting, status, results);
      continue;
    }
    if (!counted) ++commits_;
    counted = true;
    waiting.commit = commits_;
    unsynced_.push_back(std::move(waiting));
  }
  staged_.clear();
  return commits_;
}

void Store::Synced(uint64_t commit, const Status& status, std::vector<StoreResult>* results) {
  if (status.has_value()) {
    for (const uint64_t token : sync_failed_tokens_) Release(token);
    sync_failed_tokens_.clear();
  }
  while (!unsynced_.empty() && unsynced_.front().commit <= commit) {
    Waiting& waiting = unsynced_.front();
    if (waiting.token.has_value()) {
      const bool kept_back =
          !status.has_value() && sync_failed_tokens_.insert(*waiting.token).second;
      if (!kept_back) Release(*waiting.token);
    }
    Finish(&waiting, status, results);
    unsynced_.pop_front();
  }
}

void Store::Finish(Waiting* waiting, const Status& status, std::vector<StoreResult>* results) {
  StoreResult& result = results->emplace_back();
  Prefetch(&result + 1, sizeof(StoreResult));
  result.id = waiting->id;
  result.stage = Stage::kDurable;
  if (waiting->read.has_value()) {
    result.stage = Stage::kApplied;
    result.record = *std::move(waiting->read);
  }
  result.hint_owner = waiting->hint_owner;
  result.damage = waiting->damage;
  result.chunk_changed = waiting->chunk_changed.has_value();
  if (result.chunk_changed) result.reply = *std::move(waiting->chunk_changed);
  if (waiting->left.has_value()) result.record = *std::move(waiting->left);
  if (!status.has_value()) result.record = std::unexpected(status.error());
}

void Store::Release(uint64_t token) {
  if (--unsynced_tokens_[token] == 0) unsynced_tokens_.Erase(token);
}

}  // namespace eddy::storage

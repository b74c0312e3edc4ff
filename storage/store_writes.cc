// How a store executes a write: it finds the stored record, applies the verb, and stages the
// result.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/limits.h"
#include "base/ordered_bucket.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunks.h"
#include "storage/features/log/log_row.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/hints/hint_note.h"
#include "storage/records/apply.h"
#include "storage/records/delete_round.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"
#include "storage/store.h"

namespace eddy::storage {

namespace {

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
  const Result<lattice::Record> theirs = DecodeOutline(after->record);
  const Result<lattice::Record> ours = DecodeOutline(before->record);
  if (!theirs || !ours) return true;
  return !std::ranges::all_of(theirs->siblings(), [&](const lattice::Sibling& sibling) {
    // A leader names its chunk index even for a read. The repair by another read can overtake that
    // write, and refusing it would fail the read.
    return ours->context().Covers(sibling.dot) || types::IsOfBook(sibling);
  });
}

// Removals and most joins have no result before they are durable.
Stage FirstStageOf(const StoreVerb& verb) {
  const auto* const join = std::get_if<JoinVerb>(&verb.action);
  const bool is_quiet = join != nullptr ? !join->shows_record && !join->of_draft
                                        : std::holds_alternative<RemoveVerb>(verb.action);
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

// Makes a note of the `record` that the verb has made of `stored`, or refuses it, if the owner's
// hints are full. `offered`: the digest of the verb's own record, if that is needed to decide.
Status LimitHint(const StoreVerb& verb, std::string_view stored, std::optional<Digest> offered,
                 std::string* record, HintLedger* hints) {
  const NodeId owner = *verb.hint_owner;
  const bool is_replica = verb.hint_overflow != HintOverflow::kRefuse;
  const bool has_note = IsHintNote(stored);
  // A note stays one, because the verb may bring only a part of what it stands for.
  if (!(has_note && is_replica)) {
    if (record->size() <= (has_note ? 0 : stored.size()) || hints->HasRoomForValue(owner))
      return {};
    const bool may_note =
        verb.hint_overflow == HintOverflow::kNote || (offered && RecordDigest(*record) == *offered);
    if (!may_note || !hints->HasRoomForNote(owner)) {
      hints->CountRefusal(owner, /*is_dropped=*/is_replica);
      return Fail(Code::kBusy,
                  fmt::format("this node keeps {} bytes of hints for that replica already "
                              "(hint_bytes_max): start that node, or remove it from the cluster",
                              hints->bytes_max()));
    }
  }
  // The hint is refused although its key is kept, so alerts learn that the limit has been reached.
  if (!hints->HasRoomForValue(owner)) hints->CountRefusal(owner, /*is_dropped=*/false);
  *record = HintNoteFor(*record);
  return {};
}

// Before a row changes while the undo log is active. Returns as UndoLog::NoteChange.
bool SaveForUndo(const RowPlace& place, const LoadedRecord& stored, std::string_view record,
                 UndoLog* undo) {
  const bool is_saved = undo->NoteChange({place.space, place.key, stored.record}, record);
  CHECK(!is_saved || !stored.outlined);
  return is_saved;
}

}  // namespace

Result<bool> Store::LoadToWrite(const StoreVerb& verb, const RowPlace& place, Fetch* fetch,
                                Found* found) {
  const Result<std::optional<LoadedRecord>> loaded = rows_.Load(place, fetch, &found->row, &verb);
  if (loaded.has_value()) {
    if (loaded->has_value()) found->stored = **loaded;
    return loaded->has_value();
  }
  if (loaded.error().code != Code::kCorruption) return std::unexpected(loaded.error());
  if (place.space == Space::kData) {
    found->damage = bad_rows().NoteBad(place.key);
  } else if (!found->row.empty()) {
    // What is bad is there still, as it was read.
    found->bad_hint_bytes = place.key.size() + found->row.size();
  }
  const auto* remove = std::get_if<RemoveVerb>(&verb.action);
  const bool removes_bad = remove != nullptr && remove->if_bad && place.space == Space::kHints;
  const auto* const join = std::get_if<JoinVerb>(&verb.action);
  if (!removes_bad && (join == nullptr || ConsultsForDelete(*join))) {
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
  const bool is_own = record.data() == found->row.data() || rows_.cached().last_row().Is(record) ||
                      std::ranges::any_of(call.fetch->rows, [&](const FetchedRow& fetched) {
                        return fetched.record.data() == record.data();
                      });
  // Loading the next row may evict this one from the cache.
  if (step == Step::kReady && !is_own) record = found->row = std::string(record);
  return step;
}

void Store::NoteIfAbsent(const Found& found, Fetch* fetch) const {
  const RowPlace& place = found.place;
  if (place.space != Space::kData || !fetch->rows.empty() || !found.stored.record.empty() ||
      found.damage || rows_.turn().HasRecord(Space::kData, place.key)) {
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
    repeats_row = TakeRecordsFromLogRow(found[log].stored.record, rows_.cached().last_row(), verbs);
    // With no record before or after, StageWrite only waits for the sync.
    if (repeats_row) found[log].stored = LoadedRecord();
  }
  bool lacks_rows = false;
  for (size_t i = 0; i < verbs.size(); ++i) {
    // The caller has done this for the first ones.
    if (i > 0 && i % kExpectedMax == 0) Expect(verbs.subspan(i));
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
  if (std::optional<Error> refuses = RefusalByDamage(rows_.damage(), *call.verb)) {
    call.Refuse(*std::move(refuses));
    return Step::kRefused;
  }
  found->place = PlaceOf(*call.verb, &found->hint_key);
  if (call.verb->draft_series != 0 && !drafts_.empty()) {
    const auto before = drafts_.find(std::string(found->place.key));
    if (before != drafts_.end() && before->second.series == call.verb->draft_series) {
      found->stored = {before->second.record, before->second.remembered_since};
      return Step::kReady;
    }
  }
  const Result<bool> loaded = LoadToWrite(*call.verb, found->place, call.fetch, found);
  if (!loaded.has_value()) return RefuseWrite(call, *found, loaded.error());
  return *loaded ? Step::kReady : Step::kLacksRow;
}

Store::Step Store::PrepareWrite(const Call& call, Found* found) {
  StoreVerb& verb = *call.verb;
  const auto refuse = [&](const Error& error, ActorId twin_of = {}) {
    return RefuseWrite(call, *found, error, twin_of);
  };
  LoadedRecord& stored = found->stored;
  const bool writes_hint = verb.hint_owner && !std::holds_alternative<RemoveVerb>(verb.action);
  const std::string_view base =
      writes_hint && IsHintNote(stored.record) ? std::string_view() : stored.record;
  if (base.empty()) {
    stored.remembered_since = StoresDraft(verb)
                                  ? std::get<JoinVerb>(verb.action).of_draft->remembered_since
                                  : dots_.next_counter();
  }
  found->remembered_since = dots_.RememberedSince(stored.remembered_since);
  // Of a write of our own, the last dot that was minted for it.
  std::optional<lattice::Dot> minted;
  if (const auto* put = std::get_if<PutVerb>(&verb.action)) minted = put->sibling.dot;
  if (const auto* edit = std::get_if<EditVerb>(&verb.action)) {
    const types::EditTerms& terms = edit->terms;
    minted = {terms.author.actor, terms.first_counter + terms.dots - 1};
  }
  if (minted) dots_.NoteMinted(minted->counter);
  if (const auto* join = std::get_if<JoinVerb>(&verb.action)) {
    dots_.NoteMinted(join->minted);
  }
  std::optional<Digest> offered;
  if (verb.hint_overflow == HintOverflow::kNoteIfIncluded && writes_hint &&
      !rows_.hints().HasRoomForValue(*verb.hint_owner)) {
    offered = RecordDigest(std::get<JoinVerb>(verb.action).record);
  }
  Applied& applied = found->applied;
  Result<std::string> record =
      Apply(&verb, base, found->remembered_since, dots_.newest(), &applied);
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
    const ActorId twin_of = minted ? minted->actor : dots_.newest().actor;
    dots_.NoteTwinOf(twin_of);
    return refuse(record.error(), twin_of);
  }
  // Or replicas would copy the rows of a deleted table back to each other.
  if (base.empty() && std::holds_alternative<JoinVerb>(verb.action) &&
      census_.IsDropped(verb.key)) {
    found->record.clear();
    return Step::kReady;
  }
  if (refuse_new_values_ && !IsSpared(verb) && std::holds_alternative<JoinVerb>(verb.action) &&
      !StoresDraft(verb) && HasNewValues(*record, base)) {
    return refuse(*refuse_new_values_);
  }
  if (writes_hint) {
    const Status fits = LimitHint(verb, stored.record, offered, &*record, &rows_.hints());
    if (!fits) return refuse(fits.error());
  }
  found->record = *std::move(record);
  return Step::kReady;
}

void Store::AnswerDraft(const Call& call, Found* found) {
  const StoreVerb& verb = *call.verb;
  const RowPlace& place = found->place;
  const uint64_t remembered_since = found->stored.remembered_since;
  // So that the join that stores the draft does not search the engine again.
  if (found->stored.record.empty() && place.space == Space::kData) {
    rows_.cached().cache().Put(place.key, "", 0);
  }
  if (verb.is_continued && !found->record.empty()) {
    drafts_[std::string(place.key)] = {verb.draft_series, found->record, remembered_since};
  } else if (!drafts_.empty()) {
    drafts_.erase(std::string(place.key));
  }
  call.Answer({.id = verb.id,
               .record = std::move(found->record),
               .siblings = found->applied.siblings,
               .is_draft = true,
               .reply = std::move(found->applied.reply),
               .patch = std::move(found->applied.patch),
               .remembered_since = remembered_since});
}

void Store::StageWrite(const Call& call, Found* found) {
  const StoreVerb& verb = *call.verb;
  if (verb.draft_series != 0) return AnswerDraft(call, found);
  const RowPlace& place = found->place;
  const LoadedRecord& stored = found->stored;
  Applied& applied = found->applied;
  std::string& record = found->record;
  const bool removes = std::holds_alternative<RemoveVerb>(verb.action);
  const Stage stage = FirstStageOf(verb);
  if (stage == Stage::kApplied) {
    StoreResult& result = call.results->emplace_back();
    result.id = verb.id;
    const bool is_vote = std::holds_alternative<JoinVerb>(verb.action) && IsLogKey(verb.key);
    result.record = is_vote || StoresDraft(verb) ? std::string() : record;
    result.siblings = applied.siblings;
    result.reply = std::move(applied.reply);
    if (!applied.patch.empty()) result.patch = applied.patch;
    result.remembered_since = found->remembered_since;
  }
  PendingResults::Waiting& waiting = pending_.AddWrite(verb);
  waiting.damage = found->damage;
  waiting.left =
      removes ? std::optional(EndRemoval(verb, stored.record, &record)) : std::move(applied.held);
  Logging logging = verb.durability == Durability::kMemory ? Logging::kUnlogged : Logging::kLogged;
  // What is stored unchanged is covered by the next sync only if it is in the log.
  const bool covered = logging == Logging::kUnlogged || !rows_.wrote_unlogged();
  if (record == stored.record && found->bad_hint_bytes == 0 && (covered || record.empty())) {
    return;
  }
  if (rows_.undo().active() && SaveForUndo(place, stored, record, &rows_.undo()))
    logging = Logging::kLogged;
  std::optional<Digest> digest;
  if (trees_ != nullptr && place.space == Space::kData) {
    digest = TreeDigestOf(record);
    std::optional<Digest> known =
        applied.patch.empty() ? stored.outlined : BaseOfPatch(applied.patch);
    if (rows_.cached().last_row().Is(stored.record))
      known = rows_.cached().last_row().facts().digest;
    trees_->Change(place.key, known ? known : TreeDigestOf(stored.record), digest);
  }
  // A reader who asks from now on waits until it is as durable as it is to be. A promise is no
  // change, and what is removed is dead or held by others.
  const bool is_change =
      place.space == Space::kData && !removes && !std::holds_alternative<PromiseVerb>(verb.action);
  if (is_change) observers_.NoteChange(place.key);
  if (place.space == Space::kData && IsOrderedKey(place.key)) {
    observers_.NoteTableRow(verb,
                            {.before = stored.record,
                             .after = record,
                             .is_before_unknown = found->damage.has_value(),
                             .is_reported = is_change},
                            &rows_);
  }
  if (is_change && IsForeignJoin(verb) && !ChunkIn(place.key).empty() && record != stored.record) {
    waiting.chunk_changed = place.key;
  }
  const size_t bytes_before =
      found->bad_hint_bytes > 0 ? found->bad_hint_bytes : RowBytes(place.key, stored.record);
  const auto died_at =
      place.space == Space::kData ? CountWrite(verb, stored, record) : std::nullopt;
  const bool was_note = place.space == Space::kHints && IsHintNote(stored.record) &&
                        !rows_.turn().HasRecord(place.space, place.key);
  rows_.StageRecord(place, std::move(record), stored.remembered_since, logging, bytes_before,
                    verb.background, died_at, applied.patch, digest);
  if (was_note) rows_.turn().FindRecord(place.space, place.key)->hint_was_note = true;
  // What was read is the past now, for the verbs that wait behind this one.
  call.fetch->rows.clear();
}

}  // namespace eddy::storage

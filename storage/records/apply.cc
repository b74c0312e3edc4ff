#include "storage/records/apply.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "model/tables/attempt.h"
#include "model/tables/item_edit.h"
#include "model/tables/receipts.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/types/chunks/chunks.h"
#include "model/types/command.h"
#include "model/types/excerpt_edit.h"
#include "model/types/reply.h"
#include "model/types/string_notes.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"

namespace eddy::storage {

namespace {

using lattice::CausalContext;
using lattice::Dot;
using lattice::Record;

// Whether a record that joins what has seen `seen` and holds `kept` has no sibling of this one left
// but those in `kept`, which are in the order of their dots.
bool ReplacesAll(const CausalContext& seen, std::span<const lattice::Sibling> kept,
                 const Record& stored) {
  return std::ranges::all_of(stored.siblings(), [&](const lattice::Sibling& sibling) {
    return seen.Covers(sibling.dot) &&
           !std::ranges::binary_search(kept, sibling.dot, {}, &lattice::Sibling::dot);
  });
}

// Those that a reader would still be shown at that time.
uint32_t LiveSiblings(const Record& record, WallTime at) {
  return static_cast<uint32_t>(
      std::ranges::count_if(record.siblings(), [&](const lattice::Sibling& sibling) {
        return sibling.field.empty() && !sibling.ExpiredAt(at);
      }));
}

std::unexpected<Error> HasTwin() {
  return Fail(Code::kConflict,
              "this node's next write was seen before: another node runs on a copy of its data "
              "directory, or the client's context was not made by this cluster");
}

std::unexpected<Error> CommandIsDamaged() {
  return Fail(Code::kInvalidArgument, "a command that is damaged");
}

// Adds the siblings that `put` makes redundant, so that a repeated put does not pile them up. Only
// a put may do that: its fresh dot survives whatever removes the earlier ones concurrently, whereas
// two joins could each keep the sibling that the other has dropped.
void AddEqualSiblings(const Record& record, const PutVerb& verb, CausalContext* replaced) {
  const lattice::Sibling& put = verb.sibling;
  // It would take the place of the value whose expiry it needs.
  if (put.metadata.is_of_blind_update()) return;
  for (const lattice::Sibling& sibling : record.siblings()) {
    if (types::IsString(sibling) && sibling.value == put.value &&
        lattice::ReadAsOne(sibling.metadata, put.metadata, verb.ignores_metadata) &&
        types::ExpiryOfString(record, &sibling) <= put.expires_at) {
      replaced->Add({sibling.dot.actor, sibling.dot.counter - 1, sibling.dot.counter});
    }
  }
}

// Makes `encoded` from the large values that `stored` has too, so that a new sibling travels
// without the others. Empty: there are none.
std::string PatchKeepingSiblings(const Record& record, const lattice::Dot& added,
                                 std::string_view stored, std::string_view encoded) {
  constexpr size_t kKeptValueBytesMin = 1024;
  const auto find = [](std::string_view bytes, std::string_view value) {
    return static_cast<const char*>(memmem(bytes.data(), bytes.size(), value.data(), value.size()));
  };
  std::optional<PatchWriter> patch;
  std::string_view rest_of_stored = stored;
  for (const lattice::Sibling& sibling : record.siblings()) {
    const size_t size = sibling.value.size();
    if (sibling.dot == added || size < kKeptValueBytesMin) continue;
    const char* const before = find(rest_of_stored, sibling.value);
    const char* const after = find(encoded, sibling.value);
    if (before == nullptr || after == nullptr) continue;
    if (!patch) patch.emplace(stored);
    patch->Add({encoded.data(), after}, {before, size});
    rest_of_stored = {before + size, stored.data() + stored.size()};
    encoded = {after + size, encoded.data() + encoded.size()};
  }
  return patch ? std::move(*patch).Finish(encoded) : std::string();
}

Result<std::string> ApplyPut(PutVerb* put, std::string_view stored, uint64_t remembered_since,
                             Applied* applied) {
  Result<Record> record = DecodeOutline(stored);
  if (!record.has_value()) return std::unexpected(record.error());
  if (put->seen.has_value() && !ReplacesAll(*put->seen, {}, *record)) {
    record = DecodeRecord(stored);
    if (!record.has_value()) return std::unexpected(record.error());
    AddEqualSiblings(*record, *put, &*put->seen);
  }
  const lattice::Dot dot = put->sibling.dot;
  const CausalContext& seen = put->seen.has_value() ? *put->seen : record->context();
  if (record->context().LastOf(dot.actor).last >= dot.counter ||
      seen.LastOf(dot.actor).last >= dot.counter) {
    return HasTwin();
  }
  const lattice::History history{std::max(put->history.begin, remembered_since)};
  const WallTime at = put->sibling.timestamp.wall();
  put->sibling.timestamp = types::TimestampAfterStrings(*record, put->sibling.timestamp);
  const uint32_t siblings_before = LiveSiblings(*record, at);
  record->Put(seen, std::move(put->sibling), history);
  applied->siblings = LiveSiblings(*record, at);
  if (applied->siblings > put->siblings_max && applied->siblings > siblings_before) {
    return Fail(
        Code::kTooLarge,
        fmt::format(
            "the key has {} siblings, which is its bucket's limit (siblings_max), and this write "
            "replaces none of them: read the key, and write with the context of that reply",
            siblings_before));
  }
  std::string encoded = EncodeRecord(*record);
  if (encoded.size() > kWrittenRecordBytesMax && encoded.size() > stored.size()) {
    return Fail(Code::kTooLarge,
                fmt::format("the key has siblings of {} bytes together, and with "
                            "this value it would have more than {}: read the key, and write with "
                            "the context of that reply, which replaces them (eddyctl put does)",
                            stored.size(), kWrittenRecordBytesMax));
  }
  applied->patch = PatchKeepingSiblings(*record, dot, stored, encoded);
  return encoded;
}

Result<std::string> ApplyDelete(const DeleteVerb& remove, std::string_view stored) {
  Result<Record> record = remove.seen.has_value() ? DecodeRecord(stored) : DecodeOutline(stored);
  if (!record.has_value()) return std::unexpected(record.error());
  const lattice::CausalContext& seen = remove.seen.has_value() ? *remove.seen : record->context();
  // A reader who has seen no chunks has read only elements of this record, which stay there.
  const unsigned levels = types::ChunkLevels(seen);
  // This replica may hold only a part of a collection, or not know yet that it has chunks.
  const bool may_be_part =
      !remove.seen && std::ranges::any_of(record->siblings(), [](const lattice::Sibling& sibling) {
        return !sibling.field.empty() && !types::IsNoteField(sibling.field);
      });
  // The key's leader deletes a collection as a whole, and refuses to drop several values.
  if ((levels > 0 || may_be_part) &&
      std::ranges::count(record->siblings(), "", &lattice::Sibling::field) < 2) {
    record = DecodeRecord(stored);
    if (!record.has_value()) return std::unexpected(record.error());
    record->Delete(types::ContextOfLevels(levels));
  } else {
    record->Delete(seen);
  }
  return EncodeRecord(*record);
}

// What is stored, joined with what the others hold.
Result<lattice::Excerpt> OpenForEdit(const EditVerb& edit, std::string_view stored) {
  // Mostly they hold the same, and one record has one encoding.
  const bool same = std::ranges::count(edit.others, stored) == std::ssize(edit.others);
  if (same && stored.size() >= edit.patch_bytes_min) return DecodeExcerpt(stored);
  Result<Record> record = DecodeRecord(stored);
  if (!record.has_value()) return std::unexpected(record.error());
  for (const std::string& other : edit.others) {
    if (same) break;
    const Result<Record> theirs = DecodeRecord(other);
    if (theirs.has_value()) record->Join(*theirs);
  }
  return lattice::Excerpt(*std::move(record));
}

Result<lattice::Excerpt> BeginEdit(EditVerb* edit, std::string_view stored,
                                   uint64_t remembered_since) {
  Result<lattice::Excerpt> key = OpenForEdit(*edit, stored);
  types::EditTerms& terms = edit->terms;
  if (key.has_value() &&
      key->record().context().LastOf(terms.author.actor).last >= terms.first_counter) {
    key = HasTwin();
  }
  terms.author.history.begin = std::max(terms.author.history.begin, remembered_since);
  return key;
}

// `only_joins`: what the edit joins is decided already, so it cannot be refused.
Result<std::string> EncodeEdited(lattice::Excerpt* key, std::string_view stored, bool only_joins,
                                 std::string* patch) {
  std::optional<std::string> change = EncodePatch(*key, stored, /*names_base=*/patch != nullptr);
  std::string encoded = change ? ApplyOwnPatch(*change, stored) : EncodeRecord(key->ReadAll());
  if (change && patch != nullptr) *patch = *std::move(change);
  if (encoded.size() > kWrittenRecordBytesMax && encoded.size() > stored.size() && !only_joins) {
    return Fail(Code::kTooLarge,
                fmt::format("the key would have {} bytes, and a key may have {}: spread what is in "
                            "it over several keys",
                            encoded.size(), kWrittenRecordBytesMax));
  }
  return encoded;
}

// `*patch`: is set where one makes the result of `stored`.
Result<std::string> RunEdit(EditVerb* edit, std::span<const std::string_view> words,
                            std::string_view stored, uint64_t remembered_since, std::string* reply,
                            std::string* patch = nullptr) {
  Result<lattice::Excerpt> key = BeginEdit(edit, stored, remembered_since);
  if (!key.has_value()) return std::unexpected(key.error());
  const types::EditTerms& terms = edit->terms;
  if (words.front() == kJoinCommand) {
    const Result<Record> joined = DecodeRecord(words.back());
    if (!joined.has_value()) return Fail(Code::kInvalidArgument, joined.error().text);
    Record& record = key->ReadAll();
    // An expired value, such as the mark of an absent item, would hide the restored one.
    if (!HasFields(stored) && types::Elements(record, terms.now).type() == types::Type::kNone) {
      record.Delete(record.context());
    }
    record.Join(*joined);
  } else {
    *reply = types::EditExcerpt(words, terms, &*key);
  }
  const bool only_joins = words.front() == types::kChunkEdit && types::DotsOfChunkEdit(words) == 0;
  return EncodeEdited(&*key, stored, only_joins, patch);
}

// Nobody is shown any of it any more, nor could anybody bring it back.
bool HasEnded(const Record& record, WallTime now) {
  return !record.siblings().empty() && types::Elements(record, now).type() == types::Type::kNone;
}

// What an edit makes of a key whose changes have one order.
struct VotedChange {
  std::string record;
  std::string holder;
  std::string held;
  std::optional<std::string> outcomes = {};  // nullopt: as before
};

VotedChange AsItIs(const Voted& before) {
  return {std::string(before.record), std::string(before.holder), std::string(before.held)};
}

// No request can have changed the key before.
bool IsUnwritten(const Voted& key) { return key.accepted.round.number == 0 && key.record.empty(); }

// What a key has been asked before it got a list is in none.
Outcomes FirstOutcomes(const Voted& key, WallTime now) {
  return Outcomes(IsUnwritten(key) ? WallTime() : now);
}

std::string WithOutcome(const Voted& before, Outcome outcome, uint64_t done_below) {
  const Outcomes none = FirstOutcomes(before, outcome.at);
  Outcomes noted =
      before.outcomes.empty() ? none : Outcomes::Decode(before.outcomes).value_or(none);
  noted.Add(std::move(outcome), done_below);
  return noted.Encode();
}

std::string ItemOfRecord(std::string_view encoded) {
  const Result<Record> record = DecodeRecord(encoded);
  return record.has_value() ? tables::ItemIn(*record) : std::string();
}

// Brings the receipts up to date with `record`. `reply`: of the invocation, if that is to get one.
void UpdateReceipts(const EditVerb& edit, const tables::ItemHeader& header, const Voted& before,
                    std::string_view record, std::optional<std::string_view> reply,
                    Outcomes* outcomes) {
  const std::string old_item = ItemOfRecord(before.record);
  const std::string new_item = ItemOfRecord(record);
  tables::Receipts receipts(outcomes->receipts());
  receipts.NoteArchive(header.archive);
  receipts.Follow(old_item, new_item);
  receipts.Forget(header.invocation);
  if (reply) {
    receipts.Add({.header = header,
                  .body = edit.words.unpacked().back(),
                  .reply = *reply,
                  .before = old_item,
                  .after = new_item},
                 edit.terms.now);
  }
  // A command that changes nothing should need no vote, unless values are due to leave the disk.
  const std::optional<WallTime> trim_at = tables::Receipts::TrimTimeIn(outcomes->receipts());
  const bool is_due = trim_at && edit.terms.now > *trim_at;
  if (is_due || reply || record != before.record) receipts.Trim(edit.terms.now);
  if (is_due) outcomes->DropExpired(edit.terms.now);
  outcomes->SetReceipts(receipts.Encode());
}

Outcome::State StateOfCommand(bool repeated) {
  return repeated ? Outcome::State::kResent : Outcome::State::kCommand;
}

Result<VotedChange> Hold(EditVerb* edit, const HoldWords& hold, const Voted& before,
                         uint64_t remembered_since, std::string* reply) {
  VotedChange change = AsItIs(before);
  types::ReplyWriter answer(reply);
  if (!before.holder.empty()) {
    before.holder == hold.transaction ? answer.Status("OK") : answer.Bulk(before.holder);
    return change;
  }
  Result<Outcomes> outcomes = hold.commands.empty() || before.outcomes.empty()
                                  ? FirstOutcomes(before, hold.now)
                                  : Outcomes::Decode(before.outcomes);
  if (!outcomes.has_value()) return std::unexpected(outcomes.error());
  for (const HoldWords::Command& command : hold.commands) {
    const auto done = outcomes->ReplyTo(command.id, command.repeated, edit->terms.now);
    if (!done.has_value() || done->has_value()) {
      answer.Integer(done.has_value() ? 1 : 0);
      if (done.has_value()) answer.Bulk(**done);
      return change;
    }
  }
  if (VersionAt(before.record) != hold.version) {
    answer.Null();
    return change;
  }
  // As the transaction has seen the key.
  edit->terms.now = hold.now;
  std::string unheard;
  Result<std::string> held =
      RunEdit(edit, hold.unpacked, before.record, remembered_since, &unheard);
  if (!held.has_value()) return std::unexpected(held.error());
  if (held->size() + before.record.size() > kWrittenRecordBytesMax) {
    return Fail(Code::kTooLarge,
                fmt::format("the key would have {} bytes and has {}, and in a transaction it may "
                            "have {} together: change it by itself, or spread it over several keys",
                            held->size(), before.record.size(), kWrittenRecordBytesMax));
  }
  change.holder = hold.transaction;
  change.held = *std::move(held);
  for (const HoldWords::Command& command : hold.commands) {
    outcomes->Add({.request = command.id,
                   .at = hold.now,
                   .reply = std::string(command.reply),
                   .state = StateOfCommand(command.repeated),
                   .tentative = true},
                  command.done_below);
  }
  if (!hold.commands.empty()) change.outcomes = outcomes->Encode();
  answer.Status("OK");
  return change;
}

Result<VotedChange> ChangeVoted(EditVerb* edit, const Voted& before, uint64_t remembered_since,
                                std::string* reply) {
  const auto words = edit->words.unpacked();
  if (words.empty()) return CommandIsDamaged();
  if (const auto hold = HoldIn(words)) {
    return Hold(edit, *hold, before, remembered_since, reply);
  }
  if (const auto settle = SettleIn(words)) {
    types::ReplyWriter(reply).Status("OK");
    if (settle->transaction != before.holder) return AsItIs(before);
    VotedChange change{std::string(settle->committed ? before.held : before.record), {}, {}};
    if (!Outcomes::HasCommands(before.outcomes)) return change;
    Result<Outcomes> outcomes = Outcomes::Decode(before.outcomes);
    if (!outcomes.has_value()) return std::unexpected(outcomes.error());
    outcomes->Settle(settle->committed);
    if (!outcomes->receipts().empty()) {
      UpdateReceipts(*edit, {}, before, change.record, std::nullopt, &*outcomes);
    }
    change.outcomes = outcomes->Encode();
    return change;
  }
  if (!before.holder.empty()) return Fail(Code::kBusy, "a transaction holds the key; try again");
  Result<std::string> record = RunEdit(edit, words, before.record, remembered_since, reply);
  if (!record.has_value()) return std::unexpected(record.error());
  return VotedChange{*std::move(record), {}, {}};
}

// How a client's request is known again whose reply is the context of what it has made: that is
// known for as long as the record stays so.
std::string DigestText(std::string_view record) {
  const Digest digest = RecordDigest(record);
  std::string text;
  AppendU64(&text, digest.high);
  AppendU64(&text, digest.low);
  return text;
}

}  // namespace

Result<bool> WasDone(const EditVerb::Request& request, const Voted& before, WallTime now,
                     std::string* reply) {
  const auto unknown = [](std::string_view why) {
    return Fail(Code::kUnknownOutcome, fmt::format("{}; read the key before you repeat it", why));
  };
  const auto replay = [&](const std::string& recorded) -> Result<bool> {
    if (request.shows_key) {
      if (recorded == DigestText(before.record)) return true;
      return unknown("it was done, and the key has changed since");
    }
    if (recorded.empty()) return unknown("it was done, and its answer was too long to be kept");
    *reply = recorded;
    return true;
  };
  if (request.is_command) {
    auto done = ReplyToCommand(before.outcomes, request.id, request.repeated, now);
    if (!done.has_value()) return std::unexpected(done.error());
    return done->has_value() ? replay(**done) : false;
  }
  if (before.outcomes.empty()) {
    if (!request.repeated || IsUnwritten(before)) return false;
    return unknown("another node may have done it, and the key does not say");
  }
  const Result<Outcomes> outcomes = Outcomes::Decode(before.outcomes);
  if (!outcomes.has_value()) return std::unexpected(outcomes.error());
  const Outcome* const done = outcomes->Find(request.id);
  if (done == nullptr) {
    const bool is_known =
        !outcomes->MayHaveForgotten(request.sent_at, now) && !outcomes->MayHaveDropped(request.id);
    if (!request.repeated || is_known) return false;
    return unknown("it may have been done before the latest changes of the key");
  }
  return replay(done->reply);
}

std::string NoteOutcome(const EditVerb::Request& request, const Voted& before,
                        std::string_view record, const std::string& reply, WallTime now) {
  return WithOutcome(
      before,
      {.request = request.id,
       .at = now,
       .reply = request.shows_key ? DigestText(record) : request.reply.value_or(reply),
       .state = request.is_command || request.repeated ? StateOfCommand(request.repeated)
                                                       : Outcome::State::kOfClient},
      request.done_below);
}

namespace {

// Whether the edit has to be refused, because it was not worked out on this record. The store may
// have learnt of a later change since the leader has read the key. Unwraps a vote, and sets
// `*outcomes` to those that come with it.
bool IsOutdated(EditVerb* edit, const Voted& before, std::string* outcomes) {
  const auto words = edit->words.unpacked();
  if (words.empty()) return false;
  const auto vote = VoteIn(words);
  if (!vote) return HasVotedChunks(before.record) && !HoldIn(words) && !SettleIn(words);
  if (vote->base != DigestOfVotedRecord(before.record)) return true;
  *outcomes = vote->outcomes;
  edit->words = std::string(vote->words);
  return false;
}

Result<bool> ReplayReceipt(const tables::Receipts& receipts, RequestId invocation,
                           const EditVerb& edit, const Voted& before, std::string* reply) {
  const auto effect =
      receipts.Replay(invocation, edit.words.unpacked().back(), ItemOfRecord(before.record));
  if (!effect) {
    return Fail(Code::kUnknownOutcome,
                "the write has run, but the values that it returned have been overwritten too "
                "often since; read the item");
  }
  types::ReplyWriter writer(reply);
  effect->is_done ? writer.Status(effect->reply) : writer.Error(effect->reply);
  return true;
}

// Whether the edit's request, or its invocation, was done before. Then `*reply` is its answer.
Result<bool> WasEditDone(const EditVerb& edit, const tables::ItemHeader& header,
                         const Voted& before, std::string* reply) {
  const Result<bool> done =
      edit.request ? WasDone(*edit.request, before, edit.terms.now, reply) : false;
  if (done.value_or(false) || header.invocation.IsNone()) return done;
  if (edit.words.unpacked().empty()) return CommandIsDamaged();
  const WallTime now = edit.terms.now;
  const Result<Outcomes> list =
      before.outcomes.empty() ? Outcomes() : Outcomes::Decode(before.outcomes);
  if (!list.has_value()) return std::unexpected(list.error());
  const tables::Receipts receipts(list->receipts());
  const std::optional<uint8_t> receipted = receipts.AttemptOf(header.invocation);
  if (!done.has_value()) {
    // A node has resent the command, whose outcome leaves the reply to the receipt.
    // A floor does not show that it has run, and the receipt may then be of an earlier request.
    const Outcome* const own = list->Find(edit.request->id);
    if (receipted != header.attempt || own == nullptr || own->state == Outcome::State::kFloor) {
      return done;
    }
    return ReplayReceipt(receipts, header.invocation, edit, before, reply);
  }
  if (const Outcome* const recorded = list->Find(header.invocation);
      receipted || recorded != nullptr) {
    const tables::AttemptKind kind =
        tables::KindOfAttempt(header.attempt, receipted ? *receipted : recorded->attempt);
    if (kind == tables::AttemptKind::kNewRequest) return false;
    if (kind == tables::AttemptKind::kOvertaken) {
      return Fail(Code::kUnknownOutcome, tables::kOvertakenAttempt);
    }
  }
  if (receipted) return ReplayReceipt(receipts, header.invocation, edit, before, reply);
  const auto known = list->ReplyTo(header.invocation, false, now);
  if (!known.has_value()) return std::unexpected(known.error());
  if (known->has_value()) *reply = **known;
  // It has waited at a stalled node, and its client has probably had the answer to a later attempt.
  if (!known->has_value() && list->IsTooLateForInvocation(header.sent_at, now)) {
    return Fail(Code::kUnknownOutcome, "the write was delayed, and may have been done meanwhile");
  }
  // A retry that the list does not know runs again, as it would on DynamoDB.
  return known->has_value();
}

// Whether the write has to wait for an archive of its item's receipts. Then `*reply` asks for that.
bool AwaitsArchive(const EditVerb& edit, const tables::ItemHeader& header, const Voted& before,
                   std::string* reply) {
  if (header.invocation.IsNone() || !edit.terms.writes_receipts || !before.holder.empty() ||
      before.outcomes.size() <= tables::Receipts::kInlineBytes) {
    return false;
  }
  const Result<Outcomes> list = Outcomes::Decode(before.outcomes);
  if (!list.has_value()) return false;
  const std::optional<std::string> demand =
      tables::Receipts(list->receipts())
          .DemandArchive(header, ItemOfRecord(before.record), edit.terms.now);
  if (demand) types::ReplyWriter(reply).Error(*demand);
  return demand.has_value();
}

// The key's outcomes after an edit that was not done before.
std::string OutcomesAfter(const EditVerb& edit, const tables::ItemHeader& header, Voted before,
                          std::string_view record, const std::string& reply) {
  const WallTime now = edit.terms.now;
  const bool has_changed = record != before.record;
  std::string outcomes(before.outcomes);
  // What was resent is recorded even if it changes nothing, or its first try could still do so. The
  // same goes for an SDK's retry, because a second copy of it would pass for a new request.
  const bool is_retry = !header.invocation.IsNone() && header.attempt != 1;
  std::optional<std::string_view> answer;  // set: the invocation is to be recorded
  if (!header.invocation.IsNone() && (has_changed || is_retry)) {
    const auto value = types::ReplyReader(reply).Next();
    if (value && !tables::AsksForEntries(value->text) &&
        (value->kind != types::ReplyKind::kError || !tables::AsksToWait(value->text))) {
      answer = value->text;
    }
  }
  const bool has_receipts =
      Outcomes::HasReceipts(outcomes) || (answer && edit.terms.writes_receipts);
  if (edit.request &&
      (has_changed || is_retry || (edit.request->is_command && edit.request->repeated))) {
    const std::string left_out;
    const bool is_in_receipt = has_receipts && answer && tables::CarriesAttributes(*answer);
    before.outcomes = outcomes =
        NoteOutcome(*edit.request, before, record, is_in_receipt ? left_out : reply, now);
  }
  if (header.invocation.IsNone() && !has_receipts) return outcomes;
  if (!answer && outcomes.empty()) return outcomes;
  const Outcomes none = FirstOutcomes(before, now);
  Outcomes noted = outcomes.empty() ? none : Outcomes::Decode(outcomes).value_or(none);
  // A retry of this request must not get the reply of an earlier one with the same id.
  if (!header.invocation.IsNone()) noted.ForgetInvocation(header.invocation);
  if (has_receipts) {
    UpdateReceipts(edit, header, before, record, answer, &noted);
  } else if (answer) {
    noted.AddInvocation(header.invocation, header.attempt, now, reply);
  }
  return noted.Encode();
}

// An edit of a key whose changes have one order.
Result<std::string> ApplyVotedEdit(EditVerb* edit, std::string_view stored,
                                   uint64_t remembered_since, Applied* applied) {
  const Result<Voted> ours = DecodeVoted(stored);
  if (!ours.has_value()) return std::unexpected(ours.error());
  const lattice::Round round = *edit->round;
  const std::vector<std::string> others = std::exchange(edit->others, {});
  if (edit->remembered_since != remembered_since) {
    return Fail(Code::kBusy, "this node has lost what it knew of the key; try again");
  }
  if (ours->promised != round || (others.empty() && ours->accepted.round != round)) {
    return Fail(Code::kBusy, "another node has taken over the key; try again");
  }
  Voted before = *ours;
  for (const std::string& other : others) {
    const Result<Voted> theirs = DecodeVoted(other);
    // A round begins with the record that its election found, on which a script may have run. A
    // later one that repair has brought since can never get a majority.
    if (theirs.has_value() && ours->accepted.round != round && theirs->accepted != ours->accepted) {
      before = *theirs;
    }
  }
  std::string voted_outcomes;
  if (IsOutdated(edit, before, &voted_outcomes)) {
    return Fail(Code::kBusy, "another node has changed the key; try again");
  }
  const bool has_outcomes = !voted_outcomes.empty() && voted_outcomes != before.outcomes;
  if (has_outcomes) before.outcomes = voted_outcomes;
  const tables::ItemHeader header = tables::HeaderIn(edit->words);
  const Result<bool> known = WasEditDone(*edit, header, before, &applied->reply);
  if (!known.has_value()) return std::unexpected(known.error());
  const bool was_done = *known;
  if (edit->seen.has_value() && !was_done) {
    const Result<bool> as_read = IsAsRead(*edit->seen, before.record, edit->terms.now);
    if (!as_read.has_value()) return std::unexpected(as_read.error());
    if (!*as_read) {
      // An owner that has not been heard may hold what the first try made, and bring it back.
      if (edit->request.has_value() && edit->request->repeated) {
        return Fail(Code::kUnknownOutcome,
                    "the key has changed, and it may have been done before that; read the key");
      }
      applied->unseen = true;
      return Fail(Code::kConflict,
                  "the key has changed since it was read: read it again, and write with the "
                  "context of that reply");
    }
  }
  types::EditTerms& terms = edit->terms;
  terms.new_round = before.accepted.round == round ? 0 : round.number;
  const bool stays = was_done || AwaitsArchive(*edit, header, before, &applied->reply);
  Result<VotedChange> change =
      stays ? AsItIs(before) : ChangeVoted(edit, before, remembered_since, &applied->reply);
  if (!change.has_value()) return std::unexpected(change.error());
  if (change->record == before.record && change->holder.empty() && !HasVotedChunks(before.record)) {
    Result<Record> there = DecodeRecord(change->record);
    if (there.has_value() && HasEnded(*there, terms.now)) {
      there->Delete(there->context());
      change->record = EncodeRecord(*there);
    }
  }
  const std::string noted =
      was_done ? std::string(before.outcomes)
               : OutcomesAfter(*edit, header, before, change->record, applied->reply);
  lattice::Ballot accepted = before.accepted;
  if (noted != before.outcomes || change->record != before.record ||
      change->holder != before.holder || accepted.round != round || has_outcomes) {
    accepted = {round, terms.first_counter + terms.dots - 1};
  }
  const std::string& outcomes = change->outcomes ? *change->outcomes : noted;
  return EncodeVoted({.accepted = accepted,
                      .promised = round,
                      .record = change->record,
                      .holder = change->holder,
                      .held = change->held,
                      .outcomes = outcomes});
}

Result<std::string> ApplyEdit(EditVerb* edit, std::string_view stored, uint64_t remembered_since,
                              Applied* applied) {
  if (edit->round.has_value()) return ApplyVotedEdit(edit, stored, remembered_since, applied);
  if (edit->words.unpacked().empty()) return CommandIsDamaged();
  return RunEdit(edit, edit->words.unpacked(), stored, remembered_since, &applied->reply,
                 &applied->patch);
}

Result<std::string> ApplyPromise(const PromiseVerb& promise, std::string_view stored,
                                 uint64_t remembered_since) {
  Result<Voted> ours = DecodeVoted(stored);
  if (!ours.has_value()) return std::unexpected(ours.error());
  const lattice::History history{std::max(promise.history.begin, remembered_since)};
  const bool led = promise.unless_led && Leads(*ours, {promise.round.proposer.actor, history});
  if (led || ours->promised >= promise.round) return std::string(stored);
  ours->promised = promise.round;
  return EncodeVoted(*ours);
}

// The record is the caller's to remove if it is the one that the verb names.
std::string ApplyRemove(const RemoveVerb& remove, std::string_view stored) {
  return RecordDigest(stored) == remove.digest ? std::string() : std::string(stored);
}

Result<std::string> JoinRecords(JoinVerb* join, std::string_view stored, const Dot& newest,
                                Applied* applied) {
  std::string patch;
  if (IsPatch(join->record)) {
    Result<std::string> whole = ApplyPatch(join->record, stored);
    if (!whole.has_value()) return whole;
    patch = std::exchange(join->record, *std::move(whole));
  }
  // One record has one encoding, so equal bytes need no decoding.
  if (join->record == stored) return std::move(join->record);
  if (IsVoted(join->record) || IsVoted(stored)) return JoinVoted(join->record, stored);
  const auto note_held = [&] {
    if (join->overwrites) applied->held = stored;
  };
  if (join->record.empty()) {
    note_held();
    return std::string(stored);
  }
  const Result<Succession> theirs = CompareRecords(join->record, stored);
  if (!theirs.has_value()) return Fail(Code::kInvalidArgument, theirs.error().text);
  if (theirs->context.LastOf(newest.actor).last > newest.counter) {
    return Fail(Code::kConflict,
                "the record names writes of this node that it has not made: another node runs on a "
                "copy of its data directory, or the sender of the record is faulty");
  }
  if (theirs->includes) {
    if (!patch.empty() && join->raise.counter == 0) applied->patch = std::move(patch);
    return std::move(join->record);
  }
  Result<Record> joined = DecodeRecord(stored);
  const Result<Record> other = DecodeRecord(join->record);
  if (!joined.has_value()) return std::unexpected(joined.error());
  if (!other.has_value()) return Fail(Code::kInvalidArgument, other.error().text);
  note_held();
  joined->Join(*other);
  return EncodeRecord(*joined);
}

// Whether a replica that holds `stored` accepts the vote, and their join is the vote itself.
bool ReplacesVote(std::string_view vote, std::string_view stored) {
  const Result<Voted> theirs = DecodeVoted(vote);
  const Result<Voted> ours = DecodeVoted(stored);
  return theirs && ours && IsVoted(stored) && IsSettled(*theirs) &&
         theirs->promised >= ours->promised &&
         (theirs->accepted > ours->accepted || vote == stored);
}

std::string RaiseOwnPut(const Dot& put, Timestamp timestamp, std::string encoded) {
  Result<Record> record = DecodeRecord(encoded);
  if (!record.has_value()) return encoded;
  std::vector<lattice::Sibling> siblings = record->siblings();
  for (size_t place = 0; place < siblings.size(); ++place) {
    const lattice::Sibling& sibling = record->siblings()[place];
    if (types::IsString(sibling) && sibling.dot.actor == put.actor && sibling.dot >= put &&
        !types::RankOf(*record, sibling).IsDerived()) {
      siblings[place].timestamp = std::max(sibling.timestamp, timestamp);
    }
  }
  return EncodeRecord(*Record::FromParts(record->context(), std::move(siblings), record->marks()));
}

}  // namespace

Result<std::string> ApplyChunkEdit(types::ChunkEdit* change, EditVerb* verb,
                                   std::string_view stored) {
  Result<lattice::Excerpt> key = BeginEdit(verb, stored, /*remembered_since=*/0);
  if (!key.has_value()) return std::unexpected(key.error());
  const bool only_joins = change->added.empty() && !change->spends_dot;
  types::EditChunk(change, verb->terms, &*key);
  return EncodeEdited(&*key, stored, only_joins, nullptr);
}

Result<std::string> ApplyJoin(JoinVerb* join, std::string_view stored, const Dot& newest) {
  Applied ignored;
  return JoinRecords(join, stored, newest, &ignored);
}

bool ReplacesAll(const StoreVerb& verb, const Record& stored) {
  const std::optional<CausalContext>* seen = nullptr;
  if (const auto* put = std::get_if<PutVerb>(&verb.action)) seen = &put->seen;
  if (const auto* remove = std::get_if<DeleteVerb>(&verb.action)) seen = &remove->seen;
  if (seen != nullptr) return !seen->has_value() || ReplacesAll(**seen, {}, stored);
  const auto* join = std::get_if<JoinVerb>(&verb.action);
  if (join == nullptr) return false;
  const Result<Record> theirs = DecodeOutline(join->record);
  return theirs.has_value() && ReplacesAll(theirs->context(), theirs->siblings(), stored);
}

Result<std::string> Apply(StoreVerb* verb, std::string_view stored, uint64_t remembered_since,
                          const Dot& newest, Applied* applied) {
  if (auto* put = std::get_if<PutVerb>(&verb->action)) {
    return ApplyPut(put, stored, remembered_since, applied);
  }
  if (auto* edit = std::get_if<EditVerb>(&verb->action)) {
    return ApplyEdit(edit, stored, remembered_since, applied);
  }
  if (const auto* promise = std::get_if<PromiseVerb>(&verb->action)) {
    return ApplyPromise(*promise, stored, remembered_since);
  }
  if (auto* remove = std::get_if<DeleteVerb>(&verb->action)) return ApplyDelete(*remove, stored);
  if (auto* remove = std::get_if<RemoveVerb>(&verb->action)) return ApplyRemove(*remove, stored);
  auto& join = std::get<JoinVerb>(verb->action);
  // The usual case for a large record, which need not be parsed again.
  if (join.of_draft && !join.of_draft->patch.empty() &&
      BaseOfPatch(join.of_draft->patch) == RecordDigest(stored)) {
    applied->patch = std::move(join.of_draft->patch);
    return std::move(join.record);
  }
  if (join.raise.counter != 0) {
    Result<std::string> joined = JoinRecords(&join, stored, newest, applied);
    if (!joined.has_value()) return joined;
    return RaiseOwnPut({newest.actor, join.raise.counter}, join.raise.timestamp,
                       *std::move(joined));
  }
  if (!IsVoted(join.record) || verb->background || verb->hint_owner) {
    return JoinRecords(&join, stored, newest, applied);
  }
  if (ReplacesVote(join.record, stored)) return std::move(join.record);
  // Somebody counts the votes.
  Result<std::string> joined = JoinVoted(join.record, stored);
  if (joined.has_value() && !HasVotedFor(*DecodeVoted(join.record), *DecodeVoted(*joined))) {
    return Fail(Code::kBusy, "another node has taken over the key; try again", Reason::kSuperseded);
  }
  return joined;
}

}  // namespace eddy::storage

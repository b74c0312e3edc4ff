#include "storage/features/voted/voted.h"

#include <algorithm>

#include "base/bytes.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/elements.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

using lattice::Round;

void AppendRound(std::string* out, const Round& round) {
  AppendVarint(out, round.number);
  AppendBigEndian64(out, round.proposer.actor.high);
  AppendBigEndian64(out, round.proposer.actor.low);
  AppendVarint(out, round.proposer.counter);
}

Round ReadRound(ByteReader* reader) {
  Round round;
  round.number = reader->Varint();
  round.proposer.actor.high = reader->BigEndian64();
  round.proposer.actor.low = reader->BigEndian64();
  round.proposer.counter = reader->Varint();
  return round;
}

uint8_t FormatOf(const Voted& voted) {
  if (!voted.outcomes.empty()) return kOutcomesFormat;
  return voted.holder.empty() ? kVotedFormat : kHeldFormat;
}

}  // namespace

Result<Voted> DecodeVoted(std::string_view encoded) {
  if (!IsVoted(encoded)) return Voted{.accepted = {}, .promised = {}, .record = encoded};
  ByteReader reader(encoded.substr(1));
  Voted voted;
  voted.accepted.round = ReadRound(&reader);
  voted.accepted.change = reader.Varint();
  voted.promised = ReadRound(&reader);
  const auto format = static_cast<uint8_t>(encoded.front());
  if (format != kVotedFormat) {
    voted.holder = reader.Bytes();
    voted.held = reader.Bytes();
  }
  if (format == kOutcomesFormat) voted.outcomes = reader.Bytes();
  voted.record = reader.rest();
  const bool sound = reader.ok() && voted.promised.number != 0 &&
                     voted.accepted.round <= voted.promised && !IsVoted(voted.record) &&
                     !IsVoted(voted.held) && FormatOf(voted) == format &&
                     (!voted.holder.empty() || voted.held.empty());
  if (!sound) return Fail(Code::kCorruption, "malformed vote");
  return voted;
}

std::string EncodeVoted(const Voted& voted) {
  if (voted.promised.number == 0) return std::string(voted.record);
  constexpr size_t kHeadBytesUsual = 96;
  std::string encoded;
  encoded.reserve(kHeadBytesUsual + voted.held.size() + voted.outcomes.size() +
                  voted.record.size());
  const uint8_t format = FormatOf(voted);
  AppendU8(&encoded, format);
  AppendRound(&encoded, voted.accepted.round);
  AppendVarint(&encoded, voted.accepted.change);
  AppendRound(&encoded, voted.promised);
  if (format != kVotedFormat) {
    AppendBytes(&encoded, voted.holder);
    AppendBytes(&encoded, voted.held);
  }
  if (format == kOutcomesFormat) AppendBytes(&encoded, voted.outcomes);
  encoded += voted.record;
  return encoded;
}

bool Leads(const Voted& ours, const lattice::Author& author) {
  const lattice::Dot& proposer = ours.promised.proposer;
  return ours.promised.number != 0 && ours.accepted.round == ours.promised &&
         proposer.actor == author.actor && proposer.counter >= author.history.begin;
}

namespace {

// Of one change there is one record, unless one of them has met the plain one of another bucket.
Result<std::string> JoinOfOneChange(const Voted& one, const Voted& other, bool plain) {
  Result<lattice::Record> joined = DecodeRecord(one.record);
  const Result<lattice::Record> theirs = DecodeRecord(other.record);
  if (!joined) return std::unexpected(joined.error());
  if (!theirs) return std::unexpected(theirs.error());
  joined->Join(*theirs);
  const std::string record = EncodeRecord(*joined);
  if (plain) return record;
  const Voted& later = other.accepted > one.accepted ? other : one;
  return EncodeVoted({later.accepted, std::max(one.promised, other.promised), record, later.holder,
                      later.held, later.outcomes});
}

// Whether the plain record has a value that the voted one has not seen.
bool HoldsUnseenValues(std::string_view plain, std::string_view voted) {
  const Result<lattice::Record> values = DecodeOutline(plain);
  const Result<lattice::Record> seen = DecodeOutline(voted);
  return values && seen &&
         std::ranges::any_of(values->siblings(), [&](const lattice::Sibling& sibling) {
           return !seen->context().Covers(sibling.dot);
         });
}

// Enough of a record to say what it shows.
Result<lattice::Record> DecodeShown(std::string_view record) {
  return HasFields(record) ? DecodeRecord(record) : DecodeOutline(record);
}

bool ShowsValue(const lattice::Record& record, WallTime now) {
  return types::Elements(record, now).type() != types::Type::kNone ||
         types::ChunkedKey::ShowsChunks(record, now);
}

}  // namespace

Result<std::string> JoinVoted(std::string_view a, std::string_view b) {
  const Result<Voted> one = DecodeVoted(a);
  if (!one) return Fail(Code::kInvalidArgument, one.error().text);
  const Result<Voted> other = DecodeVoted(b);
  if (!other) return std::unexpected(other.error());
  if (IsVoted(a) != IsVoted(b) && !a.empty() && !b.empty()) {
    return JoinOfOneChange(*one, *other,
                           IsVoted(a) ? HoldsUnseenValues(b, a) : HoldsUnseenValues(a, b));
  }
  if (one->accepted == other->accepted && one->record != other->record) {
    return JoinOfOneChange(*one, *other, false);
  }
  Voted joined = other->accepted > one->accepted ? *other : *one;
  joined.promised = std::max(one->promised, other->promised);
  return EncodeVoted(joined);
}

bool HasVotedFor(const Voted& theirs, const Voted& ours) {
  return IsSettled(ours) && theirs.accepted.round == ours.accepted.round &&
         theirs.accepted <= ours.accepted;
}

lattice::CausalContext WithReadMark(const lattice::CausalContext& seen, ReadMark mark) {
  lattice::CausalContext marked;
  const auto counter = static_cast<uint64_t>(mark);
  marked.Add({kReadMarkActor, counter - 1, counter});
  for (const lattice::Interval& interval : seen.intervals()) {
    if (interval.actor != kReadMarkActor) marked.Add(interval);
  }
  return marked;
}

Result<lattice::CausalContext> MarkedContextOf(std::string_view record, WallTime now) {
  const Result<lattice::Record> there = DecodeShown(record);
  if (!there) return std::unexpected(there.error());
  return WithReadMark(there->context(),
                      ShowsValue(*there, now) ? ReadMark::kValue : ReadMark::kAbsent);
}

Result<bool> IsAsRead(const lattice::CausalContext& seen, std::string_view record, WallTime now) {
  const Result<lattice::Record> there = DecodeShown(record);
  if (!there) return std::unexpected(there.error());
  const auto is_marked = [&](ReadMark mark) {
    return seen.Covers(lattice::Dot{kReadMarkActor, static_cast<uint64_t>(mark)});
  };
  if (is_marked(ReadMark::kAbsent)) {
    return seen.Covers(WithReadMark(there->context(), ReadMark::kAbsent));
  }
  const bool all_seen = std::ranges::all_of(
      there->siblings(), [&](const lattice::Sibling& sibling) { return seen.Covers(sibling.dot); });
  if (is_marked(ReadMark::kNoValue)) return all_seen || !ShowsValue(*there, now);
  return all_seen && (!is_marked(ReadMark::kValue) || ShowsValue(*there, now));
}

}  // namespace eddy::storage

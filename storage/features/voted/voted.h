// A record of a linearizable bucket: what one owner of the key has voted for. Its changes have one
// order (model/record/round.h), so nothing is merged: of two such records the one of the greater
// ballot takes the place of the other.
//
//   voted = format(1 byte, = 3) accepted promised(round) record
//   voted = format(1 byte, = 4) accepted promised(round) holder(bytes) held(bytes) record
//   voted = format(1 byte, = 8) accepted promised(round) holder(bytes) held(bytes) outcomes(bytes)
//           record
//   accepted = round change(varint)
//   round = number(varint) actor(id) counter(varint)
//
// `record` is one as storage/records/record_codec.h has it, which reads it out of here, or nothing.
// Where that is all there is, nobody has voted. `holder` is a transaction that holds the key
// (storage/features/voted/intent.h), and `held` what the record becomes if it is committed; with
// `outcomes` (storage/features/voted/outcomes.h) both may be empty. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/record/round.h"
#include "model/vector_clock/causal_context.h"

namespace eddy::storage {

struct Voted {
  lattice::Ballot accepted;  // the change that made this of the record
  // No change of a lesser round is taken. Not less than that of `accepted`.
  lattice::Round promised;
  std::string_view record;       // encoded; empty: absent
  std::string_view holder = {};  // empty: none
  std::string_view held = {};    // encoded likewise
  // Of requests that have changed the record, encoded; empty: none was ever noted.
  std::string_view outcomes = {};
};

inline constexpr uint8_t kVotedFormat = 3;
inline constexpr uint8_t kHeldFormat = 4;
// No single bit makes one of the other formats of it.
inline constexpr uint8_t kOutcomesFormat = 8;
inline bool IsVoted(std::string_view encoded) {
  if (encoded.empty()) return false;
  const auto format = static_cast<uint8_t>(encoded.front());
  return format == kVotedFormat || format == kHeldFormat || format == kOutcomesFormat;
}

// Borrows from `encoded`.
[[nodiscard]] Result<Voted> DecodeVoted(std::string_view encoded);
// Where nothing was promised, that is the record itself.
std::string EncodeVoted(const Voted& voted);

// Whether the proposer of the round that `ours` was changed in last, who is `author`, may go on:
// nobody else was promised one here since, and he has forgotten nothing that he did in it.
bool Leads(const Voted& ours, const lattice::Author& author);

// What two hold together: the record of the greater ballot, and the greater promise. An owner may
// learn so of a change in a lesser round than it has promised, but that is no vote for it.
//
// A plain record that meets a voted one is left of another bucket of that name, which was dropped.
// It merges with it: where it holds values that the voted one has not seen, the bucket is an
// eventual one now, and nobody votes.
[[nodiscard]] Result<std::string> JoinVoted(std::string_view a, std::string_view b);

// Whether nobody was promised a round since the record was changed last. Where a majority holds
// one such record, every later change builds on it.
inline bool IsSettled(const Voted& voted) { return voted.accepted.round == voted.promised; }

// Whether an owner that has come to hold `ours` has voted for `theirs`: for that very change, or
// for one that builds on it, as those of one round do.
bool HasVotedFor(const Voted& theirs, const Voted& ours);

// In a linearizable bucket the context of a read is the condition of the write that passes it. Its
// dots cannot say all of that: a key that was never written, or was reaped, has none, and a delete
// or an expiry adds none. So the context has one more dot, of this actor, whose counter says what
// the read has shown. An older version takes that dot for a write which it has not seen, and so
// still refuses to replace a value that the reader has not seen.
inline constexpr ActorId kReadMarkActor{.high = 0x7265616400000000, .low = 0};
enum class ReadMark : uint8_t {
  // No value, by a reader that does not know the key's past, such as a program's own replica.
  kNoValue = 1,
  kAbsent = 2,  // no value, and the context covers every write that the key remembers
  kValue = 3,
};

// `seen` with this mark and no other.
lattice::CausalContext WithReadMark(const lattice::CausalContext& seen, ReadMark mark);
// The context of a reader of the encoded record at that time, marked.
[[nodiscard]] Result<lattice::CausalContext> MarkedContextOf(std::string_view record, WallTime now);
// Whether the encoded record is, at that time, as it was for the reader with this context. Of a
// context without a mark: whether the record has no value that the reader has not seen.
[[nodiscard]] Result<bool> IsAsRead(const lattice::CausalContext& seen, std::string_view record,
                                    WallTime now);

}  // namespace eddy::storage

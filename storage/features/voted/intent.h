// What a transaction does to one of its keys
// (node/features/commands/transactions/transaction_op.h), in a linearizable bucket: first the key
// is held, with what it is to become beside what it is; then it becomes that, or is let go. Both
// are edits (storage/verb.h) whose words are made and read here. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace eddy::storage {

// Holds the key for `transaction`, if it is at `version` and nobody else holds it. It is to become
// what `words` make of it at `now`.
//
// Answers a status where it is held, the holder as a string where that is another one, and null
// where the key has another version. If one of `commands` has taken effect before, it holds
// nothing, and answers the integer 1 followed by the recorded reply as a string, or 0 if that is
// unknown.
struct HoldWords {
  // The store runs only the first. The others are for a key with chunks, and its leader runs them.
  enum class Mode : uint8_t {
    kRecord,
    kChunks,
    kTrial,  // holds nothing, and answers the list of the commands' replies instead of a status
  };
  // A command that may be resent (wire::CommandId). `reply` is recorded as its outcome if the
  // transaction commits.
  struct Command {
    RequestId id;
    uint64_t done_below = 0;
    bool repeated = false;
    std::string_view reply = {};
  };

  std::string_view transaction;
  std::string_view version;
  WallTime now;
  std::string_view words;  // packed
  Mode mode = Mode::kRecord;
  std::vector<Command> commands = {};           // those that the transaction serves, each once
  std::vector<std::string_view> unpacked = {};  // `words`, as HoldIn has found them
};
// Lets it go, unless another one holds it: as it is, or as it was to become. Answers a status.
struct SettleWords {
  std::string_view transaction;
  bool committed = false;
};

// An edit of a key with chunks (storage/features/voted/chunk_log.h) that its leader has worked out.
// kBusy unless the key is as the leader has read it.
struct VoteWords {
  std::string_view base;  // DigestOfVotedRecord
  // replace those of the key (storage/features/voted/outcomes.h), unless empty
  std::string_view outcomes;
  std::string_view words;  // packed
};

std::string PackVote(const VoteWords& vote);
std::string PackHold(const HoldWords& hold);
std::string PackSettle(const SettleWords& settle);

// Borrowed from `words`; nullopt for any other command.
std::optional<VoteWords> VoteIn(std::span<const std::string_view> words);
std::optional<HoldWords> HoldIn(std::span<const std::string_view> words);
std::optional<SettleWords> SettleIn(std::span<const std::string_view> words);

// How many fresh dots the edit takes at most: see model/types/command.h.
uint64_t DotsForEdit(std::span<const std::string_view> words);

// Of the encoded record alone, whatever its votes and holders.
std::string DigestOfVotedRecord(std::string_view record);
// Likewise, but it stays the same when the key's log is flushed
// (storage/features/voted/chunk_log.h).
std::string VersionAt(std::string_view record);

// Who holds the key of a record (storage/features/voted/voted.h); empty: nobody. Borrowed.
std::string_view HolderIn(std::string_view encoded);

// Whether the encoded record of a transaction says "committed", even if that has expired.
bool SaysCommitted(std::string_view encoded);
// The encoded keys that such a record names; none unless it says "committed".
std::vector<std::string> CommittedKeysIn(std::string_view encoded);

}  // namespace eddy::storage

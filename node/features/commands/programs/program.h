// A program on several keys that lie together: a transaction or a script of the Redis door. It runs
// at their first owner, with no edit of these keys between its reading and its writing. The node
// brings what the keys hold, and does what the program wants done; what that is, is its runner's
// business, who is given to the node as a pure function.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/types/overlay.h"
#include "node/features/log/listings.h"
#include "node/routing/internal_commands.h"
#include "storage/engine.h"
#include "wire/peer_message.h"

namespace eddy::node {

// A program's bytes are packed lists of words. A list of this word is appended if the bucket is
// over its size limit, or to spare a read the wait for room. A program that would add data must
// then change nothing.
inline constexpr std::string_view kNoGrowthMark = "EDDY.NOGROWTH";
// Several commands or scripts in one program end with a list of this word and a number of bytes, if
// their bucket is a cache. The runner begins no further one once they have added so much more than
// the program's own size, so the program can take its credit like a single write.
inline constexpr std::string_view kReserveMark = "EDDY.RESERVE";

// A trial run is one whose result is not expected to count, for example because it lacks data. Its
// scripts are stopped after this CPU time, so that only the run that counts takes their full time.
inline constexpr Duration kTrialRunTimeMax = std::chrono::milliseconds(500);
// How often a program may take that long.
inline constexpr uint32_t kSlowRunsMax = 6;
inline Error SlowScriptRanTooOften() {
  return {Code::kBusy,
          "the script is slow, and has found other keys or values each time that it ran; declare "
          "its keys, or let it do less"};
}
// Of a program that uses very many keys (node/features/commands/programs/long_scripts.h).
inline constexpr size_t kLongProgramKeysMax = 250'000;

// A reply of this size may have to wait for memory (node/features/commands/programs/reply_gate.h).
inline constexpr size_t kLargeReplyBytes = size_t{512} << 10;

struct ProgramInput {
  std::string_view program;
  types::Overlay* keys;
  WallTime now;
  bool may_wait = false;
  // It was told before that it waits, and is run anew since a key has changed.
  bool has_waited = false;
  // Asked regularly with the CPU time of the program's scripts. False stops them as timed out.
  std::function<bool(Duration used)> may_continue = nullptr;
  // With a replicated log: whether a program of the same node has returned this ProgramOutput::id,
  // so that this one can only take effect after it. False may also mean that it is not known.
  std::function<bool(uint64_t id)> has_run = nullptr;
  // With a replicated log: Listings::ChangesOf.
  std::function<std::optional<KeyChanges>(uint64_t listing)> changes_of = nullptr;
  // Whether clients are blocked on one of its declared keys.
  std::function<bool(std::string_view key)> has_waiters = nullptr;
};

struct ProgramOutput {
  std::string reply;
  std::vector<wire::Publication> published = {};
  // Set, where it may wait: it has found nothing. As this program it is run anew when one of its
  // keys has changed (node/features/commands/blocking/waiting_room.h); what it has done so far does
  // not count.
  std::optional<std::string> waits_as = {};
  // Then: who waits for the same and would take it away. Of those of one name only the first in
  // line is run when a key has changed; empty: it takes nothing away, and is always run.
  std::string rivals = {};
  // Not zero: it has only seen that there is something, and its client is about to take that. Its
  // rivals sleep on until the key changes, so long at most.
  Duration reserves_for = {};
  Duration took = {};      // how long it has kept the node busy
  uint64_t id = 0;         // not 0: it has run to its end, and later programs may ask for that
  bool timed_out = false;  // a script was stopped for its time, and all is taken back
  bool puts_back = false;  // it only returns what a pop has removed, so a full disk takes it too
  std::optional<Error> error = {};  // replaces the reply of a program that has changed nothing
  // For statistics, because a program may run several times. Called for the run that has counted.
  std::function<void()> on_done = nullptr;
};

// Where a key was lacking it is run anew, with that key, and what it has said does not count.
using ProgramRunner = std::function<ProgramOutput(const ProgramInput&)>;

// What this node's own replica holds under an encoded key (storage::Store::Peek). A program that
// touches a key which it has not declared goes on with this as a guess, and so finds all its keys
// in one run. The run counts only if a quorum confirms every guess.
using LocalReader = std::function<std::string(std::string_view key, storage::Tier tier)>;
// The same, but never a guess (storage::Store::PeekExactly).
using ReplicaReader =
    std::function<std::optional<std::string>(std::string_view key, storage::Tier tier)>;
// About how large the record under an encoded key is here (storage::RecordSizes); 0 if it is small.
using SizeEstimator = std::function<size_t(std::string_view key)>;
// Whether a large reply can leave for this node without piling up; none: for a client of this one.
using ReplyRoom = std::function<bool(NodeId forwarder)>;

}  // namespace eddy::node

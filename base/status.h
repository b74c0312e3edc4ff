// Errors as values. A function that can fail returns Result<T> or Status; nothing of ours throws.
// The code is for programs and is stable on the wire (never renumber); the text is for people and
// says what to do next.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace eddy {

enum class Code : uint8_t {
  kInvalidArgument = 1,  // the request itself is wrong; the same request can never succeed
  kUnavailable = 2,      // not done: too few replicas could be asked, or the node is not ready
  kUnknownOutcome =
      3,      // a write that may or may not be stored: its deadline passed, or a node fell silent
  kBusy = 4,  // not done: a queue is full; try again later
  kTimeout = 5,       // a read that found too few answers before its deadline
  kCorruption = 6,    // bytes that fail their checksum or their grammar
  kIo = 7,            // the operating system or the storage engine reported an error
  kTooLarge = 8,      // over a limit; the text names the limit
  kWrongCluster = 9,  // the other side belongs to another cluster, or to a newer format
  kConflict =
      10,  // the state found contradicts the request (a lease taken by a twin, a directory in use)
  kUnsupported = 11,  // well formed, but this version does not do it
  kDenied = 12,       // not done: the user may not do that, or has to log in first
};

// The stable lower-case name, such as "unavailable": what --json and logs show.
std::string_view CodeName(Code code);

// Whether a byte from the wire names a code.
bool IsCode(uint8_t value);

// Tells apart errors of one code that a program handles differently, so that none has to read a
// text. Stable on the wire, like Code.
enum class Reason : uint8_t {
  kNone = 0,
  kCrossSlot = 1,     // the keys must share a hash slot
  kWrongType = 2,     // the key holds another type
  kMustLogIn = 3,     // a login would help
  kNoPermission = 4,  // the user is known, and may not do that
  kOverLimit = 5,     // the bucket has reached its bytes_max, and may evict nothing
  kTableChanged = 6,  // two nodes know different definitions of the table
  kSuperseded = 7,    // the replica has promised a later Paxos round
  kDiskFull = 8,      // no other leader would find room either
  kContended = 9,     // other clients are changing the same keys
  kNoSuchTable = 10,  // the cluster has no table of that name
  kNoPrimary = 11,    // it depends on a key whose primary replicas this node cannot reach
  kCounting = 12,     // the replicas have not counted their keys since their start
  kReplyLost = 13,    // the command has run, but its long reply is no longer stored
};

struct Error {
  Code code;
  std::string text;
  Reason reason = Reason::kNone;

  friend bool operator==(const Error&, const Error&) = default;
};

template <class T>
using Result = std::expected<T, Error>;
using Status = Result<void>;

[[nodiscard]] inline std::unexpected<Error> Fail(Code code, std::string text,
                                                 Reason reason = Reason::kNone) {
  return std::unexpected(Error{code, std::move(text), reason});
}

}  // namespace eddy

// What requests that have changed a key of a linearizable bucket were answered. It is kept with the
// record (storage/features/voted/voted.h) and voted for like that, so whichever owner a request
// comes to again answers it and does not do it twice. Pure.
//
//   outcomes = forgotten(varint) outcome*
//   outcomes = 1(varint) forgotten(varint) evicted(varint) (state(1 byte) outcome)*
//   outcomes = 2(varint) receipts(bytes), and the second form without its 1
//   outcome = client(be64) sequence(be64) at(varint) reply(bytes)
//
// An outcome goes when its client says that it has its answer (the idea is RIFL's), or after
// kKeptFor. Of more than kMax the oldest is forgotten, and `forgotten` is when that one was done.
// Times are milliseconds since 1970.
//
// A client that has its answer may still have other tries of the request on their way. So what it
// has confirmed is replaced by one entry, its floor, which refuses them all.
//
// The second form begins with the first floor, or the first command that a node may resend
// (wire::CommandId). Such a command is always recorded, so only `evicted` limits what the list says
// about it. The third form is that of an item with receipts (model/tables/receipts.h).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"

namespace eddy::storage {

void AppendOutcomeTime(std::string* out, WallTime time);
WallTime ReadOutcomeTime(ByteReader* reader);

struct Outcome {
  // Numbers are stored; never renumber.
  enum class State : uint8_t {
    kOfClient = 0,  // the request had its id from its client
    kCommand = 1,
    kResent = 2,        // version 0.2 makes a floor only of these
    kFloor = 3,         // the client has the answers of this request and of all earlier ones
    kInvocation = 4,    // of an SDK, which never says that it has its answer
    kWithoutFloor = 5,  // the client's floor was evicted, so earlier requests may have been done
  };

  RequestId request;
  WallTime at;        // when it was done, by the clock of whoever did it
  std::string reply;  // empty: was too long to be kept
  State state = State::kOfClient;
  bool tentative = false;  // the transaction that holds the key has not ended
  uint8_t attempt = 1;     // of an invocation: the one that has run (model/tables/attempt.h)
};

class Outcomes {
 public:
  static constexpr size_t kMax = 128;
  // By clocks that may be apart by half of it.
  static constexpr std::chrono::minutes kKeptFor{10};
  static constexpr size_t kReplyBytesMax = 256;
  // Of commands, whose replies are often jobs: one, and all together.
  static constexpr size_t kCommandReplyBytesMax = 16 * 1024;
  static constexpr size_t kRepliesBytesMax = 256 * 1024;

  // `forgotten`: what was done by then is in no list; the default: nothing was.
  explicit Outcomes(WallTime forgotten = {}) : forgotten_(forgotten) {}
  [[nodiscard]] static Result<Outcomes> Decode(std::string_view encoded);
  std::string Encode() const;
  // Whether the encoded list has the second form or the third.
  static bool HasCommands(std::string_view encoded) {
    return encoded.starts_with(kSecondForm) || HasReceipts(encoded);
  }
  static bool HasReceipts(std::string_view encoded) { return encoded.starts_with(kThirdForm); }
  // tables::Receipts::TrimTimeIn, of an encoded list.
  static std::optional<WallTime> TrimTimeIn(std::string_view encoded);

  const std::string& receipts() const { return receipts_; }
  void SetReceipts(std::string encoded);

  // The request's outcome, or the floor that covers it. Null: not done, or forgotten.
  const Outcome* Find(RequestId request) const;
  // Whether the request may have been done and confirmed, although no floor covers it.
  bool MayHaveDropped(RequestId request) const;
  // Whether a request that was sent first at that time may have been done and forgotten by now.
  bool MayHaveForgotten(WallTime sent_at, WallTime now) const;
  // Likewise, for a command that is being resent.
  bool MayHaveEvicted(WallTime now) const;
  // nullopt: the command has not taken effect. kUnknownOutcome where the list cannot tell, or lacks
  // the reply. `repeated`: it was resent.
  [[nodiscard]] Result<std::optional<std::string>> ReplyTo(RequestId command, bool repeated,
                                                           WallTime now) const;
  // `done_below`: the same client has the answers of all requests with a lesser sequence.
  void Add(Outcome outcome, uint64_t done_below);
  void DropExpired(WallTime now);
  // Until all nodes read receipts. It keeps only the latest invocations, and few long replies.
  void AddInvocation(RequestId id, uint8_t attempt, WallTime now, std::string reply);
  void ForgetInvocation(RequestId id);
  // Whether an attempt comes so late that a later one may have been done and dropped meanwhile.
  bool IsTooLateForInvocation(WallTime sent_at, WallTime now) const;
  // Whether an attempt of some invocation in the list may still arrive.
  bool AwaitsInvocation(WallTime now) const;
  // Keeps or drops the tentative outcomes.
  void Settle(bool committed);

 private:
  static constexpr char kSecondForm = 1;
  static constexpr char kThirdForm = 2;

  void RaiseFloor(uint64_t client, uint64_t done_below);
  void EvictOne();

  WallTime forgotten_;
  std::optional<WallTime> evicted_;  // set: it has the second form
  std::vector<Outcome> kept_;        // oldest first
  std::string receipts_;
};

// Outcomes::ReplyTo, of an encoded list.
[[nodiscard]] Result<std::optional<std::string>> ReplyToCommand(std::string_view outcomes,
                                                                RequestId command, bool repeated,
                                                                WallTime now);

}  // namespace eddy::storage

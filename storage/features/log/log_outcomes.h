// The replies to recent requests that have changed a database with a replicated log. They are part
// of the log's row (storage/features/log/log_row.h), so the next leader answers a resent request
// instead of running it again. Unlike the outcomes of one key (storage/features/voted/outcomes.h),
// these must have room for all requests in flight, and shrink when their senders fall silent. Pure.
//
//   outcomes = forgotten-client(varint) forgotten-node(varint) sender*
//   sender   = client(be64) is-node(1 byte) heard-at(varint) below(varint) count(varint) outcome*
//   outcome  = sequence-above-the-last(varint) reply(bytes)
//
// A request whose sequence is less than `below` never runs again: its sender has the reply, or the
// reply was dropped. The first two times say when the last dropped senders were heard. Times are
// milliseconds since 1970.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "storage/features/log/entry_range.h"
#include "storage/verb.h"

namespace eddy::storage {

class LogOutcomes {
 public:
  using Request = EditVerb::Request;

  // Stands for a reply that has a record of its own (node/features/log/messages/reply_records.h).
  static constexpr std::string_view kInRecord = "\xffrecord";
  static constexpr size_t kMax = 16 * 1024;
  // A node's commands wait while it has this many unconfirmed ones in a series
  // (node/features/leaders/command_ids.h). In return, it loses none of them to kMax.
  static constexpr size_t kOfNodeMax = 8 * 1024;
  static constexpr size_t kRepliesBytesMax = size_t{4} << 20;
  // Only this many stay for a sender that has fallen silent.
  static constexpr size_t kOfSilentSenderMax = 16;
  static constexpr std::chrono::seconds kSilentAfter{10};
  // Of nodes, and as many of clients.
  static constexpr size_t kSendersMax = 128;

  // Empty bytes hold no outcomes.
  [[nodiscard]] static Result<LogOutcomes> Decode(std::string_view encoded);
  // All senders, with their outcomes of these entries.
  std::string Encode(EntryRange entries) const;
  // About what those outcomes add to the encoding.
  size_t BytesOf(EntryRange entries) const;
  // Takes the outcomes of an earlier encoding of the same log, unless they were dropped since.
  void AddEarlier(LogOutcomes earlier);
  // Some outcomes are missing, so a resent request that has none may still have taken effect.
  void NoteLoss();

  // Nullopt: the request has not taken effect. kUnknownOutcome: it may have, or its reply was too
  // long to be kept.
  [[nodiscard]] Result<std::optional<std::string>> ReplyTo(const Request& request,
                                                           WallTime now) const;
  // The request takes effect with this entry of the log.
  void Add(const Request& request, std::string_view reply, uint64_t entry, WallTime now);
  // The sender has the replies to all its requests before this one.
  void Confirm(RequestId below);
  // Drops what has become too old.
  void Expire(WallTime now);
  // False: the reply needs a record, because replies like it would push others out.
  bool HasRoomFor(std::string_view reply) const;
  // The requests with kInRecord that were dropped since the last call.
  std::vector<RequestId> TakeDroppedRecords() { return std::exchange(dropped_records_, {}); }

 private:
  struct Kept {
    uint64_t sequence = 0;
    std::string reply;  // empty: it was too long
    uint64_t entry = 0;
  };
  struct Sender {
    uint64_t client = 0;
    bool is_node = false;  // its ids are wire::CommandIds
    WallTime heard_at;
    uint64_t below = 0;
    std::deque<Kept> kept = {};  // by sequence

    // The first with this sequence or a later one.
    std::deque<Kept>::const_iterator From(uint64_t sequence) const;
  };
  using Senders = std::map<uint64_t, Sender>;  // by RequestId::client

  // Does nothing if the sender has that sequence already.
  void Keep(Sender* sender, Kept kept);
  void DropOldest(Sender* sender);
  void DropBelow(Sender* sender, uint64_t sequence);
  Senders::iterator Erase(Senders::iterator sender);
  void MakeRoomForSender(bool is_node);

  Senders senders_;
  WallTime forgotten_client_;
  WallTime forgotten_node_;
  std::vector<RequestId> dropped_records_;
  size_t count_ = 0;
  size_t bytes_ = 0;
};

}  // namespace eddy::storage

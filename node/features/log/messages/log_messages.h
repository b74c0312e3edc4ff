// The messages that the entries of a replicated log publish: those of clients, keyspace events and
// invalidations. They stay in the log's row (storage/features/log/log_row.h) or its pages until the
// reachable members have confirmed them, so the next leader repeats the rest. Members skip the
// numbers that they know, and disconnect their subscribers if they have missed one. Part of the
// node, on its thread.
//
//   messages = last-number(varint) previous(varint) message* [tracked]    empty without any so far
//   tracked  = 0x00                                        entries publish invalidations; format 19
//   message  = number(varint) sharded(1 byte) channel(bytes) payload(bytes)           ascending
//
// What a message costs:
//   - PUBLISH is a part of a batch. Its vote needs no sync unless a key changes. So a power loss
//     together with a change of leader can lose or repeat the last messages.
//   - A PUBLISH by itself skips the vote if no subscriber could tell. With subscribers elsewhere it
//     takes the round trips of a read, because a message that is acknowledged sooner could be
//     overtaken by a later one. The leader cannot reply before the vote either: it may have been
//     deposed, and then no subscriber would notice the loss. Only a lease could save those round
//     trips, and data relies on no clock.
//   - A member confirms messages at most every 5 ms, unless they exceed 1 KiB, because every vote
//     carries the unconfirmed ones.
//   - Without a log, each node numbers what it sends to each other node, with the same class
//     (node/features/log/messages/direct_messages.h). That needs no majority.
//   - The leader publishes changed keys only while some node asks for them
//     (server/api/redis/pubsub/leader_watch.h), so other databases pay nothing. The row records
//     this for the next leader. A message marks the end, so no clock has to be right.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "node/operation.h"
#include "storage/features/log/entry_range.h"
#include "wire/peer_message.h"

namespace eddy::node {

// A read that makes the leader publish invalidations, for client-side caches.
inline constexpr std::string_view kTrackCommand = "EDDY.TRACK";
// With a database's name appended, the sharded channel of the keys that change there.
inline constexpr std::string_view kInvalidationPrefix = "__eddy__:=";
// The sharded channel of the databases whose invalidations begin or end.
inline constexpr std::string_view kTrackingChannel = "__eddy__:tracking";

class LogMessages {
 public:
  struct Decoded {
    uint64_t last_number = 0;
    uint64_t previous = 0;                    // the number of the last message before these
    std::vector<wire::Publication> messages;  // `op` is the number
    bool is_tracked = false;
  };
  [[nodiscard]] static Result<Decoded> Decode(std::string_view encoded);

  // For node/features/log/messages/direct_messages.h, the database is empty, and the notices carry
  // `life`.
  explicit LogMessages(std::string_view database, uint64_t life = 0)
      : database_(database), life_(life) {}

  // --- At the leader. `members`: all but this node.

  // Begins a term with the messages of the last row, which wait for the first vote.
  void BeginTerm(Decoded found);
  void Add(wire::Publication message, uint64_t entry, WallTime now);
  // Adds a message that needs no vote, for the only member. Advance sends it.
  void Post(OpContext& context, PeerIndex member, wire::Publication message);
  bool is_tracked() const { return is_tracked_; }
  // The entry has to be synced.
  void SetTracked(bool is_tracked, uint64_t entry, WallTime now);
  // Takes an encoded key, or one of its chunks. Returns about how many bytes that has added.
  size_t AddInvalidation(std::string_view key, uint64_t entry, WallTime now);
  // All three are about the unconfirmed messages of these entries.
  std::string Encode(storage::EntryRange entries) const;
  size_t BytesOf(storage::EntryRange entries) const;
  size_t CountOf(storage::EntryRange entries) const;
  // The entries up to this one are decided.
  void Publish(OpContext& context, uint64_t last_entry, std::span<const PeerIndex> members);
  // Sends what members lack, and drops what they have confirmed.
  void Advance(OpContext& context, std::span<const PeerIndex> members);
  bool empty() const { return undecided_.empty() && published_.empty(); }

  // --- At any member. Takes Kind::kLogged and Kind::kLoggedAck.
  void Receive(OpContext& context, PeerIndex from, const wire::Publication& notice);
  // Sends the confirmation that Receive has held back, if there is one. Call it at each tick.
  void Confirm(OpContext& context);

 private:
  // Beyond these, a slow member still gets the messages, unless the leader dies first.
  static constexpr Duration kUnconfirmedFor = std::chrono::seconds(5);
  static constexpr size_t kUnconfirmedBytesMax = size_t{1} << 20;  // besides the oldest message

  struct Kept {
    wire::Publication message;
    uint64_t entry = 0;
    size_t offset = 0;  // about the encoded bytes of all earlier messages
    MonotonicTime published_at = {};

    size_t bytes() const { return message.channel.size() + message.message.size(); }
  };
  struct Member {
    uint64_t confirmed = 0;
    uint64_t sent = 0;
    std::optional<MonotonicTime> connected_at;  // of the connection on which that was sent
    MonotonicTime sent_at;
  };

  struct Confirmation {
    PeerIndex to;
    uint64_t number = 0;
    size_t bytes = 0;  // of the notices that it answers
  };

  using Messages = std::ranges::subrange<std::deque<Kept>::const_iterator>;

  // The published ones, and then the undecided ones.
  std::array<Messages, 2> MessagesOf(storage::EntryRange entries) const;
  void Keep(wire::Publication message, uint64_t entry);
  const Kept& DecideFirst(MonotonicTime now);
  void Deliver(OpContext& context, wire::Publication message);
  // The messages up to this number will not come any more.
  void SkipTo(OpContext& context, uint64_t number);
  void SendUnsent(OpContext& context, PeerIndex peer);

  const std::string database_;
  const uint64_t life_;
  uint64_t delivered_ = 0;  // the last number that this node's subscribers have got
  std::optional<Confirmation> confirmation_;
  MonotonicTime confirms_at_ = MonotonicTime::min();

  // Of the term.
  bool is_tracked_ = false;
  uint64_t last_number_ = 0;
  uint64_t dropped_ = 0;  // the last number that has left the row
  std::deque<Kept> undecided_;
  std::deque<Kept> published_;
  size_t published_bytes_ = 0;
  size_t next_offset_ = 0;
  std::map<PeerIndex, Member> members_;
};

}  // namespace eddy::node

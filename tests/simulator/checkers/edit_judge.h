// Clients that count, collect and pay while everything breaks: increments of one number, members
// that are added to one set, and transfers between two accounts, through any node. In the end
// nothing may be lost that was acknowledged, and nothing counted that was not asked for. While all
// is well the increments have one order, as in Redis, and one that is sent twice counts once.
// With strict quorums, each counts all that were acknowledged before it, despite faults and moves.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "model/record/record.h"
#include "model/types/contents.h"
#include "tests/simulator/checkers/pending_judge.h"
#include "tests/simulator/clock.h"
#include "tests/simulator/plan.h"
#include "wire/client_message.h"
#include "wire/peer_message.h"

namespace eddy::sim {

class EditJudge {
 public:
  explicit EditJudge(const Plan& plan);

  // Whether there is a bucket that promises enough to be judged by this.
  bool watches() const { return !bucket_.empty(); }
  // Whether nothing will go wrong in this run, so that order is demanded too.
  bool calm() const { return calm_; }
  // Whether increments take no fallback nodes.
  bool strict() const { return strict_; }
  // That bucket; empty: there is none.
  const std::string& bucket() const { return bucket_; }
  static bool IsMine(uint64_t ticket) { return ticket >= kTickets; }
  bool Names(std::string_view key) const { return std::ranges::find(keys_, key) != keys_.end(); }

  struct Ask {
    uint64_t ticket = 0;
    wire::ClientRequest request;
  };
  // One edit; now and then it comes as two requests, which are one to the cluster.
  std::vector<Ask> Draw(VirtualTime now);
  // In the end, once, and again after a late chunk: how many members a client is told of. nullopt:
  // that was asked before.
  std::optional<Ask> DrawCount();
  // After that, once: a member of a large set that a node has kept which nobody could ask, as its
  // hint brings it. `root`: the set's own record.
  std::optional<wire::WriteRequest> DrawLateChunk(std::string_view root);
  // The same while replicas differ: any answer is right, and it must not stick.
  Ask DrawEarlyCount();
  // Nobody has taken it.
  void Refused(uint64_t ticket) { edits_.erase(ticket); }
  // The member whose addition to a set is acknowledged by this; empty: none.
  std::string_view Answered(uint64_t ticket, const wire::ClientReply& reply, VirtualTime now);
  void NoteLostDisk() { first_after_loss_ = next_; }
  bool WasAskedBeforeLoss(uint64_t ticket) const { return (ticket & ~kAgain) < first_after_loss_; }
  // The record keys under which it may lie.
  std::vector<std::string> PlacesOf(std::string_view member) const;

  // Record keys: of the number, the set, and the accounts that pay and are paid.
  static constexpr size_t kKeys = 4;
  const std::array<std::string, kKeys>& keys() const { return keys_; }
  // A key that lies in several records, as a reader puts it together.
  static lattice::Record Whole(lattice::Record key,
                               const std::map<std::string, lattice::Record>& chunks);
  // What is wrong with what all replicas hold together of each; empty: nothing. `kept`: no disk was
  // lost.
  std::string Check(const std::array<std::string, kKeys>& records, bool kept) const;

 private:
  static constexpr uint64_t kTickets = uint64_t{1} << 62;
  static constexpr uint64_t kAgain = uint64_t{1} << 61;

  struct Edit {
    int64_t by = 0;      // of an increment
    int64_t paid = 0;    // of a transfer
    std::string member;  // of an addition, or of a removal
    bool removes = false;
    VirtualTime asked_at;
    bool done = false;  // or nobody knows
    VirtualTime done_at = {};
    int64_t shown = 0;  // the number after it
  };

  std::string NewMember(uint64_t number) const;
  const std::string* DrawMember();
  // Of a number that was to grow by the sum of a part of all edits.
  std::string CheckSum(std::string_view record, int64_t Edit::* part, int64_t sign,
                       bool kept) const;
  std::string CheckSet(std::string_view record, bool kept) const;
  std::string CheckOrder() const;
  std::string CheckStrict() const;

  std::string bucket_;
  std::array<std::string, kKeys> keys_;
  bool calm_ = false;
  bool remembers_ = false;  // nodes keep as many request ids as they do by default
  bool strict_ = false;
  bool crowded_ = false;  // members share chunks, as those of a large set do
  types::Type type_;  // of the set: a plain one, a sorted one, or a stream, from which nothing goes
  uint64_t count_ticket_ = 0;
  std::optional<int64_t> counted_;
  std::optional<int64_t> counted_before_late_;
  PendingJudge pending_;  // of that stream
  Random random_;
  uint64_t next_ = kTickets;
  uint64_t first_after_loss_ = kTickets;
  std::map<uint64_t, Edit> edits_;  // by ticket
};

}  // namespace eddy::sim

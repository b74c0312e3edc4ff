// Recognises a disk that is older than a removal of tombstones, such as a snapshot. Its values may
// be deleted ones, and nothing is left that would say so
// (docs/internals/decisions/tombstone-removal.md).
//
// Each round has a number, which is its time unless a clock has gone back. A member stores it
// before it passes the round's fence, and stores that all have passed before anything is removed.
// So every member knows a round that all others have confirmed, and a crash never takes a
// confirmation back. Members exchange these marks as the first thing on each connection.
//
// A node is behind while a member claims a round that the node has not confirmed. It then serves
// nothing. The claim may come from a disk with another history, and the node may be the healthy
// one. So it deletes nothing, and neither stores the claim nor passes it on.
//
// Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "model/record/removal_marks.h"
#include "node/background/errand.h"
#include "node/cluster/view.h"
#include "storage/identity.h"

namespace eddy::node {

class RemovalRounds {
 public:
  // `view` outlives this. `identity`: as the store was opened.
  RemovalRounds(const Activity::Setting& setting, const cluster::View& view,
                const storage::Identity& identity);

  const RemovalMarks& marks() const { return marks_; }
  bool is_behind() const { return !reason_.empty(); }
  // Why this node is behind, for people.
  const std::string& reason() const { return reason_; }
  // This node is behind, or some other member is.
  bool is_alarmed() const { return is_alarmed_; }
  bool IsBehind(PeerIndex peer) const { return Has(peer) && peers_[peer.value].is_behind; }
  // Whether the member claims a round that this node has missed.
  bool IsAhead(PeerIndex peer) const { return Has(peer) && peers_[peer.value].is_ahead; }

  // Whether this node has asked for the member's last round, and has no answer yet. To confirm a
  // later round before that would hide that this disk is behind.
  bool AwaitsAnswerOf(PeerIndex member) const {
    return member != kSelf && HasNews() && (!Has(member) || !peers_[member.value].has_answered);
  }
  // Both are true once the mark is durable, so ask again until then. Round 0 needs no mark.
  [[nodiscard]] bool Confirm(uint64_t round);
  [[nodiscard]] bool Complete(uint64_t round, uint64_t layout);

  // Call it whenever the view may have changed, and first with the one that the disk has.
  void FollowView();
  // The first message on a new connection with a member, if there is anything to tell.
  std::optional<wire::RemovalNotice> Greeting() const;
  // Expects that the greeting has been sent.
  void PeerUp(OpContext& context, PeerIndex member);
  void PeerDown(OpContext& context, PeerIndex peer);
  void Receive(OpContext& context, PeerIndex from, const wire::RemovalNotice& notice);
  // Repeats the notices that are unanswered.
  void Tick(OpContext& context);
  // Writes the marks if they have changed.
  void Store(OpContext& context);

 private:
  struct Peer {
    RemovalMarks marks = {};    // of its last notice
    bool is_present = false;    // it has sent them on this connection
    bool has_answered = false;  // likewise, or it need not
    bool missed_own = false;    // a round that this node knew when they came
    bool is_behind = false;
    bool is_ahead = false;
    MonotonicTime ask_at;
  };

  bool Has(PeerIndex peer) const { return peer.value < peers_.size(); }
  Peer& PeerAt(PeerIndex peer);
  // A new directory that knows of no removal has nothing to tell.
  bool HasNews() const;
  void Tell(OpContext& context, PeerIndex to, bool wants_reply);
  // Whether this node has only just joined, and so takes the last round from the members.
  bool IsNewMember(MonotonicTime now);
  // Decides who is behind, from the members' last notices.
  void Judge(OpContext& context);

  const Activity::Setting setting_;
  const cluster::View& view_;
  const bool has_restarted_;
  RemovalMarks marks_;
  RemovalMarks stored_;                     // durable
  std::optional<bool> has_joined_;          // in this run; unknown before the first view
  std::optional<MonotonicTime> joined_at_;  // if so
  std::string reason_;                      // empty: this node is not behind
  bool is_alarmed_ = false;
  bool is_storing_ = false;
  std::vector<Peer> peers_;  // by index
};

}  // namespace eddy::node

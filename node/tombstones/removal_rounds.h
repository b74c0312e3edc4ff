// Recognises a disk that is older than a removal of tombstones, such as a snapshot. Its values may
// be deleted ones, and nothing is left that would say so
// (docs/internals/decisions/tombstone-removal.md).
//
// Each round has a number, which is its time unless a clock has gone back. A member stores it
// before it passes the round's fence, and stores that all have passed before anything is removed.
// So every member knows a round that all others have confirmed, and a crash never takes a
// confirmation back. Members exchange these marks as the first thing on each connection. A node
// that is behind serves nothing until it has discarded its copy (node/tombstones/outdated_copy.h),
// and the others take no record from it meanwhile.
//
// Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <optional>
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
                const storage::Identity& identity)
      : setting_(setting),
        view_(view),
        has_restarted_(identity.lease.begin > 0),
        marks_(identity.removals),
        stored_(identity.removals),
        is_alarmed_(is_behind()) {}

  const RemovalMarks& marks() const { return marks_; }
  bool is_behind() const { return marks_.IsBehind(marks_); }
  // This node is behind, or some other member is.
  bool is_alarmed() const { return is_alarmed_; }
  bool IsBehind(PeerIndex peer) const {
    return peer.value < peers_.size() && peers_[peer.value].is_behind;
  }
  // The member's RemovalMarks::copied; nullopt: it has not told since this node fell behind.
  std::optional<uint64_t> CopiedOf(PeerIndex peer) const {
    return peer.value < peers_.size() ? peers_[peer.value].copied : std::nullopt;
  }

  // Whether this node has asked for the member's last round, and has no answer yet. To confirm a
  // later round before that would hide that this disk is behind.
  bool AwaitsAnswerOf(PeerIndex member) const {
    return member != kSelf && HasNews() &&
           (member.value >= peers_.size() || !peers_[member.value].has_answered);
  }
  // Both are true once the mark is durable, so ask again until then. Round 0 needs no mark.
  [[nodiscard]] bool Confirm(uint64_t round);
  [[nodiscard]] bool Complete(uint64_t round, uint64_t layout);
  // What was older than this round is gone. The node stays behind until that is durable.
  void NoteDiscarded(uint64_t round) { discarded_ = round; }
  // This node has all that the other replicas have.
  void NoteRefilled();

  // Call it whenever the view may have changed, and first with the one that the disk has.
  void FollowView();
  void PeerUp(OpContext& context, PeerIndex member);
  void Receive(OpContext& context, PeerIndex from, const wire::RemovalNotice& notice);
  // Repeats the notices that are unanswered.
  void Tick(OpContext& context);
  // Writes the marks if they have changed.
  void Store(OpContext& context);

 private:
  struct Peer {
    std::optional<uint64_t> copied;
    bool is_behind = false;
    bool has_answered = false;  // on this connection
    MonotonicTime ask_at;
  };

  Peer& PeerAt(PeerIndex peer);
  // A new directory that knows of no removal has nothing to tell.
  bool HasNews() const;
  void Tell(OpContext& context, PeerIndex to, bool wants_reply);
  void UpdateAlarm();

  const Activity::Setting setting_;
  const cluster::View& view_;
  const bool has_restarted_;
  RemovalMarks marks_;
  RemovalMarks stored_;  // durable
  bool is_alarmed_;
  uint64_t discarded_ = 0;  // a round
  bool is_storing_ = false;
  std::vector<Peer> peers_;  // by index
};

}  // namespace eddy::node

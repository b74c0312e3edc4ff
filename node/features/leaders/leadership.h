// Decides which replica leads a key, and hands leadership over without an overlap
// (docs/internals/decisions/key-leader.md). The leader is the first replica in the preference list
// among those with the best fitness, and then the least penalty. Each node announces its own, so
// all nodes that see each other choose the same leader. A penalty is handed over like a fitness.
//
//   fitness falls:         stop taking commands, finish the running ones, then announce
//   fitness rises,
//   or a switch of layout: announce, and take commands when the other replicas have acknowledged
//   a notice arrives:      route by it at once, finish the running commands, then acknowledge
//
// For a linearizable key the notices also carry reports, from which a node works out the choice of
// every replica (node/features/leaders/leader_choice.h). It runs commands only while a majority
// chooses it.
//
// Every wait ends after kHandoverMax, because a hung node must not block a key. For a stopping node
// that time begins when no disk lags any more. A peer that has announced nothing yet may be
// starting, and counts as absent. Part of the node, on its thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/health/node_health.h"
#include "node/health/peers.h"
#include "node/routing/placement.h"
#include "wire/peer_message.h"
#include "wire/send.h"

namespace eddy::node {

class Leadership {
 public:
  static constexpr Duration kHandoverMax = std::chrono::milliseconds(1500);
  // Corrects a peer that has taken a late notice of an earlier life for the current one.
  static constexpr Duration kRefreshPeriod = std::chrono::seconds(1);

  // What this node wants the others to know.
  struct Standing {
    wire::Fitness fitness = wire::Fitness::kAbsent;
    uint64_t layout = 0;  // as in wire::LeaderNotice
    wire::Candidacy candidacy = {};

    friend bool operator==(const Standing&, const Standing&) = default;
  };

  // `peers` outlives this. `life` differs with each start of the process.
  Leadership(const Peers* peers, uint64_t life) : peers_(*peers), life_(life) {}

  // nullopt: no replica is connected, apart from the places in `passed_over`.
  std::optional<PeerIndex> LeaderOf(const Placement& placement, PlaceMask passed_over = 0) const;
  // The replica that a majority chooses, as this node hears from them. For linearizable keys.
  std::optional<PeerIndex> ElectedOf(const Placement& placement) const;
  // The places of the replicas that the receiver of a command shall not count on: those that this
  // node cannot reach or, for a linearizable key, only those that a majority has found to hang.
  PlaceMask GivenUp(const Placement& placement) const;
  // The member's own, if this node reaches it. Valid until the next call that changes this.
  const wire::MemberReport* ReportOf(PeerIndex peer) const;
  bool HasFailedStore(PeerIndex peer) const;
  // nullopt: the member is not reached, or its store has failed.
  std::optional<NodeHealth::Peer> TimesOf(PeerIndex member) const;
  // Whether writes may be waiting for a disk that lags, here or on one of `members`. A penalty
  // makes no difference, because the node may still lead keys or complete a quorum. A sync counts
  // until it surely hangs.
  bool AwaitsDisks(MonotonicTime now, std::span<const PeerIndex> members) const;
  // All members reach each other, and their stores work.
  bool is_intact() const { return is_intact_; }
  wire::Fitness FitnessOf(PeerIndex peer) const;
  // Whether the peer has announced its fitness on this connection.
  bool Announces(PeerIndex peer) const { return StateOf(peer).heard.has_value(); }
  // 0: it is unknown, or the peer is starting or stopping.
  uint64_t LifeOf(PeerIndex peer) const;

  // Whether this node may begin a command on a key that it leads. False during a handover, and
  // while the majority chooses another replica.
  bool MayLead(const Placement& placement, PlaceMask passed_over = 0) const;
  bool resigning() const { return wanted_.fitness < announced_.fitness; }
  // A handover waits for a command from Begin until End or its deadline. End ignores 0, and a
  // ticket that has ended. `database`: its bucket, if that is a colocated one.
  uint64_t Begin(MonotonicTime deadline, std::string_view database = {});
  void End(uint64_t ticket);
  uint64_t next_ticket() const { return first_ticket_ + commands_.size(); }
  bool HaveEndedBefore(uint64_t ticket) const { return first_ticket_ >= ticket; }
  // Likewise, for the commands of one colocated database.
  bool HaveEndedBefore(uint64_t ticket, std::string_view database) const;

  // These take effect on the others with the next Advance.
  void Want(const Standing& standing) {
    wanted_ = standing;
    is_unannounced_ = wanted_ != announced_;
  }
  void Tell(const wire::NodeTimes& times);
  void Receive(MonotonicTime now, PeerIndex from, const wire::LeaderNotice& notice);
  // This node has stood still, so others may have taken over its keys. It takes them back as if it
  // had become fit again.
  void Retake(MonotonicTime now);
  // The connection to the peer was made or lost.
  void Reset(PeerIndex peer);

  // Sends the notices that are due to `members`. Call it at every tick, and after any other event
  // while handing_over(). Returns whether LeaderOf or MayLead may answer differently than before.
  bool Advance(MonotonicTime now, std::span<const PeerIndex> members,
               std::vector<wire::Send>* sends);
  bool handing_over() const { return news_ || waits_ || is_unannounced_; }
  // Whether any member's report has changed since the last call.
  bool TakeChangeOfReports() { return std::exchange(reports_changed_, false); }

 private:
  // Commands with a ticket below `ticket` have to end first, but not for longer than `until`.
  struct Barrier {
    uint64_t ticket = 0;
    std::optional<MonotonicTime> until = {};  // set by the first Advance
  };
  struct PeerState {
    std::optional<wire::LeaderNotice> heard;  // the latest on this connection; it has a report
    std::optional<Barrier> owed;              // before `heard` is acknowledged
    uint64_t acknowledged = 0;                // the peer's term, by this node
    bool wants_reply = false;
    std::optional<MonotonicTime> sent_at;  // of what there is to tell
    MonotonicTime heard_at;
    Duration round_trip{};
  };
  struct Command {
    MonotonicTime deadline;
    uint64_t database_hash = 0;
    bool ended = false;
  };
  class KnownReports;

  const PeerState& StateOf(PeerIndex peer) const;
  PeerState& MutableStateOf(PeerIndex peer);
  bool IsPresent(PeerIndex peer) const;
  std::optional<PeerIndex> CandidateOf(const Placement& placement, PlaceMask passed_over) const;
  bool HasMajority(const Placement& placement, PlaceMask passed_over) const;
  void UpdateReport(std::span<const PeerIndex> members);
  void AddReports(MonotonicTime now, PeerIndex to, wire::LeaderNotice* notice) const;
  bool AwaitsAcknowledgement(PeerIndex peer) const;
  bool Passed(MonotonicTime now, Barrier* barrier) const;
  void Announce(MonotonicTime now);
  void BeginTerm(MonotonicTime now);
  void Notify(MonotonicTime now, PeerIndex peer, std::vector<wire::Send>* sends);

  const Peers& peers_;
  const uint64_t life_;

  Standing wanted_;
  Standing announced_;
  uint64_t term_ = 1;  // numbers what was announced
  std::optional<Barrier> resignation_;
  // Until then this node waits for acknowledgements of the term; nullopt: it no longer does.
  std::optional<MonotonicTime> patient_until_;
  bool takes_over_ = false;        // it may have gained keys that another replica still works on
  bool gains_votes_ = false;       // likewise, but only linearizable keys
  uint64_t taken_over_ = 0;        // the layout of its last finished handover
  std::vector<PeerState> states_;  // by peer index

  std::vector<PeerIndex> members_;  // as of the last Advance, like the next two
  wire::MemberReport report_;
  bool is_intact_ = false;
  bool reports_changed_ = false;
  wire::NodeTimes times_;

  std::deque<Command> commands_;  // from the oldest one that is running
  uint64_t first_ticket_ = 1;

  bool news_ = false;            // since the last Advance
  bool waits_ = false;           // for a command or an acknowledgement, as of the last Advance
  bool is_unannounced_ = false;  // wanted_ != announced_, which every event asks
};

}  // namespace eddy::node

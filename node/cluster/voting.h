// This member's part in the votes: it answers everybody's ballots as an acceptor
// (node/cluster/acceptor.h), and brings its own wishes about as a proposer
// (node/cluster/proposer.h). What is wished for, and what becomes of a decision, is for whoever
// owns this.
//
//   Begin ──▶ own vote, made durable ──▶ ballot to all ──▶ votes ──▶ OnVote: the value, once a
//                                                                    majority has chosen it
//
// None of its votes leaves before the row that NextRow gives is durable. A value machine.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/time.h"
#include "node/cluster/acceptor.h"
#include "node/cluster/context.h"
#include "node/cluster/decided.h"
#include "node/cluster/proposer.h"
#include "wire/peer_message.h"

namespace eddy::cluster {

class Voting {
 public:
  // What this member would have decided, when it is its turn to say; empty: nothing any more.
  using Wish = std::function<std::string()>;

  // `row`: what NextRow gave last, before the last stop; empty: nothing.
  Voting(NodeId self, std::string_view row);

  // Begins a round if this member `wants` something decided, or if what others have begun seems to
  // be forgotten.
  void Tick(Context& context, const Decided& decided, bool wants, Random* random);
  // Gives up its round: what it was about is decided.
  void Stop() { proposer_.Stop(); }

  // Whether it has accepted a value that a majority may still choose.
  bool IsUndecided(const Decided& decided) const { return acceptor_.HasAccepted(decided.next()); }
  // A ballot for the decision after `decided`.
  void Answer(Context& context, NodeId from, const wire::LayoutBallot& ballot,
              const Decided& decided);
  // A vote on a ballot of ours. The value, if this one has decided it.
  std::optional<std::string> OnVote(Context& context, NodeId voter, const wire::LayoutVote& vote,
                                    const Decided& decided, const Wish& wish, Random* random);

  // The row to be written, if it is due; its end is told to RowWritten, which hands on the votes
  // that are for this member itself to count.
  std::optional<std::string> NextRow();
  void RowWritten(Context& context, bool done,
                  const std::function<void(const wire::LayoutVote&)>& own);

 private:
  // When an acceptor finishes what another proposer has begun and nobody has heard of since.
  static constexpr Duration kFinishAfter = 2 * Proposer::kRoundMax;
  static constexpr size_t kVotesMax = 1024;

  struct Vote {
    NodeId to;
    wire::LayoutVote vote;
  };

  void Begin(Context& context, const Decided& decided);
  void SendBallot(Context& context, const Decided& decided);

  const NodeId self_;
  Acceptor acceptor_;
  std::optional<MonotonicTime> accepted_at_;  // about, a value for the next decision
  Proposer proposer_;
  wire::LayoutBallot ballot_;  // of its round

  bool due_ = false;
  bool writing_ = false;
  std::deque<Vote> waiting_;
  size_t in_row_ = 0;  // of those, which the row on its way holds
};

}  // namespace eddy::cluster

#include "node/cluster/voting.h"

#include <utility>

#include "base/check.h"
#include "node/cluster/settings.h"
#include "ring/partition_table.h"

namespace eddy::cluster {

Voting::Voting(NodeId self, std::string_view row) : self_(self) {
  if (row.empty()) return;
  // It was checked when it was read.
  auto acceptor = Acceptor::Decode(row);
  CHECK(acceptor.has_value());
  acceptor_ = *std::move(acceptor);
}

void Voting::Tick(Context& context, const Decided& decided, bool wants, Random* random) {
  const MonotonicTime now = context.now.monotonic;
  proposer_.OnTick(now, decided, random);
  if (!proposer_.Rests(now)) return;
  if (wants) return Begin(context, decided);
  // Whoever brought a value so far may be gone, and the others must learn what was chosen.
  if (!acceptor_.HasAccepted(decided.next())) {
    accepted_at_.reset();
  } else if (!accepted_at_) {
    accepted_at_ = now;
  } else if (now >= *accepted_at_ + kFinishAfter) {
    accepted_at_.reset();
    Begin(context, decided);
  }
}

void Voting::Begin(Context& context, const Decided& decided) {
  ballot_ =
      proposer_.Begin(context.now.monotonic, decided, self_, acceptor_.RoundOf(decided.next()));
  Answer(context, self_, ballot_, decided);
}

void Voting::SendBallot(Context& context, const Decided& decided) {
  context.counters.Add(Count::kLayoutBallots);
  for (const ring::Member& member : decided.newest.members()) {
    if (context.connected.contains(member.id)) context.Send(member.id, ballot_);
  }
}

void Voting::Answer(Context& context, NodeId from, const wire::LayoutBallot& ballot,
                    const Decided& decided) {
  // What a round of ours was about may have been decided meanwhile.
  if (ballot.version != decided.next()) return;
  const bool layout = !ballot.value.empty() && !Settings::AreMeantBy(ballot.value) &&
                      !ring::PartitionSteps::AreMeantBy(ballot.value);
  if (decided.full && layout) return;
  auto vote = acceptor_.OnBallot(ballot, decided);
  if (!vote) return context.counters.Add(Count::kRefusedMalformed);
  if (waiting_.size() == kVotesMax) {
    return context.counters.Add(Count::kRefusedBusy);
  }
  due_ = true;
  waiting_.push_back({from, *std::move(vote)});
}

std::optional<std::string> Voting::OnVote(Context& context, NodeId voter,
                                          const wire::LayoutVote& vote, const Decided& decided,
                                          const Wish& wish, Random* random) {
  // Its own promise is durable: now the others are asked.
  if (voter == self_ && !vote.accepts && vote.granted && vote.ballot == ballot_.ballot) {
    SendBallot(context, decided);
  }
  const auto before = proposer_.step();
  const auto step = proposer_.OnVote(context.now.monotonic, voter, vote, decided, random);
  if (step == before) return std::nullopt;
  if (step == Proposer::Step::kProposing) {
    std::string value = proposer_.adopted().empty() ? wish() : proposer_.adopted();
    if (value.empty()) {
      proposer_.Stop();
      return std::nullopt;
    }
    ballot_ = proposer_.Propose(std::move(value));
    SendBallot(context, decided);
    Answer(context, self_, ballot_, decided);
  } else if (step == Proposer::Step::kChosen) {
    proposer_.Stop();
    return proposer_.value();
  }
  return std::nullopt;
}

std::optional<std::string> Voting::NextRow() {
  if (!due_ || writing_) return std::nullopt;
  due_ = false;
  writing_ = true;
  in_row_ = waiting_.size();
  return acceptor_.Encode();
}

void Voting::RowWritten(Context& context, bool done,
                        const std::function<void(const wire::LayoutVote&)>& own) {
  writing_ = false;
  if (!done) {
    due_ = true;
    return;
  }
  for (; in_row_ > 0; --in_row_) {
    Vote vote = std::move(waiting_.front());
    waiting_.pop_front();
    if (vote.to == self_) {
      own(vote.vote);
    } else {
      context.Send(vote.to, std::move(vote.vote));
    }
  }
}

}  // namespace eddy::cluster

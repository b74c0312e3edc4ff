// How the members decide on the next layout and the next settings, and what each keeps of it on
// disk.
#include <algorithm>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "node/cluster/membership.h"

namespace eddy::cluster {

using ring::LayoutChange;
using Kind = LayoutChange::Kind;

bool Membership::MayChangeMembers() const {
  return history_->IsHalfFull() ? !DataMoves() : !OwesLayout();
}

bool Membership::MayPropose() const {
  if (history_->live().size() == 1) return true;
  if (!history_->IsHalfFull()) {
    // A new address waits, because a cancellation takes back only the latest layout.
    const auto is_address = [this](const LayoutChange& order) {
      return order.kind == Kind::kJoin && history_->newest().Find(order.id) != nullptr;
    };
    return OwesLayout() || !std::ranges::all_of(orders_.Permitted(), is_address);
  }
  if (history_->live().size() == 2 && OwesLayout() && settings_.now().replicas_from() != 0) {
    return true;
  }
  if (history_->IsFull()) return false;
  // Without the removal of what was lost for ever nothing can end. A member that leaves can wait.
  return std::ranges::any_of(orders_.Permitted(), [this](const LayoutChange& order) {
    return (order.kind == Kind::kRemove && order.id != self_.id) || order.kind == Kind::kReplace;
  });
}

Decided Membership::decided() const {
  return {.newest = history_->newest(),
          .settings = settings_.now().version(),
          .steps = history_->steps(),
          .full = history_->IsFull()};
}

void Membership::Receive(Context& context, NodeId from, const wire::LayoutBallot& ballot) {
  if (!IsMember() || history_->newest().Find(ballot.ballot.proposer) == nullptr) {
    if (from != self_.id) Tell(context, from);
    return;
  }
  // One of us is behind.
  if (ballot.version != decided().next()) return Tell(context, from);
  voting_.Answer(context, from, ballot, decided());
}

void Membership::Receive(Context& context, NodeId from, const wire::LayoutVote& vote) {
  if (!history_) return;
  OnVote(context, from, vote);
}

void Membership::OnVote(Context& context, NodeId voter, const wire::LayoutVote& vote) {
  const auto value =
      voting_.OnVote(context, voter, vote, decided(), [this] { return NextDecision(); }, &random_);
  if (!value) return;
  if (Settings::AreMeantBy(*value)) {
    auto settings = Settings::Decode(*value);
    CHECK(settings.has_value());  // the acceptors looked at it
    settings_.Learn(*std::move(settings));
    settings_.Review(context.now.monotonic);
    context.counters.Add(Count::kSettingsChosen);
    return TellAll(context, Detail::kWhole);
  }
  if (!ring::PartitionSteps::AreMeantBy(*value)) return LearnLayout(context, *value);
  history_->Apply(ring::PartitionSteps::Decode(*value).value());
  context.counters.Add(Count::kPartitionStepsChosen);
  Changed();
  TellAll(context);
}

void Membership::LearnLayout(Context& context, std::string_view chosen) {
  const ring::Layout before = history_->newest();
  // The acceptors have checked it. Version 0.6 may have proposed a bare layout.
  const Status added = ring::Target::IsMeantBy(chosen)
                           ? history_->Add(ring::Target::Decode(chosen).value())
                           : history_->Add(ring::Layout::Decode(chosen).value());
  if (!added) return;
  context.counters.Add(Count::kLayoutsChosen);
  orders_.NoteChosen(context.now.wall);
  Changed();
  // Writes may already need a new member, which accepts the layout only with the settings.
  for (const ring::Member& member : history_->newest().members()) {
    const bool is_new = before.Find(member.id) == nullptr;
    if (is_new && settings_.now().version() > 0 && context.connected.contains(member.id))
      Tell(context, member.id, Detail::kWhole);
  }
  // At once, and also to whom it lets in or sends away; it is chosen, whatever becomes of us.
  TellAll(context);
}

std::string Membership::NextDecision() const {
  const uint64_t newest = history_->newest().version();
  if (std::string settings = settings_.Next(newest, DataMoves()); !settings.empty()) {
    return settings;
  }
  std::optional<ring::Layout> layout = NextLayout();
  if (!layout) return OffersSteps() ? offered_.steps.Encode() : std::string();
  ring::Target target{.layout = *std::move(layout)};
  // A member proposes its own removal once it has handed over its data.
  if (history_->newest().Find(self_.id)->leaving && target.layout.Find(self_.id) == nullptr) {
    target.departed.insert(self_.id);
  }
  return target.Encode();
}

std::optional<ring::Layout> Membership::NextLayout() const {
  if (const ring::Layout* const reversal = orders_.reversal()) return *reversal;
  if ((orders_.Permitted().empty() && !OwesLayout()) || !MayPropose()) return std::nullopt;
  // The planner may have moved replicas for the change of n that is now cancelled.
  if (orders_.Permitted().empty() && settings_.now().replicas_from() != 0 &&
      history_->oldest().members() == history_->newest().members()) {
    if (auto reversal = ring::ReversalOf(history_->oldest(), history_->newest())) {
      return *std::move(reversal);
    }
  }
  auto plan = orders_.PlanOnly(orders_.Permitted());
  return plan ? std::optional(std::move(plan->layout)) : std::nullopt;
}

// --- Rows

std::optional<std::string> Membership::NextRow(Row row) {
  if (row == Row::kVotes) {
    // The row holds only the latest vote, so a crash must not take back the decisions before it.
    const bool has_stored_all =
        !history_ || (stored_epoch_ >= history_->epoch() && settings_.durable());
    return has_stored_all ? voting_.NextRow() : std::nullopt;
  }
  if (row == Row::kLog) return orders_.NextRow();
  if (row == Row::kSettings) return history_ ? settings_.NextRow(*history_) : std::nullopt;
  if (!settings_.durable()) return std::nullopt;
  if (!history_ || !layouts_due_ || !layouts_writing_.empty()) return std::nullopt;
  layouts_due_ = false;
  std::string encoded = history_->Encode();
  if (encoded == layouts_durable_) return std::nullopt;
  layouts_writing_ = encoded;
  writing_epoch_ = history_->epoch();
  return encoded;
}

void Membership::RowWritten(Context& context, Row row, bool done) {
  if (row == Row::kSettings) {
    settings_.RowWritten(done);
    if (done && SettingsStoredBy(self_.id) != 0) TellAll(context);
    return;
  }
  if (row == Row::kLog) return orders_.RowWritten(done);
  if (row == Row::kLayouts) {
    std::string written = std::exchange(layouts_writing_, {});
    if (!done) {
      layouts_due_ = true;
      return;
    }
    const bool first = layouts_durable_.empty();
    layouts_durable_ = std::move(written);
    stored_epoch_ = writing_epoch_;
    if (first) TellAll(context);
    return;
  }
  voting_.RowWritten(context, done,
                     [&](const wire::LayoutVote& own) { OnVote(context, self_.id, own); });
}

}  // namespace eddy::cluster

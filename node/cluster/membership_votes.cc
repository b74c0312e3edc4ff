// How the members decide on the next layout and the next settings, and what each keeps of it on
// disk.
#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "node/cluster/log_entries.h"
#include "node/cluster/membership.h"

namespace eddy::cluster {

using ring::LayoutChange;
using Kind = LayoutChange::Kind;

void Membership::AddNote(LayoutNote note) {
  log_.Add(std::move(note));
  EncodeLog();
}

void Membership::Announce(Context& context, const Orderer& orderer, std::string change) {
  LayoutNote note{.version = history_->newest().version(), .at = orderer.at, .by = orderer.by};
  note.changes.push_back(std::move(change));
  AddNote(std::move(note));
  TellAll(context);
}

void Membership::JoinLog(Context& context, const std::string& encoded) {
  if (encoded == log_told_) return;
  const auto theirs = LogAndOrders::Decode(encoded);
  if (!theirs) return context.counters.Add(Count::kRefusedMalformed);
  const bool had_waiting = !waiting_.text().empty();
  const OrderBook before = book_;
  JoinOrders(*theirs);
  if (log_.Join(theirs->log) || book_ != before) EncodeLog();
  if (had_waiting && waiting_.text().empty()) TellAll(context);
}

void Membership::ReviewNotes() {
  const ring::Layout& newest = history_->newest();
  for (size_t next = 0; next < order_notes_.size();) {
    // What one order has brought about is one note.
    const Orderer orderer = order_notes_[next].orderer;
    LayoutNote note{.version = newest.version(),
                    .at = std::max(orderer.at, waiting_.permitted_at()),
                    .by = orderer.by};
    bool waits = false;
    for (const OrderNote& each : order_notes_) {
      if (each.orderer != orderer) continue;
      if (HasBegun(newest, each.change)) note.changes.push_back(each.text);
      waits |= std::ranges::find(orders_, each.change) != orders_.end();
    }
    if (waits) {
      ++next;
      continue;
    }
    std::erase_if(order_notes_, [&](const OrderNote& each) { return each.orderer == orderer; });
    if (!note.changes.empty()) AddNote(std::move(note));
  }
}

// Drops what is done, and what can never be.
void Membership::ReviewOrders(WallTime now) {
  if (orders_.empty() && order_notes_.empty()) return;
  const ring::Layout& newest = history_->newest();
  std::vector<LayoutChange> possible;
  for (const LayoutChange& order : std::exchange(orders_, {})) {
    if (HasBegun(newest, order)) continue;
    possible.push_back(order);
    const auto members = MembersAfter(newest, possible);
    if (members) continue;
    possible.pop_back();
    for (const OrderId& id : OpenOrders([&](const auto& each) { return each.change == order; })) {
      EndOrder(id, {.by = book_.orders().at(id).orderer.by, .at = now},
               "it is no longer possible: " + members.error().text, End::kFailed);
    }
  }
  orders_ = std::move(possible);
  ReviewNotes();
}

bool Membership::OwesLayout() const {
  return history_ && settings_.now().replicas_since() > history_->newest().version();
}

bool Membership::DataMoves() const { return history_->live().size() > 1 || OwesLayout(); }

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
    return OwesLayout() || !std::ranges::all_of(Permitted(), is_address);
  }
  if (history_->live().size() == 2 && OwesLayout() && settings_.now().replicas_from() != 0) {
    return true;
  }
  if (history_->IsFull()) return false;
  // Without the removal of what was lost for ever nothing can end. A member that leaves can wait.
  return std::ranges::any_of(Permitted(), [this](const LayoutChange& order) {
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
  if (reversal_ && *reversal_ == history_->newest() && !canceller_.by.empty()) {
    LayoutNote note{.version = reversal_->version(), .at = canceller_.at, .by = canceller_.by};
    note.changes.emplace_back(kCancellationEntry);
    AddNote(std::move(note));
  }
  ReviewOrders(context.now.wall);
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
  if (IsCancelling()) return reversal_;
  if ((Permitted().empty() && !OwesLayout()) || !MayPropose()) return std::nullopt;
  // The planner may have moved replicas for the change of n that is now cancelled.
  if (Permitted().empty() && settings_.now().replicas_from() != 0 &&
      history_->oldest().members() == history_->newest().members()) {
    if (auto reversal = ring::ReversalOf(history_->oldest(), history_->newest())) {
      return *std::move(reversal);
    }
  }
  auto plan = PlanOnly(Permitted());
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
  if (row == Row::kLog) {
    if (log_revisions_.stored == log_revisions_.newest || log_writing_) return std::nullopt;
    log_writing_ = log_revisions_.newest;
    return log_told_;
  }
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
  if (row == Row::kLog) {
    if (done && log_writing_) log_revisions_.stored = *log_writing_;
    log_writing_.reset();
    return;
  }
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

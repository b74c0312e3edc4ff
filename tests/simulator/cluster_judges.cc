// The clients that have judges of their own: what they are asked to do while everything breaks, and
// what came of it.
#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "model/types/structures/blind_additions.h"
#include "server/config/cluster_buckets.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/cluster_world.h"
#include "tests/simulator/replica_changes.h"

namespace eddy::sim {

bool Cluster::HasFormed(bool patient) const {
  constexpr Duration kPatience = std::chrono::seconds(5);
  if (!patient && world_.now > VirtualTime(kPatience)) return true;
  return KnowEachOther() && std::ranges::all_of(nodes_, [&](const auto& node) {
           return node->ready() &&
                  (plan_.focus.empty() || !plan_.AllConnected() || node->KnowsVersions());
         });
}

void Cluster::AskEdits() {
  if (!plan_.edits || !edits_.watches()) return;
  // Increments have one order from the end of the last join.
  const auto has_all_members = [&] {
    return layouts_.at(OldestLayoutInUse()).members().size() == plan_.nodes;
  };
  edits_begun_ |= HasFormed(edits_.calm()) && (!edits_.calm() || has_all_members());
  if (!edits_begun_) return;
  for (uint64_t left = random_.Below(4); left > 0; --left) {
    for (EditJudge::Ask& ask : edits_.Draw(world_.now)) {
      const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
      if (!Submit(node, ask.ticket, std::move(ask.request))) edits_.Refused(ask.ticket);
    }
  }
  if (edits_.strict()) RaceForLock();
}

void Cluster::RaceForLock() {
  auto [write, read] = locks_.Draw();
  const NodeIndex first = FirstOwnerOf(read.key);
  faults_->Jostle(first);
  Submit(first, read.ticket, std::move(read.request));
  const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
  Submit(node, write.ticket, std::move(write.request));
}

void Cluster::ClaimLock(uint64_t written) {
  LockJudge::Ask claim = locks_.Claim(written);
  Submit(FirstOwnerOf(claim.key), claim.ticket, std::move(claim.request));
}

NodeIndex Cluster::FirstOwnerOf(const std::string& key) const {
  SimKey named{.key = {}, .encoded = key, .walk = {}};
  const ring::Layout* const newest = NewestLayout();
  PutOnRing(&named, newest != nullptr ? *newest : layout_);
  return named.walk.front();
}

void Cluster::EditAnswered(uint64_t ticket, const wire::ClientReply& reply) {
  const std::string member(edits_.Answered(ticket, reply, world_.now));
  if (member.empty() || !world_.rules.ChecksData("an added member is on two nodes",
                                                 !edits_.WasAskedBeforeLoss(ticket))) {
    return;
  }
  std::set<NodeId> ever_members;
  for (const auto& [version, layout] : layouts_) {
    for (const ring::Member& each : layout.members()) ever_members.insert(each.id);
  }
  const std::vector<NodeId> owners(ever_members.begin(), ever_members.end());
  const auto is_it = [&](const lattice::Sibling& sibling) {
    return (types::IsElement(sibling) || types::IsBlind(sibling)) &&
           sibling.field.substr(1) == member;
  };
  const auto holders = std::ranges::count_if(nodes_, [&](const auto& node) {
    return std::ranges::any_of(edits_.PlacesOf(member), [&](const std::string& key) {
      return std::ranges::any_of(node->Kept(key, owners).siblings(), is_it);
    });
  });
  if (holders > 1) return;
  checker_.Fail(fmt::format("{} is acknowledged, and {} nodes hold it", member, holders));
}

std::string Cluster::Joined(const std::string& key) const {
  const auto join = [&](const std::string& row) {
    lattice::Record all;
    for (const auto& node : nodes_) {
      if (const auto record = storage::DecodeRecord(node->RecordOf(row))) all.Join(*record);
    }
    return all;
  };
  std::map<std::string, lattice::Record> chunks;
  for (const auto& node : nodes_) {
    for (const std::string& chunk : node->ChunksOf(key)) {
      chunks.try_emplace(chunk.substr(key.size()), join(chunk));
    }
  }
  return storage::EncodeRecord(EditJudge::Whole(join(key), chunks));
}

void Cluster::CountWhileHintsTravel() {
  if (!plan_.edits || !edits_.watches()) return;
  if (std::ranges::none_of(nodes_,
                           [](const auto& node) { return node->running() && node->HoldsHints(); }))
    return;
  EditJudge::Ask ask = edits_.DrawEarlyCount();
  Submit(NodeIndex{0}, ask.ticket, std::move(ask.request));
}

bool Cluster::AskForCount() {
  // Only there have replicas become equal in what nobody has read.
  const bool compares = plan_.node.anti_entropy_period > Duration{};
  if (!plan_.edits || !edits_.watches() || !compares) return false;
  auto ask = edits_.DrawCount();
  return ask ? Submit(NodeIndex{0}, ask->ticket, std::move(ask->request)) : BringLateChunk();
}

bool Cluster::BringLateChunk() {
  std::optional<wire::WriteRequest> late;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    const std::string root = nodes_[i]->RecordOf(edits_.keys()[1]);
    if (!late) late = edits_.DrawLateChunk(root);
    if (late && !root.empty())
      nodes_[i]->Receive(nodes_[(i + 1) % nodes_.size()]->id(), wire::PeerMessage(*late));
  }
  return late.has_value();
}

void Cluster::CheckEdits() {
  if (!plan_.edits || !edits_.watches()) return;
  RuleTally& rules = world_.rules;
  const bool is_kept = rules.ChecksData("counters and sets are kept", KeptAllWritesInTheEnd());
  if (edits_.strict() &&
      rules.ChecksData("strict increments and SETNX see earlier writes", is_kept) &&
      !locks_.wrong().empty()) {
    return checker_.Fail(locks_.wrong());
  }
  rules.Checks("increments are linearizable", edits_.calm());
  std::array<std::string, EditJudge::kKeys> records;
  std::ranges::transform(edits_.keys(), records.begin(),
                         [&](const std::string& key) { return Joined(key); });
  const std::string wrong = edits_.Check(records, is_kept);
  if (!wrong.empty()) checker_.Fail(wrong);
}

bool Cluster::KeptAllWrites() const {
  const auto& faults = faults_->counts();
  return faults[static_cast<size_t>(Fault::kWipe)] <= 1 &&
         faults[static_cast<size_t>(Fault::kRollback)] == 0;
}

bool Cluster::KeptAllWritesInTheEnd() const {
  const cluster::Settings& settings = nodes_.front()->settings();
  return KeptAllWrites() ||
         (faults_->counts()[static_cast<size_t>(Fault::kRollback)] == 0 &&
          server::LostBucketsOf(settings).losses.empty() && server::LostZonesOf(settings).empty());
}

void Cluster::AskRegisters() {
  // Until it stands, there is nobody to ask.
  constexpr Duration kFounding = std::chrono::seconds(2);
  if (!plan_.registers || world_.now < VirtualTime(kFounding)) return;
  for (uint64_t left = random_.Below(8); left > 0; --left) {
    RegisterJudge::Ask ask = registers_.Draw(world_.now);
    const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
    if (world_.trace.told()) {
      world_.trace.Tell(world_.now, "#{} asks n{} about {}, as change {}", ask.ticket, node.value,
                        ask.request.key, ask.request.id.sequence);
    }
    if (!Submit(node, ask.ticket, std::move(ask.request))) registers_.Refused(ask.ticket);
  }
  for (uint64_t left = plan_.claims ? random_.Below(8) : 0; left > 0; --left) {
    ClaimJudge::Ask ask = claims_.Draw(world_.now);
    const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
    Submit(node, ask.ticket, std::move(ask.request));
  }
}

void Cluster::AskTransactions() {
  constexpr Duration kFounding = std::chrono::seconds(2);
  if (!plan_.transactions || world_.now < VirtualTime(kFounding)) return;
  for (uint64_t left = random_.Below(6); left > 0; --left) {
    AskTransaction(transactions_.Draw(world_.now));
  }
}

void Cluster::AskTransaction(TransactionJudge::Ask&& ask) {
  const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
  if (!Submit(node, ask.ticket, std::move(ask.request))) transactions_.Refused(ask.ticket);
}

void Cluster::ReadAfterTransactions() {
  const node::BucketTable buckets = BucketsOf(buckets_, nodes_.front()->settings());
  const size_t owners = std::min<size_t>(buckets.Find(kRegisterBucket).n, nodes_.size());
  TransactionJudge::Holds of_minority = MinorityHolds(transactions_.keys(), owners);
  for (TransactionJudge::Ask& ask : transactions_.DrawLast(world_.now, std::move(of_minority))) {
    AskTransaction(std::move(ask));
  }
}

void Cluster::CheckTransactions() {
  if (!plan_.transactions) return;
  const bool is_kept = world_.rules.ChecksData("transactions are kept", KeptAllWritesInTheEnd());
  const std::string wrong = transactions_.Check(LastVotes(transactions_.keys()), is_kept);
  if (!wrong.empty()) checker_.Fail(wrong);
}

void Cluster::CheckRegisters() {
  if (!plan_.registers) return;
  const std::vector<std::string> last = LastVotes(registers_.keys());
  const bool is_kept =
      world_.rules.ChecksData("linearizable keys are kept", KeptAllWritesInTheEnd());
  for (size_t key = 0; key < last.size(); ++key) {
    const std::string wrong = registers_.CheckFinal(key, last[key], is_kept);
    if (!wrong.empty()) return checker_.Fail(wrong);
  }
}

void Cluster::AskSessions() {
  constexpr Duration kFounding = std::chrono::seconds(2);
  if (!plan_.sessions || world_.now < VirtualTime(kFounding)) return;
  for (SessionJudge::Ask& ask : sessions_.Draw(world_.now)) {
    const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
    if (!Submit(node, ask.ticket, std::move(ask.request))) sessions_.Refused(ask.ticket);
  }
}

}  // namespace eddy::sim

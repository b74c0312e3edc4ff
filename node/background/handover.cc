#include "node/background/handover.h"

#include <algorithm>
#include <span>
#include <utility>

#include "node/background/partition_page.h"
#include "node/write_notes.h"
#include "ring/partition.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

namespace {

bool CanReachAll(const Peers& peers, std::span<const PeerIndex> members) {
  return std::ranges::all_of(members, [&](PeerIndex member) { return peers.Reachable(member); });
}

// Whether this node has the only copy outside the zone of the `present` owners, until an absent one
// has it too. A write was acknowledged by two zones (node/quorum/second_zone.h), and a move must
// not undo that. Requires a present owner.
bool IsSecondZoneOf(const Peers& peers, std::span<const PeerIndex> present,
                    std::span<const PeerIndex> owners) {
  const auto is_outside = [&](PeerIndex member) {
    return peers.ZoneOf(member) != peers.ZoneOf(present.front());
  };
  return is_outside(kSelf) && std::ranges::none_of(present, is_outside) &&
         std::ranges::any_of(owners, is_outside);
}

}  // namespace

HandoverRow::HandoverRow(Setting setting, const Topology& topology)
    : setting_(std::move(setting)),
      topology_(topology),
      epoch_(topology.epoch()),
      digest_(storage::RecordDigest(setting_.record)),
      bytes_(setting_.key.size() + setting_.record.size()) {}

wire::OutboxMark HandoverRow::MarkForOwners(const OpContext& context) const {
  return setting_.hint_owner ? WriteNotes::MarkForHint(context) : wire::OutboxMark();
}

Progress HandoverRow::Begin(OpContext& context) {
  give_up_at_ = context.now.monotonic + kRowMax;
  if (setting_.held) return Remove(context);
  for (size_t place = 0; place < setting_.owners.size(); ++place) {
    const PeerIndex owner = setting_.owners[place];
    if (owner == kSelf) {
      if (MarkForOwners(context)) WriteNotes::NoteAdoptedHint(context, setting_.key);
      context.effects.verbs.push_back(
          storage::StoreVerb{.id = id(),
                             .key = setting_.key,
                             .action = storage::JoinVerb{setting_.record},
                             .background = true});
      continue;
    }
    if (!context.peers.Reachable(owner)) return Progress::kFailed;
    asked_ |= PlaceBit(place);
    context.Send(
        owner,
        wire::ReadRequest{
            .op = id(), .key = setting_.key, .have = digest_, .budget = kRowMax, .as_owner = true});
  }
  // Somebody must own it.
  return setting_.owners.empty() ? Progress::kFailed : Progress::kUnderWay;
}

Progress HandoverRow::OnReadReply(OpContext& context, PeerIndex from, wire::ReadReply reply) {
  const auto place =
      static_cast<size_t>(std::ranges::find(setting_.owners, from) - setting_.owners.begin());
  if (place == setting_.owners.size() || (asked_ & PlaceBit(place)) == 0) {
    return Progress::kUnderWay;
  }
  asked_ &= ~PlaceBit(place);
  if (reply.error) return Progress::kFailed;
  // An owner that has the record from a repair has no note of it.
  const wire::OutboxMark mark = MarkForOwners(context);
  if (reply.same && !mark) return Held(context, place);
  storage::JoinVerb ours{setting_.record};
  const auto joined = storage::ApplyJoin(&ours, reply.record, {});
  if (!joined) return Progress::kFailed;
  if (*joined == reply.record && !mark) return Held(context, place);
  context.Send(from,
               wire::WriteRequest{.op = id(),
                                  .key = setting_.key,
                                  .record = setting_.record,
                                  .durability = static_cast<uint8_t>(storage::Durability::kSync),
                                  .budget = kRowMax,
                                  .background = true,
                                  .outbox = mark});
  return Progress::kUnderWay;
}

Progress HandoverRow::OnWriteReply(OpContext& context, PeerIndex from,
                                   const wire::WriteReply& reply) {
  const auto place =
      static_cast<size_t>(std::ranges::find(setting_.owners, from) - setting_.owners.begin());
  if (place == setting_.owners.size()) return Progress::kUnderWay;
  return reply.error ? Progress::kFailed : Held(context, place);
}

Progress HandoverRow::Held(OpContext& context, size_t owner) {
  holding_ |= PlaceBit(owner);
  if (setting_.hint_owner) WriteNotes::NoteHintDelivered(context, setting_.owners[owner]);
  const bool all = static_cast<size_t>(std::popcount(holding_)) == setting_.owners.size();
  return removing_ || !all ? Progress::kUnderWay : Remove(context);
}

Progress HandoverRow::Remove(OpContext& context) {
  removing_ = true;
  context.counters.Add(Count::kHandedOver);
  // Synced, so that it does not come back when nobody expects it any more.
  context.effects.verbs.push_back(storage::StoreVerb{.id = id(),
                                                     .key = setting_.key,
                                                     .durability = storage::Durability::kSync,
                                                     .action = storage::RemoveVerb{digest_},
                                                     .hint_owner = setting_.hint_owner,
                                                     .background = true});
  return Progress::kUnderWay;
}

Progress HandoverRow::OnStore(OpContext& context, storage::StoreResult result) {
  if (!result.record) return Progress::kFailed;
  if (removing_) return result.record->empty() ? Progress::kDone : Progress::kFailed;
  if (result.stage != storage::Stage::kDurable) return Progress::kUnderWay;
  const auto self = std::ranges::find(setting_.owners, kSelf);
  return Held(context, static_cast<size_t>(self - setting_.owners.begin()));
}

Progress HandoverRow::OnPeerDown(OpContext&, PeerIndex down) {
  const bool needed = std::ranges::find(setting_.owners, down) != setting_.owners.end();
  return needed && !removing_ ? Progress::kFailed : Progress::kUnderWay;
}

Progress HandoverRow::OnTick(OpContext& context) {
  if (removing_ || context.now.monotonic < give_up_at_) return Progress::kUnderWay;
  const bool is_moving = std::ranges::any_of(setting_.owners, [&](PeerIndex owner) {
    return context.peers.IsTransferring(owner, context.now.monotonic);
  });
  return is_moving ? Progress::kUnderWay : Progress::kFailed;
}

class Handover::OwnRow final : public HandoverRow {
 public:
  OwnRow(Handover& handover, Setting setting)
      : HandoverRow(std::move(setting), handover.setting_.topology), handover_(handover) {
    ++handover_.rows_;
  }

  void Ended(OpContext& context, bool done) override {
    --handover_.rows_;
    context.budget.Return(bytes());
    if (IsCurrent()) handover_.RowEnded(context, done);
  }
  void GivenUp(OpContext& context) override {
    --handover_.rows_;
    HandoverRow::GivenUp(context);
  }

 private:
  Handover& handover_;
};

class Handover::Check final : public Errand {
 public:
  Check(Handover& handover, MonotonicTime give_up_at)
      : handover_(handover), give_up_at_(give_up_at) {}

  Progress OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) override {
    return handover_.OnOwnersPage(context, from, reply) ? Progress::kDone : Progress::kUnderWay;
  }
  Progress OnPeerDown(OpContext&, PeerIndex) override { return Progress::kFailed; }
  Progress OnTick(OpContext& context) override {
    return context.now.monotonic < give_up_at_ ? Progress::kUnderWay : Progress::kFailed;
  }
  // Whoever has not answered will not; each row is asked for by itself.
  void Ended(OpContext&, bool) override { handover_.asked_.clear(); }

 private:
  Handover& handover_;
  const MonotonicTime give_up_at_;
};

// --- Where to look

void Handover::Start(OpContext& context) {
  Errands& errands = setting_.errands;
  if (errands.full()) return;
  StartCheck(context);
  while (!errands.full() && StartRow(context)) {
  }
  if (errands.full()) return;
  if (auto verb = NextScan(context)) {
    errands.Ask(context, *std::move(verb), [this](OpContext& now, storage::StoreResult result) {
      OnScanned(now, std::move(result));
    });
  }
}

void Handover::Follow(const std::vector<ReplicaCount>& counts) {
  const Topology& topology = setting_.topology;
  // Steps come too often to look through all partitions after each one.
  const bool is_step = !topology.settled() && counts == counts_;
  counts_ = counts;
  foreign_.resize(ring::PartitionCount(partition_bits_));
  if (reading_) todo_.insert(*reading_);
  for (uint32_t partition = 0; partition < foreign_.size(); ++partition) {
    std::vector<ReplicaCount> foreign = counts;
    std::erase_if(foreign, [&](ReplicaCount n) {
      return std::ranges::count(topology.Owners({partition}, n), kSelf) > 0;
    });
    if (!is_step || foreign != foreign_[partition]) {
      todo_.insert(partition);
      held_up_.erase(partition);
    }
    if (foreign.empty()) todo_.erase(partition);
    foreign_[partition] = std::move(foreign);
  }
  reading_.reset();
  scanning_ = false;
  failed_ = false;
  progressed_ = false;
  skipped_.clear();
  at_end_ = false;
  page_.clear();
  unchecked_ = false;
  asked_.clear();
  in_flight_ = 0;
}

void Handover::NoteForeign(uint32_t partition) {
  ++notes_in_[partition];
  held_up_.erase(partition);
  todo_.insert(partition);
}

WrittenTo Handover::NoteWrite(const std::string& key) {
  const ring::Token token{storage::TokenOfKey(key)};
  WrittenTo to{.partition = setting_.topology.newest().PartitionOf(token).value};
  if (MayBeForeign(to.partition)) {
    to.n = setting_.buckets.Find(storage::DecodeKey(key)->bucket).replicas();
    NoteWritten(to);
  }
  return to;
}

void Handover::NoteWritten(WrittenTo to) {
  if (!MayBeForeign(to.partition)) return;
  // Where nobody knows whose it is any more, it is looked at.
  const auto owners = to.n ? setting_.topology.Owners(ring::PartitionId{to.partition}, *to.n)
                           : std::vector<PeerIndex>();
  const bool ours = std::ranges::find(owners, kSelf) != owners.end();
  if (!ours) NoteForeign(to.partition);
}

std::optional<storage::StoreVerb> Handover::NextScan(OpContext& context) {
  if (scanning_ || !page_.empty() || context.now.monotonic < not_before_) return std::nullopt;
  if (at_end_) {
    if (in_flight_ > 0) return std::nullopt;
    // This one is through.
    if (failed_) {
      todo_.insert(*reading_);
      if (!progressed_) not_before_ = context.now.monotonic + kPause;
    } else if (!skipped_.empty() && todo_.insert(*reading_).second) {
      held_up_[*reading_] = skipped_;
    }
    reading_.reset();
    skipped_.clear();
    failed_ = progressed_ = at_end_ = false;
    if (context.now.monotonic < not_before_) return std::nullopt;
  }
  if (!reading_) {
    if (todo_.empty()) return std::nullopt;
    const auto next = std::ranges::find_if_not(
        todo_, [&](uint32_t partition) { return IsHeldUp(context.peers, partition); });
    if (next == todo_.end()) {
      not_before_ = context.now.monotonic + kPause;
      return std::nullopt;
    }
    reading_ = *next;
    held_up_.erase(*next);
    todo_.erase(next);
    from_.clear();
  }
  scanning_ = true;
  storage::StoreVerb verb = PartitionPage(*reading_, partition_bits_, from_, kPageRows, kPageBytes);
  for (const ReplicaCount n : counts_) {
    const auto owners = setting_.topology.Owners(ring::PartitionId{*reading_}, n);
    if (std::ranges::find(owners, kSelf) == owners.end()) continue;
    std::get<storage::ScanVerb>(verb.action).unwanted_trees.push_back(n.tree());
  }
  return verb;
}

void Handover::OnScanned(OpContext& context, storage::StoreResult result) {
  scanning_ = false;
  if (!result.record) {
    failed_ = true;
    at_end_ = true;
    not_before_ = context.now.monotonic + kPause;
    return;
  }
  for (storage::ScannedRow& row : result.rows) {
    if (row.record) {
      page_.push_back(Row{std::move(row.key), *std::move(row.record), row.digest});
    } else {
      // It goes when it is found bad again; or it is sound in memory, and is found so then.
      context.Check(std::move(row.key));
      failed_ = true;
    }
  }
  from_ = std::move(result.next);
  at_end_ = from_.empty();
  unchecked_ = !page_.empty();
}

std::vector<PeerIndex> Handover::ReceiversOf(const Peers& peers, uint32_t partition,
                                             ReplicaCount n) const {
  const Topology& topology = setting_.topology;
  std::vector<PeerIndex> owners = topology.Owners({partition}, n);
  if (std::ranges::count(owners, kSelf) > 0) return {};
  if (CanReachAll(peers, owners)) return owners;
  std::vector<PeerIndex> present = owners;
  const size_t absent =
      std::erase_if(present, [&](PeerIndex one) { return !peers.Reachable(one); });
  // While this region is being filled, the readers are in another one.
  if (present.empty()) return owners;
  const bool is_minority = 2 * absent < topology.Readers({partition}, n).size();
  return is_minority && !IsSecondZoneOf(peers, present, owners) ? present : owners;
}

bool Handover::IsHeldUp(const Peers& peers, uint32_t partition) const {
  const auto left = held_up_.find(partition);
  return left != held_up_.end() && std::ranges::none_of(left->second, [&](ReplicaCount n) {
           return CanReachAll(peers, ReceiversOf(peers, partition, n));
         });
}

void Handover::StartCheck(OpContext& context) {
  if (!std::exchange(unchecked_, false)) return;
  // All that a page holds has mostly as many replicas as its first record that is not ours.
  owners_.clear();
  ReplicaCount n;
  for (const Row& row : page_) {
    const auto key = storage::DecodeKey(row.key);
    if (!key) continue;
    n = setting_.buckets.Find(key->bucket).replicas();
    owners_ = ReceiversOf(context.peers, *reading_, n);
    if (!owners_.empty()) break;
  }
  if (owners_.empty() || !CanReachAll(context.peers, owners_)) return;
  const auto leaf = [&](const Row& row) {
    return storage::LeafOf(storage::TokenOfKey(row.key), partition_bits_);
  };
  segment_ = Segment::Of(*reading_, partition_bits_, n, leaf(page_.front()), leaf(page_.back()));
  segment_.from = page_.front().key;
  const Check& check = setting_.errands.Begin<Check>(*this, context.now.monotonic + kCheckMax);
  wire::SegmentRequest request = segment_.Request(check.id());
  request.durable = true;
  context.SendAll(owners_, std::move(request));
  asked_ = owners_;
}

bool Handover::OnOwnersPage(OpContext& context, PeerIndex from, const wire::SegmentReply& reply) {
  if (std::erase(asked_, from) == 0) return asked_.empty();
  if (!reply.error && !segment_.IsPage(reply, setting_.buckets)) {
    context.counters.Add(Count::kRefusedMalformed);
  } else if (reply.durable && !reply.error) {
    auto row = page_.begin();
    for (const wire::SegmentRow& theirs : reply.rows) {
      while (row != page_.end() && row->key < theirs.key) ++row;
      if (row == page_.end()) break;
      if (row->key == theirs.key && row->digest == theirs.digest) ++row->holders;
    }
  }
  return asked_.empty();
}

bool Handover::StartRow(OpContext& context) {
  if (unchecked_ || !asked_.empty()) return false;
  while (!page_.empty() && in_flight_ < kRowsMax) {
    Row& row = page_.front();
    const auto key = storage::DecodeKey(row.key);
    const ReplicaCount n = key ? setting_.buckets.Find(key->bucket).replicas() : ReplicaCount();
    if (!key || std::ranges::count(foreign_[*reading_], n) == 0) {
      page_.pop_front();
      continue;
    }
    std::vector<PeerIndex> owners = ReceiversOf(context.peers, *reading_, n);
    if (!CanReachAll(context.peers, owners)) {
      if (std::ranges::count(skipped_, n) == 0) skipped_.push_back(n);
      page_.pop_front();
      continue;
    }
    if (!context.budget.Take(context.now.monotonic, row.key.size() + row.record.size())) break;
    const bool held = row.holders > 0 && row.holders == owners.size() && owners == owners_;
    HandoverRow::Setting setting{.key = std::move(row.key),
                                 .record = std::move(row.record),
                                 .owners = std::move(owners),
                                 .hint_owner = std::nullopt,
                                 .held = held};
    page_.pop_front();
    ++in_flight_;
    auto& begun = setting_.errands.Begin<OwnRow>(*this, std::move(setting));
    setting_.errands.Settle(context, begun, begun.Begin(context));
    return true;
  }
  return false;
}

void Handover::RowEnded(OpContext& context, bool gone) {
  --in_flight_;
  (gone ? progressed_ : failed_) = true;
  // A busy store takes some rows and refuses the rest. Pausing then would leave it idle.
  not_before_ = progressed_ ? MonotonicTime() : context.now.monotonic + kPause;
}

}  // namespace eddy::node

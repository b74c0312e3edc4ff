#include "node/hinted_handoff/hint_delivery.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "node/background/handover.h"
#include "node/write_notes.h"
#include "storage/hints/hint_note.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

class HintDelivery::ToOwner final : public Errand {
 public:
  ToOwner(HintDelivery& delivery, NodeId owner, Row row)
      : delivery_(delivery),
        owner_(owner),
        digest_(storage::RecordDigest(row.record)),
        bytes_(row.bytes()),
        row_(std::move(row)) {}

  void Begin(OpContext& context, PeerIndex to) {
    to_ = to;
    if (row_.read_bytes_max == 0) return Send(context, std::move(row_.record));
    context.effects.verbs.push_back(storage::StoreVerb{
        .id = id(),
        .key = row_.key,
        .action = storage::ReadVerb{.despite_damage = true, .bytes_max = row_.read_bytes_max},
        .background = true});
  }
  void Remove(OpContext& context) {
    step_ = Step::kRemoving;
    // Synced: a hint that came back after a crash would be news of what may be forgotten by then.
    context.effects.verbs.push_back(
        storage::StoreVerb{.id = id(),
                           .key = row_.key,
                           .durability = storage::Durability::kSync,
                           .action = storage::RemoveVerb{.digest = digest_},
                           .hint_owner = owner_,
                           .background = true});
  }

  Progress OnWriteReply(OpContext& context, PeerIndex from,
                        const wire::WriteReply& reply) override {
    if (from != to_ || step_ != Step::kSending) return Progress::kUnderWay;
    context.peers.Answered(to_);
    if (reply.error) return Progress::kFailed;
    WriteNotes::NoteHintDelivered(context, to_);
    context.counters.Add(Count::kHintsDelivered);
    delivery_.announcer_.NoteDelivered(context, to_, row_.key);
    Remove(context);
    return Progress::kUnderWay;
  }
  Progress OnStore(OpContext& context, storage::StoreResult result) override {
    if (step_ == Step::kReading) return OnOwnRecord(context, std::move(result));
    return result.record && result.record->empty() ? Progress::kDone : Progress::kFailed;
  }
  Progress OnPeerDown(OpContext&, PeerIndex peer) override {
    return step_ == Step::kRemoving || to_ != peer ? Progress::kUnderWay : Progress::kFailed;
  }
  Progress OnTick(OpContext& context) override {
    if (step_ != Step::kSending || context.now.monotonic < give_up_at_) return Progress::kUnderWay;
    if (context.peers.IsTransferring(to_, context.now.monotonic)) return Progress::kUnderWay;
    context.peers.LeftUnanswered(to_);
    return Progress::kFailed;
  }
  void Ended(OpContext& context, bool done) override {
    delivery_.RowEnded(context, owner_, bytes_, done);
  }
  void GivenUp(OpContext& context) override { context.budget.Return(bytes_); }
  bool CarriesRecords() const override { return true; }

 private:
  enum class Step : uint8_t { kReading, kSending, kRemoving };

  Progress OnOwnRecord(OpContext& context, storage::StoreResult result) {
    if (result.oversized_bytes > 0) {
      row_.read_bytes_max = static_cast<uint32_t>(result.oversized_bytes) + kGrowthBytes;
      delivery_.routes_[owner_].page.push_front(std::move(row_));
      return Progress::kDone;
    }
    if (!result.record && result.record.error().code != Code::kCorruption) return Progress::kFailed;
    if (result.record && !result.record->empty()) {
      Send(context, *std::move(result.record));
    } else {
      // The record was handed over, dropped with its table, or lost.
      Remove(context);
    }
    return Progress::kUnderWay;
  }
  void Send(OpContext& context, std::string record) {
    step_ = Step::kSending;
    give_up_at_ = context.now.monotonic + kRowMax;
    // As a repair, which a replica of a linearizable key does not take for a vote.
    context.Send(to_,
                 wire::WriteRequest{.op = id(),
                                    .key = row_.key,
                                    .record = std::move(record),
                                    .durability = static_cast<uint8_t>(storage::Durability::kSync),
                                    .budget = kRowMax,
                                    .background = true,
                                    .outbox = WriteNotes::MarkForHint(context)});
  }

  HintDelivery& delivery_;
  const NodeId owner_;
  const Digest digest_;
  const size_t bytes_;
  Row row_;
  PeerIndex to_;
  Step step_ = Step::kReading;
  MonotonicTime give_up_at_;
};

class HintDelivery::ToOthers final : public HandoverRow {
 public:
  ToOthers(HintDelivery& delivery, NodeId owner, Setting setting)
      : HandoverRow(std::move(setting), delivery.setting_.topology),
        delivery_(delivery),
        owner_(owner) {}

  void Ended(OpContext& context, bool done) override {
    if (!IsCurrent()) return context.budget.Return(bytes());
    delivery_.RowEnded(context, owner_, bytes(), done);
  }

 private:
  HintDelivery& delivery_;
  const NodeId owner_;
};

void HintDelivery::Start(OpContext& context) {
  if (context.hints.empty()) return;
  while (!setting_.errands.full() && StartNext(context)) {
  }
}

bool HintDelivery::StartNext(OpContext& context) {
  const auto& notes = context.hints.notes();
  for (auto at = notes.begin(); at != notes.end();) {
    const NodeId owner = at->first;
    ++at;  // now: an owner without hints is struck from the book
    const auto peer = context.peers.Find(owner);
    const bool is_gone = !peer || !setting_.topology.IsMember(*peer);
    if (!is_gone && !context.peers.Reachable(*peer)) continue;
    if (StartFor(context, owner, routes_[owner])) return true;
  }
  return false;
}

bool HintDelivery::StartFor(OpContext& context, NodeId owner, Route& route) {
  if (route.scanning || context.now.monotonic < route.not_before) return false;
  if (!route.page.empty()) {
    // One that has fallen silent is asked for one sign of life at a time.
    const auto peer = context.peers.Find(owner);
    if (route.in_flight > 0 && peer && context.peers.Silent(*peer)) return false;
    if (!context.budget.Take(context.now.monotonic, route.page.front().bytes())) return false;
    ++route.in_flight;
    Row row = std::move(route.page.front());
    route.page.pop_front();
    BeginRow(context, owner, std::move(row));
    return true;
  }
  if (route.at_end) {
    // Its last rows are on their way still.
    if (route.in_flight > 0) return false;
    const bool all_delivered = !route.failed;
    const uint64_t notes = route.notes;
    route = Route();
    if (all_delivered) context.hints.Delivered(owner, notes);
    if (!context.hints.MayHold(owner)) return false;
  }
  if (route.next.empty()) route.notes = context.hints.notes().at(owner).noted;
  route.scanning = true;
  BeginScan(context, owner, route.next);
  return true;
}

void HintDelivery::BeginRow(OpContext& context, NodeId owner, Row row) {
  const Topology& topology = setting_.topology;
  std::vector<PeerIndex> owners;
  if (const auto key = storage::DecodeKey(row.key)) {
    owners = topology.Owners(topology.newest().PartitionOf(ring::Token{key->token}),
                             setting_.buckets.Find(key->bucket).replicas());
  }
  const auto peer = context.peers.Find(owner);
  if (peer && topology.IsMember(*peer) && std::ranges::find(owners, *peer) != owners.end()) {
    setting_.errands.Begin<ToOwner>(*this, owner, std::move(row)).Begin(context, *peer);
    return;
  }
  // The replicas that have taken its place get this node's own record by their transfer.
  if (row.read_bytes_max > 0) {
    setting_.errands.Begin<ToOwner>(*this, owner, std::move(row)).Remove(context);
    return;
  }
  std::erase_if(owners,
                [&](PeerIndex other) { return other != kSelf && !topology.IsMember(other); });
  auto& begun =
      setting_.errands.Begin<ToOthers>(*this, owner,
                                       HandoverRow::Setting{.key = std::move(row.key),
                                                            .record = std::move(row.record),
                                                            .owners = std::move(owners),
                                                            .hint_owner = owner});
  setting_.errands.Settle(context, begun, begun.Begin(context));
}

void HintDelivery::BeginScan(OpContext& context, NodeId owner, const std::string& from) {
  setting_.errands.Ask(context,
                       storage::StoreVerb{.key = from,
                                          .action = storage::ScanVerb{.rows_max = kPageRows,
                                                                      .bytes_max = kPageBytes},
                                          .hint_owner = owner},
                       [this, owner](OpContext& now, storage::StoreResult result) {
                         OnScanned(now, owner, std::move(result));
                       });
}

void HintDelivery::OnScanned(OpContext& context, NodeId owner, storage::StoreResult result) {
  Route& route = routes_[owner];
  route.scanning = false;
  if (!result.record) {
    route.at_end = true;
    route.failed = true;
    route.not_before = context.now.monotonic + kPause;
    return;
  }
  for (storage::ScannedRow& row : result.rows) {
    if (!row.record) {
      // A row that rots is lost; the other replicas have the record, and repair finds the owner.
      context.counters.Add(Count::kHintsCorrupt);
      context.effects.verbs.push_back(
          storage::StoreVerb{.id = kNobodyWaits,
                             .key = std::move(row.key),
                             .durability = storage::Durability::kOs,
                             .action = storage::RemoveVerb{.digest = {}, .if_bad = true},
                             .hint_owner = owner});
      // Whether it has gone, the next pass sees.
      route.failed = true;
      route.not_before = context.now.monotonic + kPause;
      continue;
    }
    const std::optional<uint32_t> noted = storage::NotedBytes(*row.record);
    route.page.push_back(
        Row{std::move(row.key), *std::move(row.record), noted ? *noted + kGrowthBytes : 0});
  }
  route.next = std::move(result.next);
  route.at_end = route.next.empty();
}

void HintDelivery::RowEnded(OpContext& context, NodeId owner, size_t bytes, bool removed) {
  context.budget.Return(bytes);
  Route& route = routes_[owner];
  --route.in_flight;
  if (removed) return;
  // What is left of this pass is read again with the next.
  route.failed = true;
  route.page.clear();
  route.at_end = true;
  route.not_before = context.now.monotonic + kPause;
}

}  // namespace eddy::node

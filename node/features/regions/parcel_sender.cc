#include "node/features/regions/parcel_sender.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "model/types/chunks/deleted_dots.h"
#include "ring/token.h"
#include "storage/records/apply.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr unsigned kRegionIdShift = 24;
// What a key on its way counts against the memory for parcels, and so at least.
constexpr size_t kTransferBytes = 256;
constexpr size_t kMissingMax = 128 * 1024;
// Of the keys on their way, the ones that are being read, and whose size is not known yet.
constexpr size_t kUnsentMax = 2048;
// Clients wait in the same queue for the disk, so there are fewer while reads take longer. The
// first reads are few too, because they show the size of the records.
constexpr Duration kOwnReadTimeMax = milliseconds(2);
constexpr size_t kUnsentMin = 32;
static_assert(2 * kUnsentMax <= ParcelCodec::kRecordsMax);  // with their keys' own records
// Keys wait so long for others, or until so many have come, to share a parcel.
constexpr Duration kGatherTime = milliseconds(25);
constexpr size_t kGatheredKeys = 256;
constexpr size_t kScannedPagesBytes = size_t{256} << 10;
// The keys of one hash slot stay in one parcel up to this size, so that they are stored together.
constexpr size_t kSlotParcelBytesMax = size_t{4} << 20;
// A first read gives up at this size, so that the window bounds the memory of the reads.
constexpr uint32_t kSmallRecordBytesMax = 8 << 10;
constexpr size_t kUnknownRecordBytes = size_t{32} << 10;
// After so many failures a key goes by itself, in case another one of its slot is the cause.
constexpr uint8_t kFailuresUntilAlone = 3;
// And after so many a chunk goes without its key's own record, since the receiver refuses only a
// single record as too large for good.
constexpr uint8_t kFailuresUntilBare = 250;

// In the place of a comparison's id, for the keys of node/features/regions/dropped_hints.h.
constexpr uint64_t kDroppedHintsExchange = UINT64_MAX;

constexpr Duration kRetryPause = milliseconds(50);
constexpr Duration kReplicaReadMax = seconds(2);
constexpr Duration kParcelReplyMax = seconds(5);
// So that a large parcel gets through a link of 100 kB/s.
constexpr Duration kReplyTimePerByte = std::chrono::microseconds(10);

uint32_t TransferIdsOf(ring::RegionId region) {
  return kTransferIds + (uint32_t{region.value} << kRegionIdShift);
}

uint16_t SlotOfKey(std::string_view key) { return ring::SlotOf({storage::TokenOfKey(key)}); }

}  // namespace

ParcelSender::ParcelSender(const Services& node, Outbox* outbox, ParcelCodec* codec,
                           ring::RegionId region)
    : node_(node),
      outbox_(*outbox),
      codec_(*codec),
      region_(region),
      queue_(outbox, outbox->TakeCursor(region), node.options.parcel_bytes_max / kTransferBytes),
      // Each may need another one for its key's own record.
      transfers_(2 * (node.options.parcel_bytes_max / kTransferBytes),
                 static_cast<uint32_t>(node.random.Next()), TransferIdsOf(region)),
      window_(node.options.parcel_bytes_max),
      unsent_max_(kUnsentMin) {}

ring::RegionId ParcelSender::RegionOfId(uint64_t id) {
  return {static_cast<uint8_t>(id >> kRegionIdShift & (ring::kRegionsMax - 1))};
}

// --- The keys that wait

void ParcelSender::AddMissing(std::string key, uint64_t exchange) {
  if (missing_.size() < kMissingMax) {
    missing_.push_back({.key = std::move(key), .needs_record = true, .exchange = exchange});
  } else {
    EndMissing(exchange, false);
  }
}

RegionQueue::Item ParcelSender::Take() {
  if (queue_.size() > 0) return queue_.Take();
  RegionQueue::Item item = std::move(missing_.front());
  missing_.pop_front();
  return item;
}

void ParcelSender::Arrived(const RegionQueue::Item& item) {
  if (item.exchange == 0) return queue_.Arrived(item);
  EndMissing(item.exchange, true);
}

void ParcelSender::Retry(RegionQueue::Item item) {
  if (item.exchange == 0) return queue_.Retry(std::move(item));
  missing_.push_back(std::move(item));
}

void ParcelSender::EndMissing(uint64_t exchange, bool has_arrived) {
  if (exchange == kDroppedHintsExchange) return queue_.dropped_hints().KeyEnded(has_arrived);
  ended_missing_.emplace_back(exchange, has_arrived);
}

// --- Hints whose notes were dropped

void ParcelSender::ScanDroppedHints(OpContext& context) {
  DroppedHints& dropped = queue_.dropped_hints();
  // After the comparison, so that the scan also sees hints that were being written at the overflow.
  if (!dropped.is_scan_due() || !is_reachable_ || queue_.has_gap()) return;
  if (std::optional<storage::StoreVerb> scan = dropped.NextScan(context.hints)) {
    scan->id = NewScanId();
    hint_scan_ = scan->id;
    return context.effects.verbs.push_back(*std::move(scan));
  }
  // This node may have become a replica of a hint's key.
  std::vector<PeerIndex> receivers = {kSelf};
  for (const PeerIndex peer : node_.topology.neighbours()) {
    if (outbox_.MayHaveUnsentHint(peer)) receivers.push_back(peer);
  }
  dropped.Await(context.now.monotonic, std::move(receivers));
}

void ParcelSender::OnDroppedHints(MonotonicTime now, const storage::StoreResult& page) {
  hint_scan_.reset();
  if (!page.record) paused_until_ = now + kRetryPause;
  for (std::string& key : queue_.dropped_hints().OnScanned(page)) {
    missing_.push_back({.key = std::move(key),
                        .is_hint = true,
                        .needs_record = true,
                        .exchange = kDroppedHintsExchange});
  }
}

// --- Reading

// No transfer has an id whose lower half is the base itself.
uint64_t ParcelSender::NewScanId() const {
  return node_.random.Next() << 32 | TransferIdsOf(region_);
}

void ParcelSender::ReadPages(OpContext& context) {
  if (scan_ || !queue_.Read(context.now)) return;
  scan_ = NewScanId();
  scan_end_ = outbox_.first_in_memory();
  context.effects.verbs.push_back(
      {.id = *scan_,
       .key = storage::OutboxPageKey(queue_.unread()),
       .action = storage::ScanVerb{.end = storage::OutboxPageKey(scan_end_),
                                   .rows_max = 1024,
                                   .bytes_max = kScannedPagesBytes,
                                   .meta = true}});
}

void ParcelSender::OnPages(OpContext& context, const storage::StoreResult& result) {
  scan_.reset();
  if (!result.record) {
    paused_until_ = context.now.monotonic + kRetryPause;
    return;
  }
  for (const storage::ScannedRow& row : result.rows) {
    const auto page = row.record ? storage::DecodeOutboxPage(*row.record) : std::nullopt;
    if (!page) outbox_.BeginLife();
    if (const auto number = storage::OutboxPageIn(row.key)) {
      queue_.Add(context.now, *number, page ? &*page : nullptr);
    }
  }
  if (result.next.empty()) queue_.SkipTo(scan_end_);
}

void ParcelSender::Advance(OpContext& context, bool is_urgent) {
  const MonotonicTime now = context.now.monotonic;
  if (now < paused_until_) return;
  // Urgent keys have half a window of their own, also beside a backlog that has overfilled its
  // window with records larger than was guessed.
  const size_t urgent_max =
      std::max(window_.bytes(), bytes_in_flight_ - urgent_bytes_) + window_.bytes() / 2;
  while (is_reachable_ && queue_.has_urgent() && HasRoom(urgent_max, kUnsentMax)) {
    Begin(context, queue_.TakeUrgent());
  }
  ReadPages(context);
  ScanDroppedHints(context);
  const bool is_due = is_urgent || now >= begin_at_ || waiting() >= kGatheredKeys;
  if (!is_reachable_ || !is_due || waiting() == 0) return;
  // A few keys at a time would make small parcels, which compress badly.
  if (now < begin_at_ && (transfers_.size() > sent_ || 2 * bytes_in_flight_ > window_.bytes()))
    return;
  begin_at_ = now + kGatherTime;
  while (waiting() > 0 && HasRoom(window_.bytes(), unsent_max_)) Begin(context, Take());
  window_.NoteFull(waiting() > 0 && 2 * bytes_in_flight_ >= window_.bytes());
}

bool ParcelSender::HasRoom(size_t bytes_max, size_t unsent_max) const {
  return transfers_.size() < node_.options.parcel_bytes_max / kTransferBytes &&
         transfers_.size() < sent_ + unsent_max && bytes_in_flight_ < bytes_max;
}

void ParcelSender::Begin(OpContext& context, RegionQueue::Item item) {
  const BucketProperties& bucket = node_.buckets.Find(storage::BucketIn(item.key));
  // A key of a linearizable bucket comes here only as a hint, and reaches other regions by votes.
  if (bucket.one_order() ||
      !ring::HasRegion(node_.topology.RegionsOf(bucket.replicas()), region_)) {
    return Arrived(item);
  }
  Read(context, std::move(item), 0);
}

void ParcelSender::Read(OpContext& context, RegionQueue::Item item, uint64_t for_parcel) {
  storage::ReadVerb read{.bytes_max =
                             item.bytes == 0 && for_parcel == 0 ? kSmallRecordBytesMax : 0};
  if (item.is_hint) {
    for (const auto& [owner, notes] : context.hints.notes()) read.hint_owners.push_back(owner);
  }
  const size_t charged = std::max(item.bytes, item.is_hint ? kUnknownRecordBytes : usual_bytes_);
  context.effects.verbs.push_back(
      {.id = transfers_.NextId(), .key = item.key, .action = std::move(read)});
  Transfer transfer{
      .item = std::move(item), .began_at = context.now.monotonic, .for_parcel = for_parcel};
  Charge(&transfer, charged);
  transfers_.Insert(std::move(transfer));
}

void ParcelSender::Charge(Transfer* transfer, size_t bytes) {
  const size_t before = std::exchange(transfer->charged, bytes);
  bytes_in_flight_ = bytes_in_flight_ - before + bytes;
  if (transfer->item.is_urgent) urgent_bytes_ = urgent_bytes_ - before + bytes;
}

void ParcelSender::Complete(OpContext& context, storage::StoreResult&& result) {
  const uint64_t id = result.id;
  if (scan_ == id) return OnPages(context, result);
  if (hint_scan_ == id) return OnDroppedHints(context.now.monotonic, result);
  if (Transfer* const transfer = transfers_.Find(id)) {
    OnRead(context, id, transfer, std::move(result));
  }
}

void ParcelSender::OnRead(OpContext& context, uint64_t id, Transfer* transfer,
                          storage::StoreResult&& result) {
  const bool was_slow = context.now.monotonic > transfer->began_at + kOwnReadTimeMax;
  unsent_max_ = std::clamp(was_slow ? unsent_max_ - 1 : unsent_max_ + 1, kUnsentMin, kUnsentMax);
  if (result.oversized_bytes > 0) {
    transfer->item.bytes = result.oversized_bytes;
    return Retry(End(id));
  }
  if (!result.record && result.record.error().code == Code::kBusy) {
    return Fail(context.now.monotonic, id);
  }
  const bool has_read = result.record.has_value();
  if (has_read) transfer->record = *std::move(result.record);
  const Topology& topology = node_.topology;
  const std::string& key = transfer->item.key;
  const auto placed = topology.PlaceIn(topology.region(), {storage::TokenOfKey(key)},
                                       node_.buckets.Find(storage::BucketIn(key)), {});
  // A region that stores the bucket no more has handed over only what the others hold.
  if (!placed) return has_read ? Address(context, id, transfer) : Fail(context.now.monotonic, id);
  const Placement& placement = placed->placement;
  const bool is_reader = placement.PlaceOf(kSelf) < placement.readers;
  // A dropped hint that has left this node is sent by the replica that got it.
  const bool is_complete =
      transfer->item.exchange == kDroppedHintsExchange || (is_reader && !transfer->item.is_hint);
  if (has_read && is_complete) return Address(context, id, transfer);
  // This node's copy was removed only after a replica had stored it, so that is read second.
  size_t others = 0;
  for (const PeerIndex replica : std::span(placement.replicas).first(placement.readers)) {
    if (replica == kSelf || !topology.IsMember(replica)) continue;
    ++others;
    if (context.peers.Reachable(replica)) transfer->awaited.push_back(replica);
  }
  transfer->answers_needed =
      std::min(others, placement.readers / size_t{2} + (is_reader && has_read ? 0 : 1));
  context.SendAll(
      transfer->awaited,
      wire::ReadRequest{
          .op = id, .key = key, .have = {}, .budget = kReplicaReadMax, .epoch = placement.epoch});
  transfer->give_up_at = context.now.monotonic + kReplicaReadMax;
  ++asking_;
  OnReplicaAnswered(context, id, transfer);
}

void ParcelSender::Receive(OpContext& context, PeerIndex from, wire::ReadReply&& reply) {
  Transfer* const transfer = transfers_.Find(reply.op);
  if (transfer == nullptr || std::erase(transfer->awaited, from) == 0) {
    return context.counters.Add(Count::kLateReplies);
  }
  storage::JoinVerb theirs{.record = std::move(reply.record)};
  if (auto joined = storage::ApplyJoin(&theirs, transfer->record, {}); joined && !reply.error) {
    transfer->record = *std::move(joined);
    if (transfer->answers_needed > 0) --transfer->answers_needed;
  }
  OnReplicaAnswered(context, reply.op, transfer);
}

void ParcelSender::OnReplicaAnswered(OpContext& context, uint64_t id, Transfer* transfer) {
  if (!transfer->awaited.empty()) return;
  --asking_;
  transfer->give_up_at = MonotonicTime::max();
  if (transfer->answers_needed > 0) return Fail(context.now.monotonic, id);
  Address(context, id, transfer);
}

// --- Sending

void ParcelSender::Address(OpContext& context, uint64_t id, Transfer* transfer) {
  if (transfer->for_parcel != 0) return EndOwnRecord(id, /*has_failed=*/false);
  const std::string& key = transfer->item.key;
  const auto placed = node_.topology.PlaceIn(region_, {storage::TokenOfKey(key)},
                                             node_.buckets.Find(storage::BucketIn(key)), {});
  // An absent record was never stored, or all regions have removed its tombstone.
  if (transfer->record.empty() || !placed) return Arrived(End(id));
  // A region that gives up the bucket gets no new replicas for those that were removed.
  const auto is_member = [this](PeerIndex peer) { return node_.topology.IsMember(peer); };
  if (std::ranges::none_of(placed->placement.replicas, is_member)) return Arrived(End(id));
  const size_t bytes = key.size() + transfer->record.size();
  Charge(transfer, bytes);
  if (bytes <= kSmallRecordBytesMax) usual_bytes_ = (7 * usual_bytes_ + bytes) / 8;
  InlineVector<PeerIndex, Placement::kPlacesMax + ring::kWalkMax> receivers;
  const auto add_reachable = [&](std::span<const PeerIndex> peers) {
    for (const PeerIndex peer : peers) {
      if (context.peers.Reachable(peer)) receivers.push_back(peer);
    }
  };
  add_reachable(placed->placement.replicas);
  if (receivers.empty() && placed->quorum.sloppy) add_reachable(placed->placement.stand_ins);
  if (receivers.empty()) return Fail(context.now.monotonic, id);
  std::ranges::stable_partition(receivers,
                                [&](PeerIndex peer) { return !context.peers.IsAskedLast(peer); });
  ready_[receivers[transfer->item.failures % receivers.size()]].push_back(id);
}

void ParcelSender::EndTurn(OpContext& context) {
  queue_.ReadUrgent([this](std::string_view key) {
    return node_.buckets.Find(storage::BucketIn(key)).w_regions > 1;
  });
  for (auto parcel = unsent_.begin(); parcel != unsent_.end();) {
    const auto current = parcel++;
    if (current->second.reads > 0) continue;
    SendWithOwnRecords(context, unsent_.extract(current).mapped());
  }
  const auto transfer_of = [&](uint64_t id) -> const Transfer& { return *transfers_.Find(id); };
  for (auto& [to, ids] : std::exchange(ready_, {})) {
    std::ranges::stable_sort(
        ids, {}, [&](uint64_t id) -> std::string_view { return transfer_of(id).item.key; });
    size_t first = 0;
    size_t bytes = 0;
    for (size_t at = 1; at <= ids.size(); ++at) {
      const Transfer& last = transfer_of(ids[at - 1]);
      bytes += last.charged;
      if (at < ids.size()) {
        const Transfer& next = transfer_of(ids[at]);
        const bool same_slot = SlotOfKey(last.item.key) == SlotOfKey(next.item.key);
        const bool fits =
            bytes + next.charged <= (same_slot ? kSlotParcelBytesMax : window_.parcel_bytes());
        const bool goes_alone =
            same_slot && std::max(last.item.failures, next.item.failures) >= kFailuresUntilAlone;
        if (fits && !goes_alone) continue;
      }
      const std::span part = std::span(ids).subspan(first, at - first);
      ReadOwnRecords(context, {.to = to, .transfers = {part.begin(), part.end()}});
      first = at;
      bytes = 0;
    }
  }
}

void ParcelSender::ReadOwnRecords(OpContext& context, UnsentParcel parcel) {
  const uint64_t parcel_id = parcel.transfers.front();
  std::map<std::string, bool> is_hint_by_key;
  for (const uint64_t id : parcel.transfers) {
    const RegionQueue::Item& item = transfers_.Find(id)->item;
    if (storage::ChunkIn(item.key).empty() || item.failures >= kFailuresUntilBare) continue;
    is_hint_by_key[storage::KeyWithoutChunk(item.key)] |= item.is_hint;
  }
  if (is_hint_by_key.empty()) return Send(context, parcel, parcel.transfers);
  parcel.reads = is_hint_by_key.size();
  unsent_.emplace(parcel_id, std::move(parcel));
  for (const auto& [key, is_hint] : is_hint_by_key) {
    Read(context, {.key = key, .is_hint = is_hint}, parcel_id);
  }
}

void ParcelSender::EndOwnRecord(uint64_t id, bool has_failed) {
  Transfer& transfer = *transfers_.Find(id);
  UnsentParcel& parcel = unsent_.at(transfer.for_parcel);
  const auto own = storage::DecodeOutline(transfer.record);
  // The region's note of its own sweep proves that it has the note of the delete.
  if (own && !types::DeletedDots::UnsweptIn(own->context(), region_.value).empty()) {
    parcel.own_records[transfer.item.key] = std::move(transfer.record);
  }
  parcel.has_failed |= has_failed;
  --parcel.reads;
  End(id);
}

void ParcelSender::SendWithOwnRecords(OpContext& context, const UnsentParcel& parcel) {
  std::span rest(parcel.transfers);
  if (parcel.has_failed) {
    for (const uint64_t id : rest) Fail(context.now.monotonic, id);
    return;
  }
  // The own records were not counted when the parcel was formed.
  size_t bytes = 0;
  for (const auto& [key, record] : parcel.own_records) {
    bytes += record.size();
    if (bytes <= kSlotParcelBytesMax) continue;
    const auto comes_first = [&](uint64_t id) { return transfers_.Find(id)->item.key < key; };
    const auto count = static_cast<size_t>(std::ranges::count_if(rest, comes_first));
    if (count > 0) Send(context, parcel, rest.first(count));
    rest = rest.subspan(count);
    bytes = record.size();
  }
  Send(context, parcel, rest);
}

void ParcelSender::Send(OpContext& context, const UnsentParcel& unsent,
                        std::span<const uint64_t> part) {
  std::vector<wire::KeyedRecord> records;
  std::vector<uint64_t> ids;
  size_t bytes = 0;
  bool has_patches = false;
  sent_ += part.size();
  const auto& owns = unsent.own_records;
  for (const uint64_t id : part) {
    Transfer& transfer = *transfers_.Find(id);
    bytes += transfer.charged;
    RegionQueue::Item& item = transfer.item;
    std::string record = std::exchange(transfer.record, {});
    const auto own = owns.empty() ? owns.end() : owns.find(storage::KeyWithoutChunk(item.key));
    if (own != owns.end() && own->first == item.key) {
      storage::JoinVerb later{.record = own->second};
      record = storage::ApplyJoin(&later, record, {}).value_or(own->second);
      item.needs_record = true;
    } else if (own != owns.end() && (records.empty() || records.back().key < own->first ||
                                     records.back().key == item.key)) {
      // The receiver stores the keys of a hash slot as one batch as long as they ascend.
      records.push_back({.key = own->first, .record = own->second});
      ids.push_back(0);
    }
    auto patch = outbox_.patches().Send(item.key, record, region_);
    // A refusal would cost a waiting client one more round trip.
    if (patch && !item.is_urgent && !item.needs_record) {
      record = *std::move(patch);
      has_patches = true;
    }
    records.push_back({.key = item.key, .record = std::move(record)});
    ids.push_back(id);
  }
  const PeerIndex to = unsent.to;
  wire::Parcel parcel{.op = part.front(), .compressed = codec_.Pack(records)};
  context.counters.Add(Count::kParcelsSent);
  context.counters.Add(Count::kParcelRecordsSent, ids.size());
  context.counters.Add(Count::kParcelBytesSent, parcel.compressed.size());
  const MonotonicTime now = context.now.monotonic;
  const Duration patience =
      kParcelReplyMax + kReplyTimePerByte * static_cast<Duration::rep>(parcel.compressed.size());
  parcels_[parcel.op] = {.to = to,
                         .transfers = std::move(ids),
                         .bytes = bytes,
                         .has_patches = has_patches,
                         .sent_at = now,
                         .give_up_at = now + patience};
  context.Send(to, std::move(parcel));
}

void ParcelSender::Receive(OpContext& context, PeerIndex from, const wire::ParcelReply& reply) {
  using Outcome = wire::ParcelReply::Outcome;
  const auto found = parcels_.find(reply.op);
  if (found == parcels_.end() || found->second.to != from) {
    return context.counters.Add(Count::kLateReplies);
  }
  const SentParcel parcel = std::move(parcels_.extract(found).mapped());
  context.peers.Answered(from);
  if (reply.outcomes.empty())
    window_.Answered(context.now.monotonic, parcel.sent_at, parcel.bytes, bytes_in_flight_);
  for (size_t at = 0; at < parcel.transfers.size(); ++at) {
    if (parcel.transfers[at] == 0) continue;
    --sent_;
    Outcome outcome = reply.outcomes.empty() ? Outcome::kStored : Outcome::kTryAgain;
    if (at < reply.outcomes.size()) outcome = static_cast<Outcome>(reply.outcomes[at]);
    if (outcome == Outcome::kRefused) context.counters.Add(Count::kParcelRecordsRefused);
    if (outcome == Outcome::kStored || outcome == Outcome::kRefused) {
      Arrived(End(parcel.transfers[at]));
    } else if (parcel.has_patches) {
      RegionQueue::Item item = End(parcel.transfers[at]);
      item.needs_record = true;
      Retry(std::move(item));
    } else {
      Fail(context.now.monotonic, parcel.transfers[at]);
    }
  }
}

// --- Failures

RegionQueue::Item ParcelSender::End(uint64_t id) {
  Transfer& transfer = *transfers_.Find(id);
  Charge(&transfer, 0);
  RegionQueue::Item item = std::move(transfer.item);
  transfers_.Erase(id);
  return item;
}

void ParcelSender::Fail(MonotonicTime now, uint64_t id) {
  if (transfers_.Find(id)->for_parcel != 0) return EndOwnRecord(id, /*has_failed=*/true);
  RegionQueue::Item item = End(id);
  // It wraps around to a value that still sends the key alone, and to each receiver in turn.
  item.failures = item.failures == UINT8_MAX ? kFailuresUntilAlone : item.failures + 1;
  item.needs_record = true;
  Retry(std::move(item));
  paused_until_ = now + kRetryPause;
}

void ParcelSender::PeerDown(OpContext& context, PeerIndex peer) {
  for (auto& [id, parcel] : parcels_) {
    if (parcel.to == peer) parcel.give_up_at = context.now.monotonic;
  }
}

void ParcelSender::Tick(OpContext& context) {
  const MonotonicTime now = context.now.monotonic;
  const Topology& topology = node_.topology;
  is_reachable_ = std::ranges::any_of(topology.others(), [&](PeerIndex peer) {
    return topology.RegionOf(peer) == region_ && context.peers.Reachable(peer);
  });
  if (!is_reachable_) {
    window_.Forget();
    for (; !missing_.empty(); missing_.pop_front()) {
      EndMissing(missing_.front().exchange, false);
    }
  }
  std::erase_if(parcels_, [&](const auto& each) {
    const SentParcel& parcel = each.second;
    const bool has_time = now < parcel.give_up_at || context.peers.IsTransferring(parcel.to, now);
    if (has_time && context.peers.Reachable(parcel.to)) return false;
    context.peers.LeftUnanswered(parcel.to);
    for (const uint64_t id : parcel.transfers) {
      if (id == 0) continue;
      --sent_;
      Fail(now, id);
    }
    return true;
  });
  for (const uint64_t id : asking_ > 0 ? transfers_.Ids() : std::vector<uint64_t>()) {
    Transfer* const transfer = transfers_.Find(id);
    if (now < transfer->give_up_at) continue;
    transfer->awaited.clear();
    OnReplicaAnswered(context, id, transfer);
  }
  context.counters.Add(Count::kNotesTakenOver, queue_.TakeOver(now, is_reachable_));
  if (outbox_.BytesFrom(queue_.cursor().page) > node_.options.outbox_bytes_max) {
    context.counters.Add(Count::kOutboxOverflows);
    outbox_.BeginLife();
    queue_.Drop(now);
  }
}

}  // namespace eddy::node

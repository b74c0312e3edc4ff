#include "node/requests/chunk_scan.h"

#include <algorithm>
#include <utility>

#include "node/requests/inbox.h"
#include "storage/key.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

ChunkScan::ChunkScan(Coordination coordination, std::string from, Wants wants, ReplicaCount n,
                     unsigned partition_bits)
    : coordination_(std::move(coordination)), wants_(wants) {
  const uint64_t token = storage::TokenOfKey(coordination_.key);
  const auto partition =
      partition_bits == 0 ? 0 : static_cast<uint32_t>(token >> (64 - partition_bits));
  const uint32_t leaf = storage::LeafOf(token, partition_bits);
  segment_ = Segment::Of(partition, partition_bits, n, leaf, leaf);
  segment_.bucket = storage::DecodeKey(coordination_.key)->bucket;
  // No chunk has a name before this one.
  if (from.empty()) from.push_back('\0');
  segment_.from = storage::KeyOfChunk(coordination_.key, from);
  for (size_t place = 0; place < coordination_.placement.readers; ++place) {
    owners_.push_back({coordination_.placement.replicas[place]});
  }
  // What is held here brings the records.
  std::ranges::stable_partition(owners_, [](const Owner& owner) { return owner.peer == kSelf; });
}

bool ChunkScan::Begin(OpContext& context) { return AskEnough(context); }

bool ChunkScan::AskEnough(OpContext& context) {
  auto under_way = std::ranges::count_if(owners_, &Owner::asked);
  for (Owner& owner : owners_) {
    if (std::cmp_greater_equal(under_way, coordination_.quorum.r)) return false;
    if (owner.asked || !context.peers.Reachable(owner.peer)) continue;
    owner.asked = true;
    ++under_way;
    if (owner.peer == kSelf) {
      using Summaries = storage::ScanVerb::Summaries;
      context.effects.verbs.push_back(storage::StoreVerb{
          .id = coordination_.op,
          .key = segment_.from,
          .action =
              storage::ScanVerb{.end = storage::KeyBehindChunks(coordination_.key),
                                .rows_max = kRowsMax,
                                .summaries = wants_ == Wants::kSummaries ? Summaries::kInstead
                                                                         : Summaries::kLeftOut}});
    } else {
      wire::SegmentRequest request = segment_.Request(coordination_.op);
      request.rows_max = kRowsMax;
      request.chunks = true;
      context.Send(owner.peer, std::move(request));
    }
  }
  if (std::cmp_greater_equal(under_way, coordination_.quorum.r)) return false;
  if (coordination_.quorum.sloppy && under_way > 0) {
    // Who stands in for the others has nothing that was there before.
    coordination_.quorum.r = static_cast<uint8_t>(under_way);
    return Finish(context);
  }
  return Fail(
      context,
      {Code::kUnavailable,
       "too few replicas of a large collection can be reached to scan it; start the others"});
}

void ChunkScan::Take(const std::string& key, const Digest& digest,
                     std::optional<std::string> record) {
  if (!storage::IsChunkOf(key, coordination_.key)) return;
  Row& row = rows_[key];
  if (row.holders == 0) row.digest = digest;
  if (row.digest == digest) ++row.holders;
  if (record) row.record = std::move(record);
}

bool ChunkScan::OnStore(OpContext& context, storage::StoreResult result) {
  if (!result.record) return Refused(context, kSelf, result.record.error());
  for (storage::ScannedRow& row : result.rows) {
    std::optional<std::string> record;
    if (row.record) record = *std::move(row.record);
    Take(row.key, row.digest, std::move(record));
  }
  return Answered(context, kSelf, result.next);
}

bool ChunkScan::OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) {
  if (reply.error) return Refused(context, from, *std::move(reply.error));
  for (const wire::SegmentRow& row : reply.rows) Take(row.key, row.digest, std::nullopt);
  const bool more = storage::IsChunkOf(reply.next, coordination_.key);
  return Answered(context, from, more ? reply.next : std::string());
}

bool ChunkScan::Answered(OpContext& context, PeerIndex peer, const std::string& next) {
  const auto owner = std::ranges::find(owners_, peer, &Owner::peer);
  if (owner == owners_.end() || !owner->asked || owner->answered) return false;
  owner->answered = true;
  if (!next.empty() && (horizon_.empty() || next < horizon_)) horizon_ = next;
  return Finish(context);
}

bool ChunkScan::Finish(OpContext& context) {
  const auto answered = std::ranges::count_if(owners_, &Owner::answered);
  if (std::cmp_less(answered, coordination_.quorum.r)) return false;
  ChunkPage page{.program = std::get<ToRun>(coordination_.origin.to).id, .key = coordination_.key};
  for (auto& [key, row] : rows_) {
    if (!horizon_.empty() && key >= horizon_) break;
    const bool same = std::cmp_equal(row.holders, answered);
    page.records.emplace(key.substr(coordination_.key.size()),
                         same ? std::move(row.record) : std::nullopt);
  }
  if (!horizon_.empty()) page.next = horizon_.substr(coordination_.key.size());
  context.inbox.pages.push_back(std::move(page));
  return true;
}

bool ChunkScan::Fail(OpContext& context, Error error) {
  context.inbox.pages.push_back({.program = std::get<ToRun>(coordination_.origin.to).id,
                                 .key = coordination_.key,
                                 .error = std::move(error)});
  return true;
}

bool ChunkScan::Refused(OpContext& context, PeerIndex peer, Error error) {
  if (error.code == Code::kUnavailable && peer != kSelf) return OnPeerDown(context, peer);
  if (error.code != Code::kBusy) return Fail(context, std::move(error));
  const auto owner = std::ranges::find(owners_, peer, &Owner::peer);
  if (owner != owners_.end() && !owner->answered) owner->asked = false;
  return false;
}

bool ChunkScan::OnPeerDown(OpContext& context, PeerIndex peer) {
  const auto owner = std::ranges::find(owners_, peer, &Owner::peer);
  if (owner == owners_.end() || !owner->asked || owner->answered) return false;
  owners_.erase(owner);
  return AskEnough(context);
}

bool ChunkScan::OnTick(OpContext& context) {
  if (context.now.monotonic < coordination_.deadline) return AskEnough(context);
  return Fail(context, {Code::kTimeout, "the deadline passed before enough replicas had answered"});
}

}  // namespace eddy::node

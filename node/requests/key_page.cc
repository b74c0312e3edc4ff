#include "node/requests/key_page.h"

#include <algorithm>
#include <utility>

#include "model/types/reply.h"
#include "storage/hash_tree.h"
#include "storage/key.h"

namespace eddy::node {

namespace {

// A cursor is 0 at the beginning, and else the upper 52 bits of a token, plus one: numbers that
// every client library can hold. Keys that share those bits come in one page.
constexpr unsigned kBitsBelow = 12;

uint64_t TokenAt(uint64_t cursor) { return cursor == 0 ? 0 : (cursor - 1) << kBitsBelow; }

// The least record key with this token.
std::string LeastKeyOf(uint64_t token) {
  constexpr std::string_view kLeast("\0", 1);
  return storage::EncodeKey({token, kLeast, kLeast});
}

}  // namespace

uint64_t ListCursorAt(uint64_t token) { return (token >> kBitsBelow) + 1; }

uint32_t KeyPage::rows_max() const {
  // Whoever has other buckets too gets fewer of this one, and asks again.
  return std::min<uint32_t>(action_.limit + 1, wire::kSegmentRowsMax);
}

Progress KeyPage::Begin(OpContext& context) {
  const uint64_t token = TokenAt(action_.cursor);
  const Topology& topology = setting_.topology;
  const ring::Layout& layout = topology.layout();
  const BucketProperties& bucket = setting_.buckets.Find(bucket_);
  const uint32_t partition = layout.PartitionOf(ring::Token{token}).value;
  segment_ = Segment::Of(partition, layout.partition_bits(), bucket.replicas(), 0,
                         storage::HashTree::kLeaves - 1);
  segment_.bucket = bucket_;
  if (action_.cursor != 0) segment_.from = LeastKeyOf(token);
  const auto placed = topology.Place(ring::Token{token}, bucket, quorum_);
  if (!placed) return Fail(context, placed.error());
  needed_ = placed->quorum.r;
  const Placement& placement = placed->placement;
  for (size_t place = 0; place < placement.readers; ++place) {
    owners_.push_back({placement.replicas[place]});
  }
  // What is held here costs no message.
  std::ranges::stable_partition(owners_, [](const Owner& owner) { return owner.peer == kSelf; });
  return AskEnough(context);
}

Progress KeyPage::AskEnough(OpContext& context) {
  auto under_way = static_cast<size_t>(std::ranges::count_if(owners_, &Owner::asked));
  for (Owner& owner : owners_) {
    if (under_way >= needed_) return Progress::kUnderWay;
    if (owner.asked || !context.peers.Reachable(owner.peer)) continue;
    owner.asked = true;
    ++under_way;
    if (owner.peer == kSelf) {
      context.effects.verbs.push_back(storage::StoreVerb{
          .id = id(),
          .key = segment_.from,
          .action = storage::ScanVerb{
              .end = segment_.end, .rows_max = rows_max(), .digests_only = true}});
    } else {
      wire::SegmentRequest request = segment_.Request(id());
      request.rows_max = rows_max();
      context.Send(owner.peer, std::move(request));
    }
  }
  if (under_way >= needed_) return Progress::kUnderWay;
  return Fail(context, {Code::kUnavailable,
                        "too few replicas of some of the keys can be reached; start the others"});
}

Progress KeyPage::OnStore(OpContext& context, storage::StoreResult result) {
  if (!result.record) return Refused(context, kSelf, result.record.error());
  std::vector<std::string> keys;
  for (storage::ScannedRow& row : result.rows) {
    if (storage::DecodeKey(row.key)->bucket == bucket_) keys.push_back(std::move(row.key));
  }
  return Take(context, kSelf, std::move(keys), result.next);
}

Progress KeyPage::OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) {
  if (reply.error) return Refused(context, from, *std::move(reply.error));
  if (!segment_.IsPage(reply, setting_.buckets)) {
    return Fail(context, {Code::kCorruption, "a replica has listed keys of another partition"});
  }
  std::vector<std::string> keys;
  for (wire::SegmentRow& row : reply.rows) keys.push_back(std::move(row.key));
  return Take(context, from, std::move(keys), reply.next);
}

Progress KeyPage::Refused(OpContext& context, PeerIndex peer, Error error) {
  if (error.code != Code::kBusy) return Fail(context, std::move(error));
  const auto owner = std::ranges::find(owners_, peer, &Owner::peer);
  if (owner != owners_.end() && !owner->answered) owner->asked = false;
  return Progress::kUnderWay;
}

Progress KeyPage::OnPeerDown(OpContext& context, PeerIndex peer) {
  const auto owner = std::ranges::find(owners_, peer, &Owner::peer);
  if (owner == owners_.end() || !owner->asked || owner->answered) return Progress::kUnderWay;
  owners_.erase(owner);
  return AskEnough(context);
}

Progress KeyPage::OnTick(OpContext& context) {
  if (context.now.monotonic < deadline_) return AskEnough(context);
  return Fail(context, {Code::kTimeout, "the deadline passed before enough replicas had answered"});
}

Progress KeyPage::Take(OpContext& context, PeerIndex from, std::vector<std::string> keys,
                       const std::string& next) {
  const auto owner = std::ranges::find(owners_, from, &Owner::peer);
  if (owner == owners_.end() || !owner->asked || owner->answered) return Progress::kUnderWay;
  owner->answered = true;
  std::ranges::move(keys, std::back_inserter(keys_));
  if (!next.empty() && (horizon_.empty() || next < horizon_)) horizon_ = next;
  const auto answered = std::ranges::count_if(owners_, &Owner::answered);
  return std::cmp_less(answered, needed_) ? Progress::kUnderWay : Finish(context);
}

Progress KeyPage::Fail(OpContext& context, Error error) {
  AnswerError(context, origin_, std::move(error), static_cast<uint8_t>(needed_), 0);
  return Progress::kFailed;
}

Progress KeyPage::Finish(OpContext& context) {
  std::erase_if(keys_, [](const std::string& key) { return storage::DecodeKey(key)->IsChunk(); });
  std::ranges::sort(keys_);
  keys_.erase(std::ranges::unique(keys_).begin(), keys_.end());
  if (!horizon_.empty()) keys_.erase(std::ranges::lower_bound(keys_, horizon_), keys_.end());
  std::erase_if(keys_,
                [&](const std::string& key) { return storage::DecodeKey(key)->bucket != bucket_; });
  if (keys_.size() > action_.limit) {
    horizon_ = keys_[action_.limit];
    keys_.resize(action_.limit);
  } else if (const auto chunk = storage::DecodeKey(horizon_); chunk && chunk->IsChunk()) {
    // The chunks of one collection have filled a replica's page: continue after them.
    segment_.from = storage::KeyBehindChunks(storage::KeyWithoutChunk(horizon_));
    horizon_.clear();
    for (Owner& owner : owners_) owner.asked = owner.answered = false;
    return AskEnough(context);
  }
  uint64_t next = 0;
  if (!horizon_.empty()) {
    next = ListCursorAt(storage::TokenOfKey(horizon_));
    // They come with the others of their kind.
    const auto of_next = [&](const std::string& key) {
      return ListCursorAt(storage::TokenOfKey(key)) >= next;
    };
    std::erase_if(keys_, of_next);
  } else if (!segment_.end.empty()) {
    next = ListCursorAt(storage::TokenOfKey(segment_.end));
  }
  wire::ClientReply reply{.needed = static_cast<uint8_t>(needed_),
                          .answered = static_cast<uint8_t>(needed_)};
  types::ReplyWriter writer(&reply.result);
  writer.Array(keys_.size() + 1);
  writer.Integer(static_cast<int64_t>(next));
  for (const std::string& key : keys_) writer.Bulk(storage::DecodeKey(key)->key);
  Answer(context, origin_, std::move(reply));
  return Progress::kDone;
}

}  // namespace eddy::node

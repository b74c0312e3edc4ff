#include "node/requests/key_page.h"

#include <algorithm>
#include <utility>

#include "model/types/elements.h"
#include "model/types/reply.h"
#include "storage/key.h"
#include "storage/record_codec.h"
#include "storage/trees/hash_tree.h"
#include "storage/voted/voted.h"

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

// So that the pages of a walk hold little memory.
constexpr size_t kTypedRecordBytesMax = 512;

// Empty where only a read can tell.
std::string_view ListedTypeOf(const Result<std::string>& record, WallTime now) {
  if (!record || record->empty() || storage::IsVoted(*record) || storage::HasChunks(*record)) {
    return {};
  }
  const auto decoded = storage::DecodeRecord(*record);
  const types::Type type = decoded ? types::Elements(*decoded, now).type() : types::Type::kNone;
  return type == types::Type::kNone ? std::string_view() : types::NameOf(type);
}

bool IsPlainTombstone(const Result<std::string>& record) {
  return record && !record->empty() && !storage::IsVoted(*record) &&
         storage::SiblingsIn(*record) == 0;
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
          .action = storage::ScanVerb{.end = segment_.end,
                                      .rows_max = rows_max(),
                                      .digests_only = !action_.types,
                                      .record_bytes_max = kTypedRecordBytesMax}});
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
  std::vector<Row> rows;
  for (storage::ScannedRow& row : result.rows) {
    if (storage::DecodeKey(row.key)->bucket != bucket_) continue;
    rows.push_back({std::move(row.key), row.digest, ListedTypeOf(row.record, context.now.wall),
                    action_.types && IsPlainTombstone(row.record)});
  }
  return Take(context, kSelf, std::move(rows), result.next);
}

Progress KeyPage::OnSegmentReply(OpContext& context, PeerIndex from, wire::SegmentReply reply) {
  if (reply.error) return Refused(context, from, *std::move(reply.error));
  if (!segment_.IsPage(reply, setting_.buckets)) {
    return Fail(context, {Code::kCorruption, "a replica has listed keys of another partition"});
  }
  std::vector<Row> rows;
  for (wire::SegmentRow& row : reply.rows) rows.push_back({std::move(row.key), row.digest});
  return Take(context, from, std::move(rows), reply.next);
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

Progress KeyPage::Take(OpContext& context, PeerIndex from, std::vector<Row> rows,
                       const std::string& next) {
  const auto owner = std::ranges::find(owners_, from, &Owner::peer);
  if (owner == owners_.end() || !owner->asked || owner->answered) return Progress::kUnderWay;
  owner->answered = true;
  std::ranges::move(rows, std::back_inserter(rows_));
  if (!next.empty() && (horizon_.empty() || next < horizon_)) horizon_ = next;
  const auto answered = std::ranges::count_if(owners_, &Owner::answered);
  return std::cmp_less(answered, needed_) ? Progress::kUnderWay : Finish(context);
}

Progress KeyPage::Fail(OpContext& context, Error error) {
  AnswerError(context, origin_, std::move(error), static_cast<uint8_t>(needed_), 0);
  return Progress::kFailed;
}

void KeyPage::MergeRows() {
  std::ranges::sort(rows_, {}, &Row::key);
  std::vector<Row> merged;
  for (Row& row : rows_) {
    if (!horizon_.empty() && row.key >= horizon_) break;
    const auto key = storage::DecodeKey(row.key);
    if (key->IsChunk() || key->bucket != bucket_) continue;
    if (merged.empty() || merged.back().key != row.key) {
      merged.push_back(std::move(row));
    } else if (merged.back().digest == row.digest) {
      merged.back().holders += row.holders;
      if (!row.type.empty()) merged.back().type = row.type;
      merged.back().is_deleted = merged.back().is_deleted || row.is_deleted;
    }
  }
  rows_ = std::move(merged);
}

Progress KeyPage::Finish(OpContext& context) {
  MergeRows();
  if (rows_.size() > action_.limit) {
    horizon_ = rows_[action_.limit].key;
    rows_.resize(action_.limit);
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
    const auto of_next = [&](const Row& row) {
      return ListCursorAt(storage::TokenOfKey(row.key)) >= next;
    };
    std::erase_if(rows_, of_next);
  } else if (!segment_.end.empty()) {
    next = ListCursorAt(storage::TokenOfKey(segment_.end));
  }
  std::erase_if(rows_, [&](const Row& row) { return row.is_deleted && row.holders >= needed_; });
  wire::ClientReply reply{.needed = static_cast<uint8_t>(needed_),
                          .answered = static_cast<uint8_t>(needed_)};
  types::ReplyWriter writer(&reply.result);
  const auto has_type = [&](const Row& row) { return !row.type.empty() && row.holders >= needed_; };
  writer.Array(1 + rows_.size() + static_cast<size_t>(std::ranges::count_if(rows_, has_type)));
  writer.Integer(static_cast<int64_t>(next));
  for (const Row& row : rows_) {
    writer.Bulk(storage::DecodeKey(row.key)->key);
    if (has_type(row)) writer.Status(row.type);
  }
  Answer(context, origin_, std::move(reply));
  return Progress::kDone;
}

}  // namespace eddy::node

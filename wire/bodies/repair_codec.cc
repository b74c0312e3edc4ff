#include "wire/bodies/repair_codec.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "ring/token.h"
#include "wire/bodies/quorum_codec.h"

namespace eddy::wire {

Offset<flat::TreeRequest> ToBody(FlatBufferBuilder* builder, const TreeRequest& request) {
  const flat::Digest hash = ToDigest(request.hash);
  const auto inner = request.inner ? flatbuffers::Optional<uint8_t>(*request.inner)
                                   : flatbuffers::Optional<uint8_t>(flatbuffers::nullopt);
  return flat::CreateTreeRequest(*builder, request.partition, static_cast<uint8_t>(request.n),
                                 inner, &hash, request.n >> 8, request.leaf,
                                 request.verified_ms_ago, request.question, request.filter_part,
                                 request.may_wait, request.epoch);
}

Offset<flat::TreeReply> ToBody(FlatBufferBuilder* builder, const TreeReply& reply) {
  std::vector<flat::Digest> hashes;
  for (const Digest& hash : reply.hashes) hashes.push_back(ToDigest(hash));
  const auto flat_hashes = hashes.empty() ? Offset<flatbuffers::Vector<const flat::Digest*>>()
                                          : builder->CreateVectorOfStructs(hashes);
  return flat::CreateTreeReply(*builder, reply.known, reply.same, flat_hashes, reply.subtrees,
                               reply.is_filling, reply.question, /*offers_filter=*/true,
                               reply.is_damaged);
}

Offset<flat::SegmentRequest> ToBody(FlatBufferBuilder* builder, const SegmentRequest& request) {
  const auto from = ToBytes(builder, request.from);
  const auto bucket = ToBytes(builder, request.bucket);
  const auto end = ToBytes(builder, request.end);
  std::string bounds;
  for (const auto& [first, last] : request.spans) {
    AppendU64(&bounds, first);
    AppendU64(&bounds, last);
  }
  const auto spans = ToBytes(builder, bounds);
  const auto prefix = ToBytes(builder, request.prefix);
  return flat::CreateSegmentRequest(*builder, request.partition, static_cast<uint8_t>(request.n),
                                    request.first_leaf, request.last_leaf, from, request.records,
                                    request.durable, request.rows_max, bucket, request.chunks,
                                    request.n >> 8, end, request.descends, request.first_token,
                                    request.last_token, request.types, spans, request.epoch, prefix,
                                    request.with_rows, request.skips_dead);
}

Offset<flat::SegmentReply> ToBody(FlatBufferBuilder* builder, const SegmentReply& reply) {
  const auto rows =
      builder->CreateVector<Offset<flat::SegmentRow>>(reply.rows.size(), [&](size_t i) {
        const auto key = ToBytesAlways(builder, reply.rows[i].key);
        const auto record = ToBytes(builder, reply.rows[i].record);
        const flat::Digest digest = ToDigest(reply.rows[i].digest);
        return flat::CreateSegmentRow(*builder, key, &digest, reply.rows[i].bytes, record);
      });
  const auto next = ToBytes(builder, reply.next);
  const auto error = ToError(builder, reply.error);
  return flat::CreateSegmentReply(*builder, error, rows, next, reply.durable, reply.held_back,
                                  reply.is_damaged);
}

Offset<flat::QuietRequest> ToBody(FlatBufferBuilder* builder, const QuietRequest& request) {
  std::string bytes;
  for (const uint32_t partition : request.partitions) AppendVarint(&bytes, partition);
  const auto partitions = ToBytes(builder, bytes);
  return flat::CreateQuietRequest(*builder, request.version, request.fence, request.round_floor,
                                  partitions, request.removal_round, request.urgent);
}

Offset<flat::QuietReply> ToBody(FlatBufferBuilder* builder, const QuietReply& reply) {
  std::string bytes;
  for (const uint64_t epoch : reply.epochs) AppendVarint(&bytes, epoch);
  const auto epochs = ToBytes(builder, bytes);
  return flat::CreateQuietReply(*builder, epochs, reply.removal_round);
}

Offset<flat::FencePassed> ToBody(FlatBufferBuilder* builder, const FencePassed& passed) {
  std::string bytes;
  for (const FencePassed::Fence& fence : passed.more) {
    for (const uint64_t word : {fence.op, fence.asker.high, fence.asker.low})
      AppendU64(&bytes, word);
  }
  const auto more = ToBytes(builder, bytes);
  const flat::Id asker = ToId(passed.asker);
  return flat::CreateFencePassed(*builder, &asker, more);
}

Offset<flat::RemovalNotice> ToBody(FlatBufferBuilder* builder, const RemovalNotice& notice) {
  const RemovalMarks& marks = notice.marks;
  // Only version 0.6 reads the third field, as the round that the records are as recent as.
  return flat::CreateRemovalNotice(*builder, marks.member_since, marks.confirmed, marks.confirmed,
                                   marks.completed, marks.completed_layout, notice.wants_reply);
}

Offset<flat::HintNotice> ToBody(FlatBufferBuilder* builder, const HintNotice& notice) {
  return flat::CreateHintNotice(*builder, notice.delivers);
}

Offset<flat::MoveNotice> ToBody(FlatBufferBuilder* builder, const MoveNotice& notice) {
  const auto copied = builder->CreateVector(notice.copied);
  return flat::CreateMoveNotice(*builder, notice.drained, notice.fenced, notice.target, copied);
}

Offset<flat::SweepRequest> ToBody(FlatBufferBuilder* builder, const SweepRequest& request) {
  const auto entries = ToBytesAlways(builder, request.entries);
  return flat::CreateSweepRequest(*builder, entries, request.remove, request.for_region);
}

Offset<flat::SweepReply> ToBody(FlatBufferBuilder* builder, const SweepReply& reply) {
  const auto held = ToBytes(builder, reply.held);
  return flat::CreateSweepReply(*builder, held);
}

Offset<flat::CountRequest> ToBody(FlatBufferBuilder* builder, const CountRequest& request) {
  const auto bucket = ToBytesAlways(builder, request.bucket);
  return flat::CreateCountRequest(*builder, bucket, request.epoch,
                                  request.log_time.time_since_epoch().count());
}

Offset<flat::CountReply> ToBody(FlatBufferBuilder* builder, const CountReply& reply) {
  const auto counts = ToBytes(builder, reply.counts);
  return flat::CreateCountReply(*builder, reply.refused, counts);
}

Result<PeerMessage> FromBody(uint64_t op, const flat::TreeRequest& flat) {
  TreeRequest request{.op = op,
                      .partition = flat.partition(),
                      .n = flat.spread() << 8 | flat.n(),
                      .inner = std::nullopt,
                      .hash = FromDigest(flat.hash()),
                      .leaf = flat.leaf(),
                      .verified_ms_ago = flat.verified_ms_ago(),
                      .question = flat.question(),
                      .filter_part = flat.filter_part(),
                      .may_wait = flat.may_wait(),
                      .epoch = flat.epoch()};
  if (request.leaf >= kTreeLeaves) return Malformed("tree request");
  if (flat.inner()) request.inner = *flat.inner();
  if (request.inner && *request.inner >= kTreeFan) return Malformed("tree request");
  return request;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::TreeReply& flat) {
  TreeReply reply{.op = op,
                  .known = flat.known(),
                  .same = flat.same(),
                  .hashes = {},
                  .subtrees = flat.subtrees(),
                  .is_filling = flat.is_filling(),
                  .question = flat.question(),
                  .is_damaged = flat.is_damaged()};
  const size_t count = flat.hashes() == nullptr ? 0 : flat.hashes()->size();
  if (count != 0 && (!std::has_single_bit(count) || count < kTreeFan / 2 || count > kTreeLeaves ||
                     !IsAligned(*flat.hashes()))) {
    return Malformed("tree reply");
  }
  for (size_t i = 0; i < count; ++i) {
    reply.hashes.push_back(FromDigest(flat.hashes()->Get(static_cast<uint32_t>(i))));
  }
  return reply;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::SegmentRequest& flat) {
  const std::string_view from = FromBytes(flat.from());
  const std::string_view bucket = FromBytes(flat.bucket());
  const std::string_view end = FromBytes(flat.end());
  if (std::max(from.size(), end.size()) > kRecordKeyBytesMax || bucket.size() > kBucketBytesMax) {
    return Malformed("segment request");
  }
  std::vector<std::pair<uint64_t, uint64_t>> spans;
  for (ByteReader reader(FromBytes(flat.spans())); !reader.AtEnd();) {
    const uint64_t first = reader.U64();
    const uint64_t last = reader.U64();
    const bool ascends = first <= last && (spans.empty() || spans.back().second < first);
    if (!reader.ok() || !ascends || spans.size() == kSegmentSpansMax) {
      return Malformed("segment request");
    }
    spans.emplace_back(first, last);
  }
  return SegmentRequest{.op = op,
                        .partition = flat.partition(),
                        .n = flat.spread() << 8 | flat.n(),
                        .first_leaf = flat.first_leaf(),
                        .last_leaf = flat.last_leaf(),
                        .from = std::string(from),
                        .records = flat.records(),
                        .durable = flat.durable(),
                        .rows_max = flat.rows_max(),
                        .bucket = std::string(bucket),
                        .chunks = flat.chunks(),
                        .end = std::string(end),
                        .descends = flat.descends(),
                        .first_token = flat.first_token(),
                        .last_token = flat.last_token(),
                        .types = flat.types(),
                        .spans = std::move(spans),
                        .epoch = flat.epoch(),
                        .prefix = std::string(FromBytes(flat.prefix())),
                        .with_rows = flat.with_rows(),
                        .skips_dead = flat.skips_dead()};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::SegmentReply& flat) {
  SegmentReply reply{.op = op,
                     .error = std::nullopt,
                     .rows = {},
                     .next = std::string(FromBytes(flat.next())),
                     .durable = flat.durable(),
                     .held_back = flat.held_back(),
                     .is_damaged = flat.is_damaged()};
  if (Status status = FromError(flat.error(), &reply.error); !status) {
    return std::unexpected(status.error());
  }
  const size_t count = flat.rows() == nullptr ? 0 : flat.rows()->size();
  if (count > kSegmentRowsMax || reply.next.size() > kRecordKeyBytesMax) {
    return Malformed("segment reply");
  }
  size_t bytes = 0;
  for (size_t i = 0; i < count; ++i) {
    const flat::SegmentRow& row = *flat.rows()->Get(static_cast<uint32_t>(i));
    const std::string_view key = FromBytes(row.key());
    const std::string_view record = FromBytes(row.record());
    bytes += key.size() + record.size();
    if (!IsRecordKey(key) || bytes > kSegmentBytesMax) {
      return Malformed("segment reply");
    }
    reply.rows.push_back({.key = std::string(key),
                          .digest = FromDigest(row.digest()),
                          .bytes = row.bytes(),
                          .record = ToBeStored(record)});
  }
  return reply;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::QuietRequest& flat) {
  QuietRequest request{.op = op,
                       .version = flat.version(),
                       .fence = flat.fence(),
                       .round_floor = flat.round_floor(),
                       .removal_round = flat.removal_round(),
                       .urgent = flat.urgent()};
  for (ByteReader reader(FromBytes(flat.partitions())); !reader.AtEnd();) {
    const uint64_t partition = reader.Varint();
    const bool ascends = request.partitions.empty() || partition > request.partitions.back();
    if (!reader.ok() || !ascends || partition > UINT16_MAX) return Malformed("list of partitions");
    request.partitions.push_back(static_cast<uint32_t>(partition));
  }
  return request;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::QuietReply& flat) {
  QuietReply reply{.op = op, .removal_round = flat.removal_round()};
  for (ByteReader reader(FromBytes(flat.epochs())); !reader.AtEnd();) {
    reply.epochs.push_back(reader.Varint());
    if (!reader.ok() || reply.epochs.size() > UINT16_MAX) return Malformed("list of epochs");
  }
  return reply;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::FencePassed& flat) {
  if (flat.asker() == nullptr) return Malformed("fence");
  FencePassed passed{.op = op, .asker = FromId<NodeId>(flat.asker())};
  for (ByteReader reader(FromBytes(flat.more())); !reader.AtEnd();) {
    passed.more.push_back({.op = reader.U64(), .asker = {reader.U64(), reader.U64()}});
    if (!reader.ok() || passed.more.size() > UINT16_MAX) return Malformed("fence");
  }
  return passed;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::RemovalNotice& flat) {
  return RemovalNotice{.op = op,
                       .marks = {.member_since = flat.member_since(),
                                 .confirmed = flat.confirmed(),
                                 .completed = flat.completed(),
                                 .completed_layout = flat.completed_layout()},
                       .wants_reply = flat.wants_reply()};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::MoveNotice& flat) {
  MoveNotice notice{
      .op = op, .drained = flat.drained(), .fenced = flat.fenced(), .target = flat.target()};
  if (flat.copied() == nullptr) return notice;
  if (flat.copied()->size() > ring::kSlots) return Malformed("move notice");
  notice.copied.assign(flat.copied()->begin(), flat.copied()->end());
  return notice;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::HintNotice& flat) {
  return HintNotice{.op = op, .delivers = flat.delivers()};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::SweepRequest& flat) {
  return SweepRequest{.op = op,
                      .entries = std::string(FromBytes(flat.entries())),
                      .remove = flat.remove(),
                      .for_region = flat.for_region()};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::SweepReply& flat) {
  return SweepReply{.op = op, .held = std::string(FromBytes(flat.held()))};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::CountRequest& flat) {
  return CountRequest{.op = op,
                      .bucket = std::string(FromBytes(flat.bucket())),
                      .epoch = flat.epoch(),
                      .log_time = WallTime(WallTime::duration(flat.log_time_ms()))};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::CountReply& flat) {
  return CountReply{
      .op = op, .refused = flat.refused(), .counts = std::string(FromBytes(flat.counts()))};
}

}  // namespace eddy::wire

#include "wire/bodies/quorum_codec.h"

#include <string>
#include <utility>
#include <vector>

namespace eddy::wire {

std::string ToBeStored(std::string_view record) {
  constexpr size_t kSealRoomBytes = 16;
  std::string stored;
  stored.reserve(record.size() + kSealRoomBytes);
  stored = record;
  return stored;
}

Offset<flat::ReadRequest> ToBody(FlatBufferBuilder* builder, const ReadRequest& request) {
  const auto key = ToBytesAlways(builder, request.key);
  const flat::Digest have = request.have ? ToDigest(*request.have) : flat::Digest();
  const lattice::Round round = request.promise.value_or(lattice::Round());
  const flat::Round promise(round.number, ToDot(round.proposer));
  return flat::CreateReadRequest(*builder, key, request.have ? &have : nullptr,
                                 ToMicroseconds(request.budget), request.as_owner,
                                 request.promise ? &promise : nullptr, request.epoch);
}

Offset<flat::ReadReply> ToBody(FlatBufferBuilder* builder, const ReadReply& reply) {
  const auto record = ToBytes(builder, reply.record);
  const auto error = ToError(builder, reply.error);
  return flat::CreateReadReply(*builder, error, reply.same, record);
}

Offset<flat::DigestRequest> ToBody(FlatBufferBuilder* builder, const DigestRequest& request) {
  const auto keys = ToBytesAlways(builder, request.keys);
  return flat::CreateDigestRequest(*builder, keys, request.epoch);
}

Offset<flat::DigestReply> ToBody(FlatBufferBuilder* builder, const DigestReply& reply) {
  const auto digests = builder->CreateVectorOfStructs<flat::Digest>(
      reply.digests.size(), [&](size_t i, flat::Digest* to) { *to = ToDigest(reply.digests[i]); });
  return flat::CreateDigestReply(*builder, digests);
}

Offset<flat::WriteRequest> ToBody(FlatBufferBuilder* builder, const WriteRequest& request) {
  const auto to_keyed = [&](size_t i) {
    const auto record = ToBytes(builder, request.more[i].record);
    const auto key = ToBytesAlways(builder, request.more[i].key);
    return flat::CreateKeyedRecord(*builder, key, record);
  };
  Offset<flatbuffers::Vector<Offset<flat::KeyedRecord>>> more;
  if (!request.more.empty()) {
    more = builder->CreateVector<Offset<flat::KeyedRecord>>(request.more.size(), to_keyed);
  }
  const auto record = ToBytes(builder, request.record);
  const auto key = ToBytesAlways(builder, request.key);
  const auto receipts = ToBytes(builder, request.receipts);
  const flat::Id hint_for = ToId(request.hint_for);
  const flat::Id confirmer = ToId(request.confirmer);
  return flat::CreateWriteRequest(
      *builder, key, record, static_cast<flat::Durability>(request.durability),
      ToMicroseconds(request.budget), request.hint_for.IsNone() ? nullptr : &hint_for,
      request.background, more, request.uses_reserve, request.overwrites, receipts,
      request.outbox.life, request.outbox.page, request.epoch,
      request.confirmer.IsNone() ? nullptr : &confirmer);
}

Offset<flat::WriteReply> ToBody(FlatBufferBuilder* builder, const WriteReply& reply) {
  const auto error = ToError(builder, reply.error);
  const auto held = ToBytes(builder, reply.held);
  return flat::CreateWriteReply(*builder, error, reply.overwrites, held, reply.is_arrival);
}

Offset<flat::ForwardRequest> ToBody(FlatBufferBuilder* builder, const ForwardRequest& forward) {
  const auto request = ToClientRequest(builder, forward.request);
  const flat::RequestId command = ToRequestId(forward.command.id);
  return flat::CreateForwardRequest(
      *builder, request,
      forward.waited ? flatbuffers::Optional<uint64_t>(ToMicroseconds(*forward.waited))
                     : flatbuffers::nullopt,
      forward.passed_over ? flatbuffers::Optional<uint64_t>(*forward.passed_over)
                          : flatbuffers::nullopt,
      forward.round, forward.command ? &command : nullptr, forward.command.done_below,
      forward.command.repeated, forward.patient);
}

Offset<flat::ForwardReply> ToBody(FlatBufferBuilder* builder, const ForwardReply& forward) {
  const auto reply = ToClientReply(builder, forward.reply);
  return flat::CreateForwardReply(*builder, reply, forward.redirected,
                                  ToMicroseconds(forward.queued_for));
}

Offset<flat::LeaseAnnouncement> ToBody(FlatBufferBuilder* builder, const LeaseAnnouncement& lease) {
  const flat::Id actor = ToId(lease.actor);
  return flat::CreateLeaseAnnouncement(*builder, &actor, lease.begin, lease.end, lease.boot);
}

Offset<flat::LeaseAnswer> ToBody(FlatBufferBuilder* builder, const LeaseAnswer& answer) {
  return flat::CreateLeaseAnswer(*builder, answer.granted, answer.revoked_life, answer.round_floor,
                                 answer.witnessed_end);
}

Result<PeerMessage> FromBody(uint64_t op, const flat::ReadRequest& flat) {
  const std::string_view key = FromBytes(flat.key());
  if (!IsRecordKey(key)) return Malformed("read request");
  ReadRequest request{.op = op,
                      .key = std::string(key),
                      .have = std::nullopt,
                      .budget = FromMicroseconds(flat.budget_us()),
                      .as_owner = flat.as_owner(),
                      .epoch = flat.epoch()};
  if (flat.have() != nullptr) request.have = FromDigest(flat.have());
  if (const flat::Round* round = flat.promise()) {
    request.promise = {round->number(), FromDot(round->proposer())};
  }
  return request;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::ReadReply& flat) {
  ReadReply reply{.op = op,
                  .error = std::nullopt,
                  .same = flat.same(),
                  .record = std::string(FromBytes(flat.record()))};
  if (Status status = FromError(flat.error(), &reply.error); !status) {
    return std::unexpected(status.error());
  }
  return reply;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::DigestRequest& flat) {
  const std::string_view keys = FromBytes(flat.keys());
  if (keys.size() > kDigestKeysMax * kRecordKeyBytesMax) return Malformed("digest request");
  return DigestRequest{.op = op, .keys = std::string(keys), .epoch = flat.epoch()};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::DigestReply& flat) {
  DigestReply reply{.op = op, .digests = {}};
  if (flat.digests() == nullptr) return reply;
  if (flat.digests()->size() > kDigestKeysMax || !IsAligned(*flat.digests())) {
    return Malformed("digest reply");
  }
  reply.digests.reserve(flat.digests()->size());
  for (const flat::Digest* digest : *flat.digests()) reply.digests.push_back(FromDigest(digest));
  return reply;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::WriteRequest& flat) {
  const std::string_view key = FromBytes(flat.key());
  if (!IsRecordKey(key) || flat.durability() < flat::Durability::MIN) {
    return Malformed("write request");
  }
  if (flat.durability() > flat::Durability::MAX) {
    return Fail(Code::kUnsupported, "a write request with a durability of a newer version");
  }
  std::vector<KeyedRecord> more;
  // A forged message could name one large record many times.
  size_t bytes = 0;
  for (uint32_t i = 0; flat.more() != nullptr && i < flat.more()->size(); ++i) {
    const std::string_view next = FromBytes(flat.more()->Get(i)->key());
    const std::string_view record = FromBytes(flat.more()->Get(i)->record());
    bytes += next.size() + record.size();
    if (!IsRecordKey(next) || bytes > kRecordBytesMax) return Malformed("write request");
    more.push_back({std::string(next), ToBeStored(record)});
  }
  return WriteRequest{.op = op,
                      .key = std::string(key),
                      .record = ToBeStored(FromBytes(flat.record())),
                      .durability = static_cast<uint8_t>(flat.durability()),
                      .budget = FromMicroseconds(flat.budget_us()),
                      .hint_for = FromId<NodeId>(flat.hint_for()),
                      .background = flat.background(),
                      .more = std::move(more),
                      .uses_reserve = flat.uses_reserve(),
                      .overwrites = flat.overwrites(),
                      .receipts = std::string(FromBytes(flat.receipts())),
                      .outbox = {flat.outbox_life(), flat.outbox_page()},
                      .epoch = flat.epoch(),
                      .confirmer = FromId<NodeId>(flat.confirmer())};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::WriteReply& flat) {
  WriteReply reply{.op = op,
                   .error = std::nullopt,
                   .overwrites = flat.overwrites(),
                   .held = std::string(FromBytes(flat.held())),
                   .is_arrival = flat.is_arrival()};
  if (Status status = FromError(flat.error(), &reply.error); !status) {
    return std::unexpected(status.error());
  }
  return reply;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::ForwardRequest& flat) {
  auto request = FromClientRequest(flat.request());
  if (!request) return std::unexpected(request.error());
  ForwardRequest forward{.op = op, .request = std::move(*request)};
  if (flat.waited_us()) forward.waited = FromMicroseconds(*flat.waited_us());
  if (flat.passed_over()) forward.passed_over = *flat.passed_over();
  forward.round = flat.round();
  forward.command = {FromRequestId(flat.command()), flat.done_below(), flat.repeated()};
  forward.patient = flat.patient();
  return forward;
}

Result<PeerMessage> FromBody(uint64_t op, const flat::ForwardReply& flat, size_t payload_bytes) {
  auto reply = FromClientReply(flat.reply(), payload_bytes);
  if (!reply) return std::unexpected(reply.error());
  return ForwardReply{.op = op,
                      .reply = std::move(*reply),
                      .redirected = flat.redirected(),
                      .queued_for = FromMicroseconds(flat.queued_us())};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::LeaseAnnouncement& flat) {
  if (flat.actor() == nullptr || flat.begin() > flat.end()) return Malformed("lease");
  return LeaseAnnouncement{.op = op,
                           .actor = FromId<ActorId>(flat.actor()),
                           .begin = flat.begin(),
                           .end = flat.end(),
                           .boot = flat.boot()};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::LeaseAnswer& flat) {
  return LeaseAnswer{.op = op,
                     .granted = flat.granted(),
                     .revoked_life = flat.revoked_life(),
                     .round_floor = flat.round_floor(),
                     .witnessed_end = flat.witnessed_end()};
}

}  // namespace eddy::wire

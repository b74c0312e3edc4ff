#include <algorithm>
#include <bit>
#include <utility>

#include "base/bytes.h"
#include "base/limits.h"
#include "wire/codec.h"
#include "wire/fixed_layout.h"
#include "wire/flat.h"
#include "wire/peer_message.h"
#include "wire/region_codec.h"

namespace eddy::wire {

namespace {

// A record key is a bucket and a key with a few bytes around them (storage/records/key.h checks the
// rest).
constexpr size_t kRecordKeyBytesMax = kBucketBytesMax + kKeyBytesMax + 64;

bool IsRecordKey(std::string_view key) { return !key.empty() && key.size() <= kRecordKeyBytesMax; }

Status CheckRecord(std::string_view key, std::string_view record) {
  if (key.size() > kRecordKeyBytesMax || record.size() > kJoinedRecordBytesMax) {
    return Fail(Code::kTooLarge, "a record is larger than a message between nodes can be");
  }
  return {};
}

// ---- Bodies: what can be said, and its FlatBuffers form

Status CheckBody(const ReadRequest& request) { return CheckRecord(request.key, {}); }
Status CheckBody(const ReadReply& reply) { return CheckRecord({}, reply.record); }
Status CheckBody(const WriteRequest& request) {
  size_t bytes = request.record.size();
  for (const KeyedRecord& each : request.more) {
    if (Status ok = CheckRecord(each.key, {}); !ok) return ok;
    bytes += each.key.size() + each.record.size();
  }
  if (!request.more.empty() && bytes > kRecordBytesMax) {
    return Fail(Code::kTooLarge, "a batch is larger than a message between nodes can be");
  }
  return CheckRecord(request.key, request.record);
}
Status CheckBody(const WriteReply& reply) { return CheckRecord({}, reply.held); }
Status CheckBody(const ForwardRequest& forward) { return CheckRequest(forward.request); }
Status CheckBody(const SegmentRequest& request) { return CheckRecord(request.from, {}); }
Status CheckBody(const SegmentReply& reply) {
  if (reply.rows.size() > kSegmentRowsMax) return Fail(Code::kTooLarge, "too many rows");
  size_t bytes = 0;
  for (const SegmentRow& row : reply.rows) {
    if (Status ok = CheckRecord(row.key, {}); !ok) return ok;
    bytes += row.key.size() + row.record.size();
  }
  if (bytes > kSegmentBytesMax) return Fail(Code::kTooLarge, "too large a page of rows");
  return CheckRecord(reply.next, {});
}
// The bytes of records, all that make a message larger than any node takes.
size_t RecordBytes(const ReadReply& reply) { return reply.record.size(); }
size_t RecordBytes(const WriteRequest& request) { return request.record.size(); }
size_t RecordBytes(const WriteReply& reply) { return reply.held.size(); }
size_t RecordBytes(const Publication& publication) { return publication.message.size(); }
size_t RecordBytes(const Parcel& parcel) { return parcel.compressed.size(); }
size_t RecordBytes(const SegmentReply& reply) {
  size_t largest = 0;
  for (const SegmentRow& row : reply.rows) largest = std::max(largest, row.record.size());
  return largest;
}
template <class Other>
size_t RecordBytes(const Other&) {
  return 0;
}

// Of all records and values in a message.
size_t BulkBytes(const WriteRequest& request) {
  size_t bytes = request.record.size();
  for (const auto& other : request.more) bytes += other.key.size() + other.record.size();
  return bytes;
}
size_t BulkBytes(const ForwardRequest& forward) {
  if (const auto* put = std::get_if<PutAction>(&forward.request.action)) return put->value.size();
  const auto* edit = std::get_if<EditAction>(&forward.request.action);
  return edit == nullptr ? 0 : edit->words.size();
}
template <class Other>
size_t BulkBytes(const Other& body) {
  return RecordBytes(body);
}

Status CheckHistory(std::string_view bytes) {
  if (bytes.size() <= kHistoryBytesMax) return {};
  return Fail(Code::kTooLarge, "a layout is larger than a message between nodes can be");
}
Status CheckBody(const LayoutNews& news) {
  if (news.stage.size() > kStageBytesMax) return Fail(Code::kTooLarge, "too much is staged");
  if (news.settings.size() > kSettingsBytesMax) {
    return Fail(Code::kTooLarge, "the settings are larger than a message between nodes can be");
  }
  if (news.log.size() > kLayoutLogBytesMax) {
    return Fail(Code::kTooLarge, "the layouts' log is larger than a message between nodes can be");
  }
  return CheckHistory(news.history);
}
Status CheckBody(const LayoutBallot& ballot) { return CheckHistory(ballot.value); }
Status CheckBody(const LayoutVote& vote) { return CheckHistory(vote.value); }
Status CheckGossip(std::string_view bytes, size_t bytes_max) {
  if (bytes.size() <= bytes_max) return {};
  return Fail(Code::kTooLarge, "gossip is larger than a message between nodes can be");
}
Status CheckBody(const Publication& publication) {
  return CheckRecord(publication.channel, publication.message);
}
Status CheckBody(const WaitNotice& notice) {
  if (notice.requests.size() <= kWaitNoticeMax) return {};
  return Fail(Code::kTooLarge, "more clients wait than a message between nodes can name");
}
Status CheckBody(const GossipPacket& packet) {
  return CheckGossip(packet.bytes, kGossipPacketBytesMax);
}
Status CheckBody(const GossipState& state) {
  return CheckGossip(state.bytes, kGossipStateBytesMax);
}
template <class Other>
Status CheckBody(const Other&) {
  return {};
}

Offset<flat::ReadRequest> ToBody(FlatBufferBuilder* builder, const ReadRequest& request) {
  const auto key = ToBytesAlways(builder, request.key);
  const flat::Digest have = request.have ? ToDigest(*request.have) : flat::Digest();
  const lattice::Round round = request.promise.value_or(lattice::Round());
  const flat::Round promise(round.number, ToDot(round.proposer));
  return flat::CreateReadRequest(*builder, key, request.have ? &have : nullptr,
                                 ToMicroseconds(request.budget), request.as_owner,
                                 request.promise ? &promise : nullptr);
}
Offset<flat::ReadReply> ToBody(FlatBufferBuilder* builder, const ReadReply& reply) {
  const auto record = ToBytes(builder, reply.record);
  const auto error = ToError(builder, reply.error);
  return flat::CreateReadReply(*builder, error, reply.same, record, /*takes_brief=*/true);
}
Offset<flat::DigestRequest> ToBody(FlatBufferBuilder* builder, const DigestRequest& request) {
  const auto keys = ToBytesAlways(builder, request.keys);
  return flat::CreateDigestRequest(*builder, keys);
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
  return flat::CreateWriteRequest(
      *builder, key, record, static_cast<flat::Durability>(request.durability),
      ToMicroseconds(request.budget), request.hint_for.IsNone() ? nullptr : &hint_for,
      request.background, more, request.uses_reserve, request.overwrites, receipts,
      request.outbox.life, request.outbox.page);
}
Offset<flat::WriteReply> ToBody(FlatBufferBuilder* builder, const WriteReply& reply) {
  const auto error = ToError(builder, reply.error);
  const auto held = ToBytes(builder, reply.held);
  return flat::CreateWriteReply(*builder, error, reply.overwrites, held);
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
Offset<flat::LeaderNotice> ToBody(FlatBufferBuilder* builder, const LeaderNotice& notice) {
  std::vector<Offset<flat::MemberReport>> each;
  for (const MemberReport& report : notice.reports) {
    const flat::Id node = ToId(report.node);
    Offset<flatbuffers::Vector<uint16_t>> moved_here;
    if (!report.candidacy.moved_here.empty()) {
      moved_here = builder->CreateVector(report.candidacy.moved_here);
    }
    Offset<flatbuffers::Vector<const flat::Id*>> lacks;
    if (!report.lacks.empty()) {
      lacks = builder->CreateVectorOfStructs<flat::Id>(
          report.lacks.size(), [&](size_t i, flat::Id* id) { *id = ToId(report.lacks[i]); });
    }
    each.push_back(flat::CreateMemberReport(
        *builder, &node, static_cast<uint8_t>(report.fitness),
        static_cast<uint8_t>(report.candidacy.penalty), report.candidacy.store_failed, moved_here,
        lacks, static_cast<uint8_t>(report.candidacy.eventual_penalty)));
  }
  Offset<flatbuffers::Vector<Offset<flat::MemberReport>>> reports;
  if (!each.empty()) reports = builder->CreateVector(each);
  const StallTimes stalls = notice.times.stalls.value_or(StallTimes());
  return flat::CreateLeaderNotice(
      *builder, notice.life, static_cast<uint8_t>(notice.fitness), notice.layout,
      /*all_upgraded=*/true, notice.acknowledged, notice.wants_reply, reports,
      ToMicroseconds(notice.times.ready_for), ToMicroseconds(notice.times.sync),
      ToMicroseconds(notice.times.round_trip), notice.times.sync_lags,
      static_cast<uint64_t>(notice.clock.count()), static_cast<uint64_t>(notice.echo.count()),
      notice.times.stalls.has_value(), ToMicroseconds(stalls.links), ToMicroseconds(stalls.syncs),
      ToMicroseconds(stalls.loop));
}
Offset<flat::LeaseAnnouncement> ToBody(FlatBufferBuilder* builder, const LeaseAnnouncement& lease) {
  const flat::Id actor = ToId(lease.actor);
  return flat::CreateLeaseAnnouncement(*builder, &actor, lease.begin, lease.end, lease.boot);
}
Offset<flat::LeaseAnswer> ToBody(FlatBufferBuilder* builder, const LeaseAnswer& answer) {
  return flat::CreateLeaseAnswer(*builder, answer.granted, answer.revoked_life, answer.round_floor,
                                 answer.witnessed_end);
}
Offset<flat::OutcomeRequest> ToBody(FlatBufferBuilder* builder, const OutcomeRequest& request) {
  Offset<flatbuffers::Vector<const flat::Id*>> replicas;
  if (!request.replicas.empty()) {
    replicas = builder->CreateVectorOfStructs<flat::Id>(
        request.replicas.size(), [&](size_t i, flat::Id* id) { *id = ToId(request.replicas[i]); });
  }
  const flat::RequestId command = ToRequestId(request.command);
  const flat::Id leader = ToId(request.leader);
  return flat::CreateOutcomeRequest(*builder, &command, &leader, request.life, replicas,
                                    request.copies);
}
Offset<flat::OutcomeReply> ToBody(FlatBufferBuilder* builder, const OutcomeReply& reply) {
  const auto result = ToBytes(builder, reply.result);
  return flat::CreateOutcomeReply(*builder, static_cast<uint8_t>(reply.finding),
                                  ToMicroseconds(reply.complete_for), result);
}
Offset<flat::FailureNotice> ToBody(FlatBufferBuilder* builder, const FailureNotice& notice) {
  const flat::Id node = ToId(notice.node);
  return flat::CreateFailureNotice(*builder, static_cast<uint8_t>(notice.kind), &node);
}

Offset<flat::TreeRequest> ToBody(FlatBufferBuilder* builder, const TreeRequest& request) {
  const flat::Digest hash = ToDigest(request.hash);
  const auto inner = request.inner ? flatbuffers::Optional<uint8_t>(*request.inner)
                                   : flatbuffers::Optional<uint8_t>(flatbuffers::nullopt);
  return flat::CreateTreeRequest(*builder, request.partition, static_cast<uint8_t>(request.n),
                                 inner, &hash, request.n >> 8, request.leaf,
                                 request.verified_ms_ago, request.question);
}
Offset<flat::TreeReply> ToBody(FlatBufferBuilder* builder, const TreeReply& reply) {
  std::vector<flat::Digest> hashes;
  for (const Digest& hash : reply.hashes) hashes.push_back(ToDigest(hash));
  const auto flat_hashes = hashes.empty() ? Offset<flatbuffers::Vector<const flat::Digest*>>()
                                          : builder->CreateVectorOfStructs(hashes);
  return flat::CreateTreeReply(*builder, reply.known, reply.same, flat_hashes, reply.subtrees,
                               reply.is_filling, reply.question);
}
Offset<flat::SegmentRequest> ToBody(FlatBufferBuilder* builder, const SegmentRequest& request) {
  const auto from = ToBytes(builder, request.from);
  const auto bucket = ToBytes(builder, request.bucket);
  const auto end = ToBytes(builder, request.end);
  return flat::CreateSegmentRequest(*builder, request.partition, static_cast<uint8_t>(request.n),
                                    request.first_leaf, request.last_leaf, from, request.records,
                                    request.durable, request.rows_max, bucket, request.chunks,
                                    request.n >> 8, end, request.descends, request.first_token,
                                    request.last_token, request.types);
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
  return flat::CreateSegmentReply(*builder, error, rows, next, reply.durable, reply.held_back);
}

Offset<flat::JoinRequest> ToBody(FlatBufferBuilder* builder, const JoinRequest& request) {
  std::string member;
  ring::AppendMember(&member, request.member);
  // Not a field of its own, which version 0.1 would ignore, and so let the node into its region.
  if (!request.member.region.empty()) AppendBytes(&member, request.member.region);
  const auto flat_member = ToBytesAlways(builder, member);
  const auto replaces = ToText(builder, request.replaces);
  return flat::CreateJoinRequest(*builder, flat_member, replaces, request.waits,
                                 request.disk_format);
}
Offset<flat::JoinReply> ToBody(FlatBufferBuilder* builder, const JoinReply& reply) {
  const auto error = ToError(builder, reply.error);
  return flat::CreateJoinReply(*builder, error);
}
Offset<flat::LayoutNews> ToBody(FlatBufferBuilder* builder, const LayoutNews& news) {
  const auto history = ToBytesAlways(builder, news.history);
  const auto stage = ToBytes(builder, news.stage);
  const auto settings = ToBytes(builder, news.settings);
  const auto log = ToBytes(builder, news.log);
  const auto waiting = ToBytes(builder, news.waiting);
  return flat::CreateLayoutNews(*builder, history, stage, news.settings_next, settings, log,
                                news.settings_format, /*reads_outcomes=*/true,
                                /*counts_machines=*/true, news.disk_format, news.settings_stored,
                                news.common_format, news.holds_upgrade, waiting);
}
Offset<flat::GossipPacket> ToBody(FlatBufferBuilder* builder, const GossipPacket& packet) {
  const auto bytes = ToBytesAlways(builder, packet.bytes);
  return flat::CreateGossipPacket(*builder, bytes);
}
Offset<flat::GossipState> ToBody(FlatBufferBuilder* builder, const GossipState& state) {
  const auto bytes = ToBytesAlways(builder, state.bytes);
  return flat::CreateGossipState(*builder, state.answers, bytes, ToMilliseconds(state.wall),
                                 static_cast<uint64_t>(state.asked_at.time_since_epoch().count()));
}
Offset<flat::QuietRequest> ToBody(FlatBufferBuilder* builder, const QuietRequest& request) {
  return flat::CreateQuietRequest(*builder, request.version, request.fence, request.round_floor);
}
Offset<flat::QuietReply> ToBody(FlatBufferBuilder* builder, const QuietReply& reply) {
  return flat::CreateQuietReply(*builder, reply.quiet, reply.epoch);
}
Offset<flat::FencePassed> ToBody(FlatBufferBuilder* builder, const FencePassed& passed) {
  const flat::Id asker = ToId(passed.asker);
  return flat::CreateFencePassed(*builder, &asker);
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
  return flat::CreateCountRequest(*builder, bucket);
}
Offset<flat::CountReply> ToBody(FlatBufferBuilder* builder, const CountReply& reply) {
  const auto counts = ToBytes(builder, reply.counts);
  return flat::CreateCountReply(*builder, reply.refused, counts);
}
Offset<flat::CacheNotice> ToBody(FlatBufferBuilder* builder, const CacheNotice& notice) {
  std::string bytes;
  for (const uint64_t token : notice.used) AppendU64(&bytes, token);
  const auto tokens = ToBytes(builder, bytes);
  if (!notice.order) return flat::CreateCacheNotice(*builder, tokens);
  bytes.clear();
  for (const uint32_t partition : notice.order->partitions) AppendVarint(&bytes, partition);
  const auto partitions = ToBytes(builder, bytes);
  const auto bucket = ToBytesAlways(builder, notice.order->bucket);
  return flat::CreateCacheNotice(*builder, tokens, bucket, partitions, notice.order->keep_bytes,
                                 notice.order->excess_bytes);
}
Offset<flat::Publication> ToBody(FlatBufferBuilder* builder, const Publication& publication) {
  const auto channel = ToBytes(builder, publication.channel);
  const auto message = ToBytes(builder, publication.message);
  return flat::CreatePublication(*builder, channel, message, publication.sharded,
                                 static_cast<uint8_t>(publication.kind));
}
Offset<flat::WaitNotice> ToBody(FlatBufferBuilder* builder, const WaitNotice& notice) {
  const auto requests = builder->CreateVectorOfStructs<flat::RequestId>(
      notice.requests.size(),
      [&](size_t i, flat::RequestId* id) { *id = ToRequestId(notice.requests[i]); });
  return flat::CreateWaitNotice(*builder, requests, notice.leave);
}
Offset<flat::LayoutBallot> ToBody(FlatBufferBuilder* builder, const LayoutBallot& ballot) {
  const auto value = ToBytes(builder, ballot.value);
  const flat::Id proposer = ToId(ballot.ballot.proposer);
  return flat::CreateLayoutBallot(*builder, ballot.version, ballot.ballot.round, &proposer, value);
}
Offset<flat::LayoutVote> ToBody(FlatBufferBuilder* builder, const LayoutVote& vote) {
  const auto value = ToBytes(builder, vote.value);
  const flat::Id proposer = ToId(vote.ballot.proposer);
  const flat::Id seen_proposer = ToId(vote.seen.proposer);
  return flat::CreateLayoutVote(*builder, vote.version, vote.ballot.round, &proposer, vote.accepts,
                                vote.granted, vote.seen.round, &seen_proposer, value);
}

template <class Table>
flat::PeerBody BodyType(Offset<Table>) {
  return flat::PeerBodyTraits<Table>::enum_value;
}

// ---- Back, from a verified table

Result<PeerMessage> FromBody(uint64_t op, const flat::ReadRequest& flat) {
  const std::string_view key = FromBytes(flat.key());
  if (!IsRecordKey(key)) return Malformed("read request");
  ReadRequest request{.op = op,
                      .key = std::string(key),
                      .have = std::nullopt,
                      .budget = FromMicroseconds(flat.budget_us()),
                      .as_owner = flat.as_owner()};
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
  return DigestRequest{.op = op, .keys = std::string(keys)};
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
// A record that goes to the store next, which adds a seal of so many bytes to it, and would have to
// move all of it for them.
std::string ToBeStored(std::string_view record) {
  constexpr size_t kSealRoomBytes = 16;
  std::string stored;
  stored.reserve(record.size() + kSealRoomBytes);
  stored = record;
  return stored;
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
                      .outbox = {flat.outbox_life(), flat.outbox_page()}};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::WriteReply& flat) {
  WriteReply reply{.op = op,
                   .error = std::nullopt,
                   .overwrites = flat.overwrites(),
                   .held = std::string(FromBytes(flat.held()))};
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
constexpr size_t kReportedMax = 1024;  // members, or logs
bool FromMemberReport(const flat::MemberReport& flat, MemberReport* report) {
  report->node = FromId<NodeId>(flat.node());
  report->fitness = static_cast<Fitness>(flat.fitness());
  report->candidacy.penalty = static_cast<Penalty>(flat.penalty());
  report->candidacy.eventual_penalty = static_cast<Penalty>(flat.eventual_penalty());
  report->candidacy.store_failed = flat.store_failed();
  if (const auto* const slots = flat.moved_here()) {
    if (slots->size() > kReportedMax) return false;
    for (const uint16_t slot : *slots) report->candidacy.moved_here.push_back(slot);
  }
  if (const auto* const lacks = flat.lacks()) {
    if (lacks->size() > kReportedMax || !IsAligned(*lacks)) return false;
    for (const flat::Id* id : *lacks) report->lacks.push_back(FromId<NodeId>(id));
  }
  return report->fitness <= Fitness::kFit && report->candidacy.penalty <= Penalty::kAvoided &&
         report->candidacy.eventual_penalty <= Penalty::kAvoided;
}
Result<PeerMessage> FromBody(uint64_t op, const flat::LeaderNotice& flat) {
  if (flat.fitness() > static_cast<uint8_t>(Fitness::kFit)) {
    return Fail(Code::kUnsupported, "a leader notice of a newer version");
  }
  // A clock may exceed the limit of a duration, but sums with it must not overflow.
  const auto clock = [](uint64_t us) {
    return Duration(static_cast<int64_t>(us & (UINT64_MAX >> 2)));
  };
  LeaderNotice notice{.op = op,
                      .life = flat.life(),
                      .fitness = static_cast<Fitness>(flat.fitness()),
                      .layout = flat.layout(),
                      .acknowledged = flat.acknowledged(),
                      .wants_reply = flat.wants_reply(),
                      .times = {.ready_for = FromMicroseconds(flat.ready_for_us()),
                                .sync = FromMicroseconds(flat.sync_us()),
                                .round_trip = FromMicroseconds(flat.round_trip_us()),
                                .sync_lags = flat.sync_lags()},
                      .clock = clock(flat.clock_us()),
                      .echo = clock(flat.echo_us())};
  if (flat.measures_stalls()) {
    notice.times.stalls = StallTimes{.links = FromMicroseconds(flat.link_stalls_us()),
                                     .syncs = FromMicroseconds(flat.sync_stalls_us()),
                                     .loop = FromMicroseconds(flat.loop_stalls_us())};
  }
  if (flat.reports() == nullptr) return notice;
  if (flat.reports()->size() > kReportedMax) return Malformed("leader notice");
  for (const flat::MemberReport* each : *flat.reports()) {
    if (!FromMemberReport(*each, &notice.reports.emplace_back())) return Malformed("leader notice");
  }
  return notice;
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
Result<PeerMessage> FromBody(uint64_t op, const flat::OutcomeRequest& flat) {
  constexpr size_t kReplicasMax = 64;
  OutcomeRequest request{.op = op,
                         .command = FromRequestId(flat.command()),
                         .leader = FromId<NodeId>(flat.leader()),
                         .life = flat.life(),
                         .copies = flat.copies()};
  if (flat.replicas() == nullptr) return request;
  if (flat.replicas()->size() > kReplicasMax || !IsAligned(*flat.replicas())) {
    return Malformed("outcome request");
  }
  for (const flat::Id* id : *flat.replicas()) request.replicas.push_back(FromId<NodeId>(id));
  return request;
}
Result<PeerMessage> FromBody(uint64_t op, const flat::OutcomeReply& flat) {
  if (flat.finding() > static_cast<uint8_t>(OutcomeReply::Finding::kStored)) {
    return Fail(Code::kUnsupported, "an outcome of a newer version");
  }
  return OutcomeReply{.op = op,
                      .finding = static_cast<OutcomeReply::Finding>(flat.finding()),
                      .complete_for = FromMicroseconds(flat.complete_for_us()),
                      .result = std::string(FromBytes(flat.result()))};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::FailureNotice& flat) {
  if (flat.kind() > static_cast<uint8_t>(FailureNotice::Kind::kBusy)) {
    return Fail(Code::kUnsupported, "a failure notice of a newer version");
  }
  return FailureNotice{.op = op,
                       .kind = static_cast<FailureNotice::Kind>(flat.kind()),
                       .node = FromId<NodeId>(flat.node())};
}

Result<PeerMessage> FromBody(uint64_t op, const flat::TreeRequest& flat) {
  TreeRequest request{.op = op,
                      .partition = flat.partition(),
                      .n = flat.spread() << 8 | flat.n(),
                      .inner = std::nullopt,
                      .hash = FromDigest(flat.hash()),
                      .leaf = flat.leaf(),
                      .verified_ms_ago = flat.verified_ms_ago(),
                      .question = flat.question()};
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
                  .question = flat.question()};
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
                        .types = flat.types()};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::SegmentReply& flat) {
  SegmentReply reply{.op = op,
                     .error = std::nullopt,
                     .rows = {},
                     .next = std::string(FromBytes(flat.next())),
                     .durable = flat.durable(),
                     .held_back = flat.held_back()};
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

Result<PeerMessage> FromBody(uint64_t op, const flat::JoinRequest& flat) {
  JoinRequest request{.op = op,
                      .member = {},
                      .replaces = FromText(flat.replaces()),
                      .waits = flat.waits(),
                      .disk_format = flat.disk_format()};
  ByteReader reader(FromBytes(flat.member()));
  const bool is_in_range = ring::ReadMember(&reader, &request.member);
  if (!reader.AtEnd()) request.member.region = reader.Bytes();
  if (!is_in_range || !reader.AtEnd() || request.replaces.size() > ring::kMemberNameBytesMax) {
    return Malformed("join request");
  }
  return request;
}
Result<PeerMessage> FromBody(uint64_t op, const flat::JoinReply& flat) {
  JoinReply reply{.op = op, .error = std::nullopt};
  if (Status status = FromError(flat.error(), &reply.error); !status) {
    return std::unexpected(status.error());
  }
  return reply;
}
Result<PeerMessage> FromBody(uint64_t op, const flat::LayoutNews& flat) {
  const std::string_view history = FromBytes(flat.history());
  const std::string_view stage = FromBytes(flat.stage());
  const std::string_view settings = FromBytes(flat.settings());
  const std::string_view log = FromBytes(flat.log());
  if (history.empty() || history.size() > kHistoryBytesMax || stage.size() > kStageBytesMax ||
      settings.size() > kSettingsBytesMax || log.size() > kLayoutLogBytesMax) {
    return Malformed("layout news");
  }
  return LayoutNews{.op = op,
                    .history = std::string(history),
                    .stage = std::string(stage),
                    .settings_next = flat.settings_next(),
                    .settings = std::string(settings),
                    .log = std::string(log),
                    .settings_format = std::max(flat.settings_format(), uint8_t{1}),
                    .disk_format = flat.disk_format(),
                    .settings_stored = flat.settings_stored(),
                    .common_format = flat.common_format(),
                    .holds_upgrade = flat.holds_upgrade(),
                    .waiting = std::string(FromBytes(flat.waiting()))};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::GossipPacket& flat) {
  const std::string_view packet = FromBytes(flat.packet());
  if (packet.empty() || packet.size() > kGossipPacketBytesMax) return Malformed("gossip packet");
  return GossipPacket{.op = op, .bytes = std::string(packet)};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::GossipState& flat) {
  const std::string_view state = FromBytes(flat.state());
  if (state.empty() || state.size() > kGossipStateBytesMax) return Malformed("gossip state");
  return GossipState{
      .op = op,
      .answers = flat.answers(),
      .bytes = std::string(state),
      .wall = FromMilliseconds(flat.wall_ms()),
      .asked_at = MonotonicTime(Duration(static_cast<int64_t>(flat.asked_at_us() & INT64_MAX)))};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::QuietRequest& flat) {
  return QuietRequest{.op = op,
                      .version = flat.version(),
                      .fence = flat.fence(),
                      .round_floor = flat.round_floor()};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::QuietReply& flat) {
  return QuietReply{.op = op, .quiet = flat.quiet(), .epoch = flat.epoch()};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::FencePassed& flat) {
  if (flat.asker() == nullptr) return Malformed("fence");
  return FencePassed{.op = op, .asker = FromId<NodeId>(flat.asker())};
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
  return CountRequest{.op = op, .bucket = std::string(FromBytes(flat.bucket()))};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::CountReply& flat) {
  return CountReply{
      .op = op, .refused = flat.refused(), .counts = std::string(FromBytes(flat.counts()))};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::CacheNotice& flat) {
  CacheNotice notice{.op = op};
  for (ByteReader tokens(FromBytes(flat.tokens())); !tokens.AtEnd();) {
    notice.used.push_back(tokens.U64());
    if (!tokens.ok() || notice.used.size() > kKeysUsedMax) return Malformed("list of used keys");
  }
  if (flat.bucket() == nullptr) return notice;
  notice.order = {.bucket = std::string(FromBytes(flat.bucket())),
                  .partitions = {},
                  .keep_bytes = flat.keep_bytes(),
                  .excess_bytes = flat.excess_bytes()};
  std::vector<uint32_t>& partitions = notice.order->partitions;
  for (ByteReader reader(FromBytes(flat.partitions())); !reader.AtEnd();) {
    const uint64_t partition = reader.Varint();
    const bool ascends = partitions.empty() || partition > partitions.back();
    if (!reader.ok() || !ascends || partition > UINT16_MAX) return Malformed("list of partitions");
    partitions.push_back(static_cast<uint32_t>(partition));
  }
  return notice;
}
Result<PeerMessage> FromBody(uint64_t op, const flat::Publication& flat) {
  return Publication{.op = op,
                     .channel = std::string(FromBytes(flat.channel())),
                     .message = std::string(FromBytes(flat.message())),
                     .sharded = flat.sharded(),
                     .kind = static_cast<Publication::Kind>(flat.kind())};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::WaitNotice& flat) {
  WaitNotice notice{.op = op, .requests = {}, .leave = flat.leave()};
  if (flat.requests() == nullptr) return notice;
  if (flat.requests()->size() > kWaitNoticeMax || !IsAligned(*flat.requests())) {
    return Malformed("wait notice");
  }
  for (const flat::RequestId* id : *flat.requests()) notice.requests.push_back(FromRequestId(id));
  return notice;
}
Ballot FromBallot(uint64_t round, const flat::Id* proposer) {
  return Ballot{.round = round, .proposer = FromId<NodeId>(proposer)};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::LayoutBallot& flat) {
  const std::string_view value = FromBytes(flat.value());
  if (flat.round() == 0 || value.size() > kHistoryBytesMax) return Malformed("layout ballot");
  return LayoutBallot{.op = op,
                      .version = flat.version(),
                      .ballot = FromBallot(flat.round(), flat.proposer()),
                      .value = std::string(value)};
}
Result<PeerMessage> FromBody(uint64_t op, const flat::LayoutVote& flat) {
  const std::string_view value = FromBytes(flat.value());
  if (flat.round() == 0 || value.size() > kHistoryBytesMax) return Malformed("layout vote");
  return LayoutVote{.op = op,
                    .version = flat.version(),
                    .ballot = FromBallot(flat.round(), flat.proposer()),
                    .accepts = flat.accepts(),
                    .granted = flat.granted(),
                    .seen = FromBallot(flat.seen_round(), flat.seen_proposer()),
                    .value = std::string(value)};
}

}  // namespace

Status Encoder::AppendPeerMessage(const PeerMessage& message, std::string* out,
                                  size_t record_bytes_max) {
  return std::visit(
      [&]<class Body>(const Body& body) -> Status {
        if (Status status = CheckBody(body); !status) return status;
        if (RecordBytes(body) > record_bytes_max) {
          return Fail(Code::kTooLarge, "a record is larger than that node takes");
        }
        if (AppendInFixedLayout(body, out)) return {};
        MakeRoom(&builder_, BulkBytes(body));
        const auto flat = ToBody(builder_.get(), body);
        const auto root = flat::CreatePeerMessage(*builder_, body.op, BodyType(flat), flat.Union());
        Finish(FrameKind::kPeerMessage, root.o, out);
        return {};
      },
      message);
}

Result<PeerMessage> DecodePeerMessage(std::string_view payload) {
  // A batch is limited by its bytes, and has a table for each record. The work stays proportional
  // to the payload, even if a forged message names one table many times.
  constexpr size_t kKeyedRecordBytesMin = 16;
  if (!HasFixedLayout(payload)) {
    const auto root = Root<flat::PeerMessage>(payload, "message",
                                              kTablesMax + payload.size() / kKeyedRecordBytesMin);
    if (!root) return std::unexpected(root.error());
  }
  const flat::PeerMessage& message = *flatbuffers::GetRoot<flat::PeerMessage>(payload.data());
  const uint64_t op = message.op();
  if (message.body_type() > flat::PeerBody::MAX) {
    return Fail(Code::kUnsupported, "a message of a newer version");
  }
  if (message.body() == nullptr) return Malformed("message");
  switch (message.body_type()) {
    case flat::PeerBody::ReadRequest:
      return FromBody(op, *message.body_as_ReadRequest());
    case flat::PeerBody::ReadReply:
      return FromBody(op, *message.body_as_ReadReply());
    case flat::PeerBody::WriteRequest:
      return FromBody(op, *message.body_as_WriteRequest());
    case flat::PeerBody::WriteReply:
      return FromBody(op, *message.body_as_WriteReply());
    case flat::PeerBody::ForwardRequest:
      return FromBody(op, *message.body_as_ForwardRequest());
    case flat::PeerBody::ForwardReply:
      return FromBody(op, *message.body_as_ForwardReply(), payload.size());
    case flat::PeerBody::LeaseAnnouncement:
      return FromBody(op, *message.body_as_LeaseAnnouncement());
    case flat::PeerBody::LeaseAnswer:
      return FromBody(op, *message.body_as_LeaseAnswer());
    case flat::PeerBody::TreeRequest:
      return FromBody(op, *message.body_as_TreeRequest());
    case flat::PeerBody::TreeReply:
      return FromBody(op, *message.body_as_TreeReply());
    case flat::PeerBody::SegmentRequest:
      return FromBody(op, *message.body_as_SegmentRequest());
    case flat::PeerBody::SegmentReply:
      return FromBody(op, *message.body_as_SegmentReply());
    case flat::PeerBody::JoinRequest:
      return FromBody(op, *message.body_as_JoinRequest());
    case flat::PeerBody::JoinReply:
      return FromBody(op, *message.body_as_JoinReply());
    case flat::PeerBody::LayoutNews:
      return FromBody(op, *message.body_as_LayoutNews());
    case flat::PeerBody::LayoutBallot:
      return FromBody(op, *message.body_as_LayoutBallot());
    case flat::PeerBody::LayoutVote:
      return FromBody(op, *message.body_as_LayoutVote());
    case flat::PeerBody::GossipPacket:
      return FromBody(op, *message.body_as_GossipPacket());
    case flat::PeerBody::GossipState:
      return FromBody(op, *message.body_as_GossipState());
    case flat::PeerBody::QuietRequest:
      return FromBody(op, *message.body_as_QuietRequest());
    case flat::PeerBody::QuietReply:
      return FromBody(op, *message.body_as_QuietReply());
    case flat::PeerBody::FencePassed:
      return FromBody(op, *message.body_as_FencePassed());
    case flat::PeerBody::SweepRequest:
      return FromBody(op, *message.body_as_SweepRequest());
    case flat::PeerBody::SweepReply:
      return FromBody(op, *message.body_as_SweepReply());
    case flat::PeerBody::CountRequest:
      return FromBody(op, *message.body_as_CountRequest());
    case flat::PeerBody::CountReply:
      return FromBody(op, *message.body_as_CountReply());
    case flat::PeerBody::CacheNotice:
      return FromBody(op, *message.body_as_CacheNotice());
    case flat::PeerBody::Publication:
      return FromBody(op, *message.body_as_Publication());
    case flat::PeerBody::WaitNotice:
      return FromBody(op, *message.body_as_WaitNotice());
    case flat::PeerBody::DigestRequest:
      return FromBody(op, *message.body_as_DigestRequest());
    case flat::PeerBody::DigestReply:
      return FromBody(op, *message.body_as_DigestReply());
    case flat::PeerBody::LeaderNotice:
      return FromBody(op, *message.body_as_LeaderNotice());
    case flat::PeerBody::OutcomeRequest:
      return FromBody(op, *message.body_as_OutcomeRequest());
    case flat::PeerBody::OutcomeReply:
      return FromBody(op, *message.body_as_OutcomeReply());
    case flat::PeerBody::FailureNotice:
      return FromBody(op, *message.body_as_FailureNotice());
    case flat::PeerBody::Parcel:
      return FromRegionBody(op, *message.body_as_Parcel());
    case flat::PeerBody::ParcelReply:
      return FromRegionBody(op, *message.body_as_ParcelReply());
    case flat::PeerBody::LagRequest:
      return FromRegionBody(op, *message.body_as_LagRequest());
    case flat::PeerBody::LagReply:
      return FromRegionBody(op, *message.body_as_LagReply());
    case flat::PeerBody::ReapRequest:
    case flat::PeerBody::NONE:
      break;
  }
  return Malformed("message");
}

}  // namespace eddy::wire

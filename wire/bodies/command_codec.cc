#include "wire/bodies/command_codec.h"

#include <string>
#include <vector>

#include "base/bytes.h"

namespace eddy::wire {

namespace {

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

}  // namespace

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
      notice.acknowledged, notice.wants_reply, reports, ToMicroseconds(notice.times.ready_for),
      ToMicroseconds(notice.times.sync), ToMicroseconds(notice.times.round_trip),
      notice.times.sync_lags, static_cast<uint64_t>(notice.clock.count()),
      static_cast<uint64_t>(notice.echo.count()), notice.times.stalls.has_value(),
      ToMicroseconds(stalls.links), ToMicroseconds(stalls.syncs), ToMicroseconds(stalls.loop));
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
                                    request.copies, request.epoch);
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

Result<PeerMessage> FromBody(uint64_t op, const flat::OutcomeRequest& flat) {
  constexpr size_t kReplicasMax = 64;
  OutcomeRequest request{.op = op,
                         .command = FromRequestId(flat.command()),
                         .leader = FromId<NodeId>(flat.leader()),
                         .life = flat.life(),
                         .copies = flat.copies(),
                         .epoch = flat.epoch()};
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

}  // namespace eddy::wire

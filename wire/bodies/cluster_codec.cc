#include "wire/bodies/cluster_codec.h"

#include <algorithm>
#include <string>

#include "base/bytes.h"

namespace eddy::wire {

namespace {

Ballot FromBallot(uint64_t round, const flat::Id* proposer) {
  return Ballot{.round = round, .proposer = FromId<NodeId>(proposer)};
}

}  // namespace

Offset<flat::JoinRequest> ToBody(FlatBufferBuilder* builder, const JoinRequest& request) {
  std::string member;
  ring::AppendMember(&member, request.member);
  // Not a field of its own, which version 0.1 would ignore, and so let the node into its region.
  if (!request.member.region.empty()) AppendBytes(&member, request.member.region);
  const auto flat_member = ToBytesAlways(builder, member);
  const auto replaces = ToText(builder, request.replaces);
  return flat::CreateJoinRequest(*builder, flat_member, replaces, request.waits,
                                 request.disk_format, request.free_bytes);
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
                                news.settings_format, news.disk_format, news.settings_stored,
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

Result<PeerMessage> FromBody(uint64_t op, const flat::JoinRequest& flat) {
  JoinRequest request{.op = op,
                      .member = {},
                      .replaces = FromText(flat.replaces()),
                      .waits = flat.waits(),
                      .disk_format = flat.disk_format(),
                      .free_bytes = flat.free_bytes()};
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

}  // namespace eddy::wire

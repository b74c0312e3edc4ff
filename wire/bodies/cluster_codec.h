// The FlatBuffers form of the messages of gossip, membership and layouts,
// for wire/peer_codec.cc. FromBody takes a verified table.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "wire/flat.h"
#include "wire/peer_message.h"

namespace eddy::wire {

Offset<flat::JoinRequest> ToBody(FlatBufferBuilder* builder, const JoinRequest& request);
Offset<flat::JoinReply> ToBody(FlatBufferBuilder* builder, const JoinReply& reply);
Offset<flat::LayoutNews> ToBody(FlatBufferBuilder* builder, const LayoutNews& news);
Offset<flat::GossipPacket> ToBody(FlatBufferBuilder* builder, const GossipPacket& packet);
Offset<flat::GossipState> ToBody(FlatBufferBuilder* builder, const GossipState& state);
Offset<flat::LayoutBallot> ToBody(FlatBufferBuilder* builder, const LayoutBallot& ballot);
Offset<flat::LayoutVote> ToBody(FlatBufferBuilder* builder, const LayoutVote& vote);

Result<PeerMessage> FromBody(uint64_t op, const flat::JoinRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::JoinReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::LayoutNews& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::GossipPacket& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::GossipState& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::LayoutBallot& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::LayoutVote& flat);

}  // namespace eddy::wire

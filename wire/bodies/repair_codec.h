// The FlatBuffers form of the messages of anti-entropy, listings and the removal of tombstones,
// for wire/peer_codec.cc. FromBody takes a verified table.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "wire/flat.h"
#include "wire/peer_message.h"

namespace eddy::wire {

Offset<flat::TreeRequest> ToBody(FlatBufferBuilder* builder, const TreeRequest& request);
Offset<flat::TreeReply> ToBody(FlatBufferBuilder* builder, const TreeReply& reply);
Offset<flat::SegmentRequest> ToBody(FlatBufferBuilder* builder, const SegmentRequest& request);
Offset<flat::SegmentReply> ToBody(FlatBufferBuilder* builder, const SegmentReply& reply);
Offset<flat::QuietRequest> ToBody(FlatBufferBuilder* builder, const QuietRequest& request);
Offset<flat::QuietReply> ToBody(FlatBufferBuilder* builder, const QuietReply& reply);
Offset<flat::FencePassed> ToBody(FlatBufferBuilder* builder, const FencePassed& passed);
Offset<flat::RemovalNotice> ToBody(FlatBufferBuilder* builder, const RemovalNotice& notice);
Offset<flat::HintNotice> ToBody(FlatBufferBuilder* builder, const HintNotice& notice);
Offset<flat::MoveNotice> ToBody(FlatBufferBuilder* builder, const MoveNotice& notice);
Offset<flat::SweepRequest> ToBody(FlatBufferBuilder* builder, const SweepRequest& request);
Offset<flat::SweepReply> ToBody(FlatBufferBuilder* builder, const SweepReply& reply);
Offset<flat::CountRequest> ToBody(FlatBufferBuilder* builder, const CountRequest& request);
Offset<flat::CountReply> ToBody(FlatBufferBuilder* builder, const CountReply& reply);

Result<PeerMessage> FromBody(uint64_t op, const flat::TreeRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::TreeReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::SegmentRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::SegmentReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::QuietRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::QuietReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::FencePassed& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::RemovalNotice& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::HintNotice& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::MoveNotice& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::SweepRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::SweepReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::CountRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::CountReply& flat);

}  // namespace eddy::wire

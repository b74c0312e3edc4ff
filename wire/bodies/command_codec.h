// The FlatBuffers form of the messages of key leaders, caches, subscriptions and blocking commands,
// for wire/peer_codec.cc. FromBody takes a verified table.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "wire/flat.h"
#include "wire/peer_message.h"

namespace eddy::wire {

Offset<flat::LeaderNotice> ToBody(FlatBufferBuilder* builder, const LeaderNotice& notice);
Offset<flat::OutcomeRequest> ToBody(FlatBufferBuilder* builder, const OutcomeRequest& request);
Offset<flat::OutcomeReply> ToBody(FlatBufferBuilder* builder, const OutcomeReply& reply);
Offset<flat::FailureNotice> ToBody(FlatBufferBuilder* builder, const FailureNotice& notice);
Offset<flat::CacheNotice> ToBody(FlatBufferBuilder* builder, const CacheNotice& notice);
Offset<flat::Publication> ToBody(FlatBufferBuilder* builder, const Publication& publication);
Offset<flat::WaitNotice> ToBody(FlatBufferBuilder* builder, const WaitNotice& notice);

Result<PeerMessage> FromBody(uint64_t op, const flat::LeaderNotice& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::OutcomeRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::OutcomeReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::FailureNotice& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::CacheNotice& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::Publication& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::WaitNotice& flat);

}  // namespace eddy::wire

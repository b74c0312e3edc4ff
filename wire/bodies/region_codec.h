// The FlatBuffers form of the messages between regions, for wire/peer_codec.cc.
#pragma once

#include <cstdint>

#include "base/status.h"
#include "wire/flat.h"
#include "wire/peer_message.h"

namespace eddy::wire {

Offset<flat::Parcel> ToBody(FlatBufferBuilder* builder, const Parcel& parcel);
Offset<flat::ParcelReply> ToBody(FlatBufferBuilder* builder, const ParcelReply& reply);
Offset<flat::LagRequest> ToBody(FlatBufferBuilder* builder, const LagRequest& request);
Offset<flat::LagReply> ToBody(FlatBufferBuilder* builder, const LagReply& reply);

Result<PeerMessage> FromRegionBody(uint64_t op, const flat::Parcel& flat);
Result<PeerMessage> FromRegionBody(uint64_t op, const flat::ParcelReply& flat);
Result<PeerMessage> FromRegionBody(uint64_t op, const flat::LagRequest& flat);
Result<PeerMessage> FromRegionBody(uint64_t op, const flat::LagReply& flat);

}  // namespace eddy::wire

// The FlatBuffers form of the messages of reads and writes, and of leases,
// for wire/peer_codec.cc. FromBody takes a verified table.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "wire/flat.h"
#include "wire/peer_message.h"

namespace eddy::wire {

// A copy of a record that goes to the store next, with room for the seal that the store appends.
std::string ToBeStored(std::string_view record);

Offset<flat::ReadRequest> ToBody(FlatBufferBuilder* builder, const ReadRequest& request);
Offset<flat::ReadReply> ToBody(FlatBufferBuilder* builder, const ReadReply& reply);
Offset<flat::DigestRequest> ToBody(FlatBufferBuilder* builder, const DigestRequest& request);
Offset<flat::DigestReply> ToBody(FlatBufferBuilder* builder, const DigestReply& reply);
Offset<flat::WriteRequest> ToBody(FlatBufferBuilder* builder, const WriteRequest& request);
Offset<flat::WriteReply> ToBody(FlatBufferBuilder* builder, const WriteReply& reply);
Offset<flat::ForwardRequest> ToBody(FlatBufferBuilder* builder, const ForwardRequest& forward);
Offset<flat::ForwardReply> ToBody(FlatBufferBuilder* builder, const ForwardReply& forward);
Offset<flat::LeaseAnnouncement> ToBody(FlatBufferBuilder* builder, const LeaseAnnouncement& lease);
Offset<flat::LeaseAnswer> ToBody(FlatBufferBuilder* builder, const LeaseAnswer& answer);

Result<PeerMessage> FromBody(uint64_t op, const flat::ReadRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::ReadReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::DigestRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::DigestReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::WriteRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::WriteReply& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::ForwardRequest& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::ForwardReply& flat, size_t payload_bytes);
Result<PeerMessage> FromBody(uint64_t op, const flat::LeaseAnnouncement& flat);
Result<PeerMessage> FromBody(uint64_t op, const flat::LeaseAnswer& flat);

}  // namespace eddy::wire

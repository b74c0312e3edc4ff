// Writes the four messages of a plain quorum read or write without a FlatBufferBuilder. They are
// ordinary FlatBuffers of wire/eddy.fbs, which every version reads, but their fields are at fixed
// offsets. So writing one is a copy, and verifying it is a few comparisons.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "wire/peer_message.h"

namespace eddy::wire {

// Appends the message's frame, or returns false if the layout has no place for some of its fields.
// Requires a message within the size limits.
bool AppendInFixedLayout(const ReadRequest& request, std::string* out);
bool AppendInFixedLayout(const ReadReply& reply, std::string* out);
bool AppendInFixedLayout(const WriteRequest& request, std::string* out);
bool AppendInFixedLayout(const WriteReply& reply, std::string* out);
template <class Other>
bool AppendInFixedLayout(const Other& /*body*/, std::string* /*out*/) {
  return false;
}

// True only for an aligned payload that FlatBuffers' Verifier would accept as a PeerMessage.
bool HasFixedLayout(std::string_view payload);

// The operation that the frame at the front of `input` seems to answer, or 0. Nothing is verified,
// so it is only good for prefetching.
uint64_t GuessRepliedOp(std::string_view input);

}  // namespace eddy::wire

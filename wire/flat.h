// What the codecs share: between FlatBuffers' types and ours. Internal to wire/.
//
// To* makes a FlatBuffers value, From* makes one of ours. Absent bytes and texts are empty ones. A
// verified buffer can still lack any table, union value or struct, and hold several offsets to one
// vector, so every From* takes null, and repeated bytes are counted where they could add up.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <flatbuffers/flatbuffers.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/status.h"
#include "base/time.h"
#include "ring/member.h"
#include "wire/codec.h"
#include "wire/eddy_generated.h"

namespace eddy::wire {

using flatbuffers::FlatBufferBuilder;
using flatbuffers::Offset;
using FlatBytes = flatbuffers::Vector<uint8_t>;

// For codec.h, which cannot declare FlatBufferBuilder: it is an alias in newer FlatBuffers.
class MessageBuilder : public FlatBufferBuilder {
 public:
  using FlatBufferBuilder::FlatBufferBuilder;
};

// A record key is a bucket and a key with a few bytes around them (storage/records/key.h checks the
// rest).
inline constexpr size_t kRecordKeyBytesMax = kBucketBytesMax + kKeyBytesMax + 64;

inline bool IsRecordKey(std::string_view key) {
  return !key.empty() && key.size() <= kRecordKeyBytesMax;
}

inline std::unexpected<Error> Malformed(std::string_view what) {
  return Fail(Code::kCorruption, "a malformed " + std::string(what));
}

// The verified root of a payload. Small limits: our deepest message has five levels.
inline constexpr size_t kTablesMax = 2 * kReplySiblingsMax;
template <class Table>
Result<const Table*> Root(std::string_view payload, std::string_view what,
                          size_t tables_max = kTablesMax) {
  CHECK(reinterpret_cast<uintptr_t>(payload.data()) % kFrameAlignment == 0);
  flatbuffers::Verifier::Options options;
  options.max_depth = 8;
  options.max_tables = static_cast<flatbuffers::uoffset_t>(tables_max);
  flatbuffers::Verifier verifier(reinterpret_cast<const uint8_t*>(payload.data()), payload.size(),
                                 options);
  if (payload.size() > kPeerPayloadBytesMax || !verifier.VerifyBuffer<Table>(nullptr)) {
    return Malformed(what);
  }
  return flatbuffers::GetRoot<Table>(payload.data());
}

// The Verifier checks the alignment of a vector's length, but not that of the structs after it.
// The builder does not align an empty vector.
template <class Struct>
bool IsAligned(const flatbuffers::Vector<const Struct*>& structs) {
  return structs.size() == 0 || reinterpret_cast<uintptr_t>(structs.Data()) % alignof(Struct) == 0;
}

// A builder that grows for large bytes copies them: it has room for all of a large message first.
inline void MakeRoom(std::unique_ptr<MessageBuilder>* builder, size_t bytes) {
  constexpr size_t kLargeBytes = 256 * 1024;
  constexpr size_t kRestBytes = 256 * 1024;
  if (bytes >= kLargeBytes) *builder = std::make_unique<MessageBuilder>(bytes + kRestBytes);
}

// ---- Bytes and texts

inline Offset<FlatBytes> ToBytesAlways(FlatBufferBuilder* builder, std::string_view bytes) {
  return builder->CreateVector(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
}
inline Offset<FlatBytes> ToBytes(FlatBufferBuilder* builder, std::string_view bytes) {
  return bytes.empty() ? Offset<FlatBytes>() : ToBytesAlways(builder, bytes);
}
inline std::string_view FromBytes(const FlatBytes* bytes) {
  if (bytes == nullptr) return {};
  return {reinterpret_cast<const char*>(bytes->data()), bytes->size()};
}

inline Offset<flatbuffers::String> ToText(FlatBufferBuilder* builder, std::string_view text,
                                          size_t bytes_max = kNameBytesMax) {
  if (text.empty()) return {};
  return builder->CreateString(text.data(), std::min(text.size(), bytes_max));
}
inline std::string FromText(const flatbuffers::String* text, size_t bytes_max = kNameBytesMax) {
  if (text == nullptr) return {};
  return {text->c_str(), std::min<size_t>(text->size(), bytes_max)};
}

// ---- Ids, digests, durations, expiries

template <class Id>
flat::Id ToId(const Id& id) {
  return flat::Id(id.high, id.low);
}
template <class Id>
Id FromId(const flat::Id* id) {
  return id == nullptr ? Id{} : Id{.high = id->high(), .low = id->low()};
}

inline flat::Dot ToDot(const lattice::Dot& dot) { return {ToId(dot.actor), dot.counter}; }
inline lattice::Dot FromDot(const flat::Dot& dot) {
  return {FromId<ActorId>(&dot.actor()), dot.counter()};
}

inline flat::RequestId ToRequestId(RequestId id) { return flat::RequestId(id.client, id.sequence); }
inline RequestId FromRequestId(const flat::RequestId* id) {
  return id == nullptr ? RequestId{}
                       : RequestId{.client = id->client(), .sequence = id->sequence()};
}

inline flat::Digest ToDigest(const Digest& digest) { return flat::Digest(digest.high, digest.low); }
inline Digest FromDigest(const flat::Digest* digest) {
  return digest == nullptr ? Digest{} : Digest{.high = digest->high(), .low = digest->low()};
}

// Time that has run out travels as the shortest time there is, since zero means "not given".
inline uint64_t ToMicroseconds(Duration duration) {
  return duration < Duration::zero() ? 1 : static_cast<uint64_t>(duration.count());
}
// Durations are bounded, so that whoever adds one to a clock cannot overflow; a longer one is as
// good as the longest.
inline Duration FromMicroseconds(uint64_t microseconds) {
  constexpr auto kMax = static_cast<uint64_t>(Duration(kDeadlineMax).count());
  return Duration(static_cast<int64_t>(std::min(microseconds, kMax)));
}

inline int64_t ToMilliseconds(WallTime time) { return time.time_since_epoch().count(); }
inline WallTime FromMilliseconds(int64_t milliseconds) {
  return WallTime(std::chrono::milliseconds(milliseconds));
}

// ---- Errors

inline Offset<flat::Error> ToError(FlatBufferBuilder* builder, const Error& error) {
  const auto text = ToText(builder, error.text, kErrorTextBytesMax);
  return flat::CreateError(*builder, static_cast<flat::ErrorCode>(error.code), text,
                           static_cast<uint8_t>(error.reason));
}
inline Offset<flat::Error> ToError(FlatBufferBuilder* builder, const std::optional<Error>& error) {
  return error ? ToError(builder, *error) : Offset<flat::Error>();
}

// Requires non-null.
inline Result<Error> FromError(const flat::Error* error) {
  std::string text = FromText(error->text(), kErrorTextBytesMax);
  const auto code = static_cast<uint8_t>(error->code());
  if (code == 0) return Malformed("error");
  if (!IsCode(code)) {
    return Fail(Code::kUnsupported, "an error of a newer version, number " + std::to_string(code) +
                                        (text.empty() ? "" : ": " + text));
  }
  const auto reason = static_cast<Reason>(error->reason().value_or(0));
  return Error{static_cast<Code>(code), std::move(text), reason};
}
inline Status FromError(const flat::Error* error, std::optional<Error>* out) {
  if (error == nullptr) return {};
  auto decoded = FromError(error);
  if (!decoded) return std::unexpected(std::move(decoded.error()));
  *out = std::move(*decoded);
  return {};
}

// ---- Doors, in hello and status

Offset<flat::Doors> ToDoors(FlatBufferBuilder* builder, const ring::Doors& doors);
// Requires non-null.
ring::Doors FromDoors(const flat::Doors* doors);

// ---- Requests and replies, on the native door and inside forwards

Offset<flat::ClientRequest> ToClientRequest(FlatBufferBuilder* builder,
                                            const ClientRequest& request);
Offset<flat::ClientReply> ToClientReply(FlatBufferBuilder* builder, const ClientReply& reply);
// Errors as DecodeClientRequest says, but for the id.
Result<ClientRequest> FromClientRequest(const flat::ClientRequest* flat);
// `payload_bytes`: of the message that holds the reply, a bound on what its siblings can be.
Result<ClientReply> FromClientReply(const flat::ClientReply* flat, size_t payload_bytes);

}  // namespace eddy::wire

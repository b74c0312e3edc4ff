// Siblings as they lie in an encoded record (storage/records/record_codec.h has the grammar):
// looked at in place, without a copy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "model/record/record.h"

namespace eddy::lattice {

// As a Sibling, borrowed.
struct SiblingView {
  Dot dot;
  Timestamp timestamp;
  WallTime expires_at;
  std::string_view value;
  std::string_view field;
  uint64_t chain = 0;
  std::string_view metadata = {};

  // Into one that is new.
  void CopyTo(Sibling* sibling) const {
    sibling->dot = dot;
    sibling->timestamp = timestamp;
    sibling->expires_at = expires_at;
    if (!value.empty()) sibling->value.append(value);
    if (!field.empty()) sibling->field.append(field);
    sibling->chain = chain;
    if (!metadata.empty()) [[unlikely]] {
      sibling->metadata = Metadata(metadata);
    }
  }

  friend bool operator==(const SiblingView&, const SiblingView&) = default;
};

// Index, counter, timestamp, expiry and the length of an empty value.
inline constexpr size_t kSiblingBytesMin = 1 + 1 + 8 + 1 + 1;

// A value with metadata is written with this tag and the metadata in place of its field, and with
// this chain. The chain keeps it off the short way below, so collections pay nothing for the tag.
inline constexpr char kMetadataTag = '\0';
inline constexpr uint64_t kMetadataChain = 1;

inline size_t EncodedBytesMax(const Sibling& sibling) {
  // The index and two lengths are below 2^35.
  constexpr size_t kAround = 3 * 5 + 3 * kVarintBytesMax + sizeof(Timestamp);
  return kAround + sibling.value.size() + sibling.field.size() + sibling.metadata.encoded().size();
}

// What follows the value of a sibling that has it.
void WriteMetadata(const Metadata& metadata, ByteWriter* writer);

// `actor_index`: which of the context's actors its own is.
inline void WriteSibling(const Sibling& sibling, uint64_t actor_index, bool has_fields,
                         ByteWriter* writer) {
  const WallTime::rep expiry = sibling.expires_at.time_since_epoch().count();
  CHECK(expiry >= 0);
  writer->Varint(actor_index);
  writer->Varint(sibling.dot.counter);
  writer->U64(sibling.timestamp.value);
  writer->Varint(sibling.expires_at == Sibling::kNever ? 0 : static_cast<uint64_t>(expiry) + 1);
  writer->Bytes(sibling.value);
  if (!has_fields) return;
  if (!sibling.metadata.empty()) [[unlikely]] {
    return WriteMetadata(sibling.metadata, writer);
  }
  writer->Bytes(sibling.field);
  writer->Varint(sibling.chain);
}

struct ParsedSibling {
  size_t bytes = 0;  // 0: it is malformed
  uint64_t actor_index = 0;
  SiblingView view = {};  // without its actor
};

// The sibling that the bytes begin with.
ParsedSibling ParseAnySibling(std::string_view bytes, bool has_fields);

// Collections are gone through for every command, so the usual element has a short way: it never
// expires, is no running total, and its lengths take one byte each. These are offsets into it.
struct UsualSibling {
  size_t bytes = 0;  // 0: it is not a usual one
  size_t value = 0;
  size_t field = 0;
  uint64_t counter = 0;
};

// Requires a record with fields.
[[gnu::always_inline]] inline UsualSibling MeasureUsualSibling(std::string_view bytes) {
  constexpr size_t kCounterBytesMax = 7;
  constexpr size_t kHeadBytesMax = 1 + kCounterBytesMax + sizeof(Timestamp) + 2;
  constexpr size_t kMore = 0x80;
  const auto byte = [&](size_t at) -> size_t { return static_cast<uint8_t>(bytes.data()[at]); };
  if (bytes.size() < kHeadBytesMax) return {};
  size_t last = 1;  // of the counter
  uint64_t counter = byte(last) % kMore;
#pragma GCC unroll 8
  for (; last < kCounterBytesMax; ++last) {
    if (byte(last) < kMore) break;
    counter |= byte(last + 1) % kMore << 7 * last;
  }
  const size_t value = last + sizeof(Timestamp) + 3;
  const size_t field = value + byte(value - 1) + 1;
  if (field >= bytes.size()) return {};
  const size_t chain = field + byte(field - 1);
  if (chain >= bytes.size() || (byte(value - 2) | byte(chain)) != 0 || byte(last) == 0 ||
      (byte(0) | byte(last) | byte(value - 1) | byte(field - 1)) >= kMore) {
    return {};
  }
  return {chain + 1, value, field, counter};
}

// Of the usual sibling that `bytes` begins with, without its actor.
[[gnu::always_inline]] inline SiblingView ViewOfUsual(const UsualSibling& usual,
                                                      std::string_view bytes) {
  const char* const at = bytes.data();
  uint64_t timestamp = 0;
  std::memcpy(&timestamp, at + usual.value - 2 - sizeof(timestamp), sizeof(timestamp));
  return {.dot = {{}, usual.counter},
          .timestamp = {timestamp},
          .expires_at = Sibling::kNever,
          .value = {at + usual.value, usual.field - 1 - usual.value},
          .field = {at + usual.field, usual.bytes - 1 - usual.field}};
}

// Calls `take(size_t bytes, uint64_t actor_index, SiblingView)` with the members of what
// ParseAnySibling returns. A result that both ways shared would pass through memory.
template <class Take>
[[gnu::always_inline]] inline auto ParseSibling(std::string_view bytes, bool has_fields,
                                                Take take) {
  const UsualSibling usual = has_fields ? MeasureUsualSibling(bytes) : UsualSibling();
  if (usual.bytes == 0) [[unlikely]] {
    const ParsedSibling any = ParseAnySibling(bytes, has_fields);
    return take(any.bytes, any.actor_index, any.view);
  }
  return take(usual.bytes, uint64_t{static_cast<uint8_t>(*bytes.data())},
              ViewOfUsual(usual, bytes));
}

inline ParsedSibling ParseSibling(std::string_view bytes, bool has_fields) {
  return ParseSibling(bytes, has_fields, [](auto... members) { return ParsedSibling{members...}; });
}

}  // namespace eddy::lattice

#include "model/rdb/encoder.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "model/rdb/checksum.h"
#include "model/rdb/output.h"
#include "model/rdb/sketch.h"
#include "model/rdb/stream_encoder.h"

namespace eddy::rdb {

namespace {

constexpr uint64_t kVersionOfRedis70 = 10;
constexpr uint64_t kVersionOfRedis74 = 12;

uint64_t UnixMs(WallTime time) { return static_cast<uint64_t>(time.time_since_epoch().count()); }

WallTime FirstFieldExpiry(const types::Collection& hash) {
  WallTime first = lattice::Sibling::kNever;
  for (const auto& field : hash.elements) first = std::min(first, field.expires_at);
  return first;
}

Tag TagOf(const Value& value) {
  switch (value.collection.type) {
    case types::Type::kList:
      return Tag::kList;
    case types::Type::kSet:
      return Tag::kSet;
    case types::Type::kSortedSet:
      return Tag::kSortedSet;
    case types::Type::kStream:
      return Tag::kStream;
    case types::Type::kHash:
      return FirstFieldExpiry(value.collection) == lattice::Sibling::kNever ? Tag::kHash
                                                                            : Tag::kExpiringHash;
    default:
      return Tag::kString;
  }
}

void PutValue(std::string* out, Tag tag, const Value& value) {
  const types::Collection& collection = value.collection;
  if (collection.type == types::Type::kHyperLogLog) {
    return PutText(out, SketchOf(collection.elements.front().value));
  }
  if (tag == Tag::kString) return PutText(out, value.bytes);
  if (tag == Tag::kStream) return PutStream(out, collection);
  const uint64_t first_expiry = UnixMs(FirstFieldExpiry(collection));
  if (tag == Tag::kExpiringHash) PutLittleEndian(out, first_expiry, 8);
  PutLength(out, collection.elements.size());
  for (const types::Collection::Element& element : collection.elements) {
    const bool expires = element.expires_at != lattice::Sibling::kNever;
    if (tag == Tag::kExpiringHash) {
      PutLength(out, expires ? UnixMs(element.expires_at) - first_expiry + 1 : 0);
    }
    if (tag != Tag::kList) PutText(out, element.name);
    if (tag == Tag::kSortedSet) {
      PutLittleEndian(out, std::bit_cast<uint64_t>(element.score), 8);
    } else if (tag != Tag::kSet) {
      PutText(out, element.value);
    }
    if (tag == Tag::kExpiringHashOfValkey) {
      PutLittleEndian(out, expires ? UnixMs(element.expires_at) : UINT64_MAX, 8);
    }
  }
}

}  // namespace

std::string EncodeDump(const Value& value) {
  std::string payload;
  const Tag tag = TagOf(value);
  PutTag(&payload, tag);
  PutValue(&payload, tag, value);
  PutLittleEndian(&payload, tag == Tag::kExpiringHash ? kVersionOfRedis74 : kVersionOfRedis70, 2);
  PutLittleEndian(&payload, Checksum(payload), 8);
  return payload;
}

std::string FileEncoder::Summed(std::string piece) {
  checksum_ = Checksum(piece, checksum_);
  return piece;
}

std::string FileEncoder::Begin() {
  return Summed(format_ == Writer::kValkey ? "VALKEY080"
                                           : "REDIS00" + std::to_string(kVersionOfRedis70));
}

std::string FileEncoder::Library(std::string_view code) {
  std::string piece;
  PutTag(&piece, Tag::kLibrary);
  PutText(&piece, code);
  return Summed(std::move(piece));
}

std::string FileEncoder::Entry(const Key& key) {
  std::string piece;
  if (std::exchange(database_, key.database) != key.database) {
    PutTag(&piece, Tag::kDatabase);
    PutLength(&piece, key.database);
  }
  if (key.expires_at != lattice::Sibling::kNever) {
    PutTag(&piece, Tag::kExpiry);
    PutLittleEndian(&piece, UnixMs(key.expires_at), 8);
  }
  Tag tag = TagOf(key.value);
  if (tag == Tag::kExpiringHash && format_ == Writer::kValkey) tag = Tag::kExpiringHashOfValkey;
  PutTag(&piece, tag);
  PutText(&piece, key.name);
  PutValue(&piece, tag, key.value);
  return Summed(std::move(piece));
}

std::string FileEncoder::End() {
  std::string piece;
  PutTag(&piece, Tag::kEnd);
  PutLittleEndian(&piece, Checksum(piece, checksum_), 8);
  return piece;
}

}  // namespace eddy::rdb

#include "storage/records/key.h"

#include <bit>
#include <cstring>

#include "base/bytes.h"
#include "base/check.h"
#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"

namespace eddy::storage {

namespace {

constexpr uint32_t kOrderedLength = UINT32_MAX;
constexpr uint32_t kRowLength = UINT32_MAX - 1;

uint32_t LengthFieldOf(const RecordKey& key) {
  if (IsOrderedBucket(key.bucket)) return kOrderedLength;
  return IsRowKey(key.key) ? kRowLength : static_cast<uint32_t>(key.key.size());
}

uint32_t LengthFieldIn(std::string_view encoded) {
  ByteReader reader(encoded);
  reader.BigEndian64();
  reader.Raw(reader.U8());
  return reader.BigEndian32();
}

std::string BoundWithLength(uint64_t token, std::string_view bucket, uint32_t length) {
  std::string bound = FirstKeyOf(token);
  AppendU8(&bound, static_cast<uint8_t>(bucket.size()));
  bound += bucket;
  AppendBigEndian32(&bound, length);
  return bound;
}

}  // namespace

std::string EncodeKey(const RecordKey& key) {
  CHECK(CheckKey(key.bucket, key.key).has_value());
  std::string encoded;
  // In one go: every request encodes its key.
  encoded.resize_and_overwrite(
      8 + 1 + key.bucket.size() + 4 + key.key.size() + 1 + key.chunk.size(),
      [&](char* begin, size_t /*more*/) {
        char* at = begin;
        const auto append = [&at](const void* bytes, size_t count) {
          std::memcpy(at, bytes, count);
          at += count;
        };
        const uint64_t token = std::byteswap(key.token);
        const uint32_t key_bytes = std::byteswap(LengthFieldOf(key));
        append(&token, sizeof(token));
        *at++ = static_cast<char>(key.bucket.size());
        append(key.bucket.data(), key.bucket.size());
        append(&key_bytes, sizeof(key_bytes));
        append(key.key.data(), key.key.size());
        *at++ = static_cast<char>(key.IsChunk() ? RecordKind::kChunk : RecordKind::kWhole);
        if (key.IsChunk()) append(key.chunk.data(), key.chunk.size());
        return static_cast<size_t>(at - begin);
      });
  return encoded;
}

Result<RecordKey> DecodeKey(std::string_view encoded) {
  ByteReader reader(encoded);
  RecordKey key;
  key.token = reader.BigEndian64();
  key.bucket = reader.Raw(reader.U8());
  const uint32_t length = reader.BigEndian32();
  const bool is_ordered = length == kRowLength
                              ? IsRowKey(reader.rest())
                              : length == kOrderedLength && IsOrderedBucket(key.bucket);
  key.key = reader.Raw(is_ordered ? reader.rest().size() - 1 : length);
  const uint8_t kind = reader.U8();
  key.chunk = reader.rest();
  const bool is_kind = key.IsChunk() ? kind == static_cast<uint8_t>(RecordKind::kChunk) &&
                                           key.chunk.size() <= kChunkNameBytesMax
                                     : kind == static_cast<uint8_t>(RecordKind::kWhole);
  if (!reader.ok() || !is_kind || !CheckKey(key.bucket, key.key).has_value()) {
    return Fail(Code::kCorruption, "malformed record key");
  }
  return key;
}

std::string KeyOfChunk(std::string_view encoded, std::string_view chunk) {
  std::string key;
  key.reserve(encoded.size() + chunk.size());
  key.append(encoded).back() = static_cast<char>(RecordKind::kChunk);
  key.append(chunk);
  return key;
}

std::string KeyBehindChunks(std::string_view encoded) {
  return KeyOfChunk(encoded, std::string(kChunkNameBytesMax, '\xff'));
}

std::string KeyWithoutChunk(std::string_view encoded) {
  const auto key = DecodeKey(encoded);
  CHECK(key.has_value());
  std::string own(encoded.substr(0, encoded.size() - key->chunk.size()));
  own.back() = static_cast<char>(RecordKind::kWhole);
  return own;
}

bool IsChunkOf(std::string_view encoded, std::string_view key) {
  const std::string_view name = key.substr(0, key.size() - 1);
  return encoded.size() > key.size() && encoded.starts_with(name) &&
         encoded[name.size()] == static_cast<char>(RecordKind::kChunk);
}

std::string_view ChunkIn(std::string_view encoded) {
  ByteReader reader(encoded);
  reader.BigEndian64();
  reader.Raw(reader.U8());
  reader.Raw(reader.BigEndian32());
  reader.U8();
  return reader.ok() ? reader.rest() : std::string_view();
}

std::string_view BucketIn(std::string_view encoded) {
  ByteReader reader(encoded);
  reader.BigEndian64();
  return reader.Raw(reader.U8());
}

uint64_t TokenOfKey(std::string_view encoded) {
  CHECK(encoded.size() >= sizeof(uint64_t));
  return ByteReader(encoded).BigEndian64();
}

bool IsOrderedKey(std::string_view encoded) { return LengthFieldIn(encoded) == kOrderedLength; }

bool IsRowRecord(std::string_view encoded) { return LengthFieldIn(encoded) == kRowLength; }

bool IsEntryRecord(std::string_view encoded) {
  return IsRowRecord(encoded) && IsIndexEntry(DecodeKey(encoded).value_or(RecordKey()).key);
}

std::string OrderedBoundOf(uint64_t token, std::string_view bucket, std::string_view key) {
  return BoundWithLength(token, bucket, kOrderedLength).append(key);
}

std::string RowBoundOf(uint64_t token, std::string_view bucket, std::string_view name) {
  return BoundWithLength(token, bucket, kRowLength).append(name);
}

std::string FirstKeyOf(uint64_t token) {
  std::string prefix;
  AppendBigEndian64(&prefix, token);
  return prefix;
}

std::string FirstKeyAfter(uint64_t token) {
  return token == UINT64_MAX ? std::string() : FirstKeyOf(token + 1);
}

}  // namespace eddy::storage

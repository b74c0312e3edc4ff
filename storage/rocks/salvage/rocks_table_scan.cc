#include "storage/rocks/salvage/rocks_table_scan.h"

#include <cstddef>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "storage/rocks/rocks_table_format.h"

namespace eddy::storage {

namespace {

constexpr size_t kKeyTagBytes = 8;
constexpr size_t kBlockTrailerBytes = 5;

struct BlockKeys {
  std::string first;
  std::string last;
};

// The size of the plain contents at the start of `bytes`, or 0. `keys` may be null.
size_t ParsePlainBlock(std::string_view bytes, BlockKeys* keys) {
  constexpr std::string_view kFirstRestart("\0\0\0\0", 4);  // no entry has an empty key
  ByteReader reader(bytes);
  const auto position = [&] { return bytes.size() - reader.rest().size(); };
  size_t entries = 0;
  for (size_t key_bytes = 0; !reader.rest().starts_with(kFirstRestart); ++entries) {
    const uint64_t shared = reader.Varint();
    if (shared > key_bytes || position() > kDataBlockBytes) return 0;
    const uint64_t suffix_bytes = reader.Varint();
    const uint64_t value_bytes = reader.Varint();
    const std::string_view suffix = reader.Raw(suffix_bytes);
    reader.Raw(value_bytes);
    key_bytes = shared + suffix.size();
    if (!reader.ok() || key_bytes < kKeyTagBytes) return 0;
    if (keys == nullptr) continue;
    keys->last.erase(shared).append(suffix);
    if (entries == 0) keys->first = keys->last;
  }
  const size_t restarts = (entries + kEntriesPerRestart - 1) / kEntriesPerRestart;
  reader.Raw(restarts * sizeof(uint32_t));
  return entries > 0 && reader.U32() == restarts ? position() : 0;
}

size_t ReadLz4Length(size_t nibble, ByteReader* reader) {
  size_t length = nibble;
  for (bool continues = nibble == 0xf; continues;) {
    const uint8_t more = reader->U8();
    length += more;
    continues = more == 0xff;
  }
  return length;
}

// The size of the compressed contents at the start of `bytes`, or 0. `plain` may be null.
// The LZ4 library cannot do this safely, because it needs that size as an argument.
size_t ParseLz4Block(std::string_view bytes, std::string* plain) {
  constexpr size_t kMatchBytesMin = 4;
  ByteReader reader(bytes);
  const uint64_t plain_bytes = reader.Varint();
  for (size_t produced = 0; produced < plain_bytes;) {
    const size_t token = reader.U8();
    const std::string_view literals = reader.Raw(ReadLz4Length(token >> 4, &reader));
    if (!reader.ok()) return 0;
    if (plain != nullptr) plain->append(literals);
    produced += literals.size();
    if (produced == plain_bytes) return bytes.size() - reader.rest().size();
    size_t distance = reader.U8();
    distance |= size_t{reader.U8()} << 8;
    if (distance == 0 || distance > produced) return 0;
    produced += kMatchBytesMin + ReadLz4Length(token & 0xf, &reader);
    while (plain != nullptr && plain->size() < produced) {
      plain->push_back((*plain)[plain->size() - distance]);
    }
  }
  return 0;
}

// The size of the contents of the intact block at the start of `bytes`, or 0. It copies nothing
// before the checksum has matched, because it runs at every offset of a gap.
size_t ParseDataBlock(std::string_view bytes, BlockKeys* keys) {
  const auto is_intact = [&](size_t size, rocksdb::CompressionType compression) {
    const std::string_view rest = bytes.substr(size);
    return size > 0 && rest.starts_with(static_cast<char>(compression)) &&
           rest.starts_with(BlockTrailer(bytes.substr(0, size), compression));
  };
  if (is_intact(ParsePlainBlock(bytes, nullptr), rocksdb::kNoCompression)) {
    return ParsePlainBlock(bytes, keys);
  }
  if (!is_intact(ParseLz4Block(bytes, nullptr), rocksdb::kLZ4Compression)) return 0;
  std::string plain;
  const size_t size = ParseLz4Block(bytes, &plain);
  return ParsePlainBlock(plain, keys) == plain.size() ? size : 0;
}

std::string KeyWithoutTag(const std::string& key) {
  return key.substr(0, key.size() - kKeyTagBytes);
}

}  // namespace

TableScan ScanTable(std::string_view file, const rocksdb::SstFileMetaData& table) {
  TableScan scan;
  std::string last_key = table.smallestkey;
  // Metadata blocks have the same grammar, and a gap may show a block of another file.
  const auto belongs_here = [&](const std::string& tagged) {
    const std::string key = KeyWithoutTag(tagged);
    const uint64_t sequence = ByteReader(std::string_view(tagged).substr(key.size())).U64() >> 8;
    return last_key <= key && key <= table.largestkey && table.smallest_seqno <= sequence &&
           sequence <= table.largest_seqno;
  };
  bool in_gap = false;
  for (size_t offset = 0; offset < file.size();) {
    BlockKeys keys;
    const size_t size = ParseDataBlock(file.substr(offset), &keys);
    if (size == 0 || !belongs_here(keys.first) || !belongs_here(keys.last)) {
      in_gap = true;
      ++offset;
      continue;
    }
    if (std::exchange(in_gap, false)) scan.gaps.push_back({last_key, KeyWithoutTag(keys.first)});
    last_key = KeyWithoutTag(keys.last);
    scan.blocks.push_back({offset, size, std::move(keys.last)});
    offset += size + kBlockTrailerBytes;
  }
  if (scan.blocks.empty() || last_key != table.largestkey) {
    scan.gaps.push_back({last_key, table.largestkey});
  }
  return scan;
}

std::string BlockTrailer(std::string_view contents, rocksdb::CompressionType compression) {
  constexpr uint32_t kCompressionFactor = 0x6b9083d9;
  std::string trailer;
  AppendU8(&trailer, compression);
  AppendU32(&trailer,
            static_cast<uint32_t>(Hash64(contents)) ^ (uint32_t{compression} * kCompressionFactor));
  return trailer;
}

}  // namespace eddy::storage

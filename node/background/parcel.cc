#include "node/background/parcel.h"

#include <zstd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

// Higher levels cost several times the CPU time, and records of this size hardly shrink further.
constexpr int kParcelCompressionLevel = 1;
constexpr size_t kUnpackedBytesMax = kJoinedRecordBytesMax + (size_t{8} << 20);

}  // namespace

struct ParcelCodec::Contexts {
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> pack{ZSTD_createCCtx(), ZSTD_freeCCtx};
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> unpack{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

ParcelCodec::ParcelCodec() = default;
ParcelCodec::~ParcelCodec() = default;

ParcelCodec::Contexts& ParcelCodec::contexts() {
  if (!contexts_) contexts_ = std::make_unique<Contexts>();
  return *contexts_;
}

std::string ParcelCodec::Pack(std::span<const wire::KeyedRecord> records) {
  std::string plain;
  for (const wire::KeyedRecord& each : records) {
    AppendBytes(&plain, each.key);
    AppendBytes(&plain, each.record);
  }
  std::string compressed(ZSTD_compressBound(plain.size()), '\0');
  const size_t size = ZSTD_compressCCtx(contexts().pack.get(), compressed.data(), compressed.size(),
                                        plain.data(), plain.size(), kParcelCompressionLevel);
  CHECK(ZSTD_isError(size) == 0);
  compressed.resize(size);
  return compressed;
}

std::optional<std::vector<wire::KeyedRecord>> ParcelCodec::Unpack(std::string_view compressed) {
  // The values for an error and for an unknown size are above the limit too.
  const auto size = ZSTD_getFrameContentSize(compressed.data(), compressed.size());
  if (size > kUnpackedBytesMax) return std::nullopt;
  std::string plain(size, '\0');
  if (ZSTD_decompressDCtx(contexts().unpack.get(), plain.data(), plain.size(), compressed.data(),
                          compressed.size()) != size) {
    return std::nullopt;
  }
  std::vector<wire::KeyedRecord> records;
  for (ByteReader reader(plain); !reader.AtEnd();) {
    const std::string_view key = reader.Bytes();
    const std::string_view record = reader.Bytes();
    if (!reader.ok() || !storage::DecodeKey(key) || record.empty() ||
        records.size() == kRecordsMax) {
      return std::nullopt;
    }
    records.push_back({.key = std::string(key), .record = std::string(record)});
  }
  return records;
}

}  // namespace eddy::node

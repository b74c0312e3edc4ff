// The contents of a wire::Parcel: records with their keys, compressed together.
//
//   compressed := one zstd frame, with its content size, of (key(bytes) record(bytes))*
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "wire/peer_message.h"

namespace eddy::node {

// Keeps zstd's buffers between calls. For one thread.
class ParcelCodec {
 public:
  static constexpr size_t kRecordsMax = 4096;

  ParcelCodec();
  ~ParcelCodec();
  ParcelCodec(const ParcelCodec&) = delete;
  ParcelCodec& operator=(const ParcelCodec&) = delete;

  std::string Pack(std::span<const wire::KeyedRecord> records);
  // nullopt: the bytes are no parcel, or name a malformed key or an empty record.
  std::optional<std::vector<wire::KeyedRecord>> Unpack(std::string_view compressed);

 private:
  struct Contexts;

  // Made on first use, so that a cluster with one region has none.
  Contexts& contexts();

  std::unique_ptr<Contexts> contexts_;
};

}  // namespace eddy::node

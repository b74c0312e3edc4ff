#include "model/record/sibling_bytes.h"

#include <string>
#include <utility>

namespace eddy::lattice {

void WriteMetadata(const Metadata& metadata, ByteWriter* writer) {
  writer->Bytes(std::string(1, kMetadataTag).append(metadata.encoded()));
  writer->Varint(kMetadataChain);
}

// Left to itself, g++ makes a call of each small read.
[[gnu::flatten]] ParsedSibling ParseAnySibling(std::string_view bytes, bool has_fields) {
  ByteReader reader(bytes);
  const uint64_t actor_index = reader.Varint();
  const uint64_t counter = reader.Varint();
  const uint64_t timestamp = reader.U64();
  const auto expiry = static_cast<WallTime::rep>(reader.Varint());
  const std::string_view value = reader.Bytes();
  std::string_view field = has_fields ? reader.Bytes() : std::string_view();
  uint64_t chain = has_fields ? reader.Varint() : 0;
  std::string_view metadata;
  if (chain == kMetadataChain && field.size() > 1 && field.front() == kMetadataTag) {
    metadata = std::exchange(field, {}).substr(1);
    chain = 0;
  }
  // So kNever has the short form only.
  if (!reader.ok() || expiry < 0) return {};
  const WallTime expires_at =
      expiry == 0 ? Sibling::kNever : WallTime(WallTime::duration(expiry - 1));
  return {bytes.size() - reader.rest().size(),
          actor_index,
          {{{}, counter}, {timestamp}, expires_at, value, field, chain, metadata}};
}

}  // namespace eddy::lattice

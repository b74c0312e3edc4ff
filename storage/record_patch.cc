#include "storage/record_patch.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "base/limits.h"
#include "storage/record_codec.h"

namespace eddy::storage {

PatchWriter::PatchWriter(std::string_view base) : at_(base.data()) {
  constexpr size_t kBytesUsual = 127;
  patch_.reserve(kBytesUsual);
  patch_.push_back(kPatchFormat);
  const Digest digest = RecordDigest(base);
  AppendU64(&patch_, digest.high);
  AppendU64(&patch_, digest.low);
}

void PatchWriter::Add(std::string_view fresh, std::string_view kept) {
  AppendBytes(&patch_, fresh);
  AppendVarint(&patch_, static_cast<uint64_t>(kept.data() - at_));
  AppendVarint(&patch_, kept.size());
  at_ = kept.data() + kept.size();
}

std::string PatchWriter::Finish(std::string_view fresh) && {
  Add(fresh, {at_, at_});
  return std::move(patch_);
}

size_t PatchedBytes(std::string_view patch) {
  ByteReader pieces(patch);
  pieces.Raw(1 + sizeof(Digest));
  size_t bytes = 0;
  while (pieces.ok() && !pieces.AtEnd()) {
    bytes += pieces.Bytes().size();
    pieces.Varint();
    bytes += pieces.Varint();
  }
  return std::min(bytes, kRecordBytesMax);
}

Result<std::string> ApplyPatch(std::string_view patch, std::string_view base) {
  ByteReader pieces(patch);
  pieces.U8();
  const Digest digest{.high = pieces.U64(), .low = pieces.U64()};
  if (pieces.ok() && digest != RecordDigest(base)) {
    return Fail(Code::kBusy, "this replica holds another record than was patched; send all of it");
  }
  std::string record;
  record.reserve(base.size() + patch.size() + kRecordSealBytes);
  ByteReader old(base);
  while (pieces.ok() && !pieces.AtEnd()) {
    record += pieces.Bytes();
    old.Raw(pieces.Varint());
    record += old.Raw(pieces.Varint());
  }
  if (!pieces.ok() || !old.ok() || record.empty()) {
    return Fail(Code::kInvalidArgument, "malformed patch");
  }
  return record;
}

}  // namespace eddy::storage

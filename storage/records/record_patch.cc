#include "storage/records/record_patch.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

constexpr size_t kPatchHeaderBytes = 1 + sizeof(Digest);
constexpr char kStoredPatchFormat = '\x82';

// Empty if they are malformed, or reach beyond the base.
std::string ApplyPieces(std::string_view encoded, std::string_view base) {
  std::string record;
  record.reserve(base.size() + encoded.size() + kRecordSealBytes);
  ByteReader pieces(encoded);
  ByteReader old(base);
  while (pieces.ok() && !pieces.AtEnd()) {
    record += pieces.Bytes();
    old.Raw(pieces.Varint());
    record += old.Raw(pieces.Varint());
  }
  if (!pieces.ok() || !old.ok()) record.clear();
  return record;
}

// Reads what a patch makes, without its base.
class PatchedRecord {
 public:
  // Either fresh bytes, or `kept` bytes of the base from `offset` on.
  struct Part {
    std::string_view fresh;
    uint64_t offset = 0;
    uint64_t kept = 0;
  };

  explicit PatchedRecord(std::string_view patch) : pieces_(patch.substr(kPatchHeaderBytes)) {}

  // Calls `take(const Part&)` for the next so many bytes.
  template <class Take>
  void Read(uint64_t bytes, Take take) {
    while (bytes > 0) {
      if (!piece_.fresh.empty()) {
        const std::string_view fresh = piece_.fresh.substr(0, bytes);
        take(Part{.fresh = fresh});
        piece_.fresh.remove_prefix(fresh.size());
        bytes -= fresh.size();
      } else if (piece_.kept > 0) {
        const uint64_t kept = std::min(bytes, piece_.kept);
        take(Part{.fresh = {}, .offset = piece_.offset, .kept = kept});
        piece_.offset += kept;
        piece_.kept -= kept;
        bytes -= kept;
      } else {
        CHECK(pieces_.ok() && !pieces_.AtEnd());
        piece_.fresh = pieces_.Bytes();
        piece_.offset += pieces_.Varint();
        piece_.kept = pieces_.Varint();
      }
    }
  }

 private:
  ByteReader pieces_;
  Part piece_;  // what is left of the current one
};

}  // namespace

PatchWriter::PatchWriter(std::string_view base) : PatchWriter(base, RecordDigest(base)) {}

PatchWriter::PatchWriter(std::string_view base, Digest digest) : at_(base.data()) {
  constexpr size_t kBytesUsual = 127;
  patch_.reserve(kBytesUsual);
  patch_.push_back(kPatchFormat);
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

std::string PatchToPart(std::string_view base, Digest digest, std::string_view part) {
  std::string patch(1, kPatchFormat);
  AppendU64(&patch, digest.high);
  AppendU64(&patch, digest.low);
  AppendBytes(&patch, "");
  AppendVarint(&patch, static_cast<uint64_t>(part.data() - base.data()));
  AppendVarint(&patch, part.size());
  return patch;
}

std::optional<std::string_view> PartNamedBy(std::string_view patch, std::string_view base,
                                            Digest digest) {
  if (!IsPatch(patch) || patch.size() < kPatchHeaderBytes || BaseOfPatch(patch) != digest) {
    return std::nullopt;
  }
  ByteReader piece(patch.substr(kPatchHeaderBytes));
  ByteReader old(base);
  const bool has_fresh = !piece.Bytes().empty();
  old.Raw(piece.Varint());
  const std::string_view part = old.Raw(piece.Varint());
  if (has_fresh || !piece.ok() || !piece.AtEnd() || !old.ok()) return std::nullopt;
  return part;
}

size_t PatchedBytes(std::string_view patch) {
  ByteReader pieces(patch);
  pieces.Raw(kPatchHeaderBytes);
  size_t bytes = 0;
  while (pieces.ok() && !pieces.AtEnd()) {
    bytes += pieces.Bytes().size();
    pieces.Varint();
    bytes += pieces.Varint();
  }
  return std::min(bytes, kRecordBytesMax);
}

Digest BaseOfPatch(std::string_view patch) {
  ByteReader header(patch.substr(1));
  return {.high = header.U64(), .low = header.U64()};
}

std::string ApplyOwnPatch(std::string_view patch, std::string_view base) {
  return ApplyPieces(patch.substr(kPatchHeaderBytes), base);
}

std::string StoredPatchOf(std::string_view patch, std::string_view seal) {
  std::string stored;
  stored.reserve(patch.size() + seal.size());
  stored.push_back(kStoredPatchFormat);
  stored += patch.substr(kPatchHeaderBytes);
  AppendBytes(&stored, seal);
  AppendVarint(&stored, 0);
  AppendVarint(&stored, 0);
  return stored;
}

std::string ComposePatches(std::string_view first, std::string_view second) {
  std::string composed(first.substr(0, kPatchHeaderBytes));
  std::string fresh;
  uint64_t base_offset = 0;
  const auto end_piece = [&](uint64_t offset, uint64_t kept) {
    AppendBytes(&composed, std::exchange(fresh, {}));
    AppendVarint(&composed, offset - base_offset);
    AppendVarint(&composed, kept);
    base_offset = offset + kept;
  };
  PatchedRecord between(first);
  for (ByteReader pieces(second.substr(kPatchHeaderBytes)); pieces.ok() && !pieces.AtEnd();) {
    fresh += pieces.Bytes();
    between.Read(pieces.Varint(), [](const PatchedRecord::Part& /*dropped*/) {});
    between.Read(pieces.Varint(), [&](const PatchedRecord::Part& part) {
      fresh += part.fresh;
      if (part.kept > 0) end_piece(part.offset, part.kept);
    });
  }
  end_piece(base_offset, 0);
  return composed;
}

Result<std::string> ApplyPatch(std::string_view patch, std::string_view base) {
  ByteReader pieces(patch);
  pieces.U8();
  const Digest digest{.high = pieces.U64(), .low = pieces.U64()};
  if (pieces.ok() && digest != RecordDigest(base)) {
    return Fail(Code::kBusy, "this replica holds another record than was patched; send all of it");
  }
  std::string record = pieces.ok() ? ApplyPieces(pieces.rest(), base) : std::string();
  if (record.empty()) return Fail(Code::kInvalidArgument, "malformed patch");
  return record;
}

std::string ApplyStoredPatch(std::string_view stored_patch, std::string_view row) {
  std::string patched = stored_patch.starts_with(kStoredPatchFormat)
                            ? ApplyPieces(stored_patch.substr(1), row)
                            : std::string();
  if (patched.empty()) patched = kUnpatchedRow;
  return patched;
}

}  // namespace eddy::storage

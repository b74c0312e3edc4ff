// An encoded record, told by how it differs from another one: what the other owners are sent of a
// collection that has gained or lost an element. It is a shorter spelling and no part of the
// lattice. Whoever holds exactly its base makes the whole record of it, and joins that; whoever
// holds anything else is sent the whole record.
//
//   patch        = format(1 byte, = 128) digest-of-base(u64 u64) piece*
//   stored-patch = format(1 byte, = 130) piece*
//   piece        = fresh(varint length, bytes) dropped(varint) kept(varint)
//
// Each piece goes on in the base where the last one ended: past `dropped` bytes, and with `kept`.
//
// A stored patch makes one row of an engine from the one before (storage/engine.h). It needs no
// digest, because it brings the new row's checksum, which fails if the base was another one.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "base/status.h"

namespace eddy::storage {

// No record has this format, so a version that knows no patches refuses them.
inline constexpr char kPatchFormat = '\x80';

inline bool IsPatch(std::string_view bytes) { return bytes.starts_with(kPatchFormat); }

class PatchWriter {
 public:
  // Borrows the base.
  explicit PatchWriter(std::string_view base);
  // The patch names its base by `digest`.
  PatchWriter(std::string_view base, Digest digest);

  // Requires that `kept` lies in the base, behind what was kept before.
  void Add(std::string_view fresh, std::string_view kept);
  std::string Finish(std::string_view fresh) &&;

 private:
  const char* at_;  // in the base
  std::string patch_;
};

// A patch that makes only `part` of a base with this digest. Requires that `part` lies in `base`.
std::string PatchToPart(std::string_view base, Digest digest, std::string_view part);
// That part. Nullopt: these bytes are not such a patch of this base.
std::optional<std::string_view> PartNamedBy(std::string_view patch, std::string_view base,
                                            Digest digest);

// Of the record that it makes, if it is sound.
size_t PatchedBytes(std::string_view patch);

// These require patches that PatchWriter has made, or that ApplyPatch has accepted.
Digest BaseOfPatch(std::string_view patch);
// Requires that `base` is the patch's base.
std::string ApplyOwnPatch(std::string_view patch, std::string_view base);
// `seal`: what SealRecord has appended to the record that the patch makes.
std::string StoredPatchOf(std::string_view patch, std::string_view seal);
// One patch with the effect of both. Requires that `first` makes the base of `second`.
std::string ComposePatches(std::string_view first, std::string_view second);

// kBusy: it is the patch of another record. kInvalidArgument: it is malformed.
[[nodiscard]] Result<std::string> ApplyPatch(std::string_view patch, std::string_view base);

// It fails every checksum.
inline constexpr std::string_view kUnpatchedRow = "no base";
// The new row, or kUnpatchedRow if the stored patch is malformed or does not fit `row`.
std::string ApplyStoredPatch(std::string_view stored_patch, std::string_view row);

}  // namespace eddy::storage

// Records as bytes. The encoding is canonical: equal records have equal bytes, so records are
// compared and hashed encoded.
//
// On disk every row carries its own checksum, bound to its key, so rot and misplaced blocks are
// found whatever the engine below believes. A stored record also says since when this replica has
// remembered it without a gap (storage/store.h); that is the replica's own affair, and never sent.
//
//   record   = format(1 byte, = 1) context sibling-count(varint) sibling*
//   sibling  = actor-index(varint: which of the context's actors) counter(varint) timestamp(u64)
//              expiry(varint: 0 for never, else milliseconds + 1) value(varint length, bytes)
//   record   = format(1 byte, = 2) context sibling-count(varint) (sibling field(bytes)
//              chain(varint))* mark-count(varint) mark*          where it has fields or numbers
//   record   = format(1 byte, = 5) as format 2           where the key has had chunks: its context
//              counts their levels (model/types/chunks/chunks.h)
//   field    = 0x00 metadata, with the chain 1           of a value (model/record/metadata.h)
//   mark     = field(bytes) actor(id) counter(varint) chain(varint) total(bytes)
//   record   = voted                                             (storage/features/voted/voted.h)
//   stored   = record remembered-since(u64) checksum
//   stored   = record died-at(u64: milliseconds) remembered-since(u64, plus 2^63) checksum
//   checksum = u64: XXH3-64 of all before it, seeded with XXH3-64 of the row's key
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "base/status.h"
#include "base/time.h"
#include "model/record/excerpt.h"
#include "model/record/record.h"
#include "model/vector_clock/causal_context.h"
#include "model/vector_clock/dot.h"

namespace eddy::storage {

// The encoded form of the empty record is the empty string, so "absent" needs no case of its own.
std::string EncodeRecord(const lattice::Record& record);
[[nodiscard]] Result<lattice::Record> DecodeRecord(std::string_view encoded);
// The same without the values, which are empty but for running totals and notes: what a write must
// know of a record that it replaces, however large that is.
[[nodiscard]] Result<lattice::Record> DecodeOutline(std::string_view encoded);

// Borrows the siblings that have fields, and reads the others. Refuses what DecodeRecord refuses.
[[nodiscard]] Result<lattice::Excerpt> DecodeExcerpt(std::string_view encoded);

// All siblings, borrowed, and the marks. Refuses what DecodeRecord refuses.
struct RecordView {
  std::vector<lattice::SiblingView> siblings;
  std::vector<lattice::Mark> marks;
};
[[nodiscard]] Result<RecordView> ViewRecord(std::string_view encoded);
// The patch (storage/records/record_patch.h) that makes of `encoded` what an excerpt of it has
// become. nullopt: nothing of it can stay as it is. Without `names_base`, which saves hashing the
// record, only ApplyOwnPatch accepts the patch.
std::optional<std::string> EncodePatch(const lattice::Excerpt& excerpt, std::string_view encoded,
                                       bool names_base = true);

// Nearly every write follows what is stored, and to see that takes no decoding.
struct Succession {
  lattice::CausalContext context;  // of the later one
  // As Record::Includes; false also where only decoding both could tell.
  bool includes = false;
};
// Refuses of `later` what DecodeRecord refuses. Requires that it is not empty, that
// `earlier` is a sound record or empty, and that neither is a vote.
[[nodiscard]] Result<Succession> CompareRecords(std::string_view later, std::string_view earlier);

// Two short forms of `after`, for a replica that holds `before`. Each is empty if it would not be
// shorter. Requires sound records that are no votes, and that `after` includes `before`.
struct RecordDifference {
  std::string record;  // encoded; joined with `before` it gives `after`
  std::string patch;   // storage/records/record_patch.h
};
RecordDifference DifferenceBetween(std::string_view before, std::string_view after);

// Borrowed. Nullopt unless it is a sound record with exactly one sibling.
std::optional<std::string_view> OnlyValueIn(std::string_view encoded);

// Whether it has fields, numbers or metadata.
bool HasFields(std::string_view encoded);
// Of a record that is sound.
size_t SiblingsIn(std::string_view encoded);
// Whether the key has, or has had, records beside this one (model/types/chunks/chunks.h).
bool HasChunks(std::string_view encoded);

// Its counter in a record's context is the record's generation (storage/features/log/clearings.h).
inline constexpr ActorId kGenerationActor{.high = 0x636c656172000000, .low = 0};
// 0: it has none.
uint64_t GenerationOf(std::string_view encoded);

// What two replicas compare instead of sending values.
inline Digest RecordDigest(std::string_view encoded) { return Hash128(encoded); }

// Appends the checksum; and verifies and strips it (kCorruption).
void SealRow(std::string_view key, std::string* row);
[[nodiscard]] Status UnsealRow(std::string_view key, std::string* row);

// What sealing a record adds to it.
inline constexpr size_t kRecordSealBytes = 2 * sizeof(uint64_t);
// A copy with room for its seal, so that sealing does not copy it again.
std::string CopyForStore(std::string_view encoded);

// Makes an encoded record a stored one; and the reverse, which returns `remembered_since`.
// A tombstone may have a time of death.
void SealRecord(std::string_view key, uint64_t remembered_since, std::string* encoded,
                std::optional<WallTime> died_at = {});
[[nodiscard]] Result<uint64_t> UnsealRecord(std::string_view key, std::string* stored,
                                            std::optional<WallTime>* died_at = nullptr);

}  // namespace eddy::storage

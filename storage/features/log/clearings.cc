#include "storage/features/log/clearings.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

bool Clearing::Deletes(std::string_view key, std::string_view record) const {
  return !record.empty() && Covers(key) && GenerationOf(record) < generation &&
         SiblingsIn(record) > 0;
}

Result<Clearings> Clearings::Decode(std::string_view encoded) {
  Clearings clearings;
  ByteReader reader(encoded);
  while (!reader.AtEnd()) {
    Clearing& clearing = clearings.open_.emplace_back();
    clearing.generation = reader.Varint();
    clearing.first = reader.Bytes();
    clearing.last = reader.Bytes();
    const bool has_range =
        clearing.is_flush() || (DecodeKey(clearing.first) && DecodeKey(clearing.last));
    if (!reader.ok() || !has_range) {
      return Fail(Code::kCorruption, "malformed clearing in a replicated log");
    }
  }
  return clearings;
}

std::string Clearings::Encode(uint64_t last_entry) const {
  std::string encoded;
  for (const Clearing& clearing : open_) {
    if (clearing.entry > last_entry) break;
    AppendVarint(&encoded, clearing.generation);
    AppendBytes(&encoded, clearing.first);
    AppendBytes(&encoded, clearing.last);
  }
  return encoded;
}

bool Clearings::is_full() const {
  constexpr size_t kOpenBytesMax = size_t{8} << 10;
  size_t bytes = 0;
  for (const Clearing& clearing : open_) bytes += clearing.first.size() + clearing.last.size();
  return bytes >= kOpenBytesMax;
}

uint64_t Clearings::flush_generation() const {
  for (const Clearing& clearing : std::views::reverse(open_)) {
    if (clearing.is_flush()) return clearing.generation;
  }
  return 0;
}

bool Clearings::CoverChunksOf(std::string_view key) const {
  return std::ranges::any_of(open_, [&](const Clearing& clearing) {
    return clearing.is_flush() || IsChunkOf(clearing.first, key);
  });
}

void Clearings::Add(Clearing clearing) {
  // Those of earlier entries must stay, because this entry may never be decided.
  while (clearing.is_flush() && !open_.empty() && open_.back().entry == clearing.entry) {
    open_.pop_back();
  }
  open_.push_back(std::move(clearing));
}

void Clearings::Decided(uint64_t entry) {
  uint64_t flushed = 0;
  for (const Clearing& clearing : open_) {
    if (clearing.is_flush() && clearing.entry <= entry) flushed = clearing.generation;
  }
  std::erase_if(open_, [&](const Clearing& clearing) { return clearing.generation < flushed; });
}

void Clearings::Remove(uint64_t generation) {
  std::erase_if(open_, [&](const Clearing& clearing) { return clearing.generation == generation; });
}

const Clearing* Clearings::Find(std::string_view key) const {
  for (const Clearing& clearing : std::views::reverse(open_)) {
    if (clearing.Covers(key)) return &clearing;
  }
  return nullptr;
}

void Clearings::Apply(std::string_view key, std::string* record) const {
  const Clearing* const clearing = Find(key);
  if (clearing == nullptr || !clearing->Deletes(key, *record)) return;
  Result<lattice::Record> deleted = DecodeOutline(*record);
  // The caller finds the same damage.
  if (!deleted) return;
  deleted->Delete(lattice::CausalContext(deleted->context()));
  *record = EncodeRecord(*deleted);
}

bool Clearings::Stamp(std::string_view key, std::string* record) const {
  const Clearing* const clearing = Find(key);
  if (clearing == nullptr || GenerationOf(*record) >= clearing->generation) return false;
  Result<lattice::Record> stamped = DecodeRecord(*record);
  CHECK(stamped.has_value());
  lattice::CausalContext generation;
  generation.Add({kGenerationActor, 0, clearing->generation});
  // No sibling has such a dot, so this only extends the context.
  stamped->Delete(generation);
  *record = EncodeRecord(*stamped);
  return true;
}

lattice::Record WithoutGeneration(lattice::Record record) {
  if (record.context().LastOf(kGenerationActor).last == 0) return record;
  lattice::CausalContext context;
  for (const lattice::Interval& interval : record.context().intervals()) {
    if (interval.actor != kGenerationActor) context.Add(interval);
  }
  return lattice::Record::FromParts(std::move(context), record.siblings(), record.marks())
      .value_or(lattice::Record());
}

}  // namespace eddy::storage

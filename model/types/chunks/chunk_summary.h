// What the chunk index (model/types/chunks/chunk_book.h) needs to know of one chunk. A summary is a
// function of the chunk's record alone, so each replica derives its own
// (storage/features/chunk_summaries.h), and equal records have equal summaries. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/record/sibling_bytes.h"
#include "model/types/contents.h"
#include "model/types/structures/score_order.h"

namespace eddy::types {

struct ChunkSummary {
  // Counts the elements that have expired too; `until` says whether there may be any.
  Contents contents;
  // Of the fields of hashes, sets and sorted sets.
  std::vector<uint32_t> fingerprints = {};
  ScoreBounds scores = {};  // of the members of a sorted set, if it has any

  friend bool operator==(const ChunkSummary&, const ChunkSummary&) = default;
};

uint32_t FingerprintOf(std::string_view field);

// Of all siblings and marks of a record.
ChunkSummary SummaryOf(std::span<const lattice::SiblingView> siblings,
                       std::span<const lattice::Mark> marks);
ChunkSummary SummaryOfRecord(const lattice::Record& record);

// docs/reference/disk-formats.md has the grammar. No encoded record starts as a summary does.
inline constexpr char kSummaryFormat = '\x81';
inline bool IsSummary(std::string_view encoded) { return encoded.starts_with(kSummaryFormat); }
std::string EncodeSummary(const ChunkSummary& summary);
// nullopt: it is malformed.
std::optional<ChunkSummary> DecodeSummary(std::string_view encoded);

// Finds the elements that may lie in two records of one key, because replicas that were apart have
// both added them. It is shown the key's own record, and then the chunks in the order of their
// names.
class DuplicateFinder {
 public:
  explicit DuplicateFinder(const lattice::Record& root);

  // The chunk's fingerprints that an earlier record has too.
  std::vector<uint32_t> Add(std::string_view chunk, std::span<const uint32_t> fingerprints);

 private:
  void Note(uint32_t branch, uint32_t fingerprint);

  // Of all but the last level, by BranchOf; and a filter that spares most searches in them.
  std::vector<std::vector<uint32_t>> branches_;
  std::vector<bool> filter_;
};

}  // namespace eddy::types

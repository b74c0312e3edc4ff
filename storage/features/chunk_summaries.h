// Beside each chunk of a large collection (model/types/chunks/chunks.h) a replica stores its
// summary (model/types/chunks/chunk_summary.h), so that a new key leader builds the chunk index
// without reading the chunks. A summary is written in the batch that writes its chunk, whatever the
// cause of that write, and is never replicated.
//
//   key   = the chunk's key (storage/records/key.h), with the kind 2
//   value = digest-of-the-chunk(u64 u64) summary checksum
//
// The rows lie in Space::kData, because an engine keeps an unlogged batch whole only within one
// space. The meta row `summaries` exists while every chunk has its summary; until then, readers get
// the chunks themselves. Part of the store, on its thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "base/status.h"
#include "storage/engine.h"
#include "storage/verb.h"

namespace eddy::storage {

inline constexpr std::string_view kSummariesRow = "summaries";

bool IsSummaryKey(std::string_view key);
// Each of the other. They take the key of a chunk or of a summary.
std::string KeyOfSummary(std::string_view key);
std::string KeyOfSummarized(std::string_view key);

// Whether the meta row is there. Any thread.
[[nodiscard]] Result<bool> HasAllSummaries(Engine* engine);
// A stored summary as a scan shows it: with the key and the digest of its chunk.
ScannedRow ReadSummaryRow(std::string_view key, std::string_view stored);

class ChunkSummaries {
 public:
  // Does not own `engine`.
  explicit ChunkSummaries(Engine* engine) : engine_(engine) {}

  // From now on summaries are written, which version 0.1 would not keep up to date. Returns whether
  // chunks without one may exist. `format`: the directory's, with what is staged.
  [[nodiscard]] Result<bool> Begin(uint32_t format);
  // Every chunk that existed at Begin has been written again since. Returns the meta row.
  static Write Finish();
  // The rows need this format from now on. Returns the meta row if there are no chunks yet and the
  // format no longer shows that. Without it, the next start would read all data to look for them.
  std::optional<Write> NoteFormat(uint32_t format);

  // Appends the rows that go with this write of a record, which is not sealed yet. Returns whether
  // they need kFormatOfSummaries.
  bool Derive(const Write& write, WriteBatch* rows, std::optional<Digest> known_digest = {});

 private:
  Engine* const engine_;
  std::optional<bool> writes_;  // nullopt: not known yet
  // There were no chunks at Begin. The directory keeps its format until it gets one.
  bool finishes_with_first_ = false;
};

}  // namespace eddy::storage

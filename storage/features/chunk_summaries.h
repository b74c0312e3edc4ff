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

// The meta row, which says that every chunk has its summary.
Write AllSummariesRow();
// If this write of a record, which is not sealed yet, is that of a chunk, appends that of its
// summary.
void AppendSummary(const Write& write, WriteBatch* rows, std::optional<Digest> known_digest = {});

}  // namespace eddy::storage

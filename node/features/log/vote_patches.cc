#include "node/features/log/vote_patches.h"

#include <utility>

#include "storage/features/log/log_row.h"
#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"

namespace eddy::node {

namespace {

// Requires consecutive changes of a decoded row.
std::string_view BytesOfChanges(std::span<const storage::LogRow::Change> changes) {
  return {changes.front().key.data(), changes.back().record.data() + changes.back().record.size()};
}

}  // namespace

void PatchVote(std::string_view last_row, size_t decided, std::span<AppendOp::Row> rows) {
  const std::string_view next_row = rows.back().record;
  const auto last = storage::DecodeLogRow(last_row);
  if (!last || last->changes.size() < decided) return;
  const auto held = std::span(last->changes).last(decided);
  const Digest digest = storage::RecordDigest(last_row);
  if (next_row == last_row) {
    rows.back().from_last_row = storage::PatchToPart(last_row, digest, last_row);
    rows.back().is_last_row = true;
  } else {
    const auto next = storage::DecodeLogRow(next_row);
    if (decided == 0 || !next || next->changes.size() < decided) return;
    const std::string_view repeated = BytesOfChanges(std::span(next->changes).first(decided));
    if (repeated != BytesOfChanges(held)) return;
    const auto offset = static_cast<size_t>(repeated.data() - next_row.data());
    storage::PatchWriter patch(last_row);
    patch.Add(next_row.substr(0, offset), BytesOfChanges(held));
    rows.back().from_last_row = std::move(patch).Finish(next_row.substr(offset + repeated.size()));
  }
  for (size_t i = 0; i + 1 < rows.size() && i < held.size(); ++i) {
    // A patch on the record itself is also stored as one.
    if (!rows[i].patch.empty() || rows[i].record != held[i].record) continue;
    rows[i].from_last_row = storage::PatchToPart(last_row, digest, held[i].record);
  }
}

}  // namespace eddy::node

// LTRIM and XTRIM need not read a chunk that loses all its elements, because the index counts them.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/text/text.h"
#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunked_key.h"
#include "model/types/reach.h"
#include "model/types/structures/number.h"

namespace eddy::types {

template <class Chunks, class IsWithin>
size_t ChunkedKey::SkipChunks(const Chunks& chunks, Type type, size_t count, IsWithin is_within) {
  // The elements of the key's own record may come before any of these.
  size_t passed = root().contents.counts[type];
  size_t skipped = 0;
  std::set<std::string> unread;
  for (const auto& [chunk, contents] : chunks) {
    passed += contents.counts[type];
    if (passed > count || !is_within(chunk, contents)) break;
    if (rows_.contains(chunk)) continue;
    // The chunk is on its way for another command.
    if (lacking_.chunks.contains(chunk)) continue;
    unread.insert(chunk);
    skipped += contents.counts[type];
  }
  if (unread.size() <= limits_.deleted_directly_max) return 0;
  trimmed_.merge(unread);
  return skipped;
}

size_t ChunkedKey::SkipEntries(const StreamRange& range) {
  if (!limits_.trims_unread || !range.first.IsZero()) return 0;
  const ChunkBook::Chunks& all = book_->chunks();
  const auto is_within = [&](const std::string& chunk, const Contents& contents) {
    return chunk.starts_with(kEntrySeries) && contents.last_entry <= range.last &&
           !book_->Overlaps(chunk);
  };
  return SkipChunks(std::ranges::subrange(all.lower_bound(kEntrySeries), all.end()), Type::kStream,
                    range.count, is_within);
}

std::vector<std::string> ChunkedKey::SkipListEnds(std::span<const std::string_view> words,
                                                  Reach* reach) {
  const bool trims = limits_.trims_unread && reach->kind == Reach::Kind::kEnds &&
                     words.size() == 3 && WordIs(words[0], "LTRIM") && ParseInteger(words[1]) &&
                     ParseInteger(words[2]) && ShownOf(Total().counts) == Type::kList;
  if (!trims) return {};
  const ChunkBook::Chunks& all = book_->chunks();
  const auto list = std::ranges::subrange(all.lower_bound(ChunkAt(UINT64_MAX)), all.end());
  const auto is_within = [](const std::string& chunk, const Contents&) { return IsOfList(chunk); };
  reach->left -= SkipChunks(list, Type::kList, reach->left, is_within);
  const auto backwards = std::ranges::subrange(all.rbegin(), all.rend());
  reach->right -= SkipChunks(backwards, Type::kList, reach->right, is_within);
  if (trimmed_.empty()) return {};
  return {"LTRIM", std::to_string(reach->left),
          std::to_string(-1 - static_cast<int64_t>(reach->right))};
}

void ChunkedKey::ClearTrimmed() {
  if (trimmed_.empty()) return;
  book_->NoteChange();
  for (const std::string& chunk : std::exchange(trimmed_, {})) {
    cleared_.insert(chunk);
    Book(chunk, {}, {});
  }
}

}  // namespace eddy::types

#include "storage/trees/tree_verbs.h"

#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "storage/buffered_rows.h"
#include "storage/scan.h"

namespace eddy::storage {

namespace {

StoreResult NoTrees(uint64_t id) {
  return {id, Stage::kApplied, Fail(Code::kUnsupported, "this store keeps no Merkle trees")};
}

// The records that this turn writes, which a scan does not see yet.
TreeKeeper::Changes StagedChanges(const StagedWrites& turn) {
  TreeKeeper::Changes changes;
  for (const StagedWrite& staged : turn.all()) {
    const Write& write = staged.write;
    if (write.space != Space::kData) continue;
    changes.emplace(write.key,
                    staged.digest || !write.value ? staged.digest : TreeDigestOf(*write.value));
  }
  return changes;
}

// The reply to a step of a build.
std::string SpansToMove(const TreeKeeper& trees, const Census& census, uint32_t partition) {
  if (!trees.IsMoving(partition)) return {};
  const TokenSpan all = SpanOfPartition(partition, trees.options().partition_bits);
  const auto moves = [&](std::string_view bucket) { return trees.Moves(partition, bucket); };
  std::vector<TokenSpan> spans = census.SpansWhere(moves, all).value_or(std::vector{all});
  // The build ends with a page, even if the rows have gone meanwhile.
  if (spans.empty()) spans.push_back({all.last, all.last});
  return EncodeSpans(spans);
}

}  // namespace

StoreResult AnswerTreeVerb(uint64_t id, const TreeVerb& asked, TreeKeeper* trees) {
  if (trees == nullptr) return NoTrees(id);
  StoreResult result{id, Stage::kApplied, std::string()};
  const auto answer = [&](const Digest& node, std::span<const Digest> below) {
    result.hashes.push_back(node);
    result.hashes.insert(result.hashes.end(), below.begin(), below.end());
    return std::move(result);
  };
  const auto [partition, n, inner, leaf, filter_part] = asked;
  const HashTree* const tree = trees->Find(partition, n);
  if (tree == nullptr || (leaf && !trees->HasSubtree(partition, *leaf))) {
    return result;
  }
  if (filter_part != 0) {
    return answer(tree->root(), trees->filters().Part(partition, n, tree->root(), filter_part));
  }
  if (leaf) return answer(tree->leaves()[*leaf], trees->SubtreeOf(partition, n, *leaf));
  if (!inner) return answer(tree->root(), tree->inner());
  uint32_t subtrees = 0;
  for (uint32_t i = 0; i < HashTree::kFan; ++i) {
    if (trees->HasSubtree(partition, *inner * HashTree::kFan + i)) subtrees |= 1U << i;
  }
  AppendU32(&result.reply, subtrees);
  return answer(tree->inner()[*inner], tree->LeavesOf(*inner));
}

StoreResult RunBuildStep(uint64_t id, const BuildVerb& build, TreeKeeper* trees,
                         const Census& census, const StagedWrites& turn, BadRows bad_rows) {
  if (trees == nullptr) return NoTrees(id);
  StoreResult result{id, Stage::kApplied, std::string()};
  if (build.step == BuildVerb::Step::kListUnknown) {
    for (uint32_t partition = 0; partition < trees->size(); ++partition) {
      if (!trees->IsKnown(partition)) AppendVarint(&result.reply, partition);
    }
    return result;
  }
  if (build.step == BuildVerb::Step::kBegin) {
    trees->Begin(build.partition, StagedChanges(turn));
    result.reply = SpansToMove(*trees, census, build.partition);
    return result;
  }
  std::vector<TreeKeeper::Row> rows;
  for (const ScannedRow& row : build.rows) {
    std::optional<Digest> sound;
    if (row.record.has_value()) {
      sound = row.digest;
    } else {
      CHECK(bad_rows.LookAgain(row.key, nullptr, &sound, &result.damage));
    }
    if (sound.has_value()) rows.push_back({row.key, *sound});
  }
  if (auto cut = trees->Feed(build.partition, rows, build.next, StagedChanges(turn))) {
    result.next = *std::move(cut);
    result.reply = SpansToMove(*trees, census, build.partition);
  } else {
    result.record = Fail(Code::kBusy, "corruption or a failed write has interrupted the build");
  }
  return result;
}

}  // namespace eddy::storage

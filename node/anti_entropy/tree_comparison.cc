#include "node/anti_entropy/tree_comparison.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

using storage::HashTree;

std::optional<TreeComparison::TreeNode> TreeComparison::Next() const {
  return pending() > 0 ? std::optional(questions_[next_].node) : std::nullopt;
}

void TreeComparison::Compare(std::span<const Digest> ours, std::span<const Digest> theirs,
                             uint32_t subtrees) {
  if (rechecks_ > 0) return Recheck(ours, theirs);
  const size_t asked = next_++;
  const TreeNode node = questions_[asked].node;
  for (uint32_t i = 0; i < ours.size(); ++i) {
    const bool is_empty_here = ours[i] == Digest();
    if (ours[i] == theirs[i] || (is_empty_here && only_sends_)) continue;
    if (!is_empty_here && node.is_root()) {
      questions_.push_back({.node = {.inner = static_cast<uint8_t>(i)}});
    } else if (!is_empty_here && node.inner && (subtrees >> i & 1) != 0) {
      const auto leaf = static_cast<uint16_t>(*node.inner * HashTree::kFan + i);
      questions_.push_back({.node = {.leaf = leaf}});
      has_used_subtrees_ = true;
    } else {
      questions_[asked].differences.push_back(
          {.index = i, .is_empty_here = is_empty_here, .ours = ours[i], .theirs = theirs[i]});
    }
  }
}

void TreeComparison::Recheck(std::span<const Digest> ours, std::span<const Digest> theirs) {
  std::vector<Difference>& differences = questions_[next_++].differences;
  for (Difference leaf : std::exchange(differences, {})) {
    const Digest our_last = std::exchange(leaf.ours, ours[leaf.index]);
    const Digest their_last = std::exchange(leaf.theirs, theirs[leaf.index]);
    if (leaf.ours != our_last || leaf.theirs != their_last)
      leaf.has_changed = has_seen_change_ = true;
    if (leaf.ours != leaf.theirs && leaf.ours != their_last && leaf.theirs != our_last) {
      differences.push_back(leaf);
    }
  }
}

bool TreeComparison::BeginRecheck() {
  std::erase_if(questions_, [](const Question& each) { return each.differences.empty(); });
  next_ = questions_.size();
  if (questions_.empty() || !std::exchange(has_seen_change_, false)) return false;
  next_ = 0;
  ++rechecks_;
  return true;
}

bool TreeComparison::has_lasting_difference() const {
  return !std::ranges::all_of(questions_, [](const Question& each) {
    return std::ranges::all_of(each.differences, &Difference::has_changed);
  });
}

void TreeComparison::BeginRecheckOfRepaired() {
  for (Question& each : questions_) {
    std::erase_if(each.differences, [](const Difference& leaf) { return leaf.has_changed; });
  }
  has_seen_change_ = true;
  BeginRecheck();
}

storage::LeafTokens TreeComparison::TokensOf(const TreeNode& node) const {
  const uint32_t first = node.leaf ? *node.leaf : node.inner.value_or(0) * HashTree::kFan;
  const uint32_t leaves = node.leaf ? 1 : node.inner ? HashTree::kFan : HashTree::kLeaves;
  return {storage::TokensOfLeaf(partition_, first, partition_bits_).first,
          storage::TokensOfLeaf(partition_, first + leaves - 1, partition_bits_).last};
}

storage::LeafTokens TreeComparison::PendingTokens() const {
  return {TokensOf(questions_[next_].node).first, TokensOf(questions_.back().node).last};
}

void TreeComparison::SkipBefore(uint64_t token) {
  while (pending() > 0 && TokensOf(questions_[next_].node).last < token) ++next_;
}

std::vector<TreeComparison::Range> TreeComparison::Ranges(uint64_t fine_gap_max) const {
  constexpr uint64_t kGapMax = 2;
  struct Leaf {
    Range range;
    uint64_t gap_max = 0;  // in tokens
  };
  std::vector<Leaf> leaves;
  for (const auto& [node, differences] : questions_) {
    const storage::LeafTokens all = TokensOf(node);
    const unsigned bits = node.leaf ? storage::SubtreeBits(partition_bits_) : HashTree::kFanBits;
    const uint64_t width = ((all.last - all.first) >> bits) + 1;
    for (const Difference& leaf : differences) {
      const uint64_t first = all.first + leaf.index * width;
      // Writes soon reach some fine leaves of a new replica, which must not cut its pages short.
      const bool is_empty = leaf.is_empty_here && !node.leaf;
      const uint64_t gap_max = node.leaf ? fine_gap_max : is_empty ? 0 : kGapMax;
      leaves.push_back({{{first, first + width - 1}, is_empty}, gap_max * width});
    }
  }
  std::ranges::sort(leaves, {}, [](const Leaf& leaf) { return leaf.range.tokens.first; });
  std::vector<Range> ranges;
  uint64_t last_gap_max = 0;
  for (const auto& [range, gap_max] : leaves) {
    if (!ranges.empty() && ranges.back().is_empty_here == range.is_empty_here &&
        range.tokens.first - ranges.back().tokens.last - 1 <= std::min(gap_max, last_gap_max)) {
      ranges.back().tokens.last = range.tokens.last;
    } else {
      ranges.push_back(range);
    }
    last_gap_max = gap_max;
  }
  return ranges;
}

}  // namespace eddy::node

// Finds the tokens in which two replicas' Merkle trees of a partition differ. The caller fetches
// the hashes below each node that Next names, from both replicas, and passes them to Compare.
//
// A write in flight makes a leaf differ for a moment, and reading that leaf would find nothing. So
// the caller can wait, and have the differing leaves compared again. A leaf needs no repair if both
// replicas had the same hash for it at any time. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/hash.h"
#include "storage/census/token_schedule.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

class TreeComparison {
 public:
  // The root, an inner node, or a leaf with a subtree.
  struct TreeNode {
    std::optional<uint8_t> inner = {};
    std::optional<uint16_t> leaf = {};

    bool is_root() const { return !inner && !leaf; }
  };
  struct Range {
    storage::LeafTokens tokens{};
    bool is_empty_here = false;
    std::vector<storage::TokenSpan> spans = {};  // not empty: only these of the tokens differ
  };

  // `only_sends`: what is empty here is no difference.
  TreeComparison(uint32_t partition, unsigned partition_bits, bool only_sends)
      : partition_(partition), partition_bits_(partition_bits), only_sends_(only_sends) {}

  // nullopt: this round is complete.
  std::optional<TreeNode> Next() const;
  // Requires spans of one size. `subtrees`: a bit for each of these leaves that has a subtree on
  // both replicas.
  void Compare(std::span<const Digest> ours, std::span<const Digest> theirs, uint32_t subtrees);

  // Begins another round, for the leaves that still differ. False: there are none, or none of them
  // has changed between the last two rounds.
  bool BeginRecheck();
  size_t rechecks() const { return rechecks_; }
  bool has_used_subtrees() const { return has_used_subtrees_; }
  // Whether a leaf differs although no write to it was seen.
  bool has_lasting_difference() const;
  // Begins a round for those leaves alone, after the caller has repaired their records.
  void BeginRecheckOfRepaired();

  // The nodes that this round has yet to compare: their number, and the tokens from the first to
  // the last. The latter requires one.
  size_t pending() const { return questions_.size() - next_; }
  storage::LeafTokens PendingTokens() const;
  // Skips those that end before the token, because the caller has read them.
  void SkipBefore(uint64_t token);

  // The differences, ascending. Neighbours are joined across two equal leaves, or across
  // `fine_gap_max` equal leaves of subtrees, because each range costs a round trip.
  std::vector<Range> Ranges(uint64_t fine_gap_max) const;

 private:
  struct Difference {
    uint32_t index = 0;  // below its node
    bool is_empty_here = false;
    bool has_changed = false;
    Digest ours;
    Digest theirs;
  };
  struct Question {
    TreeNode node = {};
    std::vector<Difference> differences = {};
  };

  void Recheck(std::span<const Digest> ours, std::span<const Digest> theirs);
  storage::LeafTokens TokensOf(const TreeNode& node) const;

  const uint32_t partition_;
  const unsigned partition_bits_;
  const bool only_sends_;
  std::vector<Question> questions_ = std::vector<Question>(1);
  size_t next_ = 0;
  size_t rechecks_ = 0;
  bool has_seen_change_ = true;  // in this round
  bool has_used_subtrees_ = false;
};

}  // namespace eddy::node

// For whom this node may hold hints (Dynamo, section 4.6). The rows are in the store; this only
// remembers which owners it is worth looking for, so that a node without hints looks for none, in
// which partitions, and how far they have been delivered. Bounded by the owners whose hints are
// accepted: members.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/ids.h"
#include "storage/damage.h"

namespace eddy::node {

class HintBook {
 public:
  // Of one owner. Hints are numbered as they are written, in this life of the node.
  struct Notes {
    uint64_t noted = 0;
    // All that were noted by then are gone from here: they are durable with their owner, or with
    // those who own their keys now.
    uint64_t delivered = 0;
    std::set<uint32_t> partitions = {};  // that they may lie in
  };

  explicit HintBook(unsigned partition_bits = 0)
      : partition_bits_(partition_bits), noted_in_(size_t{1} << partition_bits) {}

  bool empty() const { return notes_.empty(); }
  bool MayHold(NodeId owner) const { return notes_.contains(owner); }
  bool MayHoldIn(uint32_t partition) const {
    return std::ranges::any_of(
        notes_, [&](const auto& each) { return each.second.partitions.contains(partition); });
  }
  const std::map<NodeId, Notes>& notes() const { return notes_; }

  // A row for this owner is about to be written, or was: both, since a scan between the two does
  // not see it yet.
  void Note(NodeId owner, storage::TokenRange range) {
    NoteIn(owner, uint32_t{range} >> (storage::kTokenRangeBits - partition_bits_));
  }
  // Rows for this owner were found at the start.
  void NoteEverywhere(NodeId owner) {
    for (uint32_t partition = 0; partition < noted_in_.size(); ++partition)
      NoteIn(owner, partition);
  }
  // How often anybody was noted in one partition.
  uint64_t NotedIn(uint32_t partition) const { return noted_in_[partition]; }
  // A pass that began when so many were noted has delivered every row that it found: there is none,
  // unless some came since.
  void Delivered(NodeId owner, uint64_t noted) {
    const auto found = notes_.find(owner);
    if (found == notes_.end()) return;
    found->second.delivered = noted;
    if (found->second.noted == noted) notes_.erase(found);
  }

 private:
  void NoteIn(NodeId owner, uint32_t partition) {
    Notes& notes = notes_[owner];
    ++notes.noted;
    notes.partitions.insert(partition);
    ++noted_in_[partition];
  }

  unsigned partition_bits_;
  std::vector<uint64_t> noted_in_;  // by partition
  std::map<NodeId, Notes> notes_;
};

}  // namespace eddy::node

// Neighbouring leaves of a partition's hash tree, whose records are read from one end to the other,
// a page at a time, here and at other owners.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/routing/bucket.h"
#include "storage/census/token_schedule.h"
#include "storage/trees/hash_tree.h"
#include "wire/peer_message.h"

namespace eddy::node {

struct Segment {
  uint32_t partition = 0;
  ReplicaCount n;           // only records of buckets with so many replicas
  std::string bucket = {};  // only its records, whatever n is; empty: as n says
  uint16_t first_leaf = 0;
  uint16_t last_leaf = 0;  // included
  std::string from;  // where the next page begins: a record key, or what is before all of them
  std::string end;   // what all keys are before; empty: there is nothing behind them
  storage::LeafTokens tokens = {0, UINT64_MAX};  // only these of the leaves
  std::vector<storage::TokenSpan> spans = {};    // not empty: only these of the tokens

  static Segment Of(uint32_t partition, unsigned partition_bits, ReplicaCount n,
                    uint32_t first_leaf, uint32_t last_leaf);
  // Of these tokens alone. A peer that has offered no subtrees needs them to be whole leaves.
  static Segment Of(uint32_t partition, unsigned partition_bits, ReplicaCount n,
                    storage::LeafTokens tokens);

  // What asks another owner for the next page.
  wire::SegmentRequest Request(uint64_t op) const;
  // Whether the reply can be that page. One that names keys out of order or of elsewhere makes no
  // sense, and nothing of it is to be believed. Where it is about one bucket, older nodes name
  // others, too.
  bool IsPage(const wire::SegmentReply& reply, const BucketTable& buckets) const;
};

}  // namespace eddy::node

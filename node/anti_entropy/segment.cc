#include "node/anti_entropy/segment.h"

#include "storage/records/key.h"
#include "storage/trees/hash_tree.h"

namespace eddy::node {

Segment Segment::Of(uint32_t partition, unsigned partition_bits, ReplicaCount n,
                    uint32_t first_leaf, uint32_t last_leaf) {
  const auto tokens = [&](uint32_t leaf) {
    return storage::TokensOfLeaf(partition, leaf, partition_bits);
  };
  return {.partition = partition,
          .n = n,
          .first_leaf = static_cast<uint16_t>(first_leaf),
          .last_leaf = static_cast<uint16_t>(last_leaf),
          .from = storage::FirstKeyOf(tokens(first_leaf).first),
          .end = storage::FirstKeyAfter(tokens(last_leaf).last)};
}

Segment Segment::Of(uint32_t partition, unsigned partition_bits, ReplicaCount n,
                    storage::LeafTokens tokens) {
  Segment segment = Of(partition, partition_bits, n, storage::LeafOf(tokens.first, partition_bits),
                       storage::LeafOf(tokens.last, partition_bits));
  segment.from = storage::FirstKeyOf(tokens.first);
  segment.end = storage::FirstKeyAfter(tokens.last);
  segment.tokens = tokens;
  return segment;
}

wire::SegmentRequest Segment::Request(uint64_t op) const {
  const bool from_the_beginning = !storage::DecodeKey(from);
  wire::SegmentRequest request{.op = op,
                               .partition = partition,
                               .n = n.tree(),
                               .first_leaf = first_leaf,
                               .last_leaf = last_leaf,
                               .from = from_the_beginning ? std::string() : from,
                               .bucket = bucket,
                               .first_token = tokens.first,
                               .last_token = tokens.last};
  for (const auto& [first, last] : spans) request.spans.emplace_back(first, last);
  return request;
}

bool Segment::IsPage(const wire::SegmentReply& reply, const BucketTable& buckets) const {
  std::string_view last;
  for (const wire::SegmentRow& row : reply.rows) {
    const auto key = storage::DecodeKey(row.key);
    const bool in_segment = row.key >= from && (end.empty() || row.key < end);
    if (!key || !in_segment || row.key <= last) return false;
    if (bucket.empty() && buckets.Find(key->bucket).replicas() != n) return false;
    last = row.key;
  }
  return reply.next.empty() || (reply.next > last && reply.next > from);
}

}  // namespace eddy::node

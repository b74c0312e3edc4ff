// What WAIT needs to know about one connection's writes: where they went, and how many copies the
// least replicated one is known to have. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/leaders/copy_count.h"
#include "ring/token.h"
#include "wire/client_message.h"

namespace eddy::server {

class AwaitedWrites {
 public:
  // Without a key, the write may concern any key of the bucket.
  void NoteRequest(std::string_view bucket, std::optional<std::string_view> key) {
    if (std::ranges::count(buckets_, bucket) == 0) {
      if (buckets_.size() == kBucketsMax) return void(has_all_buckets_ = false);
      buckets_.emplace_back(bucket);
    }
    if (bucket.starts_with(ring::kTogetherPrefix)) return;
    key ? ranges_.set(node::SlotRangeOf(ring::SlotOf(*key))) : ranges_.set();
  }
  void NoteReply(const wire::ClientReply& reply) {
    // A command that has changed nothing has no copies.
    if (reply.error || reply.answered == 0) return;
    copies_ = std::min(copies_.value_or(UINT8_MAX), reply.answered);
  }
  // The result of a count over all of buckets(). `is_complete`: no replica lacks a write.
  void NoteCount(uint8_t copies, bool is_complete) {
    if (!has_all_buckets_) return;
    copies_ = std::max(copies_.value_or(0), copies);
    if (!is_complete) return;
    buckets_.clear();
    ranges_.reset();
  }

  // Nullopt: nothing has been written or counted yet.
  std::optional<uint8_t> copies() const { return copies_; }
  // Of the writes that some replica may lack.
  const std::vector<std::string>& buckets() const { return buckets_; }
  const node::SlotRanges& ranges() const { return ranges_; }

 private:
  // Only EDDY.PUT and EDDY.DEL can name so many. Beyond it, acknowledgements alone count.
  static constexpr size_t kBucketsMax = 64;

  std::vector<std::string> buckets_;
  bool has_all_buckets_ = true;
  node::SlotRanges ranges_;
  std::optional<uint8_t> copies_;
};

}  // namespace eddy::server

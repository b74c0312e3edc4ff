#include "server/admin/crowded_slot.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/ordered_bucket.h"
#include "base/text/base64.h"
#include "ring/partition.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

struct PartitionSizes {
  uint64_t bytes = 0;
  uint32_t largest = 0;
  uint64_t largest_bytes = 0;
  uint32_t filled = 0;  // partitions that are not empty
};

std::optional<PartitionSizes> MeasurePartitions(const node::Node& node) {
  PartitionSizes sizes;
  for (uint32_t i = 0; i < node.layout().partition_count(); ++i) {
    const std::optional<uint64_t> bytes = node.BytesOfPartition(i);
    if (!bytes) return std::nullopt;
    sizes.bytes += *bytes;
    if (*bytes > 0) ++sizes.filled;
    if (*bytes <= sizes.largest_bytes) continue;
    sizes.largest = i;
    sizes.largest_bytes = *bytes;
  }
  return sizes;
}

// The kind of name that has put a record into its slot, and that name.
using SlotCause = std::pair<std::string_view, std::string>;

SlotCause CauseOfSlot(const storage::RecordKey& key) {
  constexpr size_t kNameBytesMax = 128;
  if (key.bucket.starts_with(ring::kTogetherPrefix)) return {"database", std::string(key.bucket)};
  const size_t open = key.key.find('{');
  const size_t close = key.key.find('}', open);
  if (close != std::string_view::npos && close > open + 1) {
    return {"hash_tag",
            std::string(key.key.substr(open, close - open + 1).substr(0, kNameBytesMax))};
  }
  return {key.IsChunk() ? "collection" : "key_name", std::string(key.key.substr(0, kNameBytesMax))};
}

// The first rows of a slot. Tokens within it are hashes, so these are a random sample.
struct SlotSample {
  static constexpr size_t kRows = 16;

  std::optional<uint16_t> slot;
  size_t rows = 0;
  size_t bytes = 0;
  uint64_t last_token = 0;
  std::map<SlotCause, size_t> causes;

  // Greater for a slot that holds more.
  double Density() const {
    return static_cast<double>(bytes) /
           (static_cast<double>(last_token << ring::kSlotBits >> ring::kSlotBits) + 1);
  }
};

SlotSample SampleNextSlot(storage::Engine* engine, uint64_t first_token, uint64_t last_token) {
  SlotSample sample;
  const auto visit = [&](std::string_view encoded, std::string_view value) {
    const auto key = storage::DecodeKey(encoded);
    const uint16_t slot = ring::SlotOf(ring::Token{storage::TokenOfKey(encoded)});
    if (sample.slot.value_or(slot) != slot) return false;
    sample.slot = slot;
    sample.bytes += encoded.size() + value.size();
    sample.last_token = storage::TokenOfKey(encoded);
    // The tokens of a table's items say nothing about their number.
    if (key && !IsOrderedBucket(key->bucket)) ++sample.causes[CauseOfSlot(*key)];
    return ++sample.rows < SlotSample::kRows;
  };
  const Status read = engine->Scan(storage::Space::kData, storage::FirstKeyOf(first_token),
                                   storage::FirstKeyAfter(last_token), visit);
  return read ? sample : SlotSample();
}

}  // namespace

Json ShowPartitionSizes(const node::Node& node) {
  const auto sizes = MeasurePartitions(node);
  if (!sizes) return nullptr;
  return {{"bytes", sizes->bytes},
          {"largest", sizes->largest},
          {"largest_bytes", sizes->largest_bytes}};
}

Json ShowCrowdedSlot(const node::Node& node, storage::Engine* engine) {
  // Clients wait while the sample is read.
  constexpr size_t kSlotsMax = 256;
  constexpr size_t kBytesMax = size_t{16} << 20;
  const auto sizes = MeasurePartitions(node);
  if (!sizes || sizes->filled == 0) return nullptr;
  const uint64_t mean_of_others = (sizes->bytes - sizes->largest_bytes) / sizes->filled;
  if (sizes->largest_bytes < 2 * mean_of_others) return nullptr;
  const ring::TokenRange tokens = ring::TokensOf({sizes->largest}, node.layout().partition_bits());
  Json crowded;
  double density = 0;
  size_t bytes = 0;
  uint64_t from = tokens.first.value;
  for (size_t slots = 0; slots < kSlotsMax && bytes < kBytesMax; ++slots) {
    const SlotSample sample = SampleNextSlot(engine, from, tokens.last.value);
    if (!sample.slot) break;
    bytes += sample.bytes;
    for (const auto& [cause, rows] : sample.causes) {
      if (4 * rows < 3 * SlotSample::kRows || sample.Density() <= density) continue;
      density = sample.Density();
      crowded = {{"partition", sizes->largest},
                 {"cause", cause.first},
                 {"name_base64", EncodeBase64(cause.second, Base64::kStandard)}};
    }
    if (*sample.slot == ring::SlotOf(tokens.last)) break;
    from = (uint64_t{*sample.slot} + 1) << (64 - ring::kSlotBits);
  }
  return crowded;
}

}  // namespace eddy::server

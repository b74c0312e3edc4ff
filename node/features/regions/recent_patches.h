// The patches (storage/records/record_patch.h) of this node's last edits of large records, so that
// a small change crosses to another region without the rest of its record. They are only a
// compression: a patch is used if it leads to exactly the record that the sender has just read, and
// a receiver that holds another base gets the record instead. Part of the node, on its thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/hash.h"
#include "ring/region.h"

namespace eddy::node {

class RecentPatches {
 public:
  // `record`: what the patch makes.
  void Note(const std::string& key, std::string_view patch, std::string_view record);
  // The record is about to be sent to the region. Returns a smaller patch of the one that was sent
  // last, if there is one.
  std::optional<std::string> Send(const std::string& key, std::string_view record,
                                  ring::RegionId region);

 private:
  static constexpr size_t kBytesMax = size_t{2} << 20;
  static constexpr size_t kEditsMax = 32;  // of one key

  struct Edit {
    std::string patch;
    Digest result;
  };
  struct Edits {
    std::vector<Edit> list;  // oldest first
    std::array<Digest, ring::kRegionsMax> sent = {};
  };

  std::unordered_map<std::string, Edits> keys_;  // lookup only
  size_t bytes_ = 0;
};

}  // namespace eddy::node

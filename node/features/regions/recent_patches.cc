#include "node/features/regions/recent_patches.h"

#include <algorithm>
#include <utility>

#include "storage/records/record_codec.h"
#include "storage/records/record_patch.h"

namespace eddy::node {

void RecentPatches::Note(const std::string& key, std::string_view patch, std::string_view record) {
  if (patch.empty() || patch.size() > std::min(record.size() / 2, kBytesMax / kEditsMax)) return;
  // While the link keeps up, nearly all have been sent by then.
  if (bytes_ >= kBytesMax) {
    keys_.clear();
    bytes_ = 0;
  }
  const auto [entry, is_new] = keys_.try_emplace(key);
  Edits& edits = entry->second;
  if (is_new) {
    edits.sent.fill(storage::BaseOfPatch(patch));
    bytes_ += sizeof(*entry) + key.size();
  }
  if (edits.list.size() == kEditsMax) {
    bytes_ -= sizeof(Edit) + edits.list.front().patch.size();
    edits.list.erase(edits.list.begin());
  }
  edits.list.push_back({.patch = std::string(patch), .result = storage::RecordDigest(record)});
  bytes_ += sizeof(Edit) + patch.size();
}

std::optional<std::string> RecentPatches::Send(const std::string& key, std::string_view record,
                                               ring::RegionId region) {
  const auto entry = keys_.empty() ? keys_.end() : keys_.find(key);
  if (entry == keys_.end()) return std::nullopt;
  const Digest wanted = storage::RecordDigest(record);
  Digest reached = std::exchange(entry->second.sent[region.value], wanted);
  std::optional<std::string> patch;
  for (const Edit& edit : entry->second.list) {
    if (reached == wanted || storage::BaseOfPatch(edit.patch) != reached) continue;
    patch = patch ? storage::ComposePatches(*patch, edit.patch) : edit.patch;
    reached = edit.result;
  }
  return patch && reached == wanted && patch->size() < record.size() ? patch : std::nullopt;
}

}  // namespace eddy::node

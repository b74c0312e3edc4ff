// One replica's part in a step that the reaper (node/upkeep/reaper.h) takes for many keys at once:
// it says which of the named records it holds durably, or removes them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "node/upkeep/errand.h"
#include "wire/peer_message.h"

namespace eddy::node {

class Sweep {
 public:
  static void AppendEntry(std::string* entries, std::string_view key, const Digest& digest);

  // Gives the store a verb for each entry. False, and does nothing: the request is malformed.
  [[nodiscard]] bool Begin(OpContext& context, uint64_t op, const wire::SweepRequest& request);
  // True once every verb has ended.
  bool OnStore(const storage::StoreResult& result);
  // As in wire::SweepReply.
  const std::string& held() const { return held_; }

 private:
  std::vector<std::string> keys_;
  std::string held_;
  size_t awaited_ = 0;
};

// Answers another member's request.
void ServeSweep(OpContext& context, Errands& errands, PeerIndex from,
                const wire::SweepRequest& request);

}  // namespace eddy::node

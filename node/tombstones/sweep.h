// A step that the reaper (node/tombstones/reaper.h) takes for many keys at once: their replicas say
// which of the named records they hold durably, or remove them. Another region gets one compressed
// request, and the replica that receives it asks the others there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "node/background/errand.h"
#include "wire/peer_message.h"

namespace eddy::node {

// Ends as done when all replicas have answered. Derived errands act on that in Ended.
class Sweep : public Errand {
 public:
  struct Entry {
    std::string key;
    Digest digest;
  };

  // Requires 1 to wire::kSweepKeysMax entries, and this node among the replicas.
  void Begin(OpContext& context, const Topology& topology, std::vector<Entry> entries, bool removes,
             std::span<const PeerIndex> replicas);

  Progress OnStore(OpContext& context, storage::StoreResult result) override;
  Progress OnSweepReply(OpContext& context, PeerIndex from, const wire::SweepReply& reply) override;
  Progress OnPeerDown(OpContext& context, PeerIndex down) override;
  Progress OnTick(OpContext& context) override;

 protected:
  // As in wire::SweepReply, of all replicas together.
  const std::string& held() const { return held_; }

 private:
  // About the next `window_` entries that it has not confirmed.
  void AskStore(OpContext& context);
  Progress Take(PeerIndex replica, std::string_view held);

  std::vector<Entry> entries_;
  std::vector<PeerIndex> awaited_;
  bool removes_ = false;
  size_t done_to_ = 0;  // the entries that the store has answered
  size_t asked_to_ = 0;
  size_t window_ = 0;
  bool was_refused_ = false;  // some of those between the two, because the store was busy
  size_t verbs_left_ = 0;
  std::string held_here_;
  std::string held_;
  MonotonicTime give_up_at_;
};

// Answers another member's request.
void ServeSweep(OpContext& context, const Activity::Setting& setting, PeerIndex from,
                const wire::SweepRequest& request);

}  // namespace eddy::node

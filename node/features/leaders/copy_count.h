// Counts the replicas that have every write that was acknowledged before the request, as Redis's
// WAIT does. The writes themselves pay nothing for that: a write ends only when each of its
// replicas has stored it or some node keeps a hint for that replica.
//
//   every member lets its writes end ──▶ every member says for whom it holds hints ──▶ the count
//
// The second round finds the hints that the first round's writes have left on fallback nodes. A
// member that cannot be asked does not count as a replica. Part of the node, on its thread.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/operation.h"
#include "ring/token.h"

namespace eddy::node {

struct Services;

// Equal ranges of hash slots, a bit for each.
inline constexpr unsigned kSlotRangeBits = 8;
using SlotRanges = std::bitset<size_t{1} << kSlotRangeBits>;
inline size_t SlotRangeOf(uint16_t slot) { return slot >> (ring::kSlotBits - kSlotRangeBits); }

// In the reply, `answered` is the count for the slot with the fewest copies, and `needed` is the
// number of its replicas.
wire::ClientRequest RequestForCopies(std::string bucket, const SlotRanges& ranges);
bool IsRequestForCopies(const wire::ClientRequest& request);

// That reply, if all replicas that can store writes have them, apart from the `lacking` ones.
wire::ClientReply CountCopies(const OpContext& context, const Services& node,
                              std::string_view bucket, const SlotRanges& ranges,
                              const std::set<PeerIndex>& lacking = {});

// Runs on the client's node, and on each member that it asks.
class CopyCount {
 public:
  // Requires a request of RequestForCopies. `node` outlives the operation.
  CopyCount(uint64_t op, const Origin& origin, const wire::ClientRequest& request,
            const Services* node);

  // True from any of these: the operation has ended.
  bool Begin(OpContext& context);
  bool OnForwardReply(OpContext& context, PeerIndex from, const wire::ClientReply& reply);
  bool OnPeerDown(OpContext& context, PeerIndex peer);
  bool OnTick(OpContext& context);

 private:
  void AskMembers(OpContext& context);
  bool Progress(OpContext& context);

  uint64_t op_;
  Origin origin_;
  const Services* node_;
  std::string bucket_;
  SlotRanges ranges_;
  bool is_last_round_ = false;
  MonotonicTime deadline_;
  std::vector<uint64_t> writes_;  // of this node, which have to end first
  std::set<PeerIndex> asked_;     // and have not answered
  std::set<PeerIndex> lacking_;
};

}  // namespace eddy::node

// Tells all members how far this node has come while partitions move, and keeps what they have
// told. A notice is repeated ever more seldom, and only adds to what is known, so it may be lost,
// repeated or late. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "node/operation.h"
#include "node/routing/topology.h"

namespace eddy::node {

class MoveNotices {
 public:
  struct Member {
    ring::Epoch drained = 0;
    ring::Epoch fenced = 0;
    uint64_t target = 0;
    std::set<uint32_t> copied = {};  // for that target
  };

  // `topology` outlives this.
  explicit MoveNotices(const Topology* topology) : topology_(*topology) {}

  // As wire::MoveNotice. Of this node too, as last given to Tell.
  const Member& Of(PeerIndex member) const;
  bool HasCopied(PeerIndex member, uint32_t partition) const;

  void Receive(PeerIndex from, const wire::MoveNotice& notice);
  void PeerUp(OpContext& context, PeerIndex member);
  // Call it at every tick while partitions move.
  void Tell(OpContext& context, wire::MoveNotice own);

 private:
  const Topology& topology_;
  std::vector<Member> members_;  // by peer
  wire::MoveNotice own_;
  bool has_news_ = false;
  MonotonicTime told_at_;
  Duration repeat_after_{};
};

}  // namespace eddy::node

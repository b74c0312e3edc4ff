// A message on its way out: what every part that speaks with other nodes gives to whoever has the
// connections.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/inline_vector.h"
#include "wire/peer_message.h"

namespace eddy::wire {

// Any number of further receivers. A write to three replicas has one, and needs no allocation.
class Receivers {
 public:
  Receivers() = default;
  template <class Iterator>
  Receivers(Iterator first, Iterator last) : many_(first, last) {}

  void push_back(NodeId node) {
    if (many_.empty() && few_.size() < kFewMax) return few_.push_back(node);
    if (many_.empty()) many_.assign(few_.begin(), few_.end());
    many_.push_back(node);
  }
  const NodeId* begin() const { return many_.empty() ? few_.begin() : many_.data(); }
  const NodeId* end() const { return many_.empty() ? few_.end() : many_.data() + many_.size(); }
  bool empty() const { return begin() == end(); }

 private:
  static constexpr size_t kFewMax = 1;

  InlineVector<NodeId, kFewMax> few_;  // unused once `many_` has all of them
  std::vector<NodeId> many_;
};

struct Send {
  NodeId to;
  PeerMessage message;
  Receivers also_to = {};  // whom the same message goes to: it is encoded once

  // For whoever hands messages over one by one: `visit(to, message)`, each with its own.
  template <class Visit>
  void Unfold(Visit visit) && {
    NodeId receiver = to;
    for (const NodeId next : also_to) visit(std::exchange(receiver, next), PeerMessage(message));
    visit(receiver, std::move(message));
  }
};

}  // namespace eddy::wire

#include "node/features/log/messages/direct_messages.h"

#include <algorithm>

namespace eddy::node {

void DirectMessages::Add(OpContext& context, PeerIndex to, const wire::Publication& message) {
  to_.try_emplace(to, "", life_).first->second.Post(context, to, message);
  added_at_ = context.now;
}

void DirectMessages::Send(OpContext& context) {
  added_at_.reset();
  for (auto& [peer, messages] : to_) messages.Advance(context, {&peer, 1});
}

void DirectMessages::Receive(OpContext& context, PeerIndex from, const wire::Publication& notice) {
  if (notice.kind == wire::Publication::Kind::kLoggedAck) {
    if (const auto sent = to_.find(from); sent != to_.end())
      sent->second.Receive(context, from, notice);
    return;
  }
  // After a restart, its clock may give it lower numbers.
  if (from_[from].life != notice.op) from_.erase(from);
  Source& source = from_[from];
  source.life = notice.op;
  source.messages.Receive(context, from, notice);
}

void DirectMessages::Tick(OpContext& context, std::span<const PeerIndex> members) {
  std::erase_if(to_, [&](const auto& each) {
    return !context.peers.Connected(each.first) && std::ranges::count(members, each.first) == 0;
  });
  Send(context);
  for (auto& [peer, source] : from_) source.messages.Confirm(context);
}

}  // namespace eddy::node

#include "server/api/redis/pubsub/subscriber_counts.h"

#include <chrono>

#include "base/bytes.h"
#include "base/text/glob.h"

namespace eddy::server {

void SubscriberCounts::Change(SubscriptionKind kind, std::string_view name, int64_t by) {
  if (name.size() > kNameBytesMax) return;
  const auto own = own_.try_emplace({kind, std::string(name)}).first;
  own->second += by;
  if (!sent_.empty()) changed_[own->first] = own->second;
  if (own->second == 0) own_.erase(own);
}

int64_t SubscriberCounts::CountRemote(std::string_view channel, bool sharded) const {
  using enum SubscriptionKind;
  const Counts::key_type exact(sharded ? kSharded : kChannel, channel);
  int64_t sum = 0;
  for (const auto& [peer, remote] : remotes_) {
    const Counts& counts = remote.counts;
    if (const auto found = counts.find(exact); found != counts.end()) sum += found->second;
    if (sharded) continue;
    for (auto pattern = counts.lower_bound({kPattern, std::string()});
         pattern != counts.end() && pattern->first.first == kPattern; ++pattern) {
      if (GlobMatches(pattern->first.second, channel)) sum += pattern->second;
    }
  }
  return sum;
}

void SubscriberCounts::PeerUp(NodeId peer, MonotonicTime now) {
  remotes_.erase(peer);
  Ask(peer, now);
}

void SubscriberCounts::PeerDown(NodeId peer) {
  remotes_.erase(peer);
  sent_.erase(peer);
}

void SubscriberCounts::Ask(NodeId peer, MonotonicTime now) {
  remotes_[peer].asked_at = now;
  sends_.emplace_back(
      peer, wire::Publication{
                .channel = {}, .message = {}, .kind = wire::Publication::Kind::kCountsWanted});
}

void SubscriberCounts::Receive(NodeId from, const wire::Publication& notice, MonotonicTime now) {
  // The messages that were under way at a gap do not each cause a request.
  constexpr Duration kCountsAskedEvery = std::chrono::seconds(1);
  if (notice.kind == wire::Publication::Kind::kCountsWanted) {
    sent_[from] = 0;
    Send(from, own_);
  }
  if (notice.kind != wire::Publication::Kind::kCounts) return;
  Remote& remote = remotes_[from];
  if (notice.op == 1) remote = {.counts = {}, .asked_at = remote.asked_at};
  Apply(notice.message, &remote);
  if (notice.op == remote.received + 1) {
    ++remote.received;
  } else if (now - remote.asked_at >= kCountsAskedEvery) {
    Ask(from, now);
  }
}

void SubscriberCounts::Apply(std::string_view message, Remote* remote) {
  constexpr size_t kBytesPerCount = 96;
  for (ByteReader reader(message); reader.ok() && !reader.AtEnd();) {
    const auto kind = static_cast<SubscriptionKind>(reader.U8());
    Counts::key_type name(kind, reader.Bytes());
    const auto count = static_cast<uint32_t>(reader.Varint());
    const size_t bytes = kBytesPerCount + name.second.size();
    remote->bytes -= bytes * remote->counts.erase(name);
    if (!reader.ok() || count == 0 || remote->bytes + bytes > kPeerBytesMax) continue;
    remote->bytes += bytes;
    remote->counts.emplace(std::move(name), count);
  }
}

void SubscriberCounts::Send(NodeId peer, const Counts& counts) {
  std::string page;
  const auto flush = [&] {
    sends_.emplace_back(peer, wire::Publication{.op = ++sent_[peer],
                                                .channel = {},
                                                .message = std::exchange(page, {}),
                                                .kind = wire::Publication::Kind::kCounts});
  };
  for (const auto& [name, count] : counts) {
    if (page.size() > kNameBytesMax) flush();
    AppendU8(&page, static_cast<uint8_t>(name.first));
    AppendBytes(&page, name.second);
    AppendVarint(&page, static_cast<uint64_t>(count));
  }
  flush();
}

std::vector<wire::Send> SubscriberCounts::TakeSends() {
  if (!changed_.empty()) {
    for (const auto& [peer, messages] : sent_) Send(peer, changed_);
    changed_.clear();
  }
  return std::exchange(sends_, {});
}

}  // namespace eddy::server

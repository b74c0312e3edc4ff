#include "server/api/redis/pubsub/subscriber_counts.h"

#include <algorithm>
#include <chrono>

#include "base/bytes.h"
#include "base/text/glob.h"

namespace eddy::server {

namespace {

using CountsNotice = wire::Publication::Kind;

// Version 0.5 keeps such entries under a kind that it never looks up.
constexpr uint8_t kKindOfGroupEntry = 0x80;
// Patterns that are too long to be sent stand as "*" in these groups, which never get a place.
constexpr uint64_t kGroupOfLongPatterns = 1;
constexpr uint64_t kGroupOfLongPatternChanges = 2;
// The clocks of two nodes may run at slightly different rates.
constexpr Duration kGrantedFor = SubscriberCounts::kLease + SubscriberCounts::kLease / 20;
// The messages that were under way at a gap do not each cause a request.
constexpr Duration kCountsAskedEvery = std::chrono::seconds(1);
// A node has one group under way for each database, and withdraws it soon after it has its place.
constexpr size_t kPlacedGroupsMax = 4096;

}  // namespace

template <class Visit>
void SubscriberCounts::VisitName(const Counts& counts, SubscriptionKind kind, std::string_view name,
                                 Visit visit) {
  if (counts.empty()) return;
  for (auto each = counts.lower_bound({kind, std::string(name)});
       each != counts.end() && each->first.kind == kind && each->first.name == name; ++each) {
    visit(each->first, each->second);
  }
}

template <class Visit>
void SubscriberCounts::VisitReceivers(const Counts& counts, std::string_view channel, bool sharded,
                                      Visit visit) {
  using enum SubscriptionKind;
  VisitName(counts, sharded ? kSharded : kChannel, channel, visit);
  if (sharded) return;
  for (auto each = counts.lower_bound({kPattern, std::string()});
       each != counts.end() && each->first.kind == kPattern; ++each) {
    if (GlobMatches(each->first.name, channel)) visit(each->first, each->second);
  }
}

// --- As the node of subscribers

void SubscriberCounts::Change(SubscriptionKind kind, std::string_view name, int64_t by,
                              uint64_t group) {
  if (name.size() > kNameBytesMax) {
    if (kind != SubscriptionKind::kPattern) return;
    name = "*";
    group = group == 0 ? kGroupOfLongPatterns : kGroupOfLongPatternChanges;
  }
  Counts& counts = group <= kGroupOfLongPatterns ? own_ : own_groups_;
  const auto own = counts.try_emplace({kind, std::string(name), group}).first;
  own->second += by;
  if (!sent_.empty()) changed_[own->first] = own->second;
  if (own->second == 0) counts.erase(own);
}

bool SubscriberCounts::HasGranted(MonotonicTime now) const {
  return std::ranges::any_of(grants_, [now](const auto& each) { return now < each.second.until; });
}

SubscriberCounts::Announcement SubscriberCounts::Announce(MonotonicTime now) {
  SendChanged();
  std::erase_if(grants_, [now](const auto& each) { return now >= each.second.until; });
  // A lease that is granted from now on follows the changes.
  Announcement announcement{.until = now + kGrantedFor};
  for (const auto& [peer, grant] : grants_) {
    const auto sent = sent_.find(peer);
    announcement.awaited.emplace_back(peer, sent == sent_.end() ? UINT64_MAX : sent->second);
  }
  return announcement;
}

bool SubscriberCounts::IsKnown(const Announcement& announcement, MonotonicTime now) const {
  const auto knows = [&](const std::pair<NodeId, uint64_t>& awaited) {
    const auto grant = grants_.find(awaited.first);
    return grant == grants_.end() || now >= grant->second.until ||
           grant->second.acknowledged >= awaited.second;
  };
  return now >= announcement.until || std::ranges::all_of(announcement.awaited, knows);
}

void SubscriberCounts::GrantLease(NodeId to, uint64_t asked_at, MonotonicTime now) {
  const auto sent = sent_.find(to);
  // The holder checks this number, and asks for the counts if it differs.
  std::string messages;
  SendChanged();
  AppendVarint(&messages, sent == sent_.end() ? UINT64_MAX : sent->second);
  if (sent != sent_.end()) grants_[to].until = now + kGrantedFor;
  Notify(to, CountsNotice::kLease, asked_at, std::move(messages));
}

void SubscriberCounts::Send(NodeId peer, const Counts& counts) {
  std::string page;
  const auto flush = [&] {
    Notify(peer, CountsNotice::kCounts, ++sent_[peer], std::exchange(page, {}));
  };
  for (const auto& [key, count] : counts) {
    if (page.size() > kNameBytesMax) flush();
    const auto kind = static_cast<uint8_t>(key.kind);
    if (key.group == 0) {
      AppendU8(&page, kind);
      AppendBytes(&page, key.name);
    } else {
      std::string group;
      AppendBigEndian64(&group, key.group);
      AppendU8(&page, static_cast<uint8_t>(kind | kKindOfGroupEntry));
      AppendBytes(&page, group + key.name);
    }
    AppendVarint(&page, static_cast<uint32_t>(count));
  }
  flush();
}

void SubscriberCounts::SendChanged() {
  if (changed_.empty()) return;
  for (const auto& [peer, messages] : sent_) Send(peer, changed_);
  changed_.clear();
}

// --- As the node of publishers

void SubscriberCounts::NotePlaced(uint64_t group) {
  if ((group & kGroupBit) == 0 || !placed_.insert(group).second) return;
  placed_in_order_.push_back(group);
  if (placed_in_order_.size() <= kPlacedGroupsMax) return;
  placed_.erase(placed_in_order_.front());
  placed_in_order_.pop_front();
}

int64_t SubscriberCounts::CountRemote(std::string_view channel, bool sharded) const {
  int64_t sum = 0;
  const auto add = [&](const Key& key, int64_t count) { sum += IsInEffect(key) ? count : 0; };
  VisitReceivers(own_groups_, channel, sharded, add);
  for (const auto& [peer, remote] : remotes_) VisitReceivers(remote.counts, channel, sharded, add);
  return sum;
}

int64_t SubscriberCounts::CountRemoteOf(SubscriptionKind kind, std::string_view name) const {
  int64_t sum = 0;
  const auto add = [&](const Key& key, int64_t count) { sum += IsInEffect(key) ? count : 0; };
  VisitName(own_groups_, kind, name, add);
  for (const auto& [peer, remote] : remotes_) VisitName(remote.counts, kind, name, add);
  return sum;
}

std::set<std::string_view> SubscriberCounts::RemoteNames(SubscriptionKind kind) const {
  std::set<std::string_view> names;
  const auto add = [&](const Counts& counts) {
    for (auto each = counts.lower_bound({kind, std::string()});
         each != counts.end() && each->first.kind == kind; ++each) {
      names.insert(each->first.name);
    }
  };
  add(own_groups_);
  for (const auto& [peer, remote] : remotes_) add(remote.counts);
  return names;
}

bool SubscriberCounts::ProvesNoneRemote(std::string_view channel, bool sharded,
                                        const ring::Layout& layout, MonotonicTime now) {
  bool is_named = channel.size() > kNameBytesMax;
  const auto note = [&](const Key& /*key*/, int64_t /*count*/) { is_named = true; };
  VisitReceivers(own_groups_, channel, sharded, note);
  size_t connected = 0;
  size_t leases = 0;
  for (const ring::Member& member : layout.members()) {
    const auto remote = remotes_.find(member.id);
    if (remote == remotes_.end() || remote->second.is_truncated) continue;
    VisitReceivers(remote->second.counts, channel, sharded, note);
    ++connected;
    if (now < remote->second.leased_until) ++leases;
  }
  if (is_named || connected + 1 < layout.members().size()) return false;
  renews_until_ = now + kRenewedFor;
  return leases == connected;
}

void SubscriberCounts::Ask(NodeId peer, MonotonicTime now) {
  remotes_[peer].asked_at = now;
  Notify(peer, CountsNotice::kCountsWanted, 0);
}

void SubscriberCounts::ReceiveCounts(NodeId from, const wire::Publication& notice,
                                     MonotonicTime now) {
  Remote& remote = remotes_[from];
  if (notice.op == 1) remote = {.asked_at = remote.asked_at};
  Apply(notice.message, &remote);
  const bool is_next = notice.op == remote.received + 1;
  if (is_next) ++remote.received;
  if (is_next && now < acknowledges_until_) Notify(from, CountsNotice::kCountsAck, notice.op);
  if (is_next && !(remote.is_truncated && remote.bytes < kPeerBytesMax / 2)) return;
  remote.leased_until = MonotonicTime::min();
  if (now - remote.asked_at >= kCountsAskedEvery) Ask(from, now);
}

void SubscriberCounts::TakeLease(NodeId from, const wire::Publication& notice, MonotonicTime now) {
  const auto found = remotes_.find(from);
  if (found == remotes_.end()) return;
  Remote& remote = found->second;
  if (ByteReader(notice.message).Varint() == remote.received) {
    const MonotonicTime asked_at(Duration(static_cast<Duration::rep>(notice.op)));
    remote.leased_until = std::min(asked_at, now) + kLease;
    return;
  }
  remote.leased_until = MonotonicTime::min();
  if (now - remote.asked_at >= kCountsAskedEvery) Ask(from, now);
}

void SubscriberCounts::Apply(std::string_view message, Remote* remote) {
  constexpr size_t kBytesPerCount = 96;
  for (ByteReader reader(message); reader.ok() && !reader.AtEnd();) {
    const uint8_t kind = reader.U8();
    std::string_view name = reader.Bytes();
    const auto count = static_cast<int32_t>(reader.Varint());
    uint64_t group = 0;
    if ((kind & kKindOfGroupEntry) != 0) {
      if (name.size() < sizeof(group)) continue;
      group = ByteReader(name).BigEndian64();
      name.remove_prefix(sizeof(group));
    }
    Key key{static_cast<SubscriptionKind>(kind % kKindOfGroupEntry), std::string(name), group};
    const size_t bytes = kBytesPerCount + name.size();
    remote->bytes -= bytes * remote->counts.erase(key);
    if (!reader.ok() || count == 0) continue;
    if (remote->bytes + bytes > kPeerBytesMax) {
      remote->is_truncated = true;
      continue;
    }
    remote->bytes += bytes;
    remote->counts.emplace(std::move(key), count);
  }
}

// --- Peers

void SubscriberCounts::PeerUp(NodeId peer, MonotonicTime now) {
  remotes_.erase(peer);
  Ask(peer, now);
}

void SubscriberCounts::PeerDown(NodeId peer) {
  remotes_.erase(peer);
  sent_.erase(peer);
}

void SubscriberCounts::Notify(NodeId peer, CountsNotice kind, uint64_t op, std::string message) {
  sends_.emplace_back(
      peer,
      wire::Publication{.op = op, .channel = {}, .message = std::move(message), .kind = kind});
}

void SubscriberCounts::Receive(NodeId from, const wire::Publication& notice, MonotonicTime now) {
  if (notice.kind == CountsNotice::kCountsWanted) {
    // A peer gives up its lease before it asks.
    grants_.erase(from);
    sent_[from] = 0;
    Send(from, own_);
    if (!own_groups_.empty()) Send(from, own_groups_);
  } else if (notice.kind == CountsNotice::kCounts) {
    ReceiveCounts(from, notice, now);
  } else if (notice.kind == CountsNotice::kLeaseWanted) {
    GrantLease(from, notice.op, now);
  } else if (notice.kind == CountsNotice::kLease) {
    TakeLease(from, notice, now);
  } else if (notice.kind == CountsNotice::kCountsAck) {
    const auto grant = grants_.find(from);
    if (grant != grants_.end()) grant->second.acknowledged = notice.op;
  }
}

std::vector<wire::Send> SubscriberCounts::TakeSends(MonotonicTime now) {
  SendChanged();
  if (now < renews_until_ && now >= renews_at_) {
    renews_at_ = now + kLease / 3;
    acknowledges_until_ = now + 2 * kLease;
    const auto asked_at = static_cast<uint64_t>(now.time_since_epoch().count());
    for (const auto& [peer, remote] : remotes_) Notify(peer, CountsNotice::kLeaseWanted, asked_at);
  }
  return std::exchange(sends_, {});
}

}  // namespace eddy::server

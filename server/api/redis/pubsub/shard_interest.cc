#include "server/api/redis/pubsub/shard_interest.h"

#include <algorithm>
#include <utility>

#include "ring/token.h"

namespace eddy::server {

namespace {

using PublicationKind = wire::Publication::Kind;

constexpr size_t kSlotMapBytes = ring::kSlots / 8;
// Messages that were sent before an announcement arrived do not cause another one.
constexpr Duration kAnnounceAgainAfter = std::chrono::seconds(1);

}  // namespace

void ShardInterest::Add(std::string_view channel) {
  if (++counts_[ring::SlotOf(channel)] == 1) ++version_;
}

void ShardInterest::Remove(std::string_view channel) {
  const uint16_t slot = ring::SlotOf(channel);
  if (--counts_[slot] == 0) counts_.erase(slot);
}

bool ShardInterest::AllKnow(uint64_t version) const {
  return std::ranges::all_of(
      told_, [version](const auto& peer) { return peer.second.acknowledged >= version; });
}

bool ShardInterest::Receives(std::string_view channel) const {
  return told_.empty() || (counts_.contains(ring::SlotOf(channel)) && AllKnow(version_));
}

void ShardInterest::WhenAnnounced(MonotonicTime now, std::move_only_function<void()> then) {
  waiters_.push_back({.version = version_, .until = now + kAckWait, .then = std::move(then)});
}

void ShardInterest::NoteMessage(NodeId from, std::string_view channel, MonotonicTime now) {
  if (counts_.contains(ring::SlotOf(channel))) return;
  const auto told = told_.find(from);
  if (told == told_.end() || now - told->second.at >= kAnnounceAgainAfter) Announce(from, now);
}

void ShardInterest::Announce(NodeId peer, MonotonicTime now) {
  std::string slots(kSlotMapBytes, '\0');
  for (const auto& [slot, count] : counts_) {
    slots[slot / 8U] = static_cast<char>(slots[slot / 8U] | 1 << slot % 8);
  }
  sends_.emplace_back(peer, wire::Publication{.op = version_,
                                              .channel = {},
                                              .message = std::move(slots),
                                              .kind = PublicationKind::kInterest});
  Told& told = told_[peer];
  told.at = now;
  told.sent = version_;
}

bool ShardInterest::Wants(NodeId peer, uint16_t slot, MonotonicTime now) const {
  const auto heard = heard_.find(peer);
  if (heard == heard_.end() || now - heard->second.at >= kLease) return true;
  return (heard->second.slots[slot / 8U] >> slot % 8 & 1) != 0;
}

void ShardInterest::Receive(NodeId from, const wire::Publication& notice, MonotonicTime now) {
  if (notice.kind == PublicationKind::kInterest && notice.message.size() == kSlotMapBytes) {
    heard_[from] = {.at = now, .slots = notice.message};
    sends_.emplace_back(
        from,
        wire::Publication{
            .op = notice.op, .channel = {}, .message = {}, .kind = PublicationKind::kInterestAck});
  } else if (const auto told = told_.find(from);
             notice.kind == PublicationKind::kInterestAck && told != told_.end()) {
    told->second.acknowledged = notice.op;
    // The peer's lease began no later than this.
    told->second.at = now;
  }
}

void ShardInterest::Forget(NodeId peer) {
  told_.erase(peer);
  heard_.erase(peer);
}

std::vector<wire::Send> ShardInterest::Review(MonotonicTime now) {
  std::erase_if(told_, [now](const auto& peer) { return now - peer.second.at > 2 * kLease; });
  for (const auto& [peer, told] : told_) {
    if (told.sent < version_) Announce(peer, now);
  }
  while (!waiters_.empty() &&
         (now >= waiters_.front().until || AllKnow(waiters_.front().version))) {
    auto then = std::move(waiters_.front().then);
    waiters_.pop_front();
    then();
  }
  return std::exchange(sends_, {});
}

}  // namespace eddy::server

#include "node/moves/move_notices.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace eddy::node {

namespace {

constexpr Duration kMoveNoticeRepeatMin = std::chrono::milliseconds(250);
constexpr Duration kMoveNoticeRepeatMax = std::chrono::seconds(8);
// So a member sends at most 500 notices a second, however large the ring is.
constexpr Duration kMoveNoticePausePerMember = std::chrono::milliseconds(2);

}  // namespace

const MoveNotices::Member& MoveNotices::Of(PeerIndex member) const {
  static const Member kSilent;
  return member.value < members_.size() ? members_[member.value] : kSilent;
}

bool MoveNotices::HasCopied(PeerIndex member, uint32_t partition) const {
  const Member& known = Of(member);
  return known.target == topology_.newest().version() && known.copied.contains(partition);
}

void MoveNotices::Receive(PeerIndex from, const wire::MoveNotice& notice) {
  if (members_.size() <= from.value) members_.resize(from.value + size_t{1});
  Member& known = members_[from.value];
  known.drained = std::max(known.drained, notice.drained);
  known.fenced = std::max(known.fenced, notice.fenced);
  if (notice.target < known.target) return;
  if (std::exchange(known.target, notice.target) < notice.target) known.copied.clear();
  known.copied.insert(notice.copied.begin(), notice.copied.end());
}

void MoveNotices::PeerUp(OpContext& context, PeerIndex member) {
  if (own_.target != 0 && !topology_.settled()) context.Send(member, own_);
}

void MoveNotices::Tell(OpContext& context, wire::MoveNotice own) {
  if (own != own_) {
    own_ = std::move(own);
    Receive(kSelf, own_);
    has_news_ = true;
  }
  const MonotonicTime now = context.now.monotonic;
  const Duration pause_min = kMoveNoticePausePerMember * std::ssize(topology_.others());
  if (now < told_at_ + (has_news_ ? pause_min : std::max(pause_min, repeat_after_))) return;
  told_at_ = now;
  repeat_after_ = std::exchange(has_news_, false)
                      ? kMoveNoticeRepeatMin
                      : std::min(2 * repeat_after_, kMoveNoticeRepeatMax);
  std::vector<PeerIndex> reachable;
  std::ranges::copy_if(topology_.others(), std::back_inserter(reachable),
                       [&](PeerIndex member) { return context.peers.Reachable(member); });
  context.SendAll(reachable, own_);
}

}  // namespace eddy::node

#include "node/features/regions/far_sends.h"

#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "node/background.h"
#include "node/features/leaders/batch_journal.h"

namespace eddy::node {

namespace {

// A node that stays cut off from the other replicas keeps its writes, as any side of a partition.
constexpr Duration kStrandedWait = std::chrono::seconds(5);

bool IsFence(const wire::Send& send) {
  return std::holds_alternative<wire::FencePassed>(send.message);
}

bool CarriesBackgroundRecords(const wire::PeerMessage& message) {
  if (const auto* write = std::get_if<wire::WriteRequest>(&message)) return write->background;
  if (const auto* read = std::get_if<wire::ReadReply>(&message)) {
    return Background::IsMine(read->op);
  }
  if (const auto* page = std::get_if<wire::SegmentReply>(&message)) {
    return Background::IsMine(page->op);
  }
  return std::holds_alternative<wire::Parcel>(message);
}

}  // namespace

bool FarSends::CarriesRecordsAbroad(const Peers& peers, const wire::Send& send) const {
  if (!CarriesBackgroundRecords(send.message)) return false;
  const std::optional<PeerIndex> peer = peers.Find(send.to);
  return peer && topology_.IsKnown(*peer) && topology_.RegionOf(*peer) != topology_.region();
}

void FarSends::EndTurn(OpContext& context, bool rolls_back) {
  const BatchJournal& journal = context.journal;
  if (std::exchange(strandings_, journal.strandings()) != journal.strandings()) {
    drops_until_ = context.now.monotonic + kStrandedWait;
  }
  if (held_.empty() && journal.is_empty()) return;
  std::vector<wire::Send>& sends = context.effects.sends;
  size_t kept = 0;
  for (wire::Send& send : sends) {
    // A fence says that all earlier records have been sent.
    if (CarriesRecordsAbroad(context.peers, send) || (!held_.empty() && IsFence(send))) {
      held_.push_back({.send = std::move(send), .journal_end = journal.pages_opened()});
    } else if (&sends[kept++] != &send) {
      sends[kept - 1] = std::move(send);
    }
  }
  sends.erase(sends.begin() + static_cast<std::ptrdiff_t>(kept), sends.end());
  if (held_.empty()) return;
  if (!journal.stranded().empty() && (rolls_back || context.now.monotonic < drops_until_)) {
    // Their senders try again, as after any lost message.
    std::erase_if(held_, [](const HeldSend& each) { return !IsFence(each.send); });
  }
  const uint64_t first_open = journal.FirstOpenPage();
  for (; !held_.empty() && held_.front().journal_end <= first_open; held_.pop_front()) {
    sends.push_back(std::move(held_.front().send));
  }
}

}  // namespace eddy::node

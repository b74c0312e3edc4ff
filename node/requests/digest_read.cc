#include "node/requests/digest_read.h"

#include <algorithm>
#include <utility>

#include "base/answer_time.h"
#include "base/bytes.h"

namespace eddy::node {

DigestRead::Partners DigestRead::PartnersFor(const OpContext& context, const Coordination& read) {
  const Placement& placement = read.placement;
  if (read.one_order || placement.write_sets.size() > 1 || !placement.IsReplica(kSelf)) return {};
  const Peers& peers = context.peers;
  const auto usual = [&](PeerIndex owner) { return peers.TimeOf(owner, Work::kRead).usual(); };
  const auto is_well = [&](PeerIndex owner) {
    return owner != kSelf && peers.Reachable(owner) && !peers.Silent(owner) &&
           peers.TakesBrief(owner) && !context.hints.MayHold(peers.IdOf(owner));
  };
  Duration quickest = Duration::max();
  for (const PeerIndex owner : placement.replicas) {
    if (is_well(owner)) quickest = std::min(quickest, usual(owner));
  }
  const Duration slow_from = AnswerTime::SlowFrom(quickest, context.options.slack);
  const size_t needed = std::max(read.quorum.r, read.quorum.pr) - size_t{1};
  Partners partners;
  for (const PeerIndex owner : placement.replicas) {
    if (partners.size() < needed && is_well(owner) && usual(owner) <= slow_from) {
      partners.push_back(owner);
    }
  }
  return partners.size() == needed ? partners : Partners();
}

DigestRead::DigestRead(const OpContext& context, uint64_t op, uint64_t epoch,
                       const Partners& partners)
    : op_(op),
      epoch_(epoch),
      partners_(partners),
      awaited_(PlaceBit(partners.size()) - 1),
      begun_at_(context.now.monotonic) {
  // Later than a read would hedge, since all of its keys are asked for again.
  Duration slow = context.options.hedge_min;
  for (const PeerIndex partner : partners_) {
    const AnswerTime& time = context.peers.TimeOf(partner, Work::kRead);
    slow = std::max({slow, time.slow(), time.usual()});
  }
  give_up_at_ = begun_at_ + 3 * slow;
}

bool DigestRead::Takes(uint64_t epoch, const Partners& partners) const {
  return programs_.size() < wire::kDigestKeysMax && epoch == epoch_ && partners == partners_;
}

void DigestRead::Add(std::string_view key, uint64_t program, MonotonicTime deadline) {
  AppendBytes(&keys_, key);
  programs_.push_back(program);
  // Leaves time for another read and a write.
  give_up_at_ = std::min(give_up_at_, begun_at_ + (deadline - begun_at_) / 3);
}

void DigestRead::Send(const Peers& peers, Effects* effects) const {
  for (const PeerIndex partner : partners_) {
    effects->sends.emplace_back(peers.IdOf(partner), wire::DigestRequest{.op = op_, .keys = keys_});
  }
}

PlaceMask DigestRead::BitOf(PeerIndex peer) const {
  const auto place = static_cast<size_t>(std::ranges::find(partners_, peer) - partners_.begin());
  return PlaceBit(place) & awaited_;
}

bool DigestRead::OnDigestReply(OpContext& context, PeerIndex from, wire::DigestReply&& reply) {
  if (BitOf(from) == 0) return false;
  awaited_ &= ~BitOf(from);
  context.peers.Answered(from);
  if (reply.digests.size() != programs_.size()) return GiveUp(context);
  context.peers.Took(from, Work::kRead, context.now.monotonic - begun_at_, context.now.monotonic);
  for (size_t i = 0; i < digests_.size(); ++i) {
    if (digests_[i] != reply.digests[i]) reply.digests[i] = {};
  }
  digests_ = std::move(reply.digests);
  if (awaited_ != 0) return false;
  // Last, so that the records are still in the processor's cache when the edits run.
  context.effects.verbs.push_back(
      storage::StoreVerb{.id = op_, .action = storage::GlanceVerb{.keys = keys_, .records = true}});
  return false;
}

bool DigestRead::OnStore(OpContext& context, storage::StoreResult&& result) {
  ByteReader keys(keys_);
  for (size_t i = 0; i < programs_.size(); ++i) {
    OpenedKey& opened = context.opened.emplace_back();
    opened.op = op_;
    opened.key = keys.Bytes();
    opened.program = programs_[i];
    opened.unread =
        result.hashes.empty() || digests_[i] == Digest() || digests_[i] != result.hashes[i];
    if (opened.unread) continue;
    opened.record = *std::move(result.rows[i].record);
    context.counters.Add(Count::kDigestReads);
    context.hedges.Earn();
  }
  return true;
}

bool DigestRead::OnPeerDown(OpContext& context, PeerIndex peer) {
  return BitOf(peer) != 0 && GiveUp(context);
}

bool DigestRead::OnTick(OpContext& context) {
  if (context.now.monotonic < give_up_at_) return false;
  for (const PeerIndex partner : partners_) {
    // As often as if each key had been asked for by itself: so the reads that follow ask another.
    for (size_t i = 0; BitOf(partner) != 0 && i < programs_.size(); ++i) {
      context.peers.LeftUnanswered(partner);
    }
  }
  return GiveUp(context);
}

}  // namespace eddy::node

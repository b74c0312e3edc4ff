#include "node/features/commands/digest_read.h"

#include <algorithm>
#include <utility>

#include "base/answer_time.h"
#include "base/bytes.h"
#include "node/inbox.h"

namespace eddy::node {

std::optional<DigestRead::Choice> DigestRead::ChoiceFor(const OpContext& context,
                                                        const Coordination& read) {
  const Placement& placement = read.placement;
  if (read.one_order || placement.write_sets.size() > 1 || !placement.IsReplica(kSelf)) return {};
  // Here any r owners will do, which is not so where some of them share a machine.
  if (!placement.shared_machines.empty()) return {};
  const Peers& peers = context.peers;
  const auto usual = [&](PeerIndex owner) { return peers.TimeOf(owner, Work::kRead).usual(); };
  const auto is_well = [&](PeerIndex owner) {
    return owner != kSelf && peers.Reachable(owner) && !peers.IsAskedLast(owner) &&
           !context.hints.MayHold(peers.IdOf(owner));
  };
  Partners well;
  Duration quickest = Duration::max();
  for (const PeerIndex owner : placement.replicas) {
    if (!is_well(owner)) continue;
    well.push_back(owner);
    quickest = std::min(quickest, usual(owner));
  }
  // Single reads then choose that replica.
  const auto is_better = [&](PeerIndex owner) {
    return owner != kSelf && peers.Reachable(owner) && peers.ReadsBestDespiteLag(owner, quickest);
  };
  if (std::ranges::any_of(placement.replicas, is_better)) return {};
  const Duration slow_from = AnswerTime::SlowFrom(quickest, context.options.slack);
  Choice choice{.able = {},
                .needed = std::max(read.quorum.r, read.quorum.pr) - size_t{1},
                .ring_epoch = placement.epoch};
  for (const PeerIndex owner : well) {
    if (usual(owner) <= slow_from) choice.able.push_back(owner);
  }
  if (choice.needed == 0 && placement.replicas.size() > 1) return {};
  if (choice.able.size() < choice.needed) return {};
  return choice;
}

DigestRead::DigestRead(const OpContext& context, uint64_t op, uint64_t epoch, const Choice& choice)
    : op_(op),
      epoch_(epoch),
      ring_epoch_(choice.ring_epoch),
      awaited_(PlaceBit(choice.needed) - 1),
      begun_at_(context.now.monotonic) {
  for (size_t i = 0; i < choice.needed; ++i) partners_.push_back(choice.able[i]);
  // Later than a read would hedge, since all of its keys are asked for again.
  Duration slow = context.options.hedge_min;
  for (const PeerIndex partner : partners_) {
    const AnswerTime& time = context.peers.TimeOf(partner, Work::kRead);
    slow = std::max({slow, time.slow(), time.usual()});
  }
  give_up_at_ = begun_at_ + 3 * slow;
}

bool DigestRead::Takes(uint64_t epoch, const Choice& choice) const {
  const auto is_able = [&](PeerIndex partner) {
    return std::ranges::count(choice.able, partner) > 0;
  };
  return purposes_.size() < wire::kDigestKeysMax && epoch == epoch_ &&
         partners_.size() == choice.needed && std::ranges::all_of(partners_, is_able);
}

void DigestRead::Add(std::string_view key, Purpose purpose, MonotonicTime deadline) {
  AppendBytes(&keys_, key);
  purposes_.push_back(purpose);
  // Leaves time for another read and a write.
  give_up_at_ = std::min(give_up_at_, begun_at_ + (deadline - begun_at_) / 3);
}

void DigestRead::Glance(Effects* effects) const {
  effects->verbs.push_back(
      storage::StoreVerb{.id = op_, .action = storage::GlanceVerb{.keys = keys_, .records = true}});
}

void DigestRead::Send(const Peers& peers, Effects* effects) const {
  if (partners_.empty()) Glance(effects);
  for (const PeerIndex partner : partners_) {
    effects->sends.emplace_back(
        peers.IdOf(partner), wire::DigestRequest{.op = op_, .keys = keys_, .epoch = ring_epoch_});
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
  if (reply.digests.size() != purposes_.size()) return GiveUp(context);
  context.peers.Took(from, Work::kRead, context.now.monotonic - begun_at_, context.now.monotonic);
  for (size_t i = 0; i < digests_.size(); ++i) {
    if (digests_[i] != reply.digests[i]) reply.digests[i] = {};
  }
  digests_ = std::move(reply.digests);
  if (awaited_ != 0) return false;
  // Last, so that the records are still in the processor's cache when the edits run.
  Glance(&context.effects);
  return false;
}

bool DigestRead::OnStore(OpContext& context, storage::StoreResult&& result) {
  if (partners_.empty()) digests_ = result.hashes;
  ByteReader keys(keys_);
  for (size_t i = 0; i < purposes_.size(); ++i) {
    OpenedKey& opened = context.inbox.opened.emplace_back();
    opened.op = op_;
    opened.key = keys.Bytes();
    opened.program = purposes_[i].program;
    opened.is_check = purposes_[i].is_check;
    opened.term = purposes_[i].term;
    opened.unread = result.hashes.empty() || digests_[i] == Digest() ||
                    (!opened.is_check && digests_[i] != result.hashes[i]);
    if (opened.unread) continue;
    opened.agreed = digests_[i];
    if (!opened.is_check) opened.record = *std::move(result.rows[i].record);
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
    for (size_t i = 0; BitOf(partner) != 0 && i < purposes_.size(); ++i) {
      context.peers.LeftUnanswered(partner);
    }
  }
  return GiveUp(context);
}

}  // namespace eddy::node

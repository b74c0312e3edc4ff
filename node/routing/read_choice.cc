#include "node/routing/read_choice.h"

#include <algorithm>
#include <utility>

namespace eddy::node {

namespace {

std::pair<uint8_t, std::string_view> LeastThatMeets(const StalenessTarget& target,
                                                    const Quorum& quorum,
                                                    const Staleness::Bucket& seen) {
  const uint32_t stale_max = Staleness::kWhole - target.fresh * (Staleness::kWhole / 1000);
  // Enough for one of them to be stale.
  const size_t enough = std::max<size_t>(Staleness::kLeast, Staleness::kWhole / stale_max);
  if (std::min(seen.writes(), seen.reads()) < enough)
    return {quorum.r, "too few writes and reads to tell"};
  if (*seen.Observed() > stale_max) return {quorum.r, "too many reads find a replica behind"};
  const auto moments = std::ranges::count_if(
      Staleness::kMoments, [&](Duration moment) { return moment <= target.after; });
  for (uint8_t r = std::max<uint8_t>(quorum.pr, 1); r < quorum.r; ++r) {
    const auto stale = seen.Predicted(r, static_cast<size_t>(moments) - 1);
    if (stale && *stale <= stale_max) return {r, "that meets the target"};
  }
  return {quorum.r, "writes reach the replicas too late for a smaller r"};
}

}  // namespace

void ReadChoice::Look(const BucketTable& buckets, const Staleness& seen, size_t members,
                      std::string_view trouble) {
  for (const auto& [name, figures] : seen.buckets()) {
    const BucketProperties& bucket = buckets.Find(name);
    const auto quorum = ResolveQuorum(bucket, {}, members);
    if (!bucket.staleness || bucket.one_order() || !quorum) {
      choices_.erase(name);
      continue;
    }
    const auto [r, why] = trouble.empty() ? LeastThatMeets(*bucket.staleness, *quorum, figures)
                                          : std::pair(quorum->r, trouble);
    Choice& choice = choices_[name];
    if (!choice.lowered) choice.r = quorum->r;
    if (r < choice.r && ++choice.looks < kLooksToLower) {
      choice.why = "a smaller r would meet the target if this lasts";
    } else {
      choice = {.r = r, .why = why, .lowered = r < quorum->r, .reads = choice.reads};
    }
  }
}

void ReadChoice::Apply(wire::ClientRequest* request) {
  const auto* const get = std::get_if<wire::GetAction>(&request->action);
  // Commands are steps of WATCH, RENAME and their like, too.
  if (get == nullptr || !get->words.empty() || request->quorum != wire::QuorumOptions()) return;
  const auto found = choices_.find(request->bucket);
  if (found == choices_.end() || !found->second.lowered) return;
  if (++found->second.reads % kCheckEvery != 0) request->quorum.r = found->second.r;
}

}  // namespace eddy::node

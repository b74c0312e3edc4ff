#include "server/insight/keys/key_verdict.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/figures.h"

namespace eddy::insight {

namespace {

std::string_view Hold(size_t count) { return count == 1 ? "holds" : "hold"; }

}  // namespace

KeyVerdict JudgeKey(const std::vector<OwnersCopy>& owners, const std::vector<KeptHint>& hints,
                    bool compares, const std::string& repair) {
  KeyVerdict verdict;
  std::map<std::string, std::vector<std::string>> by_digest;
  std::vector<std::string> without;
  bool all_known = true;
  bool rotten = false;
  for (const OwnersCopy& owner : owners) {
    if (!owner.silence.empty()) {
      all_known = false;
      verdict.sentences.push_back(fmt::format("{} does not answer ({}), so its copy is unknown.",
                                              owner.node, owner.silence));
    } else if (!owner.rot.empty()) {
      all_known = false;
      rotten = true;
      verdict.sentences.push_back(
          fmt::format("{} holds a corrupt record ({}); another replica's copy will replace it.",
                      owner.node, owner.rot));
    } else if (owner.digest) {
      by_digest[*owner.digest].push_back(owner.node);
    } else {
      without.push_back(owner.node);
    }
  }
  const bool differ = by_digest.size() + (without.empty() ? 0 : 1) > 1;
  if (differ) {
    for (const auto& [digest, names] : by_digest) {
      verdict.sentences.push_back(fmt::format("{} {} the record {}.", Listed(names),
                                              Hold(names.size()), digest.substr(0, 8)));
    }
    if (!without.empty()) {
      verdict.sentences.push_back(
          fmt::format("{} {} nothing.", Listed(without), Hold(without.size())));
    }
  }
  for (const KeptHint& hint : hints) {
    const auto owner = std::ranges::find(owners, hint.owner, &OwnersCopy::node);
    const bool has_it =
        owner != owners.end() && owner->silence.empty() && owner->digest == hint.digest;
    const bool away = owner != owners.end() && !owner->silence.empty();
    verdict.sentences.push_back(
        has_it ? fmt::format("{} holds a hint for {}, which already has the same record; the next "
                             "handoff removes the hint.",
                             hint.holder, hint.owner)
               : fmt::format("{} holds a hint for {} and will deliver it{}.", hint.holder,
                             hint.owner, away ? " when that node returns" : ""));
  }
  if (differ || rotten) {
    verdict.sentences.push_back(
        compares ? fmt::format("The next read of the key repairs the replicas that answer, and so "
                               "does anti-entropy; '{}' does it now.",
                               repair)
                 : "The next read of the key repairs the replicas that answer. Nothing else does, "
                   "because anti-entropy is off (anti_entropy_seconds).");
  }
  verdict.converged = all_known && !differ && hints.empty();
  if (verdict.converged) {
    verdict.sentences.push_back(
        by_digest.empty()
            ? fmt::format("None of the {} replicas has the key: it was never written, or it was "
                          "deleted and its tombstone has been removed.",
                          owners.size())
            : fmt::format("All {} replicas hold the same record.", owners.size()));
  }
  return verdict;
}

}  // namespace eddy::insight

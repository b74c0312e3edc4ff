#include "node/anti_entropy/narrowing.h"

#include <algorithm>

#include "wire/peer_message.h"

namespace eddy::node {

std::optional<uint32_t> Narrowing::Next() const {
  return parts_.empty() ? std::nullopt : std::optional(parts_.back());
}

void Narrowing::Compare(std::span<const Digest> ours, std::span<const Digest> theirs) {
  const uint32_t part = parts_.back();
  parts_.pop_back();
  if (const auto found = storage::InvertibleFilter::Differences(ours, theirs)) {
    differences_.insert(differences_.end(), found->begin(), found->end());
  } else {
    for (const uint32_t half : storage::InvertibleFilter::HalvesOf(part)) parts_.push_back(half);
  }
}

std::vector<TreeComparison::Range> Narrowing::Apply(std::span<const TreeComparison::Range> ranges) {
  std::ranges::sort(differences_, {}, &storage::TokenSpan::first);
  differences_.erase(std::ranges::unique(differences_).begin(), differences_.end());
  std::vector<TreeComparison::Range> narrowed;
  auto span = differences_.begin();
  for (const TreeComparison::Range& range : ranges) {
    if (range.is_empty_here) {
      narrowed.push_back(range);
      continue;
    }
    for (; span != differences_.end() && span->first <= range.tokens.last; ++span) {
      // Its leaf was found equal, so this is a later write.
      if (span->first < range.tokens.first) continue;
      if (narrowed.empty() || narrowed.back().is_empty_here ||
          narrowed.back().spans.size() == wire::kSegmentSpansMax) {
        narrowed.push_back({.tokens = {span->first, span->last}});
      }
      narrowed.back().tokens.last = span->last;
      narrowed.back().spans.push_back(*span);
    }
  }
  return narrowed;
}

}  // namespace eddy::node

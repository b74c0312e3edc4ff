#include "client/region_choice.h"

#include <algorithm>

namespace eddy::client {

namespace {

// A region is up to date once it lacks no older write of the current one.
constexpr uint64_t kReturnLagMillisecondsMax = 1000;

}  // namespace

void RegionChoice::Follow(const wire::NodeStatus& status, std::span<const std::string> given) {
  if (status.layout_version < layout_version_) return;
  layout_version_ = status.layout_version;
  order_.clear();
  const auto add = [&](const std::string& region) {
    const auto holds_data = [&](const wire::MemberStatus& member) {
      return member.region == region && member.weight > 0 &&
             member.standing == wire::Standing::kMember;
    };
    if (std::ranges::count(order_, region) == 0 &&
        std::ranges::any_of(status.members, holds_data)) {
      order_.push_back(region);
    }
  };
  std::ranges::for_each(given, add);
  std::ranges::for_each(status.regions, add);
  if (status.regions.size() < 2 || order_.empty()) {
    order_.clear();
    current_.reset();
    moves_at_.reset();
    return;
  }
  if (!current_ || std::ranges::count(order_, *current_) == 0) return MoveTo(order_.front());
  const auto self = std::ranges::find(status.members, status.node, &wire::MemberStatus::id);
  if (!status.ready || self == status.members.end() || !Prefers(self->region)) return;
  const auto has_caught_up = [&](const wire::RegionLink& link) {
    return link.from == *current_ && link.to == self->region && link.lag_ms &&
           *link.lag_ms <= kReturnLagMillisecondsMax;
  };
  if (std::ranges::any_of(status.links, has_caught_up)) MoveTo(self->region);
}

void RegionChoice::NoteAnswers(bool answers, TimePoint now) {
  if (answers || !patience_ || order_.size() < 2) return moves_at_.reset();
  if (!moves_at_) moves_at_ = now + *patience_;
  if (now < *moves_at_) return;
  const auto next = std::next(std::ranges::find(order_, *current_));
  MoveTo(next == order_.end() ? order_.front() : *next);
}

bool RegionChoice::Prefers(const std::string& region) const {
  return current_ && std::ranges::find(order_, region) < std::ranges::find(order_, *current_);
}

void RegionChoice::MoveTo(const std::string& region) {
  if (current_) ++moves_;
  current_ = region;
  moves_at_.reset();
}

}  // namespace eddy::client

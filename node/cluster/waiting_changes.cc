#include "node/cluster/waiting_changes.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace eddy::cluster {

bool WaitingChanges::Permit(WallTime now, const Permission& permission) {
  // Revoke empties the permission, but leaves the text.
  if (permission_ == permission && permission.waiting.empty() == text_.empty()) return false;
  if (!permission.changes.empty()) permitted_at_ = now;
  permission_ = permission;
  std::string text;
  for (const std::string& line : permission.waiting) {
    if (text.size() + line.size() < kTextBytesMax) text.append(line).push_back('\n');
  }
  return std::exchange(text_, text) != text;
}

void WaitingChanges::Revoke() {
  if (permission_) permission_.emplace();
}

std::span<const ring::LayoutChange> WaitingChanges::Permitted(
    std::span<const ring::LayoutChange> orders, uint64_t newest) const {
  if (!permission_) return orders;
  if (permission_->layout != newest) return {};
  return permission_->changes;
}

void WaitingChanges::Withdraw() {
  heard_.clear();
  text_.clear();
  Revoke();
}

void WaitingChanges::Hear(NodeId peer, std::string_view text) {
  heard_.erase(peer);
  if (!text.empty() && heard_.size() < ring::kMembersMax)
    heard_[peer] = text.substr(0, kTextBytesMax);
}

std::set<std::string> WaitingChanges::Describe(const ring::Layout& newest) const {
  std::set<std::string> lines;
  const auto add = [&](std::string_view text) {
    for (const auto line : std::views::split(text, '\n')) {
      if (!line.empty()) lines.emplace(line.begin(), line.end());
    }
  };
  add(text_);
  for (const auto& [peer, text] : heard_) {
    if (newest.Find(peer) != nullptr) add(text);
  }
  return lines;
}

}  // namespace eddy::cluster

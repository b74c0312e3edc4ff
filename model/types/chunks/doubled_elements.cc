#include "model/types/chunks/doubled_elements.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "model/types/chunks/chunked_fields.h"
#include "model/types/chunks/chunks.h"

namespace eddy::types {

namespace {

// With its node in a map, and without its name.
constexpr size_t kDoubledElementBytes = sizeof(DoubledElements::Element) + 64;

}  // namespace

uint64_t DoubledElements::StateOfPart(const lattice::Sibling& part, WallTime now) {
  const auto expiry = static_cast<uint64_t>(part.expires_at.time_since_epoch().count());
  return StateOf(part.dot) + part.timestamp.value + (part.ExpiredAt(now) ? 0 : expiry);
}

uint32_t DoubledElements::BranchOfName(std::string_view name) { return BranchOf(ChunkOf(name, 1)); }

std::string DoubledElements::NameInOrder(uint32_t branch) { return "*" + std::to_string(branch); }

const DoubledElements::Element* DoubledElements::Find(std::string_view name) const {
  if (empty()) return nullptr;
  const auto branch = branches_.find(BranchOfName(name));
  if (branch == branches_.end()) return nullptr;
  const auto found = branch->second.find(name);
  return found == branch->second.end() ? nullptr : &found->second;
}

std::vector<Ranked> DoubledElements::MembersOf(uint32_t branch) const {
  std::vector<Ranked> members;
  const auto found = branches_.find(branch);
  if (found == branches_.end()) return members;
  for (const auto& [name, element] : found->second) {
    if (element.score) members.push_back({*element.score, name});
  }
  std::ranges::sort(members);
  return members;
}

void DoubledElements::SuspectAll() {
  for (const Branch& branch : std::views::values(branches_)) {
    for (const std::string& name : std::views::keys(branch)) Suspect(name);
  }
}

void DoubledElements::SuspectIn(const std::string& chunk) {
  if (empty() || IsOfList(chunk) || IsOfStream(chunk)) return;
  const auto branch = branches_.find(BranchOf(chunk));
  if (branch == branches_.end()) return;
  for (const std::string& name : std::views::keys(branch->second)) {
    if (ChunkOf(name, LevelOf(chunk)) == chunk) Suspect(name);
  }
}

void DoubledElements::SuspectChangedIn(const lattice::Record& own, WallTime now) {
  if (own_states_.empty()) return;
  std::map<std::string_view, uint64_t> states;
  for (const lattice::Sibling& sibling : own.siblings()) {
    if (HasName(sibling)) states[NameIn(sibling)] += StateOfPart(sibling, now);
  }
  for (const auto& [name, state] : own_states_) {
    if (states[name] != state) Suspect(name);
  }
}

bool DoubledElements::Erase(const std::string& name) {
  const Element* const element = Find(name);
  if (element == nullptr) return false;
  for (size_t type = 0; type < kTypes; ++type) {
    surplus_.counts[type] -= element->surplus.counts[type];
  }
  bytes_ -= kDoubledElementBytes + name.size();
  own_states_.erase(name);
  const auto branch = branches_.find(BranchOfName(name));
  branch->second.erase(name);
  if (branch->second.empty()) branches_.erase(branch);
  return true;
}

void DoubledElements::Insert(const std::string& name, const Element& element) {
  for (size_t type = 0; type < kTypes; ++type) {
    surplus_.counts[type] += element.surplus.counts[type];
  }
  bytes_ += kDoubledElementBytes + name.size();
  if (element.own_state != 0) own_states_.emplace(name, element.own_state);
  branches_[BranchOfName(name)].emplace(name, element);
}

void DoubledElements::Set(const std::string& name, const std::optional<Element>& element) {
  set_since_keep_[name] |= Erase(name) || element.has_value();
  if (element) Insert(name, *element);
  unchecked_.erase(name);
}

void DoubledElements::Clear() {
  SuspectAll();
  for (const std::string& name : std::exchange(unchecked_, {})) Set(name, std::nullopt);
}

void DoubledElements::TakeBack() {
  for (const auto& [name, was_doubled] : std::exchange(set_since_keep_, {})) {
    // The score order may have it apart from its records again, which the check has to know.
    if (was_doubled && Find(name) == nullptr) Insert(name, {});
    Suspect(name);
  }
}

}  // namespace eddy::types

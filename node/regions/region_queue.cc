#include "node/regions/region_queue.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace eddy::node {

namespace {

constexpr size_t kHeldNoteBytesMax = size_t{4} << 20;
// How long the notes of another coordinator wait while it confirms nothing: if it no longer reports
// that life, and if it does, and so is probably just busy with a large record.
constexpr Duration kSilentCoordinatorWait = std::chrono::seconds(1);
constexpr Duration kStuckCoordinatorWait = std::chrono::seconds(10);
// So long after its last report a life without notes is forgotten.
constexpr Duration kCoordinatorMemory = std::chrono::minutes(1);

size_t HeldBytesOf(const RegionQueue::Item& item) { return 2 * sizeof(item) + item.key.size(); }

}  // namespace

RegionQueue::RegionQueue(const Outbox* outbox, const storage::OutboxCursor& cursor)
    : outbox_(*outbox),
      unread_(cursor.page),
      has_gap_(cursor.has_gap),
      has_new_gap_(cursor.has_gap) {}

bool RegionQueue::Read(Now now) {
  while (unread_ < outbox_.end() && held_bytes_ < kHeldNoteBytesMax) {
    if (unread_ < outbox_.first_in_memory()) return true;
    Add(now, unread_, &outbox_.PageAt(unread_));
  }
  return false;
}

void RegionQueue::Add(Now now, uint64_t number, const storage::OutboxPage* page) {
  if (number < unread_) return;
  unread_ = number + 1;
  if (page == nullptr) return OpenGap(now.monotonic);
  read_until_ = outbox_.TimeOf(*page);
  for (const storage::OutboxNote& note : page->notes) {
    Coordinator* coordinator = nullptr;
    if (note.life != 0) {
      coordinator = &coordinators_.try_emplace(note.life, Coordinator{.advanced_at = now.monotonic})
                         .first->second;
      if (note.page < coordinator->arrived_below) continue;
    }
    Item item{.key = note.key, .page = number, .is_own = note.life == 0, .is_hint = note.is_hint};
    ++open_.try_emplace(number, OpenPage{.at = read_until_}).first->second.notes;
    held_bytes_ += HeldBytesOf(item);
    if (coordinator == nullptr) {
      ++own_[number];
      Queue(std::move(item));
      continue;
    }
    const bool is_current =
        coordinator->heard_at && now.monotonic < *coordinator->heard_at + kSilentCoordinatorWait;
    if (coordinator->notes.empty() && is_current) coordinator->advanced_at = now.monotonic;
    coordinator->notes.emplace_back(note.page, std::move(item));
  }
}

void RegionQueue::Queue(Item item) {
  const auto known = queued_.find(item.key);
  // The one that stays must hold back the cursor, and `arrived_below`, at least as far.
  if (known != queued_.end() && known->second->page <= item.page &&
      (known->second->is_own || !item.is_own)) {
    known->second->is_hint |= item.is_hint;
    held_bytes_ -= HeldBytesOf(item);
    return Close(item.page, item.is_own);
  }
  Item& queued = queue_.emplace_back(std::move(item));
  queued_.try_emplace(queued.key, &queued);
}

RegionQueue::Item RegionQueue::Take() {
  const auto known = queued_.find(queue_.front().key);
  if (known != queued_.end() && known->second == &queue_.front()) queued_.erase(known);
  Item item = std::move(queue_.front());
  queue_.pop_front();
  held_bytes_ -= HeldBytesOf(item);
  return item;
}

void RegionQueue::Retry(Item item) {
  // Its page may have been dropped meanwhile.
  if (!open_.contains(item.page)) return;
  held_bytes_ += HeldBytesOf(item);
  if (item.failures > 0) return Queue(std::move(item));
  queue_.push_front(std::move(item));
}

void RegionQueue::Close(uint64_t page, bool is_own) {
  const auto open = open_.find(page);
  if (open == open_.end()) return;
  if (--open->second.notes == 0) open_.erase(open);
  if (is_own && --own_.at(page) == 0) own_.erase(page);
}

void RegionQueue::Confirm(MonotonicTime now, uint64_t life, uint64_t arrived_below) {
  Coordinator& coordinator = coordinators_[life];
  if (!coordinator.heard_at || arrived_below > coordinator.arrived_below) {
    coordinator.arrived_below = arrived_below;
    coordinator.advanced_at = now;
  }
  coordinator.heard_at = now;
  auto& notes = coordinator.notes;
  for (; !notes.empty() && notes.front().first < coordinator.arrived_below; notes.pop_front()) {
    held_bytes_ -= HeldBytesOf(notes.front().second);
    Close(notes.front().second.page, false);
  }
}

size_t RegionQueue::TakeOver(MonotonicTime now, bool is_reachable) {
  size_t taken = 0;
  for (auto& [life, coordinator] : coordinators_) {
    const bool is_current =
        coordinator.heard_at && now < *coordinator.heard_at + kSilentCoordinatorWait;
    if (!is_reachable && is_current) coordinator.advanced_at = now;
    const Duration wait = is_current ? kStuckCoordinatorWait : kSilentCoordinatorWait;
    if (now < coordinator.advanced_at + wait) continue;
    taken += coordinator.notes.size();
    for (auto& [page, item] : std::exchange(coordinator.notes, {})) Queue(std::move(item));
  }
  std::erase_if(coordinators_, [&](const auto& each) {
    const Coordinator& coordinator = each.second;
    return coordinator.notes.empty() &&
           now >= coordinator.heard_at.value_or(coordinator.advanced_at) + kCoordinatorMemory;
  });
  return taken;
}

void RegionQueue::OpenGap(MonotonicTime now) {
  if (!has_gap_) gap_since_ = open_.empty() ? read_until_ : ArrivedUntil(now);
  has_gap_ = has_new_gap_ = true;
}

void RegionQueue::Drop(MonotonicTime now) {
  OpenGap(now);
  unread_ = outbox_.end();
  open_.clear();
  own_.clear();
  queued_.clear();
  queue_.clear();
  for (auto& [life, coordinator] : coordinators_) coordinator.notes.clear();
  held_bytes_ = 0;
}

storage::OutboxCursor RegionQueue::cursor() const {
  return {.page = open_.empty() ? unread_ : open_.begin()->first, .has_gap = has_gap_};
}

std::optional<MonotonicTime> RegionQueue::ArrivedUntil(MonotonicTime now) const {
  if (has_gap_) return gap_since_;
  if (!open_.empty()) return open_.begin()->second.at;
  if (unread_ == outbox_.next_page()) return now;
  if (unread_ < outbox_.first_in_memory()) return read_until_;
  return outbox_.PageAt(unread_).at.monotonic;
}

}  // namespace eddy::node

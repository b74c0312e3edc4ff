#include "node/features/regions/region_queue.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "storage/records/key.h"

namespace eddy::node {

namespace {

constexpr size_t kHeldNoteBytesMax = size_t{4} << 20;
constexpr size_t kUrgentNoteBytesMax = size_t{1} << 20;
// How long the notes of another coordinator wait while it confirms nothing: if it no longer reports
// that life, and if it does, and so is probably just busy with a large record.
constexpr Duration kSilentCoordinatorWait = std::chrono::seconds(1);
constexpr Duration kStuckCoordinatorWait = std::chrono::seconds(10);
// So long after its last report a life without notes is forgotten.
constexpr Duration kCoordinatorMemory = std::chrono::minutes(1);

size_t HeldBytesOf(const RegionQueue::Item& item) { return 2 * sizeof(item) + item.key.size(); }

template <class ByPage>
uint64_t FirstPageOf(const ByPage& open, uint64_t unread) {
  return open.empty() ? unread : std::min(unread, open.begin()->first);
}

}  // namespace

RegionQueue::RegionQueue(const Outbox* outbox, const storage::OutboxCursor& cursor,
                         size_t taken_max)
    : outbox_(*outbox),
      taken_max_(taken_max),
      unread_(cursor.page),
      urgent_unread_(outbox->end()),
      has_gap_(cursor.has_gap),
      has_new_gap_(cursor.has_gap) {
  if (cursor.has_dropped_hints) dropped_hints_.Hold(std::nullopt);
}

bool RegionQueue::Read(Now now) {
  while (unread_ < outbox_.end() && held_bytes_ < kHeldNoteBytesMax) {
    if (unread_ < outbox_.first_in_memory()) return true;
    Add(now, unread_, &outbox_.PageAt(unread_));
  }
  if (unread_ >= outbox_.end() && !taken_.empty()) taken_ = decltype(taken_)();
  return false;
}

void RegionQueue::ReadUrgent(const std::function<bool(std::string_view key)>& is_urgent) {
  for (; urgent_unread_ < outbox_.end(); ++urgent_unread_) {
    if (urgent_unread_ < outbox_.first_in_memory() || urgent_bytes_ >= kUrgentNoteBytesMax) {
      urgent_from_ = urgent_unread_ + 1;
      continue;
    }
    const storage::OutboxPage& page = outbox_.PageAt(urgent_unread_);
    for (const storage::OutboxNote& note : page.notes) {
      if (note.life != 0 || !is_urgent(note.key)) continue;
      const Item& item = urgent_.emplace_back(Item{.key = note.key,
                                                   .page = urgent_unread_,
                                                   .is_own = true,
                                                   .is_hint = note.is_hint,
                                                   .is_urgent = true});
      Open(item, outbox_.TimeOf(page));
      urgent_bytes_ += HeldBytesOf(item);
    }
  }
}

void RegionQueue::Open(const Item& item, std::optional<MonotonicTime> at) {
  ++open_.try_emplace(item.page, OpenPage{.at = at}).first->second.notes;
  if (item.is_own) ++own_[item.page];
  if (item.is_urgent) ++urgent_open_[item.page];
}

void RegionQueue::NoteTaken(const Item& item) {
  if (!item.is_own || unread_ >= outbox_.end() || taken_.size() >= taken_max_) return;
  taken_[Hash64(item.key)] = {storage::TokenOfKey(item.key), item.page, outbox_.end()};
}

bool RegionQueue::WasTaken(uint64_t page, const storage::OutboxNote& note) const {
  if (taken_.empty() || note.life != 0 || note.is_hint) return false;
  const auto taken = taken_.find(Hash64(note.key));
  return taken != taken_.end() && taken->second.token == storage::TokenOfKey(note.key) &&
         taken->second.first_page <= page && page < taken->second.end_page;
}

void RegionQueue::Add(Now now, uint64_t number, const storage::OutboxPage* page) {
  if (number < unread_) return;
  unread_ = number + 1;
  if (page == nullptr) {
    OpenGap(now.monotonic);
    if (outbox_.HasHintsFrom(number)) dropped_hints_.Hold(gap_since_);
    return;
  }
  read_until_ = outbox_.TimeOf(*page);
  for (const storage::OutboxNote& note : page->notes) {
    if (WasTaken(number, note)) continue;
    Coordinator* coordinator = nullptr;
    if (note.life != 0) {
      coordinator = &coordinators_.try_emplace(note.life, Coordinator{.advanced_at = now.monotonic})
                         .first->second;
      if (note.page < coordinator->arrived_below) continue;
    }
    Item item{.key = note.key, .page = number, .is_own = note.life == 0, .is_hint = note.is_hint};
    Open(item, read_until_);
    held_bytes_ += HeldBytesOf(item);
    if (coordinator == nullptr) {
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
    return Close(item);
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
  NoteTaken(item);
  return item;
}

RegionQueue::Item RegionQueue::TakeUrgent() {
  Item item = std::move(urgent_.front());
  urgent_.pop_front();
  urgent_bytes_ -= HeldBytesOf(item);
  NoteTaken(item);
  return item;
}

void RegionQueue::Retry(Item item) {
  // Its page may have been dropped meanwhile.
  if (!open_.contains(item.page)) return;
  if (item.is_urgent) {
    urgent_bytes_ += HeldBytesOf(item);
    return urgent_.push_back(std::move(item));
  }
  held_bytes_ += HeldBytesOf(item);
  if (item.failures > 0) return Queue(std::move(item));
  queue_.push_front(std::move(item));
}

void RegionQueue::Close(const Item& item) {
  const auto open = open_.find(item.page);
  if (open == open_.end()) return;
  if (--open->second.notes == 0) open_.erase(open);
  if (item.is_own && --own_.at(item.page) == 0) own_.erase(item.page);
  if (item.is_urgent && --urgent_open_.at(item.page) == 0) urgent_open_.erase(item.page);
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
    Close(notes.front().second);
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
  if (!has_gap_)
    gap_since_ = FirstPageOf(open_, unread_) == unread_ ? read_until_ : ArrivedUntil(now);
  has_gap_ = has_new_gap_ = true;
}

void RegionQueue::Drop(MonotonicTime now) {
  OpenGap(now);
  if (outbox_.HasHintsFrom(cursor().page)) dropped_hints_.Hold(gap_since_);
  unread_ = urgent_unread_ = outbox_.end();
  taken_.clear();
  urgent_.clear();
  urgent_open_.clear();
  urgent_bytes_ = 0;
  open_.clear();
  own_.clear();
  queued_.clear();
  queue_.clear();
  for (auto& [life, coordinator] : coordinators_) coordinator.notes.clear();
  held_bytes_ = 0;
}

storage::OutboxCursor RegionQueue::cursor() const {
  return {.page = FirstPageOf(open_, unread_),
          .has_gap = has_gap_,
          .has_dropped_hints = dropped_hints_.holds()};
}

uint64_t RegionQueue::arrived_below() const { return FirstPageOf(own_, unread_); }

uint64_t RegionQueue::urgent_arrived_below() const {
  const uint64_t all = arrived_below();
  return all < urgent_from_ ? all : std::max(all, FirstPageOf(urgent_open_, urgent_unread_));
}

std::optional<MonotonicTime> RegionQueue::ArrivedUntil(MonotonicTime now) const {
  if (has_gap_) return gap_since_;
  if (FirstPageOf(open_, unread_) < unread_) return open_.begin()->second.at;
  if (unread_ == outbox_.next_page()) return now;
  if (unread_ < outbox_.first_in_memory()) return read_until_;
  return outbox_.PageAt(unread_).at.monotonic;
}

}  // namespace eddy::node

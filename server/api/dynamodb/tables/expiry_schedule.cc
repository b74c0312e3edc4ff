#include "server/api/dynamodb/tables/expiry_schedule.h"

#include <algorithm>
#include <cstdint>

namespace eddy::server {

namespace {

// With its two tree nodes.
size_t ScheduledBytes(std::string_view key) { return key.size() + 160; }

}  // namespace

void ExpirySchedule::SetBytesMax(size_t bytes) {
  bytes_max_ = bytes;
  while (bytes_ > bytes_max_) {
    const auto& [key, last] = *items_.find(order_.rbegin()->second);
    ReadBy(last.partition, last.due_at);
    Remove(key);
  }
}

void ExpirySchedule::Add(std::string_view key, Item item) {
  const bool is_last = order_.empty() || item.due_at >= order_.rbegin()->first;
  if (const auto known = items_.find(key); known != items_.end()) {
    if (known->second.due_at <= item.due_at) return;
    Remove(key);
  } else if (is_last && bytes_ + ScheduledBytes(key) > bytes_max_) {
    return ReadBy(item.partition, item.due_at);
  }
  order_.emplace(item.due_at, items_.emplace(key, item).first->first);
  bytes_ += ScheduledBytes(key);
  SetBytesMax(bytes_max_);
}

void ExpirySchedule::Remove(std::string_view key) {
  const auto found = items_.find(key);
  if (found == items_.end()) return;
  bytes_ -= ScheduledBytes(key);
  order_.erase({found->second.due_at, key});
  items_.erase(found);
}

std::pair<std::string, ExpirySchedule::Item> ExpirySchedule::TakeItem() {
  std::pair<std::string, Item> first = *items_.find(order_.begin()->second);
  Remove(first.first);
  return first;
}

std::optional<ring::PartitionId> ExpirySchedule::DuePartition(
    WallTime now, const std::vector<bool>& eligible) const {
  size_t place = next_partition_;
  for (size_t left = eligible.size(); left > 0; --left, ++place) {
    if (place >= eligible.size()) place = 0;
    const WallTime due_at = place < read_at_.size() ? read_at_[place] : first_read_;
    if (due_at <= now && eligible[place]) return ring::PartitionId{static_cast<uint32_t>(place)};
  }
  return std::nullopt;
}

void ExpirySchedule::BeginRead(ring::PartitionId partition, WallTime next_read) {
  ReadTimeOf(partition) = next_read;
  next_partition_ = size_t{partition.value} + 1;
}

void ExpirySchedule::ReadBy(ring::PartitionId partition, WallTime at) {
  WallTime& due_at = ReadTimeOf(partition);
  due_at = std::min(due_at, at);
}

WallTime& ExpirySchedule::ReadTimeOf(ring::PartitionId partition) {
  if (partition.value >= read_at_.size()) read_at_.resize(size_t{partition.value} + 1, first_read_);
  return read_at_[partition.value];
}

}  // namespace eddy::server

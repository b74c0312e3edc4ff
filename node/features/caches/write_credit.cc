#include "node/features/caches/write_credit.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/time_limit.h"

namespace eddy::node {

bool WriteCredit::Take(uint64_t bytes) {
  if (!waiting_.empty()) return false;
  if (bytes > 0 && (room_ == Room::kNone || taken_bytes() + bytes > bytes_max_)) return false;
  running_bytes_ += bytes;
  return true;
}

void WriteCredit::Wait(Write write) {
  ++waiting_by_connection_[write.request.connection];
  waiting_.push_back(std::move(write));
}

WriteCredit::Write WriteCredit::TakeFirst() {
  Write write = std::move(waiting_.front());
  waiting_.pop_front();
  const auto count = waiting_by_connection_.find(write.request.connection);
  if (--count->second == 0) waiting_by_connection_.erase(count);
  return write;
}

void WriteCredit::Ended(uint64_t bytes) {
  running_bytes_ -= bytes;
  ended_bytes_ += bytes;
}

bool WriteCredit::NeedsCount() const {
  if (waiting_.empty()) return room_ != Room::kNone && ended_bytes_ > bytes_max_ / 2;
  return room_ == Room::kNone || running_bytes_ <= 4 * ended_bytes_;
}

uint64_t WriteCredit::oversize() const {
  if (waiting_.empty()) return 0;
  return waiting_.front().bytes - std::min(waiting_.front().bytes, bytes_max_);
}

void WriteCredit::BeginCount() {
  counted_bytes_ = ended_bytes_;
  waiting_before_count_ = waiting_.size();
}

WriteCredit::Released WriteCredit::EndCount(Room room, MonotonicTime now) {
  room_ = room;
  if (room != Room::kAfterEviction) ended_bytes_ -= counted_bytes_;
  counted_bytes_ = 0;
  Released released;
  // A later write may follow a delete that this count has not seen.
  for (; room == Room::kNone && waiting_before_count_ > 0; --waiting_before_count_) {
    released.without_room.push_back(TakeFirst());
  }
  waiting_before_count_ = 0;
  while (room != Room::kNone && !waiting_.empty()) {
    const Write& write = waiting_.front();
    const bool begins_alone =
        room == Room::kEnough && taken_bytes() == 0 && released.admitted.empty();
    if (write.bytes > 0 && taken_bytes() + write.bytes > bytes_max_ && !begins_alone) break;
    running_bytes_ += write.bytes;
    released.admitted.push_back(TakeFirst());
  }
  if (!released.admitted.empty()) moved_at_ = now;
  return released;
}

std::vector<WriteCredit::Write> WriteCredit::TakeExpired(MonotonicTime now, Duration patience) {
  const auto is_expired = [&](const Write& write) {
    auto limit = TimeLimit::Of(write.origin.since, write.request.deadline, patience);
    limit.Restart(moved_at_);
    return now >= (limit.patient ? limit.until : limit.LatestWriteStart());
  };
  std::vector<Write> expired;
  if (std::ranges::none_of(waiting_, is_expired)) return expired;
  for (Write& write : TakeAll()) {
    is_expired(write) ? expired.push_back(std::move(write)) : Wait(std::move(write));
  }
  return expired;
}

std::vector<WriteCredit::Write> WriteCredit::TakeAll() {
  std::vector<Write> all(std::make_move_iterator(waiting_.begin()),
                         std::make_move_iterator(waiting_.end()));
  waiting_.clear();
  waiting_by_connection_.clear();
  waiting_before_count_ = 0;
  return all;
}

}  // namespace eddy::node

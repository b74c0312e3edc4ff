// How much this node's clients may still write to one bucket with a size limit, and their writes
// that wait for more. A write takes credit when it begins. The credit returns when a count that
// began after the write had ended finds room in the bucket. So the bucket never holds more than
// such a count has found plus the credit of all nodes, however fast clients write. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "base/time.h"
#include "node/origin.h"
#include "wire/client_message.h"

namespace eddy::node {

class WriteCredit {
 public:
  struct Write {
    Origin origin;
    wire::ClientRequest request;
    uint64_t bytes = 0;  // that it may add; 0: it only keeps its place among the others
  };
  enum class Room : uint8_t {
    kEnough,
    kAfterEviction,
    kNone,  // the bucket is over its limit, and has nothing to evict
  };
  struct Released {
    std::vector<Write> admitted;  // they have taken their credit
    std::vector<Write> without_room;
  };

  void set_bytes_max(uint64_t bytes) { bytes_max_ = bytes; }
  uint64_t bytes_max() const { return bytes_max_; }

  // False: the write must wait.
  [[nodiscard]] bool Take(uint64_t bytes);
  void Wait(Write write);
  void Ended(uint64_t bytes);

  void BeginCount();
  // `room` must allow for oversize(). Both lists are in the order of arrival.
  [[nodiscard]] Released EndCount(Room room, MonotonicTime now);
  // The writes that have waited too long: those with a deadline of their own for three quarters of
  // it, and the others while no write has begun for `patience`.
  [[nodiscard]] std::vector<Write> TakeExpired(MonotonicTime now, Duration patience);
  [[nodiscard]] std::vector<Write> TakeAll();

  // Whether a count that begins now could let writes begin, or return much credit.
  bool NeedsCount() const;
  // By how much the first write that waits is larger than all the credit. It begins alone.
  uint64_t oversize() const;
  Room room() const { return room_; }
  bool HasWaiting(uint64_t connection) const {
    return connection != 0 && waiting_by_connection_.contains(connection);
  }
  size_t waiting() const { return waiting_.size(); }
  uint64_t running_bytes() const { return running_bytes_; }
  uint64_t uncounted_bytes() const { return ended_bytes_; }

 private:
  uint64_t taken_bytes() const { return running_bytes_ + ended_bytes_; }
  Write TakeFirst();

  uint64_t bytes_max_ = 0;
  uint64_t running_bytes_ = 0;
  uint64_t ended_bytes_ = 0;
  uint64_t counted_bytes_ = 0;  // of those, before the count began
  Room room_ = Room::kEnough;
  std::deque<Write> waiting_;
  std::map<uint64_t, size_t> waiting_by_connection_;
  size_t waiting_before_count_ = 0;
  MonotonicTime moved_at_;
};

}  // namespace eddy::node

// The region that a client sends its requests to. It takes the first in its order that answers, and
// returns to an earlier one when that has caught up. Internal to client/. Pure: it takes the time
// as a value.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/connection.h"
#include "wire/hello.h"

namespace eddy::client {

class RegionChoice {
 public:
  explicit RegionChoice(std::optional<Duration> patience) : patience_(patience) {}

  // What a node has said. `given`: the regions of the client's own list of nodes, which come first.
  void Follow(const wire::NodeStatus& status, std::span<const std::string> given);
  // Whether some node of the current region is not known to be down.
  void NoteAnswers(bool answers, TimePoint now);

  // Null: the cluster has no regions, as far as is known.
  const std::string* current() const { return current_ ? &*current_ : nullptr; }
  // Whether the client would return to that region.
  bool Prefers(const std::string& region) const;
  // When it moves on, unless a node answers before.
  std::optional<TimePoint> moves_at() const { return moves_at_; }
  // Grows each time that it goes from one region to another.
  uint64_t moves() const { return moves_; }

 private:
  void MoveTo(const std::string& region);

  const std::optional<Duration> patience_;
  std::vector<std::string> order_;  // of the regions that hold data
  std::optional<std::string> current_;
  std::optional<TimePoint> moves_at_;
  uint64_t layout_version_ = 0;
  uint64_t moves_ = 0;
};

}  // namespace eddy::client

// Numbers the commands that this node forwards for its clients, and knows below which number all
// have their replies. Part of the node, on its thread.
#pragma once

#include <cstdint>
#include <deque>

#include "wire/peer_message.h"

namespace eddy::node {

class CommandIds {
 public:
  // `life` differs with each start of the process.
  explicit CommandIds(uint64_t life) : life_(life) {}

  wire::CommandId Open() {
    closed_.push_back(false);
    return {.id = {life_, first_ + closed_.size() - 1}, .done_below = first_};
  }
  // The command is never sent again. Ignores one that is closed.
  void Close(const wire::CommandId& command) {
    if (command.id.sequence < first_) return;
    closed_[command.id.sequence - first_] = true;
    for (; !closed_.empty() && closed_.front(); ++first_) closed_.pop_front();
  }

 private:
  const uint64_t life_;
  std::deque<bool> closed_;  // from the oldest open command on, which its deadline ends
  uint64_t first_ = 1;
};

}  // namespace eddy::node

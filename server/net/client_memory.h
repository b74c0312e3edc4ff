// The memory that a node holds for clients that are behind: output that their sockets have not
// taken, and input that cannot run yet. It is separate from the memory of requests
// (server/memory/request_memory.h), so a slow client never makes the requests of others wait. Over
// the limit, the node closes the largest consumers, as Redis does with maxmemory-clients.
//
// No clock and no I/O. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "server/memory/request_memory.h"

namespace eddy::server {

class ClientMemory {
 public:
  enum class Pace : uint8_t {
    kPrompt,   // has only just fallen behind
    kSlow,     // has been behind for a while, and makes progress
    kStalled,  // reads nothing
  };
  struct Consumer {
    size_t bytes = 0;  // including messages that it shares with others
    Pace pace = Pace::kPrompt;
  };

  explicit ClientMemory(size_t bytes_max) : account_(bytes_max) {}

  MemoryAccount* account() { return &account_; }
  size_t bytes() const { return account_.bytes(); }
  size_t bytes_max() const { return account_.bytes_max(); }
  bool over_limit() const { return bytes() > bytes_max(); }
  // Whether there is memory for input that could also wait in its socket.
  bool plentiful() const { return bytes() < bytes_max() / 4; }

  // The indexes of the consumers to close, largest first. A consumer that reads frees its memory by
  // itself, so it is closed only if the total has grown since EndTurn; a prompt one only if the
  // total was over twice the limit by then. The largest is also spared if it reads and the others
  // fit, so that a reply of any size can be delivered.
  [[nodiscard]] std::vector<size_t> ChooseToClose(std::span<const Consumer> consumers) const;
  void EndTurn() { bytes_before_ = bytes(); }

 private:
  MemoryAccount account_;
  size_t bytes_before_ = 0;
};

}  // namespace eddy::server

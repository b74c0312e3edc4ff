// Numbers the commands that this node forwards for its clients. A linearizable key records the
// outcome of each (storage/features/voted/outcomes.h) and has room for few, so a command also tells
// its key which earlier ones have their replies: all of the same series below
// CommandId::done_below.
//
// One slow command holds that mark back. So each key has its own mark, and the commands behind a
// slow one go on in another series. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "wire/peer_message.h"

namespace eddy::node {

class CommandIds {
 public:
  // The mark of a series has advanced.
  struct Done {
    uint64_t key_hash = 0;
    RequestId below;
    size_t reply_bytes = 0;  // of the commands that it has passed
  };

  // `life` differs with each start of the process.
  explicit CommandIds(uint64_t life) : life_(life) {}

  // For an eventually consistent bucket, whose receipts expire by themselves. They have a series of
  // their own, so that no mark passes one that is under way while its database gets a log.
  wire::CommandId Next() { return {.id = {life_ - 1, ++number_}}; }
  // For a linearizable key with this hash. Close has to follow, at the latest at its deadline.
  // The key runs no command after a later one of the same `lane`, unless that is 0.
  wire::CommandId Open(uint64_t key_hash, uint64_t lane = 0);
  // How many outcomes the key has to keep for the series in which Open would continue.
  size_t Unconfirmed(uint64_t key_hash) const;
  // The command is never sent again. Ignores one that is not open.
  std::optional<Done> Close(const wire::CommandId& command, size_t reply_bytes = 0);

 private:
  // A series takes no commands while a slow one holds back so many outcomes, unless it is the last.
  static constexpr size_t kHeldBackMax = 16;

  // The commands of one key and series, from the oldest open one on.
  struct Window {
    std::map<uint64_t, std::optional<size_t>> reply_bytes;  // by sequence; nullopt: it is open
    size_t closed = 0;
  };
  using Windows = std::map<std::pair<uint64_t, uint64_t>, Window>;  // by key hash and series

  const uint64_t life_;
  uint64_t number_ = 0;
  Windows windows_;
  std::map<uint64_t, Windows::iterator> open_;  // by sequence
};

}  // namespace eddy::node

// Runs the commands of each connection in the order of their arrival, at the leader of a replicated
// log. Their keys are read side by side, and a read from the disk or a quorum takes longer than one
// from memory. So a key that is ready too early stays held, with its record, until the commands
// before it have run. Commands enter their key's queue (node/commands/edit_queue.h) when they
// arrive, so they only ever wait for earlier ones, and cannot deadlock. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "node/commands/edit_queue.h"
#include "node/operation.h"

namespace eddy::node {

class ConnectionOrder {
 public:
  // Does nothing unless the command has a connection and a log.
  void Enter(EditQueue::Edit* command);
  // Whether all earlier commands of its connection have left, or are ahead of it on its own key.
  bool IsNext(const EditQueue::Edit& command) const;
  // Keeps the key of a command that is not next.
  void Wait(const EditQueue::Edit& command, OpenedKey&& opened);
  // The command has run, or was refused. Returns the key that has waited for that. Does nothing
  // for a command that has not entered, or has left.
  [[nodiscard]] std::optional<OpenedKey> Leave(EditQueue::Edit* command);

 private:
  struct Connection {
    PeerIndex node;
    uint64_t lane = 0;

    auto operator<=>(const Connection&) const = default;
  };
  struct Place {
    Connection connection;
    uint64_t step = 0;

    auto operator<=>(const Place&) const = default;
  };
  // Consecutive commands on one key, which may share a read and a run.
  struct Step {
    size_t key_hash = 0;
    size_t commands = 0;
    std::optional<OpenedKey> waiting = {};
  };
  using Steps = std::map<Place, Step>;

  static Place PlaceOf(const EditQueue::Edit& command);
  bool IsFirst(Steps::const_iterator step) const;

  Steps steps_;
  uint64_t steps_begun_ = 0;
};

}  // namespace eddy::node

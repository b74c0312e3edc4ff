// Runs the commands of each connection in the order of their arrival, at the leader of a replicated
// log. Their keys are read side by side, and a read from the disk or a quorum takes longer than one
// from memory. So a key that is ready too early stays held, with its record, until the commands
// before it have run. Commands enter their key's queue (node/features/commands/edit_queue.h) when
// they arrive, so they only ever wait for earlier ones, and cannot deadlock. Part of the node, on
// its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/features/commands/edit_queue.h"
#include "node/operation.h"

namespace eddy::node {

class ConnectionOrder {
 public:
  // Borrows the queue.
  explicit ConnectionOrder(EditQueue* queue) : queue_(*queue) {}

  // Does nothing unless the command has a connection and a log.
  void Enter(EditQueue::Edit* command);
  // Removes and returns the first command that has to wait for an earlier one of its connection,
  // and all behind it.
  std::vector<EditQueue::Edit> TakeEarly(std::vector<EditQueue::Edit>* commands) const;
  // They keep the key, whose record comes back in Inbox::opened when their turn has come.
  void Postpone(OpContext& context, OpenedKey&& opened, std::vector<EditQueue::Edit> commands);
  // The command has run, or was refused. Does nothing for one that has not entered, or has left.
  void Leave(OpContext& context, EditQueue::Edit* command);
  // Whether all earlier commands of its connection have left, or are ahead of it on its own key.
  bool IsNext(const EditQueue::Edit& command) const;

 private:
  using Place = EditQueue::Place;
  // Consecutive commands on one key, which may share a read and a run.
  struct Step {
    size_t key_hash = 0;
    size_t commands = 0;
    std::optional<OpenedKey> waiting = {};
  };
  using Steps = std::map<Place, Step>;

  bool IsFirst(Steps::const_iterator step) const;
  void ServeAgain(OpContext& context, OpenedKey&& opened);

  EditQueue& queue_;
  Steps steps_;
  uint64_t steps_begun_ = 0;
};

}  // namespace eddy::node

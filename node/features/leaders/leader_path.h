// The path of a write that depends on what its key holds, such as INCR, and of every write to a
// linearizable bucket without a log. The key's leader runs it as a command
// (node/features/commands/commands.h). Part of the node, on its thread.
#pragma once

#include "node/features/commands/commands.h"
#include "node/request_steps.h"

namespace eddy::node {

class LeaderPath {
 public:
  // Borrows all arguments.
  LeaderPath(RequestSteps* steps, Writes* writes, Commands* commands)
      : steps_(*steps), writes_(*writes), commands_(*commands) {}

  // Whether the write has to take this path.
  static bool Takes(const PlacedRequest& write);
  void Write(OpContext& context, PlacedRequest& write);
  // The second half of Write, once this node is known to lead the key.
  void Run(OpContext& context, PlacedRequest& write);

  // Whether a plain write has to wait for the commands on its key. An overwrite does, or it would
  // land between a command's read and its write.
  bool MustQueue(const PlacedRequest& write, const Coordination& coordination) const {
    return !commands_.executor().IsFree(coordination.key) &&
           Writes::Overwrites(write.bucket, write.request) && !coordination.repeats_since;
  }
  // Runs such a write as a command.
  void Queue(OpContext& context, const PlacedRequest& write, Coordination&& coordination);

 private:
  RequestSteps& steps_;
  Writes& writes_;
  Commands& commands_;
};

}  // namespace eddy::node

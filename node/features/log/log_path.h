// The path of every read and write in a logged database. The leader of the database's log serves
// them all, in the order of their connection. Part of the node, on its thread.
#pragma once

#include "node/features/commands/commands.h"
#include "node/features/leaders/leader_path.h"
#include "node/features/log/move_holds.h"
#include "node/request_steps.h"

namespace eddy::node {

class LogPath {
 public:
  // Borrows all arguments.
  LogPath(RequestSteps* steps, LeaderPath* leader_path, Commands* commands)
      : steps_(*steps), leader_path_(*leader_path), commands_(*commands) {}

  void Serve(OpContext& context, PlacedRequest& placed);
  MoveHolds& moves() { return moves_; }

 private:
  // True: it has parked the request, which waits for a MOVE of one of its keys.
  bool AwaitsMove(OpContext& context, PlacedRequest& placed);

  RequestSteps& steps_;
  LeaderPath& leader_path_;
  Commands& commands_;
  MoveHolds moves_;
};

}  // namespace eddy::node

// The place of one HTTP connection among those that take turns (server/api/client_turns.h). Its
// batches take turns like pipelines, and its requests for one key make it a quiet client. Loop
// thread only.
#pragma once

#include <functional>
#include <utility>

#include "server/api/client_turns.h"

namespace eddy::server {

class BatchTurn {
 public:
  // Borrows the turns.
  explicit BatchTurn(ClientTurns* turns) : connection_(turns, [this] { Resume(); }) {}

  ClientTurns::Connection& connection() { return connection_; }
  // Calls `resume` when the connection gets its next turn. If it closes first, that is dropped.
  void Await(std::move_only_function<void()> resume) { resume_ = std::move(resume); }

 private:
  void Resume() {
    if (resume_) std::exchange(resume_, nullptr)();
  }

  std::move_only_function<void()> resume_;
  // Last, so that it has left the line before `resume_` is destroyed.
  ClientTurns::Connection connection_;
};

}  // namespace eddy::server

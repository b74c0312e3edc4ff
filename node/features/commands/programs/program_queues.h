// Group commit for programs, except in buckets with a vote on each key. Programs that name the same
// key first wait in one queue, which has one run under way at a time. When its turn comes, all that
// wait in it become a single run, which shares one read and one write.
//
// A program that waits here holds no key and has read nothing. It may be passed by any other
// command, because a connection sends a program only when its earlier commands have ended, or names
// the program that it follows (ProgramInput::has_run). Part of the node, on its thread.
//
// A job queue sends all its scripts, transactions and blocking pops to the same few keys. Each
// would wait for the sync of the one before it. All scripts of a run are answered when its batch is
// durable, so no reply shows a write that could still be lost.
//
// One script of a group must not fail because of another. If a script passes a limit, a key cannot
// be read, the disk is full or the group's records exceed 4 MiB, nothing is written, and each
// script runs again alone. So does a group whose scripts undo each other and may be resent, because
// no batch would carry their receipts. A group begins no further script after 50 ms.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "node/features/commands/run.h"
#include "node/operation_table.h"
#include "node/services.h"

namespace eddy::node {

class ProgramQueues {
 public:
  // Borrows the table that holds the runs.
  ProgramQueues(const Services& services, OperationTable<Run>* runs)
      : node_(services), runs_(*runs) {}

  // TakeDue or TakeLate returns the run, or it joins another one.
  void Enter(const Run& run);
  // The run has ended, or is in its log's entry. Does nothing unless a queue waits for it.
  void Leave(const Run& run);

  bool HasDue() const { return !due_.empty(); }
  // The runs that may begin now, each with the requests of those that have waited behind it.
  std::vector<uint64_t> TakeDue();
  // Removes the waiting runs whose deadline has passed.
  std::vector<uint64_t> TakeLate(const OpContext& context);

 private:
  struct Queue {
    uint64_t running = 0;  // 0: none, and the queue is due
    std::deque<uint64_t> waiting = {};
  };

  void Gather(Run& first, std::deque<uint64_t>* waiting);

  const Services node_;
  OperationTable<Run>& runs_;
  std::map<std::string, Queue> queues_;  // by encoded key
  std::vector<std::string> due_;
};

}  // namespace eddy::node

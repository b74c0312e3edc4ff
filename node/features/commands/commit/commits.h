// Owns the three commit classes (node/features/commands/commit/commit.h), and chooses among them.
// Part of the node, on its thread.
#pragma once

#include "node/features/commands/commit/log_commit.h"
#include "node/features/commands/commit/quorum_commit.h"
#include "node/features/commands/commit/vote_commit.h"

namespace eddy::node {

class Commits {
 public:
  Commits(const Services& services, const CommitParts& parts)
      : quorum_(services, parts), vote_(services, parts), log_(services, parts) {}

  // By the settings that its bucket had when the request arrived.
  Commit& For(const Coordination& request) {
    if (request.logged) return log_;
    return request.one_order ? vote_ : quorum_;
  }
  // By the way in which the key was read. The commands that share the read may have another class,
  // if their database has gained or lost its log while they waited.
  Commit& For(const OpenedKey& opened) {
    if (opened.term != 0) return log_;
    return opened.round ? vote_ : quorum_;
  }

 private:
  QuorumCommit quorum_;
  VoteCommit vote_;
  LogCommit log_;
};

}  // namespace eddy::node

// Answers runs of reads (node/features/commands/reads/read_run.h) from memory.
//
// The leader of a replicated log reads all keys at one moment, up to the first read that it cannot
// answer. The reply leaves after a vote that began later, in the same term. In an eventually
// consistent bucket, a key is read if a quorum's digests agree with this node's own replica.
//
// Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "node/features/commands/executor.h"
#include "node/features/commands/reads/read_run.h"
#include "node/features/log/log_expiry.h"
#include "node/services.h"

namespace eddy::node {

class ReadRuns {
 public:
  // Borrows the executor.
  ReadRuns(const Services& services, Executor* executor) : node_(services), executor_(*executor) {}

  // If the bucket has a log, this node has to lead it.
  void Begin(OpContext& context, const Origin& origin, wire::ClientRequest&& request,
             MonotonicTime deadline);
  // False: the key was read for something else.
  bool Take(OpContext& context, const OpenedKey& opened);

 private:
  // It waits for digests, which have a deadline of their own.
  struct QuorumRun {
    Origin origin;
    wire::ClientRequest request;
    std::vector<KeyOfReadRun> keys = {};  // borrowed from the request
    std::vector<std::string> results = {};
    size_t awaited = 0;
    size_t bytes = 0;
    uint8_t replicas = 0;  // that have to agree
  };

  bool MayRead(const std::string& bucket, std::string_view key) const;

  void ReadLog(OpContext& context, const Origin& origin, const wire::ClientRequest& request,
               MonotonicTime deadline);
  // The records of the first keys, as far as they are small, in memory, and used by no command.
  std::vector<OpenedKey> RecordsAtLeader(const std::string& bucket,
                                         std::span<const KeyOfReadRun> keys);

  void AskQuorums(OpContext& context, uint64_t id, QuorumRun* run, MonotonicTime deadline);
  void End(OpContext& context, uint64_t id);

  const Services node_;
  Executor& executor_;
  const LogExpiry expiry_{node_};
  std::map<uint64_t, QuorumRun> waiting_;
  uint32_t runs_begun_ = 0;
};

}  // namespace eddy::node

// Begins the writes that do not depend on what a key holds: puts, deletes and restored records.
// Part of the node, on its thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "model/vector_clock/causal_context.h"
#include "node/quorum/quorum_services.h"
#include "node/quorum/recent_requests.h"

namespace eddy::node {

class Writes {
 public:
  // In a linearizable bucket every write is a command of the key's leader.
  struct Command {
    std::string words;                                // packed
    std::optional<lattice::CausalContext> seen = {};  // the write fails if the key holds more
    bool restores = false;  // its words are kJoinCommand, the name of a chunk or none, and a record
    bool has_chunks = false;  // that record is a part of a large collection
    bool only_deletes = false;
  };

  explicit Writes(const QuorumServices& services) : node_(services) {}

  // Whether the request can only remove data, so that a closed bucket takes it.
  static bool OnlyDeletes(const wire::ClientRequest& request);

  // Whether it is a delete without a context, which removes whatever the replicas hold.
  static bool DeletesAll(const wire::ClientRequest& request) {
    const auto* const remove = std::get_if<wire::DeleteAction>(&request.action);
    return remove != nullptr && remove->context.empty();
  }
  // Whether the request replaces the key whatever it holds, like Redis's plain SET and DEL.
  static bool Overwrites(const BucketProperties& bucket, const wire::ClientRequest& request);

  // Both require a put, delete or restore.
  void Begin(OpContext& context, const BucketProperties& bucket, Coordination&& coordination,
             wire::ClientRequest&& request);
  Result<Command> AsCommand(const Coordination& coordination,
                            const wire::ClientRequest& request) const;

  // Answers the retry of a write that has ended, or completes it. False: the retry is a new write.
  bool Repeat(OpContext& context, Coordination* retry, RecentWrite* recent);

 private:
  void BeginPut(OpContext& context, const BucketProperties& bucket, Coordination&& coordination,
                wire::PutAction&& action);
  void BeginDelete(OpContext& context, Coordination&& coordination,
                   const wire::DeleteAction& action);
  void BeginRestore(OpContext& context, Coordination&& coordination, wire::RestoreAction&& action);
  // What a client says that it has seen of the key. kInvalidArgument for a token that this cluster
  // has not made.
  Result<lattice::CausalContext> DecodeSeen(const Coordination& coordination,
                                            std::string_view token) const;
  Error ValueTooLarge(const wire::PutAction& put) const;
  Result<Command> RestoreAsCommand(const wire::RestoreAction& action) const;
  std::optional<Error> CannotRestore(std::string_view encoded) const;

  const QuorumServices node_;
  lattice::CausalContext after_put_;  // a member only so that puts reuse its memory
};

}  // namespace eddy::node

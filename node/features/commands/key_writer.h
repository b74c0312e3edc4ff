// Gives edits their dots and timestamps, and begins their quorum writes. Part of the node, on its
// thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/types/chunks/chunked_key.h"
#include "node/features/commands/edit_queue.h"
#include "node/services.h"

namespace eddy::node {

// What a run has made of one record.
struct RecordChange {
  std::string key;  // encoded
  types::ChunkEdit edit;
  OpenedKey base;                                // the record as the run has read it
  types::ChunkedKey* large = nullptr;            // is told which dots the edit gets
  bool is_cleared = false;                       // `base` is the tombstone of what the run has read
  std::optional<Result<std::string>> made = {};  // the new record, by LogWriter::Make
};

// A command with an id that a batch serves, and its reply; nullopt: the batch is only a part of its
// result.
struct CommandReply {
  wire::CommandId command;
  std::optional<std::string_view> reply;
  MonotonicTime since = {};  // when it arrived at this node
};

class KeyWriter {
 public:
  explicit KeyWriter(const Services& services) : node_(services) {}

  // A command on one small key, which runs inside the store. `opened`: the key as it was read. The
  // first edit takes the record from it, and later ones find the record in the store.
  void Run(OpContext& context, EditQueue::Edit&& edit, OpenedKey* opened);
  // Stores the changes as one batch, and answers `coordination.origin` once. Requires at least one,
  // and distinct keys of one hash slot. `grows`: they result from a command that needs disk space.
  void Store(OpContext& context, Coordination coordination, std::vector<RecordChange> changes,
             bool grows, std::span<const CommandReply> replies = {});
  // The vote of a run on a large collection in a linearizable bucket. `words`: storage::VoteWords.
  // `first`: the run's first request, whose condition and id count if `coordination.shows_context`.
  void Vote(OpContext& context, Coordination coordination, ParsedCommand words,
            const EditQueue::Edit& first, OpenedKey* opened, bool grows);
  // How the store recognises a repeated request. Nullopt: the request has no id.
  std::optional<storage::EditVerb::Request> RequestOf(Now now,
                                                      const Coordination& coordination) const;
  // The edit with its dots and times. kBusy while the next block of the lease is not durable, or if
  // the bucket has got or lost its log since the request began. `opened`: null unless the store is
  // to run it.
  Result<storage::EditVerb> VerbOf(OpContext& context, const Coordination& coordination,
                                   ParsedCommand words, uint64_t dots, OpenedKey* opened = nullptr);

 private:
  // Too many replicas of a linearizable key are full. The leader then acts as if its own disk were
  // full: it refuses what needs room, and the rest uses the reserve. Otherwise it would store
  // values that no majority can accept, and each read would copy one of them into the reserve.
  bool VoteLacksRoom(const OpContext& context, const Coordination& coordination) const;

  const Services node_;
};

}  // namespace eddy::node

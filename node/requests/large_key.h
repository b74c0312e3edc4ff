// A collection that lies in several records (model/types/chunks/chunks.h), as an operation has it
// before it: what was read of it so far, and what its commands make of that
// (model/types/chunks/chunked_key.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "model/types/chunks/chunked_key.h"
#include "node/operation.h"
#include "node/requests/chunk_scan.h"
#include "node/requests/edit_queue.h"
#include "wire/client_message.h"

namespace eddy::node {

// What a replica was asked for, and finds to be about such a key: it has to go another way.
struct LargeRequest {
  Coordination coordination;
  wire::GetAction look = {};
  // Not empty: a change of the key that was made without looking at it, and is to be made of all
  // its records now (packed).
  std::string words = {};
  // What a quorum holds of the key's own record, encoded; empty: it has to be read.
  std::string record = {};
};

// As an edit of a key: a part of it was restored past the node that runs its commands, whose book
// is out of date with that.
inline constexpr std::string_view kRestoredCommand = "EDDY.RESTORED";

// One of an operation's keys.
struct LargeKey {
  types::ChunkBook* book = nullptr;  // null: it is only looked at, by the names of elements
  // Set once there is a root.
  std::optional<types::ChunkedKey> chunked = {};
  // What a quorum holds, encoded, by chunk.
  std::map<std::string, std::string, std::less<>> records = {};
  // Its changes are on their way.
  bool written = false;
};

// A command of a client on such a key. One operation runs all that have waited for it.
struct LargeCommand {
  EditQueue::Edit edit;
  uint64_t random = 0;
  std::optional<wire::ClientReply> reply = {};
};

// What an operation has under way to read its large keys, and to empty chunks of what has ended.
struct LargeWork {
  size_t awaited = 0;
  std::optional<Error> error = {};
  std::optional<ChunkPage> page = {};  // whose records are being completed
  bool counts = false;                 // that page is counted; else it is what somebody looks at
  bool clears = false;
  std::set<std::string> cleared = {};       // encoded keys
  types::ChunkedKey::Reached reached = {};  // by a program
  bool has_run = false;  // of commands: those without a reply are left for the next turn
};

// The refusal of a command or program that needs so much; nullopt: there is room for it.
std::optional<Error> WhyTooFar(const types::ChunkedKey::Reached& reached,
                               const types::ChunkLimits& limits);

}  // namespace eddy::node

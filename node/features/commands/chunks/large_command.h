// Runs one client request on a collection with chunks. Pure.
#pragma once

#include <optional>

#include "base/time.h"
#include "node/features/commands/run.h"
#include "wire/client_message.h"

namespace eddy::node {

// Completes the terms of a run's commands on a key of a linearizable bucket.
void AdaptToVotes(const Run& run, const Run::Key& key, types::EditTerms* terms);

// Nullopt: chunks are missing (types::ChunkedKey::lacking). Requires `key.large`.
std::optional<wire::ClientReply> RunOnLargeKey(WallTime now, const Run::Key& key,
                                               const Run::Request& request);

}  // namespace eddy::node

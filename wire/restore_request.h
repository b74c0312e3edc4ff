// What a restore asks of a node besides a plain RestoreAction (docs/reference/protocol.md). Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "base/ids.h"
#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "base/time.h"
#include "model/record/seen.h"
#include "model/vector_clock/causal_context.h"
#include "wire/client_message.h"

namespace eddy::wire {

// ClientRequest::restore_run of a restore that the cluster has not recorded. It may read what
// another restore has locked (node/routing/restore_locks.h). Recorded runs have greater
// numbers.
inline constexpr uint64_t kUnrecordedRun = 1;

// Whether the tables of the client's node serve the request
// (server/api/dynamodb/tables/restored_items.h).
//
//   PutAction    `value` is an item, or empty for a delete. `context` is empty, or the u64 that
//                ItemCommand::replaced_hash takes. The result is kItemChanged if that differs
//   ListAction   with a `cursor`, begins after the request's key. The result is packed words: the
//                key to continue after, which is empty at the end, and the keys of the items
inline bool IsRestoreOfItems(const ClientRequest& request) {
  if (request.restore_run == 0) return false;
  const auto bucket = OrderedBucket::Parse(request.bucket);
  return bucket && bucket->kind == OrderedBucket::Kind::kItems &&
         (std::holds_alternative<PutAction>(request.action) ||
          std::holds_alternative<ListAction>(request.action));
}
inline constexpr std::string_view kItemChanged = "changed";

// As the actor of GetAction::only, with `record`, it asks for some records of a large collection,
// from the one with the counter's number on; the key's own is number 1. The result has them as
// packed words. The reply's sibling has the dot that asks for the next ones, with the counter
// kNoMoreChunks at the end. Older nodes return the whole collection.
inline constexpr ActorId kChunkPageActor{.high = 0x7061676500000000, .low = 0};
inline constexpr uint64_t kNoMoreChunks = UINT32_MAX;

// As the first of GetAction::words, it marks the read as part of a restore. Such a read needs the
// right to restore, and also works on tables and lost buckets. Older nodes refuse it.
inline constexpr std::string_view kRestoreRead = "EDDY.RESTOREREAD";

inline bool IsRestoreRead(const ClientRequest& request) {
  const auto* const get = std::get_if<GetAction>(&request.action);
  return get != nullptr && !get->words.empty() && FirstWord(get->words) == kRestoreRead;
}

inline bool IsOfRestore(const ClientRequest& request) {
  return request.restore_run != 0 || std::holds_alternative<RestoreAction>(request.action) ||
         IsRestoreRead(request);
}

// Requires that the words begin with kRestoreRead.
inline void MakeOrdinaryRead(GetAction* get) {
  const auto words = UnpackWords(get->words);
  get->words = words && words->size() > 1 ? PackWords(std::span(*words).subspan(1)) : "";
}

// For ClientRequest::seen of a RestoreAction. A linearizable key then refuses the record with
// kConflict if it shows a value that `context` does not cover. Older nodes ignore the condition.
inline std::string RestoreCondition(const lattice::CausalContext& context) {
  return lattice::Seen{.context = context, .there = {}}.Encode();
}

// A condition with this dot asks a database with a log to replace the key, with all its chunks, in
// one entry. The record must consist of new writes. kConflict: that is not possible now.
inline constexpr lattice::Dot kRestoreReplaces{{.high = 0x7265706c61636500, .low = 0}, 1};

inline std::string ReplacingCondition() {
  lattice::CausalContext context;
  context.Add({kRestoreReplaces.actor, 0, kRestoreReplaces.counter});
  return RestoreCondition(context);
}

// A restore holds a lease on a large linearizable collection until all its chunks are stored, and
// the key's leader refuses clients meanwhile (tools/backup/restore/restore_lease.h). The lease is
// this actor's last dot in the key's context. An odd counter is twice the end of the lease in
// milliseconds, plus one. An even counter says that the restore was completed.
inline constexpr ActorId kRestoreLeaseActor{.high = 0x726573746f726500, .low = 1};

// nullopt: no restore of the key is unfinished.
inline std::optional<WallTime> RestoreLeaseEnd(const lattice::CausalContext& context) {
  const uint64_t last = context.LastOf(kRestoreLeaseActor).last;
  if (last % 2 == 0) return std::nullopt;
  return WallTime(std::chrono::milliseconds(static_cast<int64_t>(last / 2)));
}

inline bool IsBeingRestored(const lattice::CausalContext& context, WallTime now) {
  return RestoreLeaseEnd(context).value_or(now) > now;
}

}  // namespace eddy::wire

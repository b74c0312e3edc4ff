// What a verb makes of a record: the lattice's operations (model/record/record.h) on records as
// they are stored, with the bounds that a store puts on them. Values that come into no result are
// not read. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "model/record/record.h"
#include "model/types/chunks/chunk_edit.h"
#include "model/vector_clock/dot.h"
#include "storage/features/voted/voted.h"
#include "storage/verb.h"

namespace eddy::storage {

// Whether no value of the stored record is in what the verb makes of it, so that its outline
// (storage/records/record_codec.h) is enough.
bool ReplacesAll(const StoreVerb& verb, const lattice::Record& stored);

// What a write says besides.
struct Applied {
  uint32_t siblings = 0;  // after a put, those that a reader is shown
  std::string reply;      // of an edit
  std::string patch;      // that makes the result of what is stored; empty: none is known
  bool unseen = false;    // with kConflict: there is no twin, but something that was not seen
  std::optional<std::string> held;  // see JoinVerb::overwrites
};

// The record after a put, delete, edit, join or remove; empty: none. `stored`: encoded, empty where
// there is none. `remembered_since`: the least of our counters with no gap between it and now.
// `newest`: the last dot of our own actor. What the verb holds may be moved from it. Errors are
// those of the verb's result (storage/store.h).
[[nodiscard]] Result<std::string> Apply(StoreVerb* verb, std::string_view stored,
                                        uint64_t remembered_since, const lattice::Dot& newest,
                                        Applied* applied);

// As Apply for a verb without a round whose words are the packed change. Takes the change's values.
[[nodiscard]] Result<std::string> ApplyChunkEdit(types::ChunkEdit* change, EditVerb* verb,
                                                 std::string_view stored);

[[nodiscard]] Result<std::string> ApplyJoin(JoinVerb* join, std::string_view stored,
                                            const lattice::Dot& newest);

// Whether a key of a linearizable bucket has done the request before: then `reply` is what it has
// answered. kUnknownOutcome if the key cannot tell.
[[nodiscard]] Result<bool> WasDone(const EditVerb::Request& request, const Voted& before,
                                   WallTime now, std::string* reply);
// The key's encoded outcomes after the request has made this record of it.
std::string NoteOutcome(const EditVerb::Request& request, const Voted& before,
                        std::string_view record, const std::string& reply, WallTime now);

}  // namespace eddy::storage

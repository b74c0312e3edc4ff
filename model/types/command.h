// Commands on one key, in Redis's words and with its replies: pure functions of what a replica
// holds of the key. Those that change it run one after the other at the key's first owner, those
// that look at what a quorum holds (docs/internals/decisions/key-leader.md).
//
// Words: the command's name in any case, then its arguments without the key.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/limits.h"
#include "model/record/record.h"
#include "model/types/elements.h"
#include "model/types/structures/score_order.h"

namespace eddy::types {

// What a command does with its key. Those that shrink it, or change its expiry, are done also where
// there is little room.
enum class Manner : uint8_t { kUnknown, kLooks, kShrinks, kGrows };
Manner MannerOf(std::string_view name);
Manner MannerOf(std::span<const std::string_view> words);

// Whether the command only adds to a collection, whatever that holds, so that it can run as a blind
// addition (model/types/structures/blind_additions.h).
bool IsAddition(std::span<const std::string_view> words);

// The name of several commands on one key in one: each as its random number and its words, packed.
// It answers nothing.
inline constexpr std::string_view kSeveral = "EDDY.ALL";

// Takes a lock (model/types/commands/locks.cc): in a linearizable bucket, as the first change of a
// new round.
inline constexpr std::string_view kLock = "EDDY.LOCK";

// The errors of a command that would damage what a key holds.
inline constexpr std::string_view kHasSiblings =
    "CONFLICT the key has several values, written concurrently: read them, and replace them by a "
    "put with the context of that read";
inline constexpr std::string_view kHasTerms =
    "CONFLICT the value has index terms, which a command cannot keep: change it with a put";

// How many fresh dots an edit takes at most.
uint64_t DotsFor(std::span<const std::string_view> words);

// The reply, as ReplyWriter writes it: errors of the command too. Requires a known command.
std::string Look(std::span<const std::string_view> words, const lattice::Record& record,
                 WallTime now, uint64_t random);
std::string Edit(std::span<const std::string_view> words, const EditTerms& terms,
                 lattice::Record* record);
// On elements that were read already, and whose changes are the caller's to finish. A reply beyond
// `reply_bytes_max` becomes an error and abandons the changes, or a pop would lose its elements.
std::string RunOn(std::span<const std::string_view> words, Elements* key, uint64_t random,
                  OrderedKey* ordered = nullptr, size_t reply_bytes_max = kRecordBytesMax);

}  // namespace eddy::types

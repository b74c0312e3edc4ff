// A note takes the place of a hint once the hints for a replica have reached their limit. It says
// only that the replica lacks this node's own record of the key, which the delivery then reads. So
// only a replica of the key keeps one, and it is no copy of anything: readers of hints skip it.
//
// A note is encoded as a tombstone with one dot of a reserved actor, so that programs of version
// 0.5 find it sound when they verify a backup. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace eddy::storage {

inline constexpr size_t kHintNoteBytesMax = 32;

// All notes have one size. Those of different records differ, so a note that was rewritten during
// its delivery is not removed.
std::string HintNoteFor(std::string_view record);
// The size of the record that the note was made for. Nullopt: these bytes are no note.
std::optional<uint32_t> NotedBytes(std::string_view encoded);
inline bool IsHintNote(std::string_view encoded) { return NotedBytes(encoded).has_value(); }

}  // namespace eddy::storage

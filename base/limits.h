// How large what a client stores may be: the same at every door, on the wire and in the store, so
// nothing enters at one place that another would have to refuse later.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/status.h"

namespace eddy {

inline constexpr size_t kBucketBytesMax = 255;
inline constexpr size_t kKeyBytesMax = 64 * 1024;
// Of the name that a chunk of a large collection has beside its key's (storage/records/key.h).
inline constexpr size_t kChunkNameBytesMax = 16;
inline constexpr size_t kValueBytesMax = 16 * 1024 * 1024;
// A key's whole encoded record, all siblings and their context included. A write that would make it
// grow beyond the first is refused: there is room for two of the largest values.
inline constexpr size_t kWrittenRecordBytesMax = 2 * kValueBytesMax + 1024 * 1024;
// What a client is shown of a key at once; and what every node, however old, takes in one message.
inline constexpr size_t kRecordBytesMax = 64 * 1024 * 1024;
// What replicas that were apart have taken is joined, however much that is, and nodes can carry it
// to each other: there is room for the largest record from each node that coordinates writes of a
// key.
inline constexpr size_t kJoinedRecordBytesMax = 1024 * 1024 * 1024;

// kInvalidArgument (empty) or kTooLarge, naming the limit, for a bucket or key that no record can
// have.
[[nodiscard]] Status CheckKey(std::string_view bucket, std::string_view key);
// kTooLarge, naming the limit.
[[nodiscard]] Status CheckValue(std::string_view value);

}  // namespace eddy

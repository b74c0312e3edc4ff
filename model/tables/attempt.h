// Tells an SDK's retry from a new request. SDKs send one invocation id with all attempts of a
// request, but do not promise that ids are unique: processes that start from one snapshot repeat
// them. One request never uses an attempt's number twice, so the number decides. Pure.
//
// A lower number may be either a delayed attempt or a new request, so it fails with a 500, and an
// SDK that still waits sends the next number. One case cannot be told from a retry: a new request
// with the same id and body whose first attempt never reached the item.
#pragma once

#include <cstdint>

namespace eddy::tables {

// Attempts count from 1. This stands for a retry whose number is too large to be stored, or was
// left out by an older node.
inline constexpr uint8_t kUnnumberedRetry = 0;
inline constexpr uint8_t kAttemptMax = 63;

enum class AttemptKind : uint8_t {
  kRetry,       // gets the recorded reply
  kNewRequest,  // runs, and replaces the record
  // A delayed attempt, which must not run, or a new request, which must not get the recorded reply.
  // It fails, so that a new request comes back with the next number.
  kOvertaken,
};

// `recorded`: the attempt that has run with the same invocation id and the same request.
inline AttemptKind KindOfAttempt(int64_t attempt, int64_t recorded) {
  if (attempt == kUnnumberedRetry || recorded == kUnnumberedRetry || attempt > recorded) {
    return AttemptKind::kRetry;
  }
  return attempt == recorded ? AttemptKind::kNewRequest : AttemptKind::kOvertaken;
}

inline constexpr const char* kOvertakenAttempt =
    "a later attempt with this invocation id has been answered; try again";

}  // namespace eddy::tables

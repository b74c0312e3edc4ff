// A put as the command that writes only if conditions hold (model/types/commands/conditional.cc).
// Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/words.h"
#include "wire/client_message.h"

namespace eddy::wire {

inline constexpr std::string_view kPutIfWithMetadata = "EDDY.PUTIFMETA";
inline constexpr std::string_view kPutWithMetadata = "EDDY.PUTMETA";

// The places of their words.
inline constexpr size_t kExpiryWord = 2;
inline constexpr size_t kMetadataWord = 3;

// Ignores the put's context. Requires a condition, and metadata that has passed its check.
inline EditAction ConditionalPut(const PutAction& put, std::span<const std::string> conditions) {
  const bool expires = put.expires_at != lattice::Sibling::kNever;
  const std::string until =
      expires ? std::to_string(put.expires_at.time_since_epoch().count()) : std::string();
  const std::string ttl = "!+" + std::to_string(put.ttl.count());
  std::vector<std::string_view> words = {"EDDY.PUTIF", put.value, until};
  if (!put.metadata.empty()) {
    words.front() = kPutIfWithMetadata;
    words.push_back(put.metadata.encoded());
  }
  words.insert(words.end(), conditions.begin(), conditions.end());
  if (put.ttl.count() > 0) words.push_back(ttl);
  return {.words = PackWords(words)};
}

}  // namespace eddy::wire

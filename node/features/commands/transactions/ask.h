// What an operation asks of keys that may lie anywhere: requests of this node's own, whose answers
// come back to the operation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "wire/client_message.h"

namespace eddy::node {

struct Ask {
  static constexpr size_t kRecord = SIZE_MAX;  // of the transaction
  static constexpr size_t kBeat = SIZE_MAX - 1;

  size_t about = 0;  // which of its keys; or one of those
  wire::ClientRequest request = {};
  uint32_t tries = 0;  // what comes of an earlier try counts no more
};

// So many of one operation are under way at once.
inline constexpr size_t kAsksMax = 128;

wire::ClientRequest EditOf(std::string_view bucket, std::string_view key, std::string words);
wire::ClientRequest LookAt(std::string_view bucket, std::string_view key, bool at_once);
// Of the record of a transaction (model/types/verdicts.cc), by its name.
wire::ClientRequest EditOfRecord(std::string_view record, std::string_view command,
                                 std::string_view argument = {});

}  // namespace eddy::node

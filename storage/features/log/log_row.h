// The row on which the replicas of a database with a replicated log vote
// (docs/internals/decisions/replicated-log.md). It is a voted row (storage/features/voted/voted.h)
// with one value: the changes that a majority may not have applied to its records yet. So at every
// moment
//
//   what a key holds = what a majority stores of it, joined with its changes in the decided row
//
// A change is a record (DifferenceBetween in storage/records/record_codec.h), so joining it twice
// or late does no harm. Pure.
//
//   value    = lock-number(varint) outcomes(bytes) [0x00 sections(bytes)] change*
//   sections = time(varint) messages(bytes) clearings(bytes) [pages]
//   pages    = count(varint) version-sum(varint) messages(varint)
//   change   = key(bytes) record(bytes)                     oldest first; a key may occur twice
//
// No key is empty, so the zero cannot begin a change.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/record/round.h"

namespace eddy::storage {

// Borrows all its bytes.
struct LogRow {
  struct Change {
    std::string_view key;  // encoded
    std::string_view record;
  };
  // The records that hold older outcomes and messages (node/features/log/messages/log_pages.h).
  struct Pages {
    static constexpr uint64_t kCountMax = 4096;

    uint64_t count = 0;
    uint64_t version_sum = 0;
    uint64_t messages = 0;  // how many of their last ones are unconfirmed
  };

  lattice::Ballot ballot;
  uint64_t lock_number = 0;        // of the last fencing token
  std::string_view outcomes = {};  // storage/features/log/log_outcomes.h
  std::vector<Change> changes = {};

  // The sections.
  WallTime time = {};               // no later command runs at an earlier time
  std::string_view messages = {};   // node/features/log/messages/log_messages.h
  std::string_view clearings = {};  // storage/features/log/clearings.h
  Pages pages = {};
};

// The bucket and key of the row. They give it the hash slot and the replicas of the database.
std::pair<std::string, std::string> NameOfLog(std::string_view database);
// Requires an encoded key.
bool IsLogKey(std::string_view encoded);

// Requires a ballot with a round.
std::string EncodeLogRow(const LogRow& row);
// A row that is absent, or holds only a promise, has no ballot and no changes.
[[nodiscard]] Result<LogRow> DecodeLogRow(std::string_view encoded);
// LogRow::clearings, without decoding the changes. Empty if the row is malformed.
std::string_view ClearingsOfLogRow(std::string_view encoded);
// One encoded record for each key.
[[nodiscard]] Result<std::map<std::string, std::string, std::less<>>> JoinChanges(
    const LogRow& row);

}  // namespace eddy::storage

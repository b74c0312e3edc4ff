// The part of a manifest that says to which times its backup can be rewound. It lets `list`,
// `prune` and the choice of a backup work without reading any node's files. It assumes the
// quorums of the backup's own time, so a restore checks again
// (tools/backup/restore/rewound_nodes.h).
// Times are Unix seconds. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

namespace eddy::tools {

struct BucketHistory {
  struct Deletes {
    uint64_t tick = 0;
    uint64_t keys = 0;  // an estimate
    bool everything = false;

    friend bool operator==(const Deletes&, const Deletes&) = default;
  };

  std::string bucket;                  // empty: all that are not listed, except those of tables
  std::string table = {};              // empty if it is none, or its name is no longer known
  std::optional<uint64_t> since = {};  // the earliest tick that enough nodes reach
  std::optional<uint64_t> reach = {};  // the earliest tick that any node reaches
  std::vector<Deletes> deletes = {};   // the largest, in the order of time

  // "bucket 'carts'", "table 'orders'"
  std::string Label() const;
  friend bool operator==(const BucketHistory&, const BucketHistory&) = default;
};

struct BackupHistory {
  // Of one machine (storage/features/undo/history_clock.h).
  struct MachineClock {
    uint64_t since = 0;                                       // it knows no earlier tick
    std::vector<std::pair<uint64_t, uint64_t>> offsets = {};  // tick and seconds

    friend bool operator==(const MachineClock&, const MachineClock&) = default;
  };

  uint64_t tick = 0;  // the backup's own, to which all buckets can be rewound
  std::vector<MachineClock> clocks = {};
  std::vector<BucketHistory> buckets = {};

  // Both take the median of the machines, so that one wrong clock shifts nothing.
  uint64_t TickEndedBy(uint64_t second) const;
  uint64_t EndOf(uint64_t any_tick) const;
  uint64_t until() const { return EndOf(tick); }
  // The entry that applies to this bucket, or null.
  const BucketHistory* Find(std::string_view bucket) const;

  nlohmann::ordered_json ToJson() const;
  static std::optional<BackupHistory> FromJson(const nlohmann::ordered_json& object);
  friend bool operator==(const BackupHistory&, const BackupHistory&) = default;
};

}  // namespace eddy::tools

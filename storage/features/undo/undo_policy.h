// What the cluster's settings ask of one node's undo log, and the windows that result. Pure.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "storage/features/undo/undo_state.h"

namespace eddy::storage {

inline constexpr std::chrono::hours kUndoHoursDefault{48};

struct UndoPolicy {
  struct Bucket {
    bool point_in_time = false;
    bool closed = false;
    std::string table = {};  // whose items it holds
    // The nodes there give up its history, and that of the others does not suffice.
    bool leaves_a_region = false;
  };

  // All buckets with properties, databases and tables. The empty name stands for the defaults.
  std::map<std::string, Bucket, std::less<>> buckets = {};
  // Whether only other regions store the bucket. Empty in a cluster without regions.
  std::map<std::string, bool, std::less<>> elsewhere = {};
  std::chrono::hours hours = kUndoHoursDefault;

  // Also for the records of its transactions and its log.
  void SetElsewhere(const std::string& bucket, bool is_elsewhere);
  bool IsElsewhere(std::string_view bucket) const;
  // Opens and retires windows in the state's current tick. A dropped bucket loses its `regions`
  // too, so this amends `elsewhere` to keep its history where it is.
  void ApplyTo(UndoState* state);
};

}  // namespace eddy::storage

// The expiry timers for which memory has no room (server/expiry_timers.h). They go to a file
// without a name in sorted runs, and return block by block when they are due. The file is never
// synced, and a block that cannot be written is lost. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"
#include "server/expiry_timers.h"

namespace eddy::server {

class SpilledTimers {
 public:
  // Timers return in this order: by their time, and then by a hash of their place.
  using Rank = std::pair<WallTime, uint64_t>;

  SpilledTimers() = default;
  SpilledTimers(const SpilledTimers&) = delete;
  SpilledTimers& operator=(const SpilledTimers&) = delete;
  ~SpilledTimers() { CloseFile(); }

  void set_directory(std::string directory) { directory_ = std::move(directory); }
  void Add(const ExpiryTimers::Expiry& expiry);
  std::optional<ExpiryTimers::Expiry> TakeDue(WallTime now);
  // Of the timer that TakeDue would return.
  std::optional<Rank> PeekDue(WallTime now);
  bool empty() const { return blocks_.empty() && in_memory_.empty(); }

 private:
  struct Block {
    int64_t offset = 0;
    size_t bytes = 0;
  };

  void Insert(const ExpiryTimers::Place& place, WallTime at);
  void WriteRun();
  void Load(const Block& block);
  void CloseFile();

  std::string directory_;
  int file_ = -1;
  int64_t end_ = 0;
  std::multimap<Rank, Block> blocks_;  // by their first timer
  std::map<Rank, ExpiryTimers::Place> in_memory_;
  size_t added_bytes_ = 0;  // since the last run
};

}  // namespace eddy::server

// Keeps `backup prune` from deleting objects that a running `backup create` relies on. An object
// store has no locks, so each command writes a lease object and then lists the leases: of two
// commands that start together, at least one sees the other and gives way. Commands of the same
// kind do not conflict.
//
// A lease that is not renewed expires, so a killed command does not block others for long. Its age
// is measured on the store's clock, against the observer's own lease. One thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "base/time.h"
#include "tools/backup/store/object_store.h"

namespace eddy::tools {

enum class LeaseKind : uint8_t { kCreate, kPrune };

class StoreLease {
 public:
  static constexpr std::chrono::minutes kRenewAfter{1};
  // The time between these two lets a request that was already sent finish.
  static constexpr std::chrono::minutes kTrustedFor{5};
  static constexpr std::chrono::minutes kExpiresAfter{10};

  // Holds nothing before Acquire. `now` must keep counting while the machine is suspended.
  // A process that takes one lease after another names the same `holder` for all, so that one which
  // an outage has left behind does not block the next.
  StoreLease(ObjectStore* store, LeaseKind kind, std::function<WallTime()> now,
             const std::string& holder = {});
  ~StoreLease();
  StoreLease(const StoreLease&) = delete;
  StoreLease& operator=(const StoreLease&) = delete;

  // kConflict while a command of the other kind is running. May be repeated; whatever the caller
  // has read from the store before this call may be outdated.
  [[nodiscard]] Status Acquire();
  // Cheap unless a renewal is due. On success, no command of the other kind has run since Acquire.
  // kConflict if the lease was not renewed in time.
  [[nodiscard]] Status Keep();

 private:
  [[nodiscard]] Status Write();
  [[nodiscard]] Status CheckOthers();

  ObjectStore& store_;
  const LeaseKind kind_;
  const std::function<WallTime()> now_;
  const std::string name_;
  bool written_ = false;
  WallTime renewed_at_;
};

}  // namespace eddy::tools

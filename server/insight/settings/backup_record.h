// What a cluster knows of its backups. eddyctl reports to every member, and the members merge their
// records (docs/internals/decisions/continuous-backup.md). Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/time.h"

namespace eddy::insight {

struct BackupEvent {
  WallTime at = {};
  std::string id = {};
  std::string destination = {};
  std::vector<std::string> without = {};  // the members that the backup lacks
  uint64_t every_seconds = 0;             // of `backup run`; 0: no schedule is known
  std::string error = {};

  friend auto operator<=>(const BackupEvent&, const BackupEvent&) = default;
};

struct BackupRecord {
  // The last backup with all acknowledged writes, at the time when it began.
  std::optional<BackupEvent> made = {};
  std::optional<BackupEvent> verified = {};  // with an error if the backup was damaged
  std::optional<BackupEvent> failed = {};    // of `backup run`

  // Keeps the later event of each kind.
  void Join(const BackupRecord& other);
  // Forgets events that a wrong clock has dated ahead, because they would hide all true ones.
  void ForgetFuture(WallTime now);

  friend bool operator==(const BackupRecord&, const BackupRecord&) = default;
};

// A record, and the time by the clock of its holder.
struct BackupView {
  BackupRecord record = {};
  WallTime now = {};

  // nullopt: it is malformed.
  static std::optional<BackupView> FromJson(const nlohmann::ordered_json& json);
  // Merges these answers to process.show. nullopt: all nodes are too old to keep a record.
  static std::optional<BackupView> OfProcesses(
      const std::vector<nlohmann::ordered_json>& processes);
  nlohmann::ordered_json ToJson() const;

  // With the same ages, by another clock.
  BackupRecord RecordAt(WallTime other_now) const;
  // Removes destinations and the texts of errors, for callers who have not logged in.
  void HideDetails();

  uint64_t AgeSeconds(const BackupEvent& event) const;
  bool IsOverdue() const;
  bool IsDamaged() const { return record.verified && !record.verified->error.empty(); }
  bool IsFailing() const;
  // The last backup, its verification, and what the loss of all nodes would cost.
  std::string Say() const;
};

}  // namespace eddy::insight

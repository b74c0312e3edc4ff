// What a cluster knows of its backups. eddyctl reports to every member, and the members merge their
// records (docs/internals/decisions/continuous-backup.md). Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/time.h"

namespace eddy::insight {

// Buckets of which a backup may lack acknowledged writes.
struct BackupGap {
  std::vector<std::string> buckets = {};  // as for SayBuckets; only the first of very many
  uint64_t count = 0;
  // How much older their last good backup is; nullopt: they have none.
  std::optional<uint64_t> behind_seconds = {};

  friend auto operator<=>(const BackupGap&, const BackupGap&) = default;
};

struct BackupEvent {
  WallTime at = {};
  std::string id = {};
  std::string destination = {};
  std::vector<std::string> without = {};  // the members that the backup lacks
  uint64_t every_seconds = 0;             // of `backup run`; 0: no schedule is known
  std::string error = {};
  std::map<std::string, std::string> options = {};  // of eddyctl, that open the destination
  std::vector<BackupGap> gaps = {};
  std::vector<std::string> rivals = {};  // the ids of other clusters that use the destination
  // As in tools/backup/catalog/backup_notes.h.
  std::map<std::string, std::string> ancestors = {};
  uint64_t took_seconds = 0;  // of a round

  friend auto operator<=>(const BackupEvent&, const BackupEvent&) = default;
};

struct BackupRecord {
  // The last backup with all acknowledged writes, at the time when it began.
  std::optional<BackupEvent> made = {};
  std::optional<BackupEvent> verified = {};  // with an error if the backup was damaged
  std::optional<BackupEvent> failed = {};    // of `backup run`
  std::optional<BackupEvent> partial = {};   // like `made`, but with gaps
  std::optional<BackupEvent> restored = {};  // from another cluster's backup; has the ancestors
  std::optional<BackupEvent> round = {};     // the last one that has made a backup, at its end

  // The later one of `made` and `partial`.
  const std::optional<BackupEvent>& latest() const { return partial > made ? partial : made; }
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
  // Removes destinations, bucket names and errors, for callers who have not logged in.
  void HideDetails();

  uint64_t AgeSeconds(const BackupEvent& event) const;
  // The last backup of all buckets is too old.
  bool IsOverdue() const { return record.made && IsLate(*record.made); }
  // So is the last one of any bucket.
  bool HasStopped() const { return record.latest() && IsLate(*record.latest()); }
  bool IsLate(const BackupEvent& backup) const;
  bool IsDamaged() const { return record.verified && !record.verified->error.empty(); }
  bool IsFailing() const;
  // The last round of a service that still runs took longer than its interval.
  bool IsSlow() const;
  // The last backup, its verification, and what the loss of all nodes would cost.
  std::string Say() const;
  // The buckets that the last backup does not cover, with their ages. Empty if there are none.
  std::string SayGaps() const;
};

}  // namespace eddy::insight

// Which of a backup's cluster-wide settings (bucket properties, users, functions) a restore
// gives to a cluster. A value that is set in the cluster stays, except for functions on request.
// Pure.
//
//   a bucket property      is added if the bucket has no keys
//   a default property     is added if the cluster is new
//   either                 is also added to an unrelated cluster, unless it would move stored keys
//                          or change their consistency
//   a table                is not added here (tools/tables/table_restore.h)
//   any other setting      is added if the cluster is new or unrelated, or on request
//
// `regions`, `home`, `w_regions` and `w_zones` are reduced to what the cluster can meet. The keys
// of a bucket that was restricted to some regions are withheld if they would reach another named
// region, unless the cluster's operator has placed that bucket.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "tools/backup/bucket_settings.h"

namespace eddy::tools {

// By name, as JSON text (node/cluster/settings.h).
using SettingValues = std::map<std::string, std::string>;

inline constexpr const char* kDefaultsSetting = "bucket_defaults";
inline constexpr const char* kDefaultUserSetting = "user/default";
inline constexpr const char* kAccessKeySettings = "access_key/";

struct StoredSettings {
  uint64_t version = 0;  // 0: none were ever decided, and each node used its configuration
  SettingValues values = {};
};
// Of a data directory's row `settings` (storage/identity.h); empty: there is none.
[[nodiscard]] Result<StoredSettings> DecodeSettingsRow(std::string_view row);

BucketSettings::Own BucketPropertiesIn(const SettingValues& settings);
// Replaces the settings of these buckets.
void SetBucketProperties(const BucketSettings::Own& buckets, SettingValues* settings);
// Gives `copy` the properties of `original`, except those that close it, evict its keys or keep
// their history. Where it cannot have the original's log, it is linearizable.
void CopyBucketProperties(const std::string& original, const std::string& copy,
                          SettingValues* settings);
bool HasUsers(const SettingValues& settings);

bool IsBucketSetting(std::string_view name);
// A table's definition, or the counter of their ids.
bool IsTableSetting(std::string_view name);

struct RestoreTarget {
  SettingValues settings = {};
  bool is_new = false;                  // it has no keys, and is not the cluster that was backed up
  std::set<std::string> occupied = {};  // buckets that have keys
  // By region, the members that hold data. Empty: every placement is taken to be possible.
  std::map<std::string, size_t> regions = {};
  bool is_other = false;  // than the cluster that was backed up
  // It was never restored from that one either, so it cannot have dropped its settings on purpose.
  bool is_unrelated = false;
  bool has_zones = true;  // each region has data in at least two
};

struct SettingsScope {
  std::string bucket = {};          // not empty: only the properties of this one
  bool keep = false;                // nothing is added
  bool none = false;                // nothing is added, and nothing is compared
  bool add = false;                 // users and functions are added to a cluster in use, too
  bool needs_default = true;        // the restore runs as the user `default`
  bool replaces_functions = false;  // of another cluster
};

struct SettingsPlan {
  SettingValues before_keys = {};
  // What would stop the restore: closing a bucket, and restricting the user that it runs as.
  SettingValues after_keys = {};
  // Buckets that must have no keys for it; the empty name stands for all.
  std::set<std::string> unused = {};

  // For people, one line each; never with passwords.
  std::vector<std::string> added = {};
  std::vector<std::string> differences = {};  // that remain
  // Buckets that were linearizable and will not be; the empty name stands for the defaults.
  std::vector<std::string> weakened = {};
  // Users that are added to a cluster in use that requires a login.
  std::vector<std::string> readmitted = {};
  // Function libraries of which another cluster has its own version.
  std::vector<std::string> kept_functions = {};
  std::vector<std::string> replaced_functions = {};
  bool can_add = false;     // SettingsScope::add would add more
  bool stays_open = false;  // the backup needed a login, and the cluster will not
  // Buckets that lose their restriction to regions, because the cluster names no region.
  std::vector<std::string> unrestricted = {};
  // For the defaults and each bucket with properties, whether its keys are not restored.
  std::map<std::string, bool, std::less<>> withheld = {};

  bool Withholds(std::string_view bucket) const;
};

SettingsPlan PlanSettings(const SettingValues& backup, const RestoreTarget& target,
                          const SettingsScope& scope);

}  // namespace eddy::tools

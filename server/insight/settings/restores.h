// The restores that have begun and not ended, as the cluster's settings record them and as people
// see them (docs/internals/decisions/restores.md). Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "base/bucket_choice.h"
#include "base/status.h"
#include "base/time.h"

namespace eddy::insight {

inline constexpr std::string_view kRestoresSetting = "record/restores";
// A running restore updates its record so often.
inline constexpr std::chrono::seconds kRestoreHeartbeat{3};
inline constexpr size_t kRestoresMax = 32;

struct RestoreTargets {
  BucketChoice buckets = {};
  std::set<std::string> tables = {};

  bool Overlaps(const RestoreTargets& other) const;
  bool Includes(const RestoreTargets& other) const;
  // "bucket 'carts' and table orders"
  std::string Say() const;
};

struct RestoreRecord {
  // Each does all that those before it do. Numbers are stored.
  enum class Mode : uint8_t { kMerge, kOverDeletes, kOverwrite, kExact };
  using Key = std::pair<std::string, std::string>;  // bucket and key

  uint64_t run = 0;     // as in wire::ClientRequest; a restore that continues gets another one
  std::string id = {};  // a hash of the backup, the moment and the choice of data
  Mode mode = Mode::kMerge;
  std::string source = {};
  std::string moment = {};  // empty for copied directories
  std::string by = {};
  std::string command = {};  // that runs it from the beginning
  RestoreTargets targets = {};
  std::set<std::string> new_tables = {};  // those of the targets that it has created
  std::set<Key> held_keys = {};           // large collections that may be incomplete

  WallTime updated_at = {};
  bool has_stopped = false;  // by its own report
  uint64_t keys = 0;         // that this run has handled
  uint64_t percent = 0;
  uint64_t token = 0;  // all keys of the backup before it are done

  bool is_exact() const { return mode == Mode::kExact; }
  bool has_locks() const { return is_exact() || !new_tables.empty() || !held_keys.empty(); }
  bool LocksTable(const std::string& table) const;
  // Whether all or some of its keys refuse clients. The empty name stands for any bucket.
  bool LocksKeysOf(std::string_view bucket) const;
  bool IsRunningAt(WallTime now) const;
  // What refuses clients; empty if nothing does.
  std::string SayLocks() const;
};
using Restores = std::vector<RestoreRecord>;

nlohmann::ordered_json EncodeRestores(const Restores& restores);
// nullopt: the setting is malformed.
std::optional<Restores> DecodeRestores(std::string_view text);

// Adds `restore` in place of those whose work it completes, and gives it their locks. Lowers its
// token to what is known to be done. kConflict, with nothing changed, if another one is in its way.
[[nodiscard]] Status AdmitRestore(RestoreRecord* restore, WallTime now, Restores* restores);

// A record as nodes show it in process.show.
struct RestoreView {
  std::string id;
  bool is_running = false;
  std::string source, moment, targets, by;
  std::string locked;
  std::vector<std::string> tables;
  uint64_t keys = 0;
  uint64_t percent = 0;
  std::string continue_command;

  static RestoreView Of(const RestoreRecord& record, WallTime now);
  std::string AbandonCommand() const;
  std::string Say() const;
  std::string Advice() const;
};
nlohmann::ordered_json ToJson(const std::vector<RestoreView>& restores);
// Adds those of a node's answer to process.show that are not listed yet.
void AddRestoresOfProcess(const nlohmann::ordered_json& process,
                          std::vector<RestoreView>* restores);

}  // namespace eddy::insight

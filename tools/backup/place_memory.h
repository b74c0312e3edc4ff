// What one process has learnt about its backup place. `backup run` opens the place anew for each
// step, to read rotated keys and credentials, and this keeps it from asking the same again.
// Everything here may be forgotten, and is forgotten with the object that it is about. Any thread.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "base/time.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/catalog/backup_notes.h"
#include "tools/backup/store/object_store.h"

namespace eddy::tools {

using ObjectIndex = std::map<std::string, StoredObject>;  // by name

class PlaceMemory {
 public:
  // Until when an object needs no request.
  struct Upkeep {
    WallTime readable_until = {};
    WallTime retained_until = {};
  };

  struct KnownManifest {
    BackupManifest manifest;
    BackupNotes notes;
  };

  // A `version` names a manifest's path and everything that shows a change of it, such as its size.
  std::optional<KnownManifest> FindManifest(const std::string& version);
  void AddManifest(const std::string& version, KnownManifest known);
  void KeepOnlyManifests(const std::set<std::string>& versions);

  Upkeep UpkeepOf(const StoredObject& object);
  void SetUpkeep(const StoredObject& object, const Upkeep& upkeep);
  void KeepOnlyObjects(const ObjectIndex& index);

  // The listing with which this backup was committed. It can be taken once.
  void SetListing(const std::string& backup_id, ObjectIndex index);
  std::optional<ObjectIndex> TakeListing(const std::string& backup_id);

  // True for the first caller.
  bool ShouldWarn() { return !has_warned_.exchange(true); }

 private:
  struct KnownObject {
    WallTime modified;
    Upkeep upkeep;
  };

  std::atomic<bool> has_warned_ = false;
  std::mutex mutex_;
  std::map<std::string, KnownManifest> manifests_;  // by version
  std::map<std::string, KnownObject> objects_;      // by name
  std::string listed_for_;
  std::optional<ObjectIndex> listing_;
};

}  // namespace eddy::tools

#include "tools/backup/place_memory.h"

#include <utility>

namespace eddy::tools {

std::optional<PlaceMemory::KnownManifest> PlaceMemory::FindManifest(const std::string& version) {
  const std::lock_guard lock(mutex_);
  const auto found = manifests_.find(version);
  return found == manifests_.end() ? std::nullopt : std::optional(found->second);
}

void PlaceMemory::AddManifest(const std::string& version, KnownManifest known) {
  const std::lock_guard lock(mutex_);
  manifests_[version] = std::move(known);
}

void PlaceMemory::KeepOnlyManifests(const std::set<std::string>& versions) {
  const std::lock_guard lock(mutex_);
  std::erase_if(manifests_, [&](const auto& each) { return !versions.contains(each.first); });
}

PlaceMemory::Upkeep PlaceMemory::UpkeepOf(const StoredObject& object) {
  const std::lock_guard lock(mutex_);
  const auto found = objects_.find(object.name);
  const bool is_known = found != objects_.end() && found->second.modified == object.modified;
  return is_known ? found->second.upkeep : Upkeep();
}

void PlaceMemory::SetUpkeep(const StoredObject& object, const Upkeep& upkeep) {
  const std::lock_guard lock(mutex_);
  objects_[object.name] = {.modified = object.modified, .upkeep = upkeep};
}

void PlaceMemory::KeepOnlyObjects(const ObjectIndex& index) {
  const std::lock_guard lock(mutex_);
  std::erase_if(objects_, [&](const auto& each) { return !index.contains(each.first); });
}

void PlaceMemory::SetListing(const std::string& backup_id, ObjectIndex index) {
  const std::lock_guard lock(mutex_);
  listed_for_ = backup_id;
  listing_ = std::move(index);
}

std::optional<ObjectIndex> PlaceMemory::TakeListing(const std::string& backup_id) {
  const std::lock_guard lock(mutex_);
  if (backup_id != listed_for_) return std::nullopt;
  return std::exchange(listing_, std::nullopt);
}

}  // namespace eddy::tools

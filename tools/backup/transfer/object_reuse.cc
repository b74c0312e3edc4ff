#include "tools/backup/transfer/object_reuse.h"

#include <chrono>

namespace eddy::tools {

Result<bool> ObjectReuse::IsArchived(const StoredObject& object) {
  constexpr std::chrono::days kReadableFor{1};
  if (object.tier != StoredObject::Tier::kUnknown || object.bytes == 0)
    return object.tier == StoredObject::Tier::kArchived;
  PlaceMemory::Upkeep upkeep = memory_.UpkeepOf(object);
  if (now_() < upkeep.readable_until) return false;
  const auto byte = store_.Read(object.name, 0, 1);
  if (!byte && byte.error().code == Code::kConflict) return true;
  if (!byte) return std::unexpected(byte.error());
  upkeep.readable_until = now_() + kReadableFor;
  memory_.SetUpkeep(object, upkeep);
  return false;
}

Result<bool> ObjectReuse::MayReuse(const StoredObject& object, bool is_round) {
  const auto is_archived = IsArchived(object);
  if (!is_archived) return std::unexpected(is_archived.error());
  if (*is_archived) {
    Warn(
        "files were uploaded again, because the store has archived them. Earlier backups that "
        "need archived objects cannot be read: exclude this prefix from the lifecycle rule");
    return false;
  }
  PlaceMemory::Upkeep upkeep = memory_.UpkeepOf(object);
  const WallTime now = now_();
  if (now < upkeep.retained_until) return true;
  const auto renewal = store_.RenewRetention(object.name);
  if (!renewal) return std::unexpected(renewal.error());
  Warn(renewal->warning);
  upkeep.retained_until = (renewal->needs_upload ? object.modified : now) + renewal->lasts;
  if (renewal->needs_upload && (!is_round || now >= upkeep.retained_until)) return false;
  memory_.SetUpkeep(object, upkeep);
  return true;
}

std::string ObjectReuse::warning() const {
  const std::lock_guard lock(mutex_);
  return warning_;
}

void ObjectReuse::Warn(std::string text) {
  const std::lock_guard lock(mutex_);
  if (warning_.empty()) warning_ = std::move(text);
}

}  // namespace eddy::tools

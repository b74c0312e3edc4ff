// What a store tells its undo log (storage/features/undo/undo_log.h).
#include <algorithm>

#include "base/check.h"
#include "storage/store.h"

namespace eddy::storage {

bool Store::SaveRecord(const Found& found) {
  const UndoImage image{found.place.space, found.place.key, found.stored.record};
  const bool is_saved = undo_.NoteChange(image, found.record);
  CHECK(!is_saved || !found.stored.outlined);
  return is_saved;
}

void Store::SaveMetaRow(const std::string& key) {
  if (key != SettingsRowKey() && key != LayoutsRowKey()) return;
  const std::span<const StagedWrite> writes = turn_.all();
  const auto staged = std::find_if(writes.rbegin(), writes.rend(), [&](const StagedWrite& each) {
    return each.write.space == Space::kMeta && each.write.key == key;
  });
  std::string before;
  if (staged != writes.rend()) {
    before = staged->write.value.value_or("");
  } else if (!engine_->Get(Space::kMeta, key, Tier::kDisk, &before).has_value()) {
    return undo_.DropAll();
  }
  undo_.NoteChange({Space::kMeta, key, before}, {});
}

}  // namespace eddy::storage

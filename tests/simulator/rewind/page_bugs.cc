#include "tests/simulator/rewind/page_bugs.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "storage/features/transaction_buckets.h"
#include "storage/features/undo/undo_page.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/rewind/row_history.h"

namespace eddy::sim {

namespace {

struct SavedImage {
  uint64_t tick = 0;
  std::string before;
};

// `images`: all of one row, oldest first.
void PlantInImages(PlantedBug bug, const RowPlace& place, bool is_removed,
                   std::vector<SavedImage>* images) {
  constexpr size_t kOutlinedBytesMin = 1'000;
  for (SavedImage& image : *images) {
    if (bug == PlantedBug::kNewestImageWins) image.before = images->back().before;
    if (bug == PlantedBug::kOutlineSavedAsImage && place.first == storage::Space::kData &&
        image.before.size() >= kOutlinedBytesMin && !storage::IsVoted(image.before)) {
      image.before = storage::EncodeRecord(*storage::DecodeOutline(image.before));
    }
  }
  if (bug == PlantedBug::kSavedOutlivesTick) images->resize(1);
  if (bug == PlantedBug::kRemovalNotSaved && is_removed) images->pop_back();
  if (bug == PlantedBug::kAbsenceNotSaved) {
    std::erase_if(*images, [](const SavedImage& image) { return image.before.empty(); });
  }
  if ((bug == PlantedBug::kHintsNotSaved && place.first == storage::Space::kHints) ||
      (bug == PlantedBug::kOwnRowsNotSaved && storage::HoldsTransactions(BucketOfRow(place)))) {
    images->clear();
  }
}

}  // namespace

storage::WriteBatch UndoPagesWith(PlantedBug bug, storage::MemoryEngine* engine) {
  storage::WriteBatch pages = CopyRows(engine, storage::Space::kUndo);
  if (!IsOfRewinds(bug)) return pages;
  if (bug == PlantedBug::kImageInLaterBatch && !pages.empty()) pages.pop_back();
  std::map<RowPlace, std::vector<SavedImage>> rows;
  for (storage::Write& stored : pages) {
    const storage::UndoPage page = storage::DecodeUndoPage(stored.key, &*stored.value).value();
    for (const storage::UndoImage& image : page.images) {
      rows[RowPlace(image.space, image.key)].push_back({page.tick, std::string(image.before)});
    }
  }
  pages.clear();
  for (auto& [place, images] : rows) {
    PlantInImages(bug, place, engine->Peek(place.first, place.second) == nullptr, &images);
    for (const SavedImage& image : images) {
      const std::string key = storage::UndoPageKey(image.tick, static_cast<uint32_t>(pages.size()));
      std::string page;
      storage::BeginUndoPage(WallTime(), &page);
      storage::AppendUndoImage({place.first, place.second, image.before}, &page);
      storage::SealRow(key, &page);
      pages.push_back({.space = storage::Space::kUndo, .key = key, .value = std::move(page)});
    }
  }
  return pages;
}

}  // namespace eddy::sim

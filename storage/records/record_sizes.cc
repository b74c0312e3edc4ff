#include "storage/records/record_sizes.h"

#include <algorithm>
#include <bit>

#include "base/hash.h"
#include "storage/features/log/log_row.h"
#include "storage/records/key.h"

namespace eddy::storage {

namespace {

// Four classes for each power of two.
uint8_t SizeClassOf(size_t bytes) {
  if (bytes < RecordSizes::kListedBytesMin) return 0;
  const auto shift = static_cast<size_t>(std::bit_width(bytes)) - 3;
  return static_cast<uint8_t>(4 * shift + (bytes >> shift) % 4);
}

size_t BytesOfSizeClass(uint8_t size_class) {
  return size_class == 0 ? 0 : (size_t{5} + size_class % 4) << (size_class / 4);
}

// From other bits than those that choose the set, or the hash slot, which many keys can share.
uint16_t EntryHashOf(uint64_t token) { return static_cast<uint16_t>(token >> 32); }

}  // namespace

RecordSizes::RecordSizes(size_t table_bytes)
    : sets_max_(std::max<size_t>(table_bytes / sizeof(Set), 1)),
      pages_((sets_max_ + kSetsPerPage - 1) / kSetsPerPage) {}

size_t RecordSizes::taken_bytes() const {
  const auto is_taken = [](const std::unique_ptr<Page>& page) { return page != nullptr; };
  return sizeof(Page) * static_cast<size_t>(std::ranges::count_if(pages_, is_taken));
}

void RecordSizes::Update(std::string_view key, size_t bytes) {
  // No request is charged for it, and listing it would make every write search the table.
  if (bytes >= kListedBytesMin && IsLogKey(key)) return;
  const uint64_t token = TokenOfKey(key);
  const size_t number = SetNumberOf(token);
  std::unique_ptr<Page>& page = pages_[number / kSetsPerPage];
  if (page == nullptr) {
    if (bytes < kListedBytesMin) return;
    page = std::make_unique<Page>();
  }
  const std::string_view chunk = ChunkIn(key);
  const Entry noted{.token_hash = EntryHashOf(token),
                    .chunk_hash = static_cast<uint8_t>(chunk.empty() ? 0 : Hash64(chunk) % 255 + 1),
                    .size_class = SizeClassOf(bytes)};
  Set& set = (*page)[number % kSetsPerPage];
  auto entry = std::ranges::find_if(set, [&](const Entry& each) {
    return each.size_class != 0 && each.token_hash == noted.token_hash &&
           each.chunk_hash == noted.chunk_hash;
  });
  if (entry == set.end()) {
    entry = std::ranges::min_element(set, {}, &Entry::size_class);
    if (entry->size_class >= noted.size_class) return;
  }
  if (entry->size_class == 0) ++listed_;
  if (noted.size_class == 0) --listed_;
  *entry = noted;
}

size_t RecordSizes::BytesOf(uint64_t token) const {
  if (empty()) return 0;
  const size_t number = SetNumberOf(token);
  const std::unique_ptr<Page>& page = pages_[number / kSetsPerPage];
  if (page == nullptr) return 0;
  const Set& set = (*page)[number % kSetsPerPage];
  uint8_t size_class = std::ranges::min_element(set, {}, &Entry::size_class)->size_class;
  for (const Entry& entry : set) {
    if (entry.token_hash == EntryHashOf(token)) size_class = std::max(size_class, entry.size_class);
  }
  return BytesOfSizeClass(size_class);
}

}  // namespace eddy::storage

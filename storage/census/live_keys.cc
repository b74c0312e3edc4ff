#include "storage/census/live_keys.h"

#include <algorithm>

#include "storage/records/key.h"

namespace eddy::storage {

namespace {

uint64_t LiveBytesOf(const BucketTally::Row& row) {
  return row.lifetime.visible_until == Lifetime::kEnded ? 0 : row.bytes;
}

}  // namespace

size_t LiveKeys::MemoryOf(std::string_view key) {
  constexpr size_t kMapNodeBytes = 96;
  return kMapNodeBytes + (key.size() < sizeof(std::string) / 2 ? 0 : key.size() + 16);
}

LiveKeys::Entries::iterator LiveKeys::Erase(Entries::iterator entry) {
  memory_bytes_ -= MemoryOf(entry->first.second);
  return entries_.erase(entry);
}

void LiveKeys::Replace(std::string_view key, const BucketTally::Row& before,
                       const BucketTally::Row& after) {
  if (LiveBytesOf(before) == 0 && LiveBytesOf(after) == 0) return;
  const Result<RecordKey> parts = DecodeKey(key);
  if (!parts) return;
  const NameView name{parts->token, parts->key};
  auto found = entries_.lower_bound(name);
  if (found == entries_.end() || NameView(found->first) != name) {
    found = entries_.emplace_hint(found, Name(name), Entry());
    memory_bytes_ += MemoryOf(parts->key);
  }
  Entry& entry = found->second;
  entry.bytes += LiveBytesOf(after) - std::min(entry.bytes, LiveBytesOf(before));
  entry.written_at = std::max(entry.written_at, after.lifetime.written_at);
  if (!after.is_chunk) entry.expires_at = after.lifetime.visible_until;
  if (entry.bytes == 0) Erase(found);
}

std::optional<uint64_t> LiveKeys::Read(const Wanted& wanted, std::vector<CacheKey>* keys) {
  size_t visited = 0;
  uint64_t last_token = 0;
  for (auto each = entries_.lower_bound(NameView{wanted.from, {}}); each != entries_.end();) {
    const auto& [name, entry] = *each;
    if (visited++ >= wanted.keys_max && name.first != last_token) return name.first;
    last_token = name.first;
    if (entry.expires_at != Lifetime::kEnded && entry.expires_at <= wanted.now) {
      each = Erase(each);
      continue;
    }
    const bool is_spared = wanted.only_expiring && entry.expires_at == Lifetime::kNever;
    if (entry.expires_at != Lifetime::kEnded && !is_spared) {
      keys->push_back({name.first, name.second, entry.bytes, entry.expires_at, entry.written_at});
    }
    ++each;
  }
  return std::nullopt;
}

}  // namespace eddy::storage

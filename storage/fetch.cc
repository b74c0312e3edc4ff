#include "storage/fetch.h"

#include "storage/records/record_codec.h"

namespace eddy::storage {

Result<std::optional<uint64_t>> ReadRecord(Engine* engine, Space space, std::string_view key,
                                           Tier tier, std::string* record) {
  const Result<Presence> presence = engine->Get(space, key, tier, record);
  if (!presence.has_value()) return std::unexpected(presence.error());
  if (*presence == Presence::kNotCached) return std::nullopt;
  if (*presence == Presence::kAbsent) {
    record->clear();
    return 0;
  }
  const Result<uint64_t> since = UnsealRecord(key, record);
  if (!since.has_value()) return std::unexpected(since.error());
  return *since;
}

void Fetch::Read(Engine* engine) {
  for (FetchedRow& row : rows) {
    if (row.remembered_since.has_value()) continue;
    const auto since = ReadRecord(engine, row.name.space, row.name.key, Tier::kDisk, &row.record);
    if (since.has_value()) {
      row.remembered_since = **since;
    } else {
      row.remembered_since = std::unexpected(since.error());
    }
  }
}

FetchedRow* Fetch::Find(Space space, std::string_view key) {
  for (FetchedRow& row : rows) {
    const bool is_it = row.name.space == space && row.name.key == key;
    if (is_it && row.remembered_since.has_value()) return &row;
  }
  return nullptr;
}

size_t Fetch::bytes() const {
  size_t bytes = 0;
  for (const FetchedRow& row : rows) bytes += row.record.size();
  return bytes;
}

}  // namespace eddy::storage

#include "storage/memory_engine.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "storage/features/undo/undo_page.h"
#include "storage/records/record_patch.h"

namespace eddy::storage {

Result<Presence> MemoryEngine::Get(Space space, std::string_view key, Tier tier,
                                   std::string* value) {
  if (std::optional<Error> fault = TakeFault(Call::kGet)) return std::unexpected(*fault);
  const RowView row(space, key);
  if (const auto evicted = evicted_.find(row); evicted != evicted_.end()) {
    if (tier != Tier::kDisk) return mistakes_cold_rows_ ? Presence::kFound : Presence::kNotCached;
    evicted_.erase(evicted);
  }
  const auto found = rows_.find(row);
  if (found == rows_.end()) return Presence::kAbsent;
  if (value != nullptr) *value = found->second;
  return Presence::kFound;
}

Status MemoryEngine::Write(const WriteBatch& batch, Logging logging) {
  if (std::optional<Error> fault = TakeFault(Call::kWrite)) return std::unexpected(*fault);
  Apply(batch, &rows_);
  revision_ += batch.size();
  if (logging == Logging::kLogged) {
    unsynced_.push_back(batch);
  } else {
    for (const storage::Write& write : batch) unlogged_.emplace(write.space, write.key);
  }
  return {};
}

Status MemoryEngine::SyncFirst(size_t batches) {
  CHECK(batches <= unsynced_.size());
  if (std::optional<Error> fault = TakeFault(Call::kSync)) return std::unexpected(*fault);
  const auto end = unsynced_.begin() + static_cast<std::ptrdiff_t>(batches);
  for (auto batch = unsynced_.begin(); batch != end; ++batch) {
    Apply(*batch, &durable_, loses_bases_);
    durable_revision_ += batch->size();
  }
  unsynced_.erase(unsynced_.begin(), end);
  return {};
}

Status MemoryEngine::Flush() {
  if (Status status = Sync(); !status.has_value()) return status;
  for (const Row& row : unlogged_) {
    if (const auto found = rows_.find(row); found != rows_.end()) {
      durable_.insert_or_assign(row, found->second);
    } else {
      durable_.erase(row);
    }
  }
  unlogged_.clear();
  durable_revision_ = revision_;
  return {};
}

Status MemoryEngine::Scan(Space space, std::string_view from, std::string_view to,
                          const Visitor& visit) {
  if (std::optional<Error> fault = TakeFault(Call::kGet)) return std::unexpected(*fault);
  PeekRange(space, from, to, visit);
  return {};
}

void MemoryEngine::PeekRange(Space space, std::string_view from, std::string_view to,
                             const Visitor& visit) const {
  for (auto row = rows_.lower_bound(RowView(space, from)); row != rows_.end(); ++row) {
    const auto& [row_space, key] = row->first;
    if (row_space != space || (!to.empty() && key >= to) || !visit(key, row->second)) break;
  }
}

Status MemoryEngine::Browse(std::string_view from, std::string_view to, Direction direction,
                            const Visitor& visit) {
  if (direction == Direction::kAscending) return Scan(Space::kData, from, to, visit);
  if (std::optional<Error> fault = TakeFault(Call::kGet)) return std::unexpected(*fault);
  for (auto row = rows_.lower_bound(RowView(Space::kData, to)); row != rows_.begin();) {
    const auto& [space, key] = (--row)->first;
    if (space != Space::kData || key < from || !visit(key, row->second)) break;
  }
  return {};
}

Status MemoryEngine::DropUndoPages(uint64_t last_tick, bool /*exactly*/) {
  if (Status synced = Sync(); !synced) return synced;
  const Row first(Space::kUndo, "");
  const Row end(Space::kUndo, FirstUndoKeyAfter(last_tick));
  for (Rows* rows : {&rows_, &durable_})
    rows->erase(rows->lower_bound(first), rows->lower_bound(end));
  return {};
}

EngineEstimate MemoryEngine::Estimate() {
  EngineEstimate estimate;
  for (const auto& [row, value] : rows_) {
    if (row.first != Space::kData) continue;
    ++estimate.data_keys;
    estimate.data_bytes += row.second.size() + value.size();
  }
  return estimate;
}

void MemoryEngine::Crash(size_t kept) {
  faults_.clear();
  evicted_.clear();
  CHECK(SyncFirst(kept).has_value());
  unsynced_.clear();
  unlogged_.clear();
  rows_ = durable_;
  revision_ = durable_revision_;
}

void MemoryEngine::FailCall(Call call, uint64_t nth, Error error) {
  CHECK(nth > 0);
  faults_.push_back(Fault{call, nth, std::move(error)});
}

bool MemoryEngine::Rot(Space space, std::string_view key, uint64_t bit) {
  const Row row(space, key);
  bool any = false;
  for (Rows* rows : {&rows_, &durable_}) {
    const auto found = rows->find(row);
    if (found == rows->end() || found->second.empty()) continue;
    char& byte = found->second[bit / 8 % found->second.size()];
    byte = static_cast<char>(byte ^ (1 << (bit % 8)));
    any |= rows == &rows_;
  }
  return any;
}

const std::string* MemoryEngine::Peek(Space space, std::string_view key) const {
  const auto found = rows_.find(RowView(space, key));
  return found == rows_.end() ? nullptr : &found->second;
}

void MemoryEngine::Evict(Space space, std::string_view key) { evicted_.emplace(space, key); }

void MemoryEngine::EvictAll() {
  for (const auto& [row, value] : rows_) evicted_.insert(row);
}

void MemoryEngine::Apply(const WriteBatch& batch, Rows* rows, bool loses_bases) {
  for (const storage::Write& write : batch) {
    if (write.is_patch) {
      std::string& base = (*rows)[Row(write.space, write.key)];
      base = ApplyStoredPatch(*write.value, loses_bases ? std::string_view() : base);
      continue;
    }
    const RowView row(write.space, write.key);
    const auto place = rows->lower_bound(row);
    if (place == rows->end() || RowView(place->first) != row) {
      if (write.value.has_value()) rows->emplace_hint(place, Row(row), *write.value);
    } else if (write.value.has_value()) {
      place->second = *write.value;
    } else {
      rows->erase(place);
    }
  }
}

std::optional<Error> MemoryEngine::TakeFault(Call call) {
  std::optional<Error> error;
  for (Fault& fault : faults_) {
    if (fault.call == call && --fault.calls_left == 0) error = fault.error;
  }
  std::erase_if(faults_, [](const Fault& fault) { return fault.calls_left == 0; });
  return error;
}

}  // namespace eddy::storage

// A simulated machine's disk from outside its process: what faults do to it, and what judges find
// on it.
#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/check.h"
#include "storage/features/chunk_summaries.h"
#include "storage/features/voted/outcomes.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/hints/hint_note.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/checkers/copy_checker.h"
#include "tests/simulator/node/sim_node.h"
#include "tests/simulator/tables/sim_tables.h"

namespace eddy::sim {

void SimNode::FailNextCalls() {
  using Call = storage::MemoryEngine::Call;
  const uint64_t which = random_.Below(3);
  const Call call = which == 0 ? Call::kGet : which == 1 ? Call::kWrite : Call::kSync;
  const uint64_t nth = random_.Between(1, 4);
  engine_.FailCall(call, nth, Error{Code::kIo, "the simulated disk failed"});
}

void SimNode::FillDisk(bool full) {
  disk_full_ = full;
  if (!running()) return;
  turns_->RefuseForRoom(NoRoom(), /*spares_caches=*/true);
  node_->NoRoom(full);
}

void SimNode::ReleaseExpired() {
  if (running()) node_->ReleaseExpired();
}

std::optional<Error> SimNode::NoRoom() const {
  if (!disk_full_) return std::nullopt;
  return Error{Code::kUnavailable, "the simulated disk is full"};
}

std::optional<std::string> SimNode::RotOne(const std::function<bool(const std::string& key)>& may) {
  struct Row {
    storage::Space space;
    std::string row;
    std::string key;  // of the record
  };
  std::vector<Row> rows;
  ScanAll(
      storage::Space::kData, [&] { rows.clear(); },
      [&](std::string_view key, std::string_view) {
        if (storage::IsSummaryKey(key)) return true;
        rows.push_back({storage::Space::kData, std::string(key), std::string(key)});
        return true;
      });
  const size_t records = rows.size();
  ScanAll(
      storage::Space::kHints, [&] { rows.resize(records); },
      [&](std::string_view row, std::string_view) {
        rows.push_back({storage::Space::kHints, std::string(row),
                        std::string(storage::DecodeHintKey(row)->record_key)});
        return true;
      });
  std::erase_if(rows, [&](const Row& row) { return !may(row.key); });
  if (rows.empty()) return std::nullopt;
  const Row& row = rows[random_.Below(rows.size())];
  if (!engine_.Rot(row.space, row.row, random_.Next() >> 8)) return std::nullopt;
  setting_.copies->NoteLostRecord(row.key);
  return row.key;
}

bool SimNode::Stores(std::string_view text) {
  bool found = false;
  for (const auto space : {storage::Space::kData, storage::Space::kHints, storage::Space::kMeta}) {
    ScanAll(
        space, [] {},
        [&](std::string_view key, std::string_view value) {
          found |= key.contains(text) || value.contains(text);
          return !found;
        });
  }
  return found;
}

void SimNode::FailNextCall(storage::MemoryEngine::Call call) {
  engine_.FailCall(call, 1, Error{Code::kIo, "the simulated disk failed"});
}

storage::MemoryEngine SimNode::CopyDisk() const {
  CHECK(!running());
  return engine_;
}

void SimNode::RestoreDisk(storage::MemoryEngine disk) {
  CHECK(!running());
  setting_.copies->NoteLostDisk(*this);
  engine_ = std::move(disk);
  has_restored_disk_ = true;
  kept_while_behind_.reset();
}

bool SimNode::LacksRoundOf(const storage::MemoryEngine& other) const {
  const auto confirmed = [](const storage::MemoryEngine& disk) -> uint64_t {
    const std::string* const row = disk.Peek(storage::Space::kMeta, storage::RemovalsRowKey());
    return row == nullptr ? 0 : ByteReader(std::string_view(*row).substr(sizeof(uint64_t))).U64();
  };
  return confirmed(engine_) < confirmed(other);
}

void SimNode::CheckOldDisk() {
  const node::HealthFigures health = node_->health_figures();
  if (!health.has_missed_removal) {
    has_misjudged_disk_ |= health.has_outdated_disk && !has_restored_disk_;
    kept_while_behind_.reset();
    return;
  }
  has_missed_removal_ = true;
  if (!kept_while_behind_) {
    ScanAll(
        storage::Space::kData, [&] { kept_while_behind_.emplace(); },
        [&](std::string_view key, std::string_view stored) {
          std::string record(stored);
          if (!storage::IsSummaryKey(key) && storage::UnsealRecord(key, &record).has_value() &&
              !storage::DecodeRecord(record)->IsTombstone()) {
            kept_while_behind_->emplace_back(key);
          }
          return true;
        });
  }
  for (const std::string& key : *kept_while_behind_) {
    if (setting_.bug == PlantedBug::kOldDiskDiscards) {
      static_cast<void>(
          engine_.Write({{storage::Space::kData, key, std::nullopt}}, storage::Logging::kLogged));
    }
    if (engine_.Peek(storage::Space::kData, key) != nullptr) continue;
    return setting_.listener->CheckerFailed(setting_.index,
                                            "has deleted a value while it was behind");
  }
}

void SimNode::Forget(const std::string& key) {
  CHECK(!running());
  setting_.copies->NoteLostRecord(key);
  const storage::Write removal{storage::Space::kData, key, std::nullopt};
  CHECK(engine_.Write({removal}, storage::Logging::kLogged).has_value());
  CHECK(engine_.Sync().has_value());
}

std::string SimNode::RecordOf(const std::string& key) {
  std::string stored;
  auto found = engine_.Get(storage::Space::kData, key, storage::Tier::kDisk, &stored);
  // Failures that were planned for others.
  while (!found) found = engine_.Get(storage::Space::kData, key, storage::Tier::kDisk, &stored);
  if (*found == storage::Presence::kAbsent) return {};
  if (!storage::UnsealRecord(key, &stored).has_value()) {
    return fmt::format("corrupt at n{}", setting_.index.value);
  }
  return stored;
}

lattice::Record SimNode::Kept(const std::string& key, std::span<const NodeId> owners) const {
  lattice::Record all;
  const auto join = [&](storage::Space space, const std::string& name) {
    const std::string* const stored = engine_.Peek(space, name);
    std::string row = stored == nullptr ? std::string() : *stored;
    if (!storage::UnsealRecord(name, &row).has_value() || storage::IsHintNote(row)) return;
    all.Join(*storage::DecodeRecord(row));
  };
  join(storage::Space::kData, key);
  for (const NodeId owner : owners)
    join(storage::Space::kHints, storage::EncodeHintKey(owner, key));
  return all;
}

std::vector<std::string> SimNode::ChunksOf(const std::string& key) {
  std::vector<std::string> chunks;
  const auto list = [&](std::string_view chunk, std::string_view) {
    chunks.emplace_back(chunk);
    return true;
  };
  const std::string from = storage::KeyOfChunk(key, std::string_view("\0", 1));
  // Failures that were planned for others.
  while (!engine_.Scan(storage::Space::kData, from, storage::KeyBehindChunks(key), list)) {
    chunks.clear();
  }
  return chunks;
}

void SimNode::ScanAll(storage::Space space, const std::function<void()>& begin,
                      const storage::Engine::Visitor& visit) {
  do {
    begin();
  } while (!engine_.Scan(space, {}, {}, visit));
}

uint64_t SimNode::RottenCopies(const std::string& key) {
  const auto is_bad = [](std::string_view name, std::string row) {
    return !storage::UnsealRecord(name, &row).has_value();
  };
  const std::string* row = engine_.Peek(storage::Space::kData, key);
  uint64_t record = row != nullptr && is_bad(key, *row) ? 1 : 0;
  uint64_t hints = 0;
  ScanAll(
      storage::Space::kHints, [&] { hints = 0; },
      [&](std::string_view hint, std::string_view stored) {
        const bool of_it = storage::DecodeHintKey(hint)->record_key == key;
        if (of_it && is_bad(hint, std::string(stored))) ++hints;
        return true;
      });
  return record + hints;
}

std::string SimNode::UnmovedEvents() {
  for (const auto& [key, record] : RowsOfTables()) {
    if (storage::EventsIn(key, record)) return "an item with events";
  }
  bool has_mark = false;
  ScanAll(
      storage::Space::kMeta, [] {},
      [&](std::string_view key, std::string_view /*stored*/) {
        has_mark = has_mark || key.starts_with(storage::MarkWrite("", false).key);
        return true;
      });
  if (has_mark) return "a mark without events";
  for (const server::StreamReport& report : tables_->service().ReportStreams()) {
    if (report.waiting_items > 0) return "a report of items that wait";
  }
  return {};
}

std::map<std::string, std::string> SimNode::RowsOfTables() {
  std::map<std::string, std::string> rows;
  ScanAll(
      storage::Space::kData, [] {},
      [&](std::string_view key, std::string_view stored) {
        std::string record(stored);
        if (storage::IsOrderedKey(key) && storage::UnsealRecord(key, &record).has_value()) {
          rows.emplace(key, std::move(record));
        }
        return true;
      });
  return rows;
}

bool SimNode::HoldsHints() {
  bool any = false;
  ScanAll(
      storage::Space::kHints, [&] { any = false; },
      [&](std::string_view, std::string_view) {
        any = true;
        return false;
      });
  return any;
}

std::map<NodeId, storage::HintUsage> SimNode::Hints() {
  std::map<NodeId, storage::HintUsage> there;
  ScanAll(
      storage::Space::kHints, [&] { there.clear(); },
      [&](std::string_view key, std::string_view row) {
        storage::HintUsage& usage = there[storage::DecodeHintKey(key)->owner];
        ++usage.rows;
        usage.bytes += key.size() + row.size();
        return true;
      });
  return there;
}

bool SimNode::HoldsHintOf(std::string_view key) {
  bool any = false;
  ScanAll(
      storage::Space::kHints, [&] { any = false; },
      [&](std::string_view hint, std::string_view) {
        any = storage::DecodeHintKey(hint)->record_key == key;
        return !any;
      });
  return any;
}

bool SimNode::HintsAreCounted() {
  // A planted bug may lie in the engine, past the store that counts.
  if (!running() || setting_.bug != PlantedBug::kNone) return true;
  // Which rows are notes cannot be told once they are corrupt.
  const auto are_equal = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.rows == b.second.rows && a.second.bytes == b.second.bytes;
  };
  return std::ranges::equal(turns_->hints().usage(), Hints(), are_equal);
}

bool SimNode::ChunksAreSummarized() {
  if (engine_.Peek(storage::Space::kMeta, storage::kSummariesRow) == nullptr) return true;
  bool all = true;
  ScanAll(
      storage::Space::kData, [&] { all = true; },
      [&](std::string_view key, std::string_view stored) {
        if (storage::ChunkIn(key).empty() || storage::IsSummaryKey(key)) return true;
        std::string record(stored);
        if (!storage::UnsealRecord(key, &record).has_value()) return true;
        const std::string name = storage::KeyOfSummary(key);
        const std::string* const summary = engine_.Peek(storage::Space::kData, name);
        all = summary != nullptr &&
              storage::ReadSummaryRow(name, *summary).digest == storage::RecordDigest(record);
        return all;
      });
  return all;
}

bool SimNode::HoldsTombstones() {
  // A tombstone with an SDK's outcome has to stay for ten minutes. In a shorter run none is that
  // old, even if a slow clock has dated it.
  const auto elapsed = std::chrono::floor<WallTime::duration>(world_->now.time_since_epoch());
  const WallTime now = elapsed > storage::Outcomes::kKeptFor ? kWallAtStart + elapsed : WallTime();
  const auto awaits_invocation = [now](std::string_view record) {
    const auto outcomes = storage::Outcomes::Decode(storage::DecodeVoted(record)->outcomes);
    return outcomes && outcomes->AwaitsInvocation(now);
  };
  bool any = false;
  ScanAll(
      storage::Space::kData, [&] { any = false; },
      [&](std::string_view key, std::string_view stored) {
        if (storage::IsSummaryKey(key)) return true;
        std::string record(stored);
        // What has rotted may be one, until it is mended.
        any = !storage::UnsealRecord(key, &record).has_value() ||
              (storage::DecodeRecord(record)->IsTombstone() && !awaits_invocation(record));
        return !any;
      });
  return any;
}

}  // namespace eddy::sim

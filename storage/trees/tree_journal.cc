#include "storage/trees/tree_journal.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "storage/records/record_codec.h"
#include "storage/trees/kept_trees.h"

namespace eddy::storage {

namespace {

constexpr std::string_view kTreeJournalRows = "tree-journal/";
constexpr std::string_view kTreeJournalRowsEnd = "tree-journal0";  // '0' follows '/'

enum class TreeEntry : uint8_t { kVoid = 0, kSaved = 1, kChange = 2 };

struct TreeJournalRow {
  uint8_t half = 0;
  uint64_t index = 0;
  uint64_t before = 0;
  uint64_t after = 0;
  uint64_t naming = 0;
  size_t bytes = 0;
  std::string entries = {};
};

// What a chain of rows says of one partition.
struct JournaledPartition {
  std::optional<Digest> saved;
  std::vector<TreeKeeper::LeafChange> changes;  // since then
};

uint64_t NamingDigestOf(const TreeKeeper& trees) {
  return trees.options().replicas_digest().low ^ trees.options().partition_bits;
}

// Oldest first. A row that cannot be read is left out, which breaks the chain there.
std::vector<TreeJournalRow> ReadTreeJournal(Engine* engine) {
  std::vector<TreeJournalRow> rows;
  const auto visit = [&](std::string_view key, std::string_view stored) {
    std::string value(stored);
    if (!UnsealRow(key, &value)) return true;
    ByteReader name(key.substr(kTreeJournalRows.size()));
    ByteReader reader(value);
    TreeJournalRow row{.half = name.U8(), .index = name.BigEndian64(), .before = reader.Varint()};
    row.after = row.before + reader.Varint();
    row.naming = reader.U64();
    row.bytes = key.size() + stored.size();
    row.entries = reader.rest();
    if (name.AtEnd() && reader.ok()) rows.push_back(std::move(row));
    return true;
  };
  if (!engine->Scan(Space::kMeta, kTreeJournalRows, kTreeJournalRowsEnd, visit)) return {};
  std::ranges::sort(rows, {}, &TreeJournalRow::after);
  return rows;
}

// False: they are malformed.
bool ReadTreeEntries(std::string_view entries, const TreeKeeper& trees,
                     std::vector<JournaledPartition>* partitions) {
  ByteReader reader(entries);
  while (reader.ok() && !reader.AtEnd()) {
    const auto kind = static_cast<TreeEntry>(reader.U8());
    if (kind == TreeEntry::kChange) {
      const TreeKeeper::LeafChange change{.token = reader.U64(),
                                          .tree = reader.Varint(),
                                          .digest = {.high = reader.U64(), .low = reader.U64()}};
      JournaledPartition& partition = (*partitions)[trees.PartitionOf(change.token)];
      if (partition.saved) partition.changes.push_back(change);
      continue;
    }
    const uint64_t index = reader.Varint();
    if (kind > TreeEntry::kChange || index >= partitions->size()) return false;
    JournaledPartition& partition = (*partitions)[index] = {};
    if (kind == TreeEntry::kSaved) {
      partition.saved = Digest{.high = reader.U64(), .low = reader.U64()};
    }
  }
  return reader.ok();
}

}  // namespace

std::optional<uint64_t> EndOfTreeJournal(Engine* engine) {
  const std::vector<TreeJournalRow> rows = ReadTreeJournal(engine);
  return rows.empty() ? std::nullopt : std::optional(rows.back().after);
}

std::vector<uint32_t> TreeJournal::Resume(uint64_t revision) {
  naming_ = NamingDigestOf(*trees_);
  std::vector<uint32_t> restored;
  if (RevisionOfKeptTrees(engine_) == revision) {
    restored = RestoreTrees(engine_, trees_);
    for (const uint32_t partition : restored) partitions_[partition].has_changed = false;
  } else {
    restored = Replay(revision);
  }
  is_active_ = true;
  trees_->RecordUpdates(true);
  revision_ = revision;
  // The writes of this start have broken the chain until a row covers them.
  WriteBatch none;
  static_cast<void>(Write(&none, /*has_room=*/true));  // an empty batch cannot fail
  return restored;
}

std::vector<uint32_t> TreeJournal::Replay(uint64_t revision) {
  const std::vector<TreeJournalRow> rows = ReadTreeJournal(engine_);
  if (rows.empty() || rows.back().after != revision || rows.back().naming != naming_) return {};
  size_t first = rows.size() - 1;
  while (first > 0 && rows[first - 1].after == rows[first].before) --first;
  half_ = rows.back().half;
  next_index_ = rows.back().index + 1;
  std::vector<JournaledPartition> journaled(partitions_.size());
  for (const TreeJournalRow& row : std::span(rows).subspan(first)) {
    if (!ReadTreeEntries(row.entries, *trees_, &journaled)) return {};
    row_bytes_ = row.index == 0 ? row.bytes : row_bytes_ + row.bytes;
  }
  std::vector<uint32_t> restored;
  for (uint32_t partition = 0; partition < journaled.size(); ++partition) {
    const auto& [saved, changes] = journaled[partition];
    if (!saved) continue;
    if (RestorePartition(engine_, partition, *saved, trees_)) restored.push_back(partition);
    if (!trees_->IsKnown(partition)) continue;
    for (const TreeKeeper::LeafChange& change : changes) trees_->Replay(change);
    partitions_[partition].has_changed = !changes.empty();
  }
  return restored;
}

bool TreeJournal::wants_write() const {
  return is_active_ && (has_new_naming_ || trees_->has_replaced() ||
                        (revision_ && *revision_ != engine_->Revision()));
}

void TreeJournal::FollowBuckets() {
  const uint64_t naming = NamingDigestOf(*trees_);
  has_new_naming_ |= std::exchange(naming_, naming) != naming;
}

void TreeJournal::End() {
  is_active_ = false;
  trees_->RecordUpdates(false);
}

Status TreeJournal::Write(WriteBatch* batch, bool has_room) {
  const size_t given = batch->size();
  if (given == 0 && !wants_write()) return {};
  if (!is_active_) return engine_->Write(*batch, Logging::kLogged);
  trees_->TakeUpdates(&updates_);
  has_new_naming_ = false;
  if (!has_room || (given == 0 && engine_->Health().refuses_writes)) {
    revision_.reset();
    return given == 0 ? Status() : engine_->Write(*batch, Logging::kLogged);
  }
  AppendRows(updates_, batch);
  const Status status = engine_->Write(*batch, Logging::kLogged);
  batch->resize(given);
  if (status) {
    ++next_index_;
  } else {
    revision_.reset();
  }
  // If only the journal has lost something, the trees and all pending results are still right.
  return given == 0 ? Status() : status;
}

void TreeJournal::AppendRows(const TreeKeeper::Updates& updates, WriteBatch* batch) {
  entries_.clear();
  const uint64_t now = engine_->Revision();
  const bool is_chained = revision_.has_value();
  if (!is_chained) std::ranges::fill(partitions_, Partition());
  if (std::exchange(is_first_row_, false) || !is_chained) {
    for (uint32_t partition = 0; partition < partitions_.size(); ++partition) {
      if (!is_chained || trees_->Whole(partition) == nullptr) AppendVoid(partition);
    }
    MakeAllDue();
  } else if (due_.empty() && row_bytes_ >= std::max(options_.half_bytes, saved_bytes_)) {
    half_ = half_ == 0 ? 1 : 0;
    next_index_ = row_bytes_ = saved_bytes_ = 0;
    MakeAllDue();
  }
  for (const TreeKeeper::LeafChange& change : updates.changes) {
    Partition& partition = partitions_[trees_->PartitionOf(change.token)];
    partition.has_changed = true;
    if (!partition.may_be_saved) continue;
    AppendU8(&entries_, static_cast<uint8_t>(TreeEntry::kChange));
    AppendU64(&entries_, change.token);
    AppendVarint(&entries_, change.tree);
    AppendU64(&entries_, change.digest.high);
    AppendU64(&entries_, change.digest.low);
  }
  size_t saved_bytes = 0;
  for (const uint32_t partition : updates.replaced) {
    partitions_[partition].has_changed = true;
    saved_bytes += AppendSaved(partition, batch);
  }
  while (!due_.empty() && saved_bytes < options_.saved_bytes_max) {
    saved_bytes += AppendSaved(*due_.begin(), batch);
  }
  saved_bytes_ += saved_bytes;

  const uint64_t before = revision_.value_or(now);
  revision_ = now + batch->size() + 1;
  std::string key(kTreeJournalRows);
  AppendU8(&key, half_);
  AppendBigEndian64(&key, next_index_);
  std::string row;
  row.reserve(entries_.size() + 4 * kVarintBytesMax);
  AppendVarint(&row, before);
  AppendVarint(&row, *revision_ - before);
  AppendU64(&row, naming_);
  row += entries_;
  SealRow(key, &row);
  row_bytes_ += key.size() + row.size();
  batch->push_back({Space::kMeta, std::move(key), std::move(row)});
}

void TreeJournal::AppendVoid(uint32_t partition) {
  if (!std::exchange(partitions_[partition].may_be_saved, false)) return;
  AppendU8(&entries_, static_cast<uint8_t>(TreeEntry::kVoid));
  AppendVarint(&entries_, partition);
}

size_t TreeJournal::AppendSaved(uint32_t partition, WriteBatch* batch) {
  due_.erase(partition);
  const TreeKeeper::Trees* const whole = trees_->Whole(partition);
  if (whole == nullptr) {
    AppendVoid(partition);
    return 0;
  }
  const Digest roots = XorOfRoots(*whole);
  AppendU8(&entries_, static_cast<uint8_t>(TreeEntry::kSaved));
  AppendVarint(&entries_, partition);
  AppendU64(&entries_, roots.high);
  AppendU64(&entries_, roots.low);
  const bool has_changed = partitions_[partition].has_changed;
  partitions_[partition] = {.may_be_saved = true, .has_changed = false};
  return has_changed ? AppendTreeRows(*trees_, partition, batch) : 0;
}

void TreeJournal::MakeAllDue() {
  for (uint32_t partition = 0; partition < partitions_.size(); ++partition) {
    due_.insert(due_.end(), partition);
  }
}

}  // namespace eddy::storage

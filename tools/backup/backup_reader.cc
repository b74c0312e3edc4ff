#include "tools/backup/backup_reader.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "ring/token.h"
#include "storage/features/log/log_row.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/intent.h"
#include "storage/features/voted/voted.h"
#include "storage/hints/hint_key.h"
#include "storage/hints/hint_note.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/scan.h"

namespace eddy::tools {

Result<BackupReader> BackupReader::Open(std::vector<Directory> directories,
                                        const std::string& from) {
  BackupReader reader(std::move(directories));
  for (size_t i = 0; i < reader.directories_.size(); ++i) {
    reader.sources_.push_back({.directory = i, .hint_owner = {}, .rows = {}, .next = {}});
    if (Status found = reader.FindHintOwners(i); !found) return std::unexpected(found.error());
  }
  reader.Seek(from);
  return reader;
}

void BackupReader::Seek(const std::string& from) {
  rows_ = 0;
  flaw_count_ = damaged_hint_keys_;
  flaws_.resize(std::min<size_t>(damaged_hint_keys_, kFlawsMax));
  verdicts_.clear();
  logged_.clear();
  for (Source& source : sources_) {
    source.rows.clear();
    source.next = from;
    Fill(&source);
  }
  TakeDatabaseLogs(from);
  next_ = Read();
}

// A leader may have died between acknowledging its last entry and applying it.
void BackupReader::TakeDatabaseLogs(const std::string& from) {
  constexpr int kDatabases = 16;
  for (int number = 0; number < kDatabases; ++number) {
    const std::string database = fmt::format("{}{}", ring::kTogetherPrefix, number);
    const auto [bucket, key] = storage::NameOfLog(database);
    const std::string encoded = ReadOwnRecord(bucket, key, database, "the log of " + database);
    const auto row = storage::DecodeLogRow(encoded);
    const auto changes = row ? storage::JoinChanges(*row) : std::unexpected(row.error());
    const auto clearings =
        changes ? storage::Clearings::Decode(row->clearings) : std::unexpected(changes.error());
    if (clearings) {
      logged_.insert(changes->lower_bound(from), changes->end());
      for (const auto& change : *changes) keys_in_logs_.insert(change.first);
      clearings_[database] = *clearings;
    } else {
      Flaw("the log of " + database, clearings.error().text);
    }
  }
}

Status BackupReader::FindHintOwners(size_t directory) {
  std::string at;
  for (;;) {
    std::optional<NodeId> owner;
    const Status scanned = directories_[directory].engine->Scan(
        storage::Space::kHints, at, {}, [&](std::string_view key, std::string_view) {
          if (const auto hint = storage::DecodeHintKey(key)) {
            owner = hint->owner;
          } else {
            Flaw(directories_[directory].name, "a hint's key is damaged");
            ++damaged_hint_keys_;
          }
          return !owner.has_value();
        });
    if (!scanned) {
      return Fail(scanned.error().code,
                  fmt::format("node {}: {}", directories_[directory].name, scanned.error().text));
    }
    if (!owner) return {};
    sources_.push_back({.directory = directory, .hint_owner = owner, .rows = {}, .next = {}});
    at = storage::EndOfHints(*owner);
    if (at.empty()) return {};
  }
}

void BackupReader::Fill(Source* source) {
  Directory& directory = directories_[source->directory];
  while (source->rows.empty() && !source->next.empty()) {
    storage::StoreResult page =
        storage::ScanPage(directory.engine.get(), {.id = 0,
                                                   .key = std::move(source->next),
                                                   .action = storage::ScanVerb{.end = {}},
                                                   .hint_owner = source->hint_owner});
    source->next = std::move(page.next);
    if (!page.record) {
      // What follows is left to the other nodes' copies.
      Flaw(directory.name, "cannot be read to its end: " + page.record.error().text);
      source->next.clear();
      return;
    }
    for (storage::ScannedRow& row : page.rows) {
      ++rows_;
      if (directory.supplies && !directory.supplies(storage::BucketIn(row.key))) continue;
      if (row.record && source->hint_owner && storage::IsHintNote(*row.record)) continue;
      if (row.record) {
        source->rows.push_back(std::move(row));
        continue;
      }
      const auto named = storage::DecodeKey(row.key);
      Flaw(named ? fmt::format("{}: key {} of bucket {}", directory.name, DescribeKey(named->key),
                               Quoted(named->bucket))
                 : directory.name,
           row.record.error().text);
    }
  }
}

Result<bool> BackupReader::Holds(const std::string& key) {
  if (keys_in_logs_.contains(key)) return true;
  std::string joined;
  for (const Source& source : sources_) {
    const Directory& directory = directories_[source.directory];
    if (!directory.Supplies(storage::BucketIn(key))) continue;
    const std::string row_key =
        source.hint_owner ? storage::EncodeHintKey(*source.hint_owner, key) : key;
    std::string row;
    const auto found =
        directory.engine->Get(source.hint_owner ? storage::Space::kHints : storage::Space::kData,
                              row_key, storage::Tier::kDisk, &row);
    if (found && *found == storage::Presence::kAbsent) continue;
    if (!found || !storage::UnsealRecord(row_key, &row)) {
      return Fail(Code::kCorruption, fmt::format("the backup of {} is damaged", directory.name));
    }
    if (source.hint_owner && storage::IsHintNote(row)) continue;
    if (!storage::IsVoted(row) && storage::SiblingsIn(row) > 0) return true;
    JoinRow(source.directory, std::move(row), &joined);
  }
  const storage::Voted row = *storage::DecodeVoted(joined);
  const bool committed = !row.holder.empty() && IsCommitted(row.holder, storage::BucketIn(key));
  const auto record = storage::DecodeOutline(committed ? row.held : row.record);
  if (!record) return std::unexpected(record.error());
  return !record->empty();
}

std::optional<BackupRecord> BackupReader::Next() {
  if (!next_) return std::nullopt;
  std::optional<BackupRecord> record = std::exchange(next_, Read());
  record->chunks_follow =
      next_ && storage::IsChunkOf(next_->key, storage::KeyWithoutChunk(record->key));
  return record;
}

std::optional<BackupRecord> BackupReader::Read() {
  for (;;) {
    const std::string* least = logged_.empty() ? nullptr : &logged_.begin()->first;
    for (const Source& source : sources_) {
      if (source.rows.empty()) continue;
      if (least == nullptr || source.rows.front().key < *least) least = &source.rows.front().key;
    }
    if (least == nullptr) return std::nullopt;
    std::string key = *least;
    const auto named = storage::DecodeKey(key);
    const bool wanted = named && !storage::HoldsTransactions(named->bucket);
    std::string joined;
    for (Source& source : sources_) {
      if (source.rows.empty() || source.rows.front().key != key) continue;
      if (!named) Flaw(directories_[source.directory].name, named.error().text);
      if (wanted) JoinRow(source.directory, *std::move(source.rows.front().record), &joined);
      source.rows.pop_front();
      Fill(&source);
    }
    if (auto logged = logged_.extract(key)) JoinRow(0, std::move(logged.mapped()), &joined);
    if (const auto open = clearings_.find(storage::BucketIn(key)); open != clearings_.end()) {
      open->second.Apply(key, &joined);
    }
    const storage::Voted row = *storage::DecodeVoted(joined);
    const bool committed = !row.holder.empty() && IsCommitted(row.holder, storage::BucketIn(key));
    auto record = storage::DecodeRecord(committed ? row.held : row.record);
    if (Status ok = record ? TakeLog(key, &*record) : Status(); !ok)
      record = std::unexpected(ok.error());
    if (!record) {
      Flaw(fmt::format("key {} of bucket {}", DescribeKey(named->key), Quoted(named->bucket)),
           record.error().text);
    } else if (!record->empty()) {
      LeaveOutDeleted(key, &*record);
      return BackupRecord{.key = std::move(key),
                          .record = storage::WithoutGeneration(*std::move(record)),
                          .voted = storage::IsVoted(joined)};
    }
  }
}

Status BackupReader::TakeLog(const std::string& key, lattice::Record* record) {
  const auto log = storage::ChunkLog::TakeFrom(record);
  if (!log) return std::unexpected(log.error());
  for (const auto& [chunk, change] : log->entries()) {
    logged_.emplace(storage::KeyOfChunk(key, chunk), change);
  }
  return {};
}

void BackupReader::LeaveOutDeleted(const std::string& key, lattice::Record* record) {
  if (!deleted_.empty() && storage::IsChunkOf(key, deleted_key_)) {
    deleted_.RemoveFrom(record);
    return;
  }
  deleted_ = types::DeletedDots::NotedIn(record->context());
  if (!deleted_.empty()) deleted_key_ = key;
}

void BackupReader::JoinRow(size_t directory, std::string row, std::string* joined) {
  if (row == *joined) return;
  auto record = storage::DecodeRecord(row);
  if (!record) return Flaw(directories_[directory].name, record.error().text);
  if (joined->empty()) {
    *joined = std::move(row);
  } else if (storage::IsVoted(row) || storage::IsVoted(*joined)) {
    *joined = *storage::JoinVoted(row, *joined);
  } else {
    record->Join(*storage::DecodeRecord(*joined));
    *joined = storage::EncodeRecord(*record);
  }
}

std::string BackupReader::ReadOwnRecord(std::string_view bucket, std::string_view name,
                                        std::string_view subject, const std::string& what) {
  const std::string key = storage::EncodeKey({ring::TokenOf(bucket, name).value, bucket, name});
  std::string joined;
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (!directories_[i].Supplies(subject)) continue;
    std::string row;
    const auto found =
        directories_[i].engine->Get(storage::Space::kData, key, storage::Tier::kDisk, &row);
    if (found && *found == storage::Presence::kAbsent) continue;
    if (found && storage::UnsealRecord(key, &row)) {
      JoinRow(i, std::move(row), &joined);
    } else {
      Flaw(directories_[i].name, what + " cannot be read");
    }
  }
  return joined;
}

bool BackupReader::IsCommitted(std::string_view transaction, std::string_view bucket) {
  if (const auto known = verdicts_.find(transaction); known != verdicts_.end()) {
    return known->second;
  }
  const bool committed =
      storage::SaysCommitted(ReadOwnRecord(storage::BucketOfTransaction(transaction), transaction,
                                           bucket, "the record of a transaction"));
  if (verdicts_.size() == kVerdictsMax) verdicts_.clear();
  verdicts_.emplace(transaction, committed);
  return committed;
}

void BackupReader::Flaw(std::string where, std::string what) {
  ++flaw_count_;
  if (flaws_.size() < kFlawsMax) flaws_.push_back({std::move(where), std::move(what)});
}

}  // namespace eddy::tools

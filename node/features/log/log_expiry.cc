#include "node/features/log/log_expiry.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/text/words.h"
#include "model/types/chunks/chunked_key.h"
#include "node/features/log/database_logs.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// Lifetime::kNever for a tombstone too.
WallTime ExpiryOfKey(std::string_view record) {
  const WallTime until = storage::LifetimeOf(record, /*is_chunk=*/false).visible_until;
  return until == storage::Lifetime::kEnded ? storage::Lifetime::kNever : until;
}

// Requires a sound record.
std::string TombstoneOfExpired(std::string_view encoded) {
  lattice::Record record = *storage::DecodeOutline(encoded);
  record.Delete(lattice::CausalContext(record.context()));
  return storage::EncodeRecord(record);
}

}  // namespace

bool LogExpiry::HasExpired(std::string_view record, WallTime now) const {
  if (node_.view.doubts_time || ExpiryOfKey(record) > now) {
    return false;
  }
  const auto decoded = storage::DecodeRecord(record);
  return decoded && types::Elements(*decoded, now).type() == types::Type::kNone &&
         !types::ChunkedKey::ShowsChunks(*decoded, now);
}

void LogExpiry::Announce(OpContext& context, std::string_view key, LogEntry* entry) const {
  context.counters.Add(Count::kKeysExpired);
  const KeyEvents* const events = node_.logs.key_events();
  if (events == nullptr) return;
  const storage::RecordKey named = *storage::DecodeKey(key);
  node_.logs.Of(named.bucket)
      .AddMessages(events->OfExpiry({named.bucket, named.key}), context.now.wall, entry);
}

void LogExpiry::BeforeCommand(OpContext& context, DatabaseLog& log, OpenedKey* opened) const {
  if (!HasExpired(opened->record, log.TimeAt(context.now.wall))) return;
  LogEntry& entry = log.OpenEntry();
  std::string before = std::exchange(opened->record, TombstoneOfExpired(opened->record));
  log.Change(context.now.wall, entry, opened->key, std::move(before), opened->record);
  Announce(context, opened->key, &entry);
}

void LogExpiry::AfterRead(const OpContext& context, DatabaseLog& log,
                          std::string_view record) const {
  if (!storage::HasFields(record)) return;
  const WallTime now = log.TimeAt(context.now.wall);
  if (storage::HasExpiryBetween(record, log.voted_time(), now)) log.OpenEntry().has_outcomes = true;
}

LogExpiry::Found LogExpiry::FindIn(const Run& run) const {
  Found found;
  const WallTime voted = node_.logs.Of(run.coordination().bucket).voted_time();
  const auto has_new_expiry = [&](std::string_view record) {
    return storage::HasExpiryBetween(record, voted, run.time);
  };
  for (const Run::Key& key : run.keys()) {
    const std::string& record = key.opened.record;
    if (HasExpired(record, run.time)) found.expired.push_back({key.key, record});
    // A change is synced anyway, so its records are not worth searching.
    found.needs_time =
        found.needs_time || !run.outcome.changes.empty() ||
        (key.large && key.large->chunked->changed()) || has_new_expiry(record) ||
        (key.large && std::ranges::any_of(std::views::values(key.large->records), has_new_expiry));
  }
  return found;
}

void LogExpiry::AfterRun(OpContext& context, const Run& run, Found found, LogEntry* entry) const {
  entry->has_outcomes |= found.needs_time;
  const auto tends = [](const Run::Request& request) { return request.edit.tends; };
  for (auto& [key, before] : found.expired) {
    const ChangedRecords::Change* const change = entry->changes.Find(key);
    const std::string after = change != nullptr ? change->record : before;
    if (HasExpired(after, run.time)) {
      if (storage::HasChunks(after)) {
        // Its chunks must go with it, which takes a run of its own.
        if (std::ranges::any_of(run.requests, tends)) continue;
        context.inbox.large.push_back(
            {.coordination = {.key = key}, .words = PackWords({&types::kTend, 1})});
        continue;
      }
      node_.logs.Of(run.coordination().bucket)
          .Change(context.now.wall, *entry, key, std::move(before), TombstoneOfExpired(after));
    }
    Announce(context, key, entry);
  }
}

void LogExpiry::NoteWrite(std::string_view key, std::string_view record) const {
  KeyEvents* const events = node_.logs.key_events();
  if (events == nullptr) return;
  const storage::RecordKey named = *storage::DecodeKey(key);
  if (named.IsChunk()) return;
  const WallTime expires_at = ExpiryOfKey(record);
  if (expires_at != storage::Lifetime::kNever) {
    events->NoteExpiry({named.bucket, named.key}, expires_at);
  }
}

}  // namespace eddy::node

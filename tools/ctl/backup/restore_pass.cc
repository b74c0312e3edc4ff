#include "tools/ctl/backup/restore_pass.h"

#include <poll.h>

#include <algorithm>
#include <limits>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/ordered_bucket.h"
#include "base/rows/row_key.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "ring/token.h"
#include "server/insight/keys/hidden_names.h"
#include "storage/records/key.h"
#include "tools/backup/restore/restored_item.h"
#include "tools/ctl/interrupt.h"
#include "tools/tables/table_settings.h"

namespace eddy::tools {

namespace {

using Clock = std::chrono::steady_clock;

uint64_t RecordsAllowed(uint64_t rate, Clock::duration elapsed) {
  if (rate == 0) return std::numeric_limits<uint64_t>::max();
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(elapsed).count();
  return 1 + rate * static_cast<uint64_t>(ms) / 1000;
}

void AwaitRestoreReplies(client::Client* client) {
  if (client->in_flight() > 0) {
    client->Poll(std::chrono::milliseconds(10));
  } else {
    poll(nullptr, 0, 2);
  }
}

}  // namespace

RestorePass::RestorePass(const Output& output, const RestoreFlags& flags, const RestorePlan& plan,
                         RestoreSource* source, const Scope& scope)
    : output_(output),
      flags_(flags),
      plan_(plan),
      time_(source->time()),
      scope_(scope),
      rows_(source->RowCount()),
      reader_(source->ReadFrom(plan.lost().Names().empty() ? scope.from : 0)),
      progress_("records", RestoreShowsProgress(output)),
      last_taken_(scope.from) {}

RestoredKeys RestorePass::Run(client::Client* client, RestoreOptions options) && {
  options.lost = plan_.lost();
  options.continues = plan_.continues();
  options.has_had_loss = plan_.has_had_loss();
  options.buckets_then = plan_.buckets_then();
  options.name_of = [this](const std::string& key) { return NameOf(key); };
  options.bucket_for = [this](std::string_view bucket) {
    const std::string* const moved = plan_.tables().BucketFor(bucket);
    return moved != nullptr ? *moved : std::string(TargetOf(bucket));
  };
  options.imported_tables = plan_.tables().imported();
  const bool is_exact = options.exact;
  if (scope_.recorder != nullptr && !is_exact) options.holder = &held_.emplace(scope_.recorder);
  Restore restore(
      std::move(options),
      [this, client](wire::ClientRequest request, Restore::Done done) {
        request.quorum.r = plan_.ReadQuorumOf(request.bucket);
        client->Submit(std::move(request), std::move(done));
      },
      [this](const std::string& key, const Error& error) { ShowFailed(key, error); });
  if (scope_.live != nullptr) keys_.listed = SendAbsent(client, &restore);
  if (keys_.listed || !is_exact) Send(client, &restore);
  if (held_) held_->ReleaseUnused();
  keys_.elapsed = Clock::now() - began_;
  keys_.later = restore.tally().later();
  progress_.Hide();
  keys_.counts = restore.tally().counts();
  keys_.account = restore.tally().account();
  keys_.displaced = restore.tally().displaced();
  keys_.unfilled = restore.tally().unfilled();
  keys_.deleted_or_lost = restore.tally().deleted_or_lost();
  keys_.equal_collections = restore.tally().equal_collections();
  if (restore.tally().first_failed() || !keys_.complete)
    keys_.continue_from = TokenToContinue(restore);
  return std::move(keys_);
}

Status RestorePass::SendAbsent(client::Client* client, Restore* restore) {
  const auto buckets = scope_.live->Buckets(plan_.record().targets.buckets);
  if (!buckets) return std::unexpected(buckets.error());
  std::map<std::string, std::string> live_by_saved;
  for (const std::string& bucket : *buckets)
    live_by_saved[flags_.copies_bucket() ? flags_.bucket : bucket] = bucket;
  for (const auto& [name, table] : plan_.tables().tables()) {
    if (const std::string* const live = plan_.tables().BucketFor(table.Bucket()))
      live_by_saved[table.Bucket()] = *live;
  }
  for (const auto& each : live_by_saved) {
    Status listed = scope_.live->List(each.second, plan_.ReadQuorumOf(each.second),
                                      [&](const std::vector<std::string>& keys) {
                                        return SendAbsentAmong(each.first, keys, client, restore);
                                      });
    if (!listed) return listed;
  }
  return {};
}

Status RestorePass::SendAbsentAmong(const std::string& saved, const std::vector<std::string>& keys,
                                    client::Client* client, Restore* restore) {
  // All look-ups come first, because they may wait for the disk.
  std::vector<std::string> absent;
  for (const std::string& name : keys) {
    std::string key = storage::EncodeKey({ring::TokenOf(saved, name).value, saved, name});
    const Result<bool> is_saved = reader_.Holds(key);
    if (!is_saved) return std::unexpected(is_saved.error());
    if (!*is_saved) absent.push_back(std::move(key));
  }
  for (auto next = absent.begin(); next != absent.end() && !MustStop(*restore);) {
    if (restore->Ready() && IsWithinRate()) {
      ++taken_;
      restore->TakeAbsent(*next++);
    } else {
      AwaitRestoreReplies(client);
      NoteProgress(*restore, 0);
    }
  }
  client->Drain();
  return MustStop(*restore) ? Fail(Code::kUnavailable, "the restore has stopped") : Status();
}

void RestorePass::Send(client::Client* client, Restore* restore) {
  RecordQueue records(&reader_, [this](BackupRecord* record) { return IsWanted(record); });
  // At full speed, because the operator waits.
  const auto is_finishing = [&] {
    return Interrupted() && restore->IsWithinCollection() && !restore->tally().gave_up();
  };
  const auto awaits_lock = [&] { return held_ && held_->has_waiting(); };
  bool has_said_so = false;
  while (!restore->idle() || is_finishing() || !(records.HasEnded() || MustStop(*restore))) {
    // Bounded, because some records need no request.
    constexpr uint64_t kTakenAtOnce = 1024;
    uint64_t room = kTakenAtOnce;
    while (room > 0 && restore->Ready() && !awaits_lock()) {
      if (!is_finishing() && (MustStop(*restore) || !IsWithinRate())) break;
      std::optional<BackupRecord> next = records.Pop();
      if (!next) break;
      // A chunk that is only compared causes no request.
      if (restore->IsWithinCollection() || storage::ChunkIn(next->key).empty()) ++taken_;
      --room;
      last_taken_ = std::max(scope_.from, storage::TokenOfKey(next->key));
      restore->Take(std::move(*next));
    }
    if (is_finishing() && !std::exchange(has_said_so, true)) {
      progress_.Hide();
      output_.Note("Completing a large collection before stopping.");
    }
    if (awaits_lock() && client->in_flight() == 0) held_->LockWaiting(NextCollections(records));
    room == 0 ? client->Poll(Duration()) : AwaitRestoreReplies(client);
    NoteProgress(*restore, records.RowsPassed());
  }
  keys_.complete = records.HasEnded();
}

bool RestorePass::IsWithinRate() const {
  return taken_ < RecordsAllowed(flags_.rate, Clock::now() - began_);
}

bool RestorePass::MustStop(const Restore& restore) const {
  return Interrupted() || restore.tally().gave_up() ||
         (scope_.recorder != nullptr && scope_.recorder->is_superseded());
}

uint64_t RestorePass::TokenToContinue(const Restore& restore) const {
  return std::min(last_taken_, restore.tally().FirstUnfinishedToken().value_or(UINT64_MAX));
}

void RestorePass::NoteProgress(const Restore& restore, uint64_t rows) {
  constexpr uint64_t kPercentMax = 99;
  const uint64_t keys =
      restore.tally().counts().restored + restore.tally().later().count(KeyOutcome::kNewer);
  progress_.Update(rows, rows_, keys);
  if (scope_.recorder == nullptr) return;
  const uint64_t percent =
      rows_ > 0U && scope_.from == 0 ? rows * 100 / *rows_ : last_taken_ / (UINT64_MAX / 100);
  scope_.recorder->NoteProgress(keys, std::min(percent, kPercentMax), TokenToContinue(restore));
}

std::vector<KeyHolder::Key> RestorePass::NextCollections(const RecordQueue& records) const {
  // About a second's work, because clients cannot use them meanwhile.
  constexpr uint64_t kRecordsAhead = 8192;
  std::vector<KeyHolder::Key> keys;
  for (const std::string& key : records.NextCollections(
           std::min(flags_.rate == 0 ? kRecordsAhead : flags_.rate, kRecordsAhead))) {
    if (flags_.options.equal_collections.contains(key)) continue;
    const auto named = storage::DecodeKey(key);
    keys.emplace_back(TargetOf(named->bucket), named->key);
  }
  return keys;
}

bool RestorePass::IsWanted(BackupRecord* record) {
  if (scope_.only != nullptr) return scope_.only->contains(storage::KeyWithoutChunk(record->key));
  if (storage::TokenOfKey(record->key) < scope_.from && !IsLost(record->key)) return false;
  const auto named = storage::DecodeKey(record->key);
  if (IsOrderedBucket(named->bucket)) {
    if (!plan_.tables().IsChosen(named->bucket)) return false;
    StripStreamEvents(&record->record);
    if (plan_.tables().BucketFor(named->bucket) != nullptr) return true;
    if (record->record.LastWriter(WallTime()) != nullptr) ++keys_.refused_items;
    return false;
  }
  if (!flags_.table.empty() || time_.LeavesOut(named->bucket)) return false;
  if (!flags_.bucket.empty() && named->bucket != flags_.bucket) return false;
  if (!plan_.settings().Withholds(TargetOf(named->bucket))) return true;
  if (!named->IsChunk() && !record->record.IsTombstone()) ++keys_.withheld;
  return false;
}

std::string_view RestorePass::TargetOf(std::string_view bucket) const {
  return flags_.copies_bucket() ? std::string_view(flags_.as) : bucket;
}

bool RestorePass::IsLost(const std::string& key) const {
  const auto named = storage::DecodeKey(key);
  if (!named) return false;
  if (const std::string* const items = plan_.tables().BucketFor(named->bucket)) {
    // An item may have another token in the cluster, so the whole table counts.
    return plan_.lost().Contains(ListedParent(OrderedBucket::Parse(*items)->parent));
  }
  const ring::BucketLoss* const loss = ring::FindLoss(plan_.lost().losses, named->bucket);
  return loss != nullptr && loss->Contains(ring::TokenOf(named->bucket, named->key));
}

void RestorePass::ShowFailed(const std::string& key, const Error& error) {
  if (storage::IsOrderedKey(key)) ++keys_.failed_items;
  if (shown_++ >= kRestoreShownMax) return;
  progress_.Hide();
  output_.Aside(fmt::format("{}: {}: {}", NameOf(key), CodeName(error.code), error.text));
}

std::string RestorePass::NameOf(const std::string& key) const {
  const auto named = storage::DecodeKey(key);
  if (!IsOrderedBucket(named->bucket)) {
    return fmt::format("{} in bucket {}", DescribeKey(named->key), Quoted(TargetOf(named->bucket)));
  }
  const insight::HiddenNames names(plan_.tables().tables());
  return fmt::format("{} in {}", names.Key(named->bucket, named->key).value_or("an item"),
                     names.Bucket(named->bucket));
}

}  // namespace eddy::tools

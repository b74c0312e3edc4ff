#include "tools/ctl/backup/restore_pass.h"

#include <poll.h>

#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/figures.h"
#include "base/ordered_bucket.h"
#include "base/text.h"
#include "ring/token.h"
#include "server/insight/hidden_names.h"
#include "storage/key.h"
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

}  // namespace

RestorePass::RestorePass(const Output& output, const RestoreFlags& flags, const RestorePlan& plan,
                         RestoreSource* source, uint64_t from)
    : output_(output),
      flags_(flags),
      plan_(plan),
      time_(source->time()),
      from_(from),
      rows_(source->RowCount()),
      reader_(source->ReadFrom(plan.lost().Names().empty() ? from : 0)),
      progress_("records", RestoreShowsProgress(output)),
      last_taken_(from) {}

RestoredKeys RestorePass::Run(client::Client* client, RestoreOptions options) && {
  options.lost = plan_.lost();
  options.buckets_then = plan_.buckets_then();
  options.name_of = [this](const std::string& key) { return NameOf(key); };
  options.bucket_for = [this](std::string_view bucket) {
    const std::string* const moved = plan_.tables().BucketFor(bucket);
    return moved != nullptr ? *moved : std::string(TargetOf(bucket));
  };
  Restore restore(
      std::move(options),
      [client](wire::ClientRequest request, Restore::Done done) {
        client->Submit(std::move(request), std::move(done));
      },
      [this](const std::string& key, const Error& error) { ShowFailed(key, error); });
  Send(client, &restore);
  progress_.Hide();
  keys_.counts = restore.counts();
  keys_.account = restore.account();
  keys_.unfilled = restore.unfilled();
  keys_.equal_collections = restore.equal_collections();
  if (const auto& failed = restore.first_failed()) {
    keys_.continue_from = storage::TokenOfKey(*failed);
  } else if (!keys_.complete) {
    keys_.continue_from = last_taken_;
  }
  return std::move(keys_);
}

void RestorePass::Send(client::Client* client, Restore* restore) {
  const Clock::time_point began = Clock::now();
  uint64_t taken = 0;
  bool reading = true;
  while (reading || !restore->idle()) {
    while (reading && restore->Ready() && !Interrupted() &&
           taken < RecordsAllowed(flags_.rate, Clock::now() - began)) {
      std::optional<BackupRecord> next = NextWanted(client);
      if (Interrupted()) break;
      if (!next) {
        keys_.complete = true;
        reading = false;
        break;
      }
      ++taken;
      last_taken_ = std::max(from_, storage::TokenOfKey(next->key));
      restore->Take(std::move(*next));
    }
    if (Interrupted() || restore->gave_up()) reading = false;
    if (client->in_flight() > 0) {
      client->Poll(std::chrono::milliseconds(10));
    } else if (reading) {
      poll(nullptr, 0, 5);
    }
    progress_.Update(reader_.rows(), rows_, restore->counts().restored);
  }
  keys_.elapsed = Clock::now() - began;
}

std::optional<BackupRecord> RestorePass::NextWanted(client::Client* client) {
  constexpr uint64_t kSkippedPerPoll = 1024;
  for (uint64_t read = 1; !Interrupted(); ++read) {
    // Skipping other buckets may take longer than the deadlines and leases of the keys in flight.
    if (read % kSkippedPerPoll == 0 && client->in_flight() > 0) client->Poll(Duration());
    auto next = reader_.Next();
    if (!next) return next;
    if (storage::TokenOfKey(next->key) < from_ && !IsLost(next->key)) continue;
    const auto named = storage::DecodeKey(next->key);
    if (named && IsOrderedBucket(named->bucket)) {
      if (plan_.tables().IsChosen(named->bucket)) StripStreamEvents(&next->record);
      if (plan_.tables().BucketFor(named->bucket) != nullptr) return next;
      const bool is_item = next->record.LastWriter(WallTime()) != nullptr;
      if (is_item && plan_.tables().IsChosen(named->bucket)) ++keys_.refused_items;
      continue;
    }
    if (!flags_.table.empty() || (named && time_.LeavesOut(named->bucket))) continue;
    if (!flags_.bucket.empty() && (!named || named->bucket != flags_.bucket)) continue;
    if (!named || !plan_.settings().Withholds(TargetOf(named->bucket))) return next;
    if (!named->IsChunk() && !next->record.IsTombstone()) ++keys_.withheld;
  }
  return std::nullopt;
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
  if (shown_++ >= kRestoreShownMax) return;
  progress_.Hide();
  output_.Aside(fmt::format("{}: {}: {}", NameOf(key), CodeName(error.code), error.text));
}

std::string RestorePass::NameOf(const std::string& key) const {
  const auto named = storage::DecodeKey(key);
  if (!IsOrderedBucket(named->bucket)) {
    return fmt::format("{} in bucket {}", Quoted(named->key), Quoted(TargetOf(named->bucket)));
  }
  const insight::HiddenNames names(plan_.tables().tables());
  return fmt::format("{} in {}", names.Key(named->bucket, named->key).value_or("an item"),
                     names.Bucket(named->bucket));
}

}  // namespace eddy::tools

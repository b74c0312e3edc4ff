#include "tools/backup/restore.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "model/types/chunks/chunks.h"
#include "model/types/collection.h"
#include "storage/key.h"
#include "storage/record_codec.h"
#include "tools/backup/record_parts.h"
#include "tools/backup/returned_record.h"
#include "tools/backup/shown_values.h"
#include "wire/context_token.h"

namespace eddy::tools {

namespace {

using lattice::Record;
using lattice::Sibling;

}  // namespace

Restore::Restore(RestoreOptions options, Submit submit, Failed failed)
    : options_(std::move(options)),
      submit_(std::move(submit)),
      failed_(std::move(failed)),
      window_(options_.window, ByteWindow::kWrittenBytesMax) {}

std::optional<Record> Restore::LivePartOf(const Work& work) const {
  const WallTime now = options_.now ? options_.now() : WallTime{};
  const Record& record = work.record;
  if (types::HasParts(record)) {
    const bool lives = types::Elements(record, now).type() != types::Type::kNone;
    return lives ? std::optional(record) : std::nullopt;
  }
  std::vector<Sibling> live;
  if (options_.buckets_then.LastWriterWins(work.bucket)) {
    // What it won over is not seen again, not even when the winner has expired.
    const Sibling* const winner = record.LastWriter(now);
    if (winner == nullptr) return std::nullopt;
    if (options_.buckets_now.LastWriterWins(work.bucket)) return record;
    live.push_back(*winner);
  } else {
    std::ranges::copy_if(record.siblings(), std::back_inserter(live),
                         [&](const Sibling& sibling) { return !sibling.ExpiredAt(now); });
  }
  if (live.empty()) return std::nullopt;
  return Record::FromParts(record.context(), std::move(live), record.marks());
}

void Restore::Take(BackupRecord taken) {
  CHECK(Ready());
  const auto named = storage::DecodeKey(taken.key);
  CHECK(named.has_value());
  auto work = std::make_unique<Work>(Work{.key = taken.key,
                                          .bucket = std::string(named->bucket),
                                          .client_key = std::string(named->key),
                                          .chunk = std::string(named->chunk),
                                          .record = std::move(taken.record)});
  const bool deleted = work->record.IsTombstone();
  // What lies in several records comes back as it was, each for itself: what was removed since then
  // stays so.
  const bool is_part = named->IsChunk() || types::ChunkLevels(work->record.context()) > 0;
  if (!deleted && !is_part) {
    auto live = LivePartOf(*work);
    if (!live) {
      ++counts_.expired;
      return;
    }
    work->record = *std::move(live);
  }
  for (const Sibling& sibling : work->record.siblings()) {
    work->bytes += sizeof(Sibling) + sibling.field.size() + sibling.value.size();
  }
  CHECK(under_way_.insert(work->key).second);
  window_.Add(work->bytes);
  if (deleted || is_part) {
    work->outcome = deleted ? &RestoreCounts::tombstones : &RestoreCounts::back;
    work->parts = PartsOf(work->record, options_.part_bytes_max);
    return SendPart(std::move(work));
  }
  const Work& asked = *work;
  Ask(asked, wire::GetAction{.record = true},
      [this, work = std::move(work)](const wire::ClientReply& reply) mutable {
        if (reply.error) return Finish(*work, reply.error);
        Compare(std::move(work), reply);
      });
}

Result<Record> Restore::RecordThere(const Work& work, const wire::ClientReply& reply) {
  if (!reply.result.empty()) return storage::DecodeRecord(reply.result);
  auto context = wire::DecodeContextToken(reply.context, work.bucket, work.client_key);
  if (!context) return std::unexpected(context.error());
  std::vector<Sibling> shown;
  for (const wire::ShownSibling& sibling : reply.siblings) {
    shown.push_back({.dot = sibling.dot,
                     .timestamp = sibling.timestamp,
                     .expires_at = sibling.expires_at,
                     .value = sibling.value});
  }
  auto there = Record::FromParts(*std::move(context), std::move(shown));
  if (!there) return Fail(Code::kCorruption, "the node returned an invalid record");
  return *std::move(there);
}

void Restore::Compare(WorkPointer work, const wire::ClientReply& reply) {
  const auto there = RecordThere(*work, reply);
  if (!there) return Finish(*work, there.error());
  Record joined = *there;
  joined.Join(work->record);
  const auto holds = [](const Record& record, lattice::Dot dot) {
    return std::ranges::binary_search(record.siblings(), dot, {}, &Sibling::dot);
  };
  // Each part counts for itself.
  const bool one_wins =
      options_.buckets_now.LastWriterWins(work->bucket) && !types::HasParts(joined);
  const Sibling* const winner = one_wins ? joined.LastWriter(WallTime{}) : nullptr;
  const bool more = std::ranges::any_of(joined.siblings(), [&](const Sibling& sibling) {
    return !holds(*there, sibling.dot) && (!one_wins || &sibling == winner);
  });
  const bool same = std::ranges::any_of(
      work->record.siblings(), [&](const Sibling& sibling) { return holds(*there, sibling.dot); });
  if (more) {
    work->outcome = &RestoreCounts::back;
  } else if (same) {
    work->outcome = &RestoreCounts::there;
  } else if (!joined.siblings().empty()) {
    work->outcome = &RestoreCounts::newer;
  } else if (options_.over_deletes) {
    // As writes that have seen the delete.
    work->outcome = &RestoreCounts::back;
    const WallTime now = options_.now ? options_.now() : WallTime{};
    work->record = ReturnedRecord(there->context(),
                                  types::HasParts(work->record) ? SettledSiblings(work->record, now)
                                                                : work->record.siblings(),
                                  now);
  } else {
    work->outcome = &RestoreCounts::deleted;
  }
  if (there->Includes(work->record)) return Finish(*work, std::nullopt);
  work->parts = PartsOf(work->record, options_.part_bytes_max);
  SendPart(std::move(work));
}

void Restore::SendPart(WorkPointer work) {
  const Work& sent = *work;
  wire::RestoreAction action{.record = std::move(work->parts[work->next++]), .chunk = work->chunk};
  Ask(sent, std::move(action),
      [this, work = std::move(work)](const wire::ClientReply& reply) mutable {
        if (reply.error || work->next == work->parts.size()) return Finish(*work, reply.error);
        SendPart(std::move(work));
      });
}

void Restore::Ask(const Work& work, decltype(wire::ClientRequest::action) action, Done done) {
  wire::ClientRequest request;
  request.bucket = work.bucket;
  request.key = work.client_key;
  request.quorum = options_.quorum;
  request.deadline = options_.deadline;
  request.action = std::move(action);
  submit_(std::move(request), std::move(done));
}

void Restore::Finish(const Work& work, const std::optional<Error>& error) {
  if (!error && !work.chunk.empty()) {
    failures_in_row_ = 0;  // its key counts
  } else if (!error) {
    ++counts_.restored;
    ++(counts_.*work.outcome);
    failures_in_row_ = 0;
  } else {
    ++counts_.failed;
    // A record that is wrong in itself says nothing about the cluster.
    const bool refused = error->code == Code::kInvalidArgument || error->code == Code::kTooLarge;
    failures_in_row_ = refused ? 0 : failures_in_row_ + 1;
    if (!first_failed_ || work.key < *first_failed_) first_failed_ = work.key;
    failed_(work.key, *error);
  }
  window_.Remove(work.bytes);
  under_way_.erase(work.key);
}

}  // namespace eddy::tools

#include "tests/simulator/bugs/log_bugs.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "model/types/chunks/chunk_summary.h"
#include "node/features/log/listings.h"
#include "node/features/log/messages/log_messages.h"
#include "node/operation.h"
#include "node/routing/bucket.h"
#include "storage/features/log/clearings.h"
#include "storage/features/log/log_row.h"
#include "storage/features/transaction_buckets.h"
#include "storage/features/voted/voted.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "tests/simulator/plan.h"

namespace eddy::sim {

namespace {

using VoteRecords = std::map<std::string, std::string>;

VoteRecords RecordsOf(const wire::WriteRequest& request) {
  VoteRecords records = {{request.key, request.record}};
  for (const auto& [key, record] : request.more) records.emplace(key, record);
  return records;
}

void SetRecords(const VoteRecords& records, wire::WriteRequest* request) {
  std::tie(request->key, request->record) = *records.begin();
  request->more.clear();
  for (const auto& [key, record] : records) {
    if (key != request->key) request->more.push_back({key, record});
  }
}

// The key of the log's row if the request is a vote, and else empty.
std::string LogKeyIn(const wire::WriteRequest& request) {
  if (request.background) return {};
  if (storage::IsLogKey(request.key)) return request.key;
  const auto row = std::ranges::find_if(request.more, storage::IsLogKey, &wire::KeyedRecord::key);
  return row == request.more.end() ? std::string() : row->key;
}

void PlantInVote(PlantedBug bug, const std::string& log_key, wire::WriteRequest* request) {
  VoteRecords records = RecordsOf(*request);
  const std::string encoded = records.at(log_key);
  if (bug == PlantedBug::kLogAppliedAtLeader) {
    records = {{log_key, encoded}};
  } else if (bug == PlantedBug::kLogUnsynced) {
    request->durability = static_cast<uint8_t>(storage::Durability::kMemory);
  }
  SetRecords(records, request);
}

// Only the leader's own pages of one key's chunks, from which it builds the index.
void SpareClearedChunks(const storage::ScanVerb& scan, storage::StoreResult* page) {
  const std::string flushed = node::BucketTable::RedisBucket(RedisPlan::kFlushedDatabase);
  storage::Clearings latest;
  latest.Add({.generation = INT64_MAX});
  for (storage::ScannedRow& row : page->rows) {
    if (scan.digests_only || !row.record || types::IsSummary(*row.record)) continue;
    const auto key = storage::DecodeKey(row.key);
    if (key && key->bucket == flushed && key->IsChunk() &&
        scan.end == storage::KeyBehindChunks(storage::KeyWithoutChunk(row.key))) {
      latest.Stamp(row.key, &*row.record);
    }
  }
}

void DropListedChanges(std::string* result) {
  node::ListingReply listed = node::ListingReply::Decode(*result);
  if (!listed.changes || !listed.changes->keys.contains("version")) return;
  listed.changes->keys.clear();
  *result = listed.Encode();
}

}  // namespace

void PlantInLogMessage(PlantedBug bug, wire::PeerMessage* message) {
  if (!IsOfLogs(bug)) return;
  if (auto* const answer = std::get_if<wire::ForwardReply>(message)) {
    if (bug == PlantedBug::kListingMissesChange) DropListedChanges(&answer->reply.result);
    if (bug == PlantedBug::kListingByOwnClock) answer->reply.read_at = {};
  }
  if (auto* const write = std::get_if<wire::WriteRequest>(message)) {
    if (const std::string key = LogKeyIn(*write); !key.empty()) PlantInVote(bug, key, write);
  } else if (auto* const read = std::get_if<wire::ReadRequest>(message)) {
    const auto key = storage::DecodeKey(read->key);
    if (bug == PlantedBug::kLogGapIgnored && !read->as_owner &&
        key->bucket == node::BucketTable::RedisBucket(RedisPlan::kLinearizableDatabase)) {
      read->key = storage::EncodeKey({key->token, key->bucket, "absent"});
    }
  }
}

std::optional<wire::WriteReply> PlantInLogSend(PlantedBug bug, wire::PeerMessage* message) {
  if (auto* const reply = std::get_if<wire::WriteReply>(message)) {
    const bool is_superseded = reply->error && reply->error->reason == Reason::kSuperseded;
    if (bug == PlantedBug::kLogPromiseIgnored && is_superseded) reply->error.reset();
  }
  const auto* const write = std::get_if<wire::WriteRequest>(message);
  const bool only_confirms = bug == PlantedBug::kLogReadUnconfirmed && write != nullptr &&
                             !LogKeyIn(*write).empty() &&
                             write->durability != static_cast<uint8_t>(storage::Durability::kSync);
  return only_confirms ? std::optional(wire::WriteReply{.op = write->op}) : std::nullopt;
}

std::vector<storage::StoreVerb> PlantBeforeLogVerb(PlantedBug bug, const storage::StoreVerb& verb) {
  std::vector<storage::StoreVerb> verbs;
  const auto* const join = std::get_if<storage::JoinVerb>(&verb.action);
  if (bug != PlantedBug::kLogAppliedUndecided || join == nullptr || !storage::IsLogKey(verb.key)) {
    return verbs;
  }
  const auto row = storage::DecodeLogRow(join->record);
  if (!row) return verbs;
  auto changes = storage::JoinChanges(*row);
  for (auto& [key, record] : *changes) {
    verbs.push_back({.id = node::kNobodyWaits,
                     .key = key,
                     .action = storage::JoinVerb{.record = std::move(record)}});
  }
  return verbs;
}

std::vector<wire::Publication> PlantEarlyMessages(PlantedBug bug, const storage::StoreVerb& verb) {
  const auto* const join = std::get_if<storage::JoinVerb>(&verb.action);
  if (bug != PlantedBug::kMessageBeforeDecision || join == nullptr ||
      !storage::IsLogKey(verb.key)) {
    return {};
  }
  const auto row = storage::DecodeLogRow(join->record);
  if (!row) return {};
  return node::LogMessages::Decode(row->messages)->messages;
}

void PlantInLogResult(PlantedBug bug, std::string_view key, storage::StoreResult* result) {
  const bool loses = bug == PlantedBug::kLogEntryUnrecovered ||
                     bug == PlantedBug::kLogOutcomesLost || bug == PlantedBug::kReplyInLaterEntry;
  if (!loses || !storage::IsLogKey(key) || !result->record) return;
  const std::string encoded = *result->record;
  storage::Voted voted = *storage::DecodeVoted(encoded);
  // Only a promise leaves a row so.
  if (storage::IsSettled(voted) || voted.record.empty()) return;
  storage::LogRow row = *storage::DecodeLogRow(encoded);
  if (bug == PlantedBug::kLogEntryUnrecovered) {
    row.changes.clear();
  } else if (bug == PlantedBug::kReplyInLaterEntry) {
    std::erase_if(row.changes, [](const storage::LogRow::Change& change) {
      return storage::HoldsTransactions(storage::BucketIn(change.key));
    });
  } else {
    row.outcomes = {};
  }
  const std::string falsified = storage::EncodeLogRow(row);
  voted.record = storage::DecodeVoted(falsified)->record;
  result->record = storage::EncodeVoted(voted);
}

void PlantInLogPage(PlantedBug bug, const storage::StoreVerb& scan, storage::StoreResult* page) {
  if (bug == PlantedBug::kSummaryIgnoresClearing) {
    return SpareClearedChunks(std::get<storage::ScanVerb>(scan.action), page);
  }
  if (bug != PlantedBug::kSweepMissesRecords && bug != PlantedBug::kGenerationLost) return;
  const std::string flushed = node::BucketTable::RedisBucket(RedisPlan::kFlushedDatabase);
  if (std::get<storage::ScanVerb>(scan.action).bucket != flushed) return;
  if (bug == PlantedBug::kSweepMissesRecords) {
    // Only the sweep of a flush begins at the empty key.
    const auto from = storage::DecodeKey(scan.key);
    if (from && from->key.empty()) page->rows.clear();
    return;
  }
  for (storage::ScannedRow& row : page->rows) {
    if (!row.record || storage::GenerationOf(*row.record) == 0) continue;
    row.record =
        storage::EncodeRecord(storage::WithoutGeneration(*storage::DecodeRecord(*row.record)));
  }
}

void OutdatedColdReads::NoteVerb(const storage::StoreVerb& verb) {
  if (std::holds_alternative<storage::PromiseVerb>(verb.action) && storage::IsLogKey(verb.key)) {
    ++elections_;
  } else if (std::holds_alternative<storage::ReadVerb>(verb.action) &&
             verb.id != node::kNobodyWaits && !storage::IsLogKey(verb.key) &&
             missed_.erase(verb.key) > 0) {
    reading_[verb.id] = verb.key;
  }
}

void OutdatedColdReads::Falsify(storage::StoreResult* result) {
  const auto key = reading_.extract(result->id);
  if (key.empty() || !result->record) return;
  const Read read{elections_, *result->record};
  Read& last = last_reads_.try_emplace(key.mapped(), read).first->second;
  if (last.elections != elections_) result->record = last.record;
  last = read;
}

}  // namespace eddy::sim

// What a store does for background work: the census, scans, summaries, trees and repairs.
#include <algorithm>
#include <utility>

#include "storage/features/chunk_summaries.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/scan.h"
#include "storage/store.h"
#include "storage/trees/tree_verbs.h"

namespace eddy::storage {

void Store::FollowBuckets(TreeKeeper::Naming former) {
  if (former) {
    const std::vector<bool> affected = census_.PartitionsWith([&](std::string_view bucket) {
      return former(bucket) != trees_->options().replicas_of(bucket);
    });
    trees_->Rename(std::move(former), affected);
  }
  if (rows_.journal() != nullptr) rows_.journal()->FollowBuckets();
}

std::optional<WallTime> Store::CountWrite(const StoreVerb& verb, const LoadedRecord& before,
                                          std::string_view after) {
  const bool is_repair = verb.background && std::holds_alternative<JoinVerb>(verb.action);
  if (is_repair && !ChunkIn(verb.key).empty()) census_.NoteLateChunk(verb.key);
  const size_t bytes = before.outlined ? before.outlined_bytes : before.record.size();
  if (bytes >= Engine::kLargeRowBytes) rows_.engine()->NoteReplaced(verb.key, bytes);
  if (rows_.cached().sizes() != nullptr) rows_.cached().sizes()->Note(verb.key, after.size());
  return census_.Change(verb.key, {before.record, bytes}, after);
}

bool Store::Execute(const Call& call, const CensusVerb* census) {
  std::vector<Census::Staged> staged;
  for (const StagedWrite& each : rows_.turn().all()) {
    const Write& write = each.write;
    if (write.space != Space::kData) continue;
    staged.push_back({write.key, write.value ? *write.value : std::string_view()});
  }
  const auto* const feed = std::get_if<CensusFeed>(&census->step);
  if (feed != nullptr && rows_.cached().sizes() != nullptr) {
    // A row may have changed since it was read, so a page adds to the sizes and takes nothing away.
    for (const ScannedRow& row : feed->rows) {
      if (row.bytes >= RecordSizes::kListedBytesMin)
        rows_.cached().sizes()->Note(row.key, row.bytes);
    }
  }
  Result<std::string> reply = census_.Execute(*census, staged);
  if (!reply) return call.Refuse(reply.error());
  StoreResult result{.id = call.verb->id, .record = std::string()};
  (feed != nullptr ? result.next : result.reply) = *std::move(reply);
  return call.Answer(std::move(result));
}

bool Store::Execute(const Call& call, const TreeVerb* asked) {
  return call.Answer(AnswerTreeVerb(call.verb->id, *asked, trees_));
}

bool Store::Execute(const Call& call, const BuildVerb* build) {
  return call.Answer(
      RunBuildStep(call.verb->id, *build, trees_, census_, rows_.turn(), bad_rows()));
}

bool Store::Execute(const Call& call, const MendVerb* mend) {
  if (!bad_rows().EndDamage(*mend))
    return call.Refuse({Code::kBusy, "more damage was found meanwhile"});
  return call.Answer({call.verb->id, Stage::kApplied, std::string()});
}

bool Store::Execute(const Call& call, const CheckVerb* /*check*/) {
  StoreResult result{call.verb->id, Stage::kApplied, std::string()};
  std::optional<Digest> sound;
  if (!bad_rows().LookAgain(call.verb->key, call.fetch, &sound, &result.damage)) return false;
  return call.Answer(std::move(result));
}

// An empty page would pass for an empty range.
static StoreResult DroppedPage(uint64_t id) {
  return {.id = id,
          .record = Fail(Code::kInvalidArgument, "the table or index has been deleted",
                         Reason::kTableChanged)};
}

std::optional<StoreResult> Store::PrepareScan(StoreVerb* verb) const {
  auto& scan = std::get<ScanVerb>(verb->action);
  if (scan.is_strict && census_.IsDroppedBucket(scan.bucket)) return DroppedPage(verb->id);
  if (!scan.unwanted_trees.empty() && trees_ != nullptr) {
    const auto is_wanted = [&](std::string_view bucket) {
      return std::ranges::count(scan.unwanted_trees, trees_->options().replicas_of(bucket)) == 0;
    };
    auto spans = census_.SpansWhere(is_wanted, TokensOfScan(*verb));
    if (spans && spans->empty()) return StoreResult{.id = verb->id, .record = std::string()};
    if (spans) scan.spans = *std::move(spans);
  }
  if (scan.bucket.empty()) return std::nullopt;
  scan.skips_tombstones = BucketDirectory::IsColocated(scan.bucket);
  const TokenSpan tokens = TokensOfScan(*verb);
  if (scan.is_strict && rows_.damage().HoldsAny(tokens.first, tokens.last)) {
    return StoreResult{.id = verb->id, .record = std::unexpected(BeingRepaired())};
  }
  if (tokens.first == tokens.last) return std::nullopt;
  std::optional<std::vector<TokenSpan>> spans =
      census_.SpansOf(scan.bucket, tokens, scan.skips_tombstones);
  if (!spans && IsOrderedBucket(scan.bucket)) spans = SpansOfTable(scan.bucket, tokens);
  if (spans && spans->empty()) return StoreResult{.id = verb->id, .record = std::string()};
  if (spans) scan.spans = *std::move(spans);
  return std::nullopt;
}

void Store::FinishScan(const StoreVerb& verb, StoreResult* page) const {
  if (!std::get<ScanVerb>(verb.action).is_strict) return;
  const TokenSpan tokens = TokensOfScan(verb);
  if (rows_.damage().HoldsAny(tokens.first, tokens.last)) {
    *page = {.id = verb.id, .record = std::unexpected(BeingRepaired())};
  }
  if (census_.IsDroppedBucket(std::get<ScanVerb>(verb.action).bucket)) *page = DroppedPage(verb.id);
  if (!pending_.has_unsynced_keys()) return;
  for (ScannedRow& row : page->rows) {
    if (AwaitsSync(row.key)) row.digest = {};
  }
}

bool Store::Execute(const Call& call, const SummaryVerb* summary) {
  const StoreVerb& verb = *call.verb;
  if (summary->step == SummaryVerb::Step::kBegin) {
    const Result<bool> has_all = HasAllSummaries(rows_.engine());
    if (!has_all.has_value()) return call.Refuse(has_all.error());
    return call.Answer({.id = verb.id, .record = std::string(), .summaries_missing = !*has_all});
  }
  if (summary->step == SummaryVerb::Step::kFinish) {
    rows_.turn().AddMeta(AllSummariesRow());
  } else {
    const RowPlace place{Space::kData, verb.key};
    std::string row;
    const auto loaded = rows_.Load(place, call.fetch, &row);
    // A corrupt chunk holds the build up until it is repaired.
    if (!loaded.has_value()) return call.Refuse(loaded.error());
    if (!loaded->has_value()) return false;
    const LoadedRecord& stored = **loaded;
    const auto died_at = CountWrite(verb, stored, stored.record);
    rows_.StageRecord(place, std::string(stored.record), stored.remembered_since, Logging::kLogged,
                      0, true, died_at);
  }
  pending_.Add(verb.id, Durability::kOs);
  return true;
}

}  // namespace eddy::storage

// What a store does so that replicas can be compared and mended: hash trees, and rows that are bad.
#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "storage/features/voted/voted.h"
#include "storage/records/delete_round.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "storage/scan.h"
#include "storage/store.h"

namespace eddy::storage {

namespace {

Error NoTrees() { return {Code::kUnsupported, "this store keeps no Merkle trees"}; }

Error BeingRepaired() {
  return {Code::kUnavailable,
          "this replica has lost records near this key and is being repaired from the others"};
}

}  // namespace

std::optional<Digest> Store::DigestOf(std::string_view record) {
  return record.empty() ? std::nullopt : std::optional(RecordDigest(record));
}

bool Store::Execute(const Call& call, const TreeVerb* asked) {
  if (trees_ == nullptr) return call.Refuse(NoTrees());
  StoreResult result{call.verb->id, Stage::kApplied, std::string()};
  const auto answer = [&](const Digest& node, std::span<const Digest> below) {
    result.hashes.push_back(node);
    result.hashes.insert(result.hashes.end(), below.begin(), below.end());
    return call.Answer(std::move(result));
  };
  const auto [partition, n, inner, leaf, filter_part] = *asked;
  const HashTree* const tree = trees_->Find(partition, n);
  if (tree == nullptr || (leaf && !trees_->HasSubtree(partition, *leaf))) {
    return call.Answer(std::move(result));
  }
  if (filter_part != 0) {
    return answer(tree->root(), trees_->filters().Part(partition, n, tree->root(), filter_part));
  }
  if (leaf) return answer(tree->leaves()[*leaf], trees_->SubtreeOf(partition, n, *leaf));
  if (!inner) return answer(tree->root(), tree->inner());
  uint32_t subtrees = 0;
  for (uint32_t i = 0; i < HashTree::kFan; ++i) {
    if (trees_->HasSubtree(partition, *inner * HashTree::kFan + i)) subtrees |= 1U << i;
  }
  AppendU32(&result.reply, subtrees);
  return answer(tree->inner()[*inner], tree->LeavesOf(*inner));
}

TreeKeeper::Changes Store::StagedChanges() const {
  TreeKeeper::Changes changes;
  for (const StagedWrite& staged : turn_.all()) {
    const Write& write = staged.write;
    if (write.space != Space::kData) continue;
    changes.emplace(write.key,
                    staged.digest || !write.value ? staged.digest : DigestOf(*write.value));
  }
  return changes;
}

void Store::FollowBuckets(TreeKeeper::Naming former) {
  if (former) {
    const std::vector<bool> affected = census_.PartitionsWith([&](std::string_view bucket) {
      return former(bucket) != trees_->options().replicas_of(bucket);
    });
    trees_->Rename(std::move(former), affected);
  }
  if (journal_ != nullptr) journal_->FollowBuckets();
}

std::string Store::SpansToMove(uint32_t partition) const {
  if (!trees_->IsMoving(partition)) return {};
  const TokenSpan all = SpanOfPartition(partition, trees_->options().partition_bits);
  const auto moves = [&](std::string_view bucket) { return trees_->Moves(partition, bucket); };
  std::vector<TokenSpan> spans = census_.SpansWhere(moves, all).value_or(std::vector{all});
  // The build ends with a page, even if the rows have gone meanwhile.
  if (spans.empty()) spans.push_back({all.last, all.last});
  return EncodeSpans(spans);
}

bool Store::Execute(const Call& call, const BuildVerb* build) {
  if (trees_ == nullptr) return call.Refuse(NoTrees());
  StoreResult result{call.verb->id, Stage::kApplied, std::string()};
  if (build->step == BuildVerb::Step::kListUnknown) {
    for (uint32_t partition = 0; partition < trees_->size(); ++partition) {
      if (!trees_->IsKnown(partition)) AppendVarint(&result.reply, partition);
    }
    return call.Answer(std::move(result));
  }
  if (build->step == BuildVerb::Step::kBegin) {
    trees_->Begin(build->partition, StagedChanges());
    result.reply = SpansToMove(build->partition);
    return call.Answer(std::move(result));
  }
  std::vector<TreeKeeper::Row> rows;
  for (const ScannedRow& row : build->rows) {
    std::optional<Digest> sound;
    if (row.record.has_value()) {
      sound = row.digest;
    } else {
      CHECK(LookAgain(row.key, nullptr, &sound, &result.damage));
    }
    if (sound.has_value()) rows.push_back({row.key, *sound});
  }
  if (auto cut = trees_->Feed(build->partition, rows, build->next, StagedChanges())) {
    result.next = *std::move(cut);
    result.reply = SpansToMove(build->partition);
  } else {
    result.record = Fail(Code::kBusy, "corruption or a failed write has interrupted the build");
  }
  return call.Answer(std::move(result));
}

std::optional<WallTime> Store::CountWrite(const StoreVerb& verb, const Stored& before,
                                          std::string_view after) {
  const bool is_repair = verb.background && std::holds_alternative<JoinVerb>(verb.action);
  if (is_repair && !ChunkIn(verb.key).empty()) census_.NoteLateChunk(verb.key);
  const size_t bytes = before.outlined ? before.outlined_bytes : before.record.size();
  if (bytes >= Engine::kLargeRowBytes) engine_->NoteReplaced(verb.key, bytes);
  if (sizes_ != nullptr) sizes_->Note(verb.key, after.size());
  return census_.Change(verb.key, {before.record, bytes}, after);
}

bool Store::Execute(const Call& call, const CensusVerb* census) {
  std::vector<Census::Staged> staged;
  for (const StagedWrite& each : turn_.all()) {
    const Write& write = each.write;
    if (write.space != Space::kData) continue;
    staged.push_back({write.key, write.value ? *write.value : std::string_view()});
  }
  const auto* const feed = std::get_if<CensusFeed>(&census->step);
  if (feed != nullptr && sizes_ != nullptr) {
    // A row may have changed since it was read, so a page adds to the sizes and takes nothing away.
    for (const ScannedRow& row : feed->rows) {
      if (row.bytes >= RecordSizes::kListedBytesMin) sizes_->Note(row.key, row.bytes);
    }
  }
  Result<std::string> reply = census_.Execute(*census, staged);
  if (!reply) return call.Refuse(reply.error());
  StoreResult result{.id = call.verb->id, .record = std::string()};
  (feed != nullptr ? result.next : result.reply) = *std::move(reply);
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
  if (scan.is_strict && damage_.HoldsAny(tokens.first, tokens.last)) {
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
  if (damage_.HoldsAny(tokens.first, tokens.last)) {
    *page = {.id = verb.id, .record = std::unexpected(BeingRepaired())};
  }
  if (census_.IsDroppedBucket(std::get<ScanVerb>(verb.action).bucket)) *page = DroppedPage(verb.id);
  if (!pending_.has_unsynced_keys()) return;
  for (ScannedRow& row : page->rows) {
    if (AwaitsSync(row.key)) row.digest = {};
  }
}

bool Store::Execute(const Call& call, const MendVerb* mend) {
  const bool all = damage_.End(TokenRangeOf(mend->first), TokenRangeOf(mend->last), mend->as_of,
                               [&](TokenRange range, const std::set<std::string>& bad) {
                                 StageMeta(DamageRowKey(range), std::nullopt);
                                 for (const std::string& key : bad) {
                                   if (mend->drop_bad) DropIfBad(key);
                                 }
                               });
  if (!all) return call.Refuse({Code::kBusy, "more damage was found meanwhile"});
  return call.Answer({call.verb->id, Stage::kApplied, std::string()});
}

bool Store::Execute(const Call& call, const CheckVerb* /*check*/) {
  StoreResult result{call.verb->id, Stage::kApplied, std::string()};
  std::optional<Digest> sound;
  if (!LookAgain(call.verb->key, call.fetch, &sound, &result.damage)) return false;
  return call.Answer(std::move(result));
}

bool Store::Execute(const Call& call, const SummaryVerb* summary) {
  const StoreVerb& verb = *call.verb;
  if (summary->step == SummaryVerb::Step::kBegin) {
    const Result<bool> has_all = HasAllSummaries(engine_);
    if (!has_all.has_value()) return call.Refuse(has_all.error());
    return call.Answer({.id = verb.id, .record = std::string(), .summaries_missing = !*has_all});
  }
  if (summary->step == SummaryVerb::Step::kFinish) {
    turn_.AddMeta(AllSummariesRow());
  } else {
    const Place place{Space::kData, verb.key};
    std::string row;
    const auto loaded = Load(place, call.fetch, &row);
    // A corrupt chunk holds the build up until it is repaired.
    if (!loaded.has_value()) return call.Refuse(loaded.error());
    if (!loaded->has_value()) return false;
    const Stored& stored = **loaded;
    const auto died_at = CountWrite(verb, stored, stored.record);
    StageRecord(place, std::string(stored.record), stored.remembered_since, Logging::kLogged, 0,
                true, died_at);
  }
  pending_.Add(verb.id, Durability::kOs);
  return true;
}

void Store::StageSummaries() {
  for (size_t i = 0; i < turn_.size(); ++i) {
    WriteBatch& batch = turn_[i].logging == Logging::kLogged ? logged_batch_ : unlogged_batch_;
    AppendSummary(turn_[i].write, &batch, turn_[i].digest);
  }
}

void Store::DropIfBad(const std::string& key) {
  census_.Forget(key);
  std::string row;
  const auto now = Load(Place{Space::kData, key}, nullptr, &row);
  if (now.has_value()) {
    // A disk may read well today what it could not read yesterday.
    const auto record = DigestOf((*now)->record);
    if (trees_ != nullptr) trees_->Change(key, record, record);
  } else if (now.error().code == Code::kCorruption) {
    if (trees_ != nullptr) trees_->Change(key, {}, {});
    StageRecord(Place{Space::kData, key}, {}, 0, Logging::kLogged, 0);
  }
}

std::optional<FoundDamage> Store::NoteBad(std::string_view key) {
  // The outline of what cannot be read any more is of no record, and trees leave that out.
  cache_.Erase(key);
  last_row_.Erase(key);
  if (trees_ != nullptr) {
    trees_->FoundRotten(key);
    if (trees_->ReplicasOf(key) <= 1) return std::nullopt;
  }
  bool to_write = false;
  const FoundDamage found = damage_.Found(key, &to_write);
  const TokenRange range = TokenRangeOf(found.token);
  if (to_write) StageMeta(DamageRowKey(range), DamageRowValue(range));
  return found;
}

bool Store::LookAgain(const std::string& key, Fetch* fetch, std::optional<Digest>* sound,
                      std::optional<FoundDamage>* damage) {
  // What this turn has written takes the row's place, and is newer than what the cache has.
  if (const StagedWrite* const staged = turn_.FindRecord(Space::kData, key)) {
    const auto& value = staged->write.value;
    if (value.has_value()) *sound = RecordDigest(*value);
    return true;
  }
  RecordCache::Found cached;
  if (cache_.Find(key, &cached) && !cached.is_outline && !cached.record.empty()) {
    *sound = RecordDigest(cached.record);
    census_.Forget(key);
    StageRecord(Place{Space::kData, key}, std::string(cached.record), cached.remembered_since,
                Logging::kLogged, 0);
    return true;
  }
  std::string row;
  const auto now = Load(Place{Space::kData, key}, fetch, &row);
  if (!now.has_value()) {
    if (now.error().code != Code::kCorruption) return true;
    if (const auto found = NoteBad(key)) *damage = found;
    return true;
  }
  if (!now->has_value()) return false;
  if (!(*now)->record.empty()) *sound = RecordDigest((*now)->record);
  return true;
}

std::optional<Error> Store::Refuses(const StoreVerb& verb) const {
  if (!damage_.any() || verb.hint_owner.has_value()) return std::nullopt;
  // It may have forgotten what it has promised.
  bool answers = !std::holds_alternative<PromiseVerb>(verb.action);
  if (const auto* join = std::get_if<JoinVerb>(&verb.action)) {
    answers = (verb.background || !IsVoted(join->record)) && !ConsultsForDelete(*join);
  }
  if (const auto* read = std::get_if<ReadVerb>(&verb.action)) answers = read->despite_damage;
  if (const auto* remove = std::get_if<DeleteVerb>(&verb.action))
    answers = remove->seen.has_value();
  if (answers || !damage_.Holds(TokenOfKey(verb.key))) return std::nullopt;
  return BeingRepaired();
}

}  // namespace eddy::storage

#include "node/features/commands/chunks/chunk_reader.h"

#include <algorithm>
#include <memory>
#include <ranges>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "node/features/commands/chunks/large_command.h"
#include "node/features/commands/tenure.h"
#include "node/features/commands/unseen_sets.h"
#include "node/features/leaders/write_router.h"
#include "node/features/log/database_logs.h"
#include "node/inbox.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"
#include "wire/restore_request.h"

namespace eddy::node {

namespace {

// Chunks that one run reads side by side.
constexpr size_t kChunksAtOnce = 1024;
// Fewer of those that are to be emptied, since no limit on a run's bytes bounds them.
constexpr size_t kClearedAtOnce = 256;
// And for a run that pauses between its reads.
constexpr size_t kSlicedAtOnce = 128;
// A read that needs more chunks that lie close together gets them a page at a time.
constexpr size_t kChunksByName = 8;
// No element takes less in a record.
constexpr size_t kElementBytesMin = 16;

Coordination ChunkReadOf(const OpContext& context, const Run& run, const Run::Key& key) {
  Coordination one = run.For(key);
  // A collection may take longer than one request.
  one.deadline = std::max(one.deadline, context.now.monotonic + context.options.deadline_default);
  one.origin.since = context.now.monotonic;
  // Nobody votes on chunks. The quorum of a linearizable bucket stays a strict majority.
  one.one_order = false;
  return one;
}

// Appends chunks that the run has not asked for, up to `most` reads. Not of a collection so large
// that they would hardly be the ones that it needs next.
void ReadAhead(const Run::Key& key, size_t most, std::vector<std::string>* reads) {
  constexpr size_t kAheadBytesMax = size_t{4} << 20;
  const LargeKey& large = *key.large;
  if (large.book == nullptr || large.book->totals().bytes > kAheadBytesMax) return;
  for (const auto& [chunk, contents] : large.book->chunks()) {
    if (reads->size() >= most) return;
    if (large.records.contains(chunk) || large.guessed.contains(chunk) ||
        large.chunked->lacking().chunks.contains(chunk)) {
      continue;
    }
    reads->push_back(storage::KeyOfChunk(key.key, chunk));
  }
}

// The chunks of one level have about the same size.
uint32_t ChunksInOrderSlice(const types::ChunkBook& book, const std::string& from,
                            const types::ChunkLimits& limits) {
  // Ordering so many members takes about as long as changing one.
  constexpr size_t kOrderedPerChanged = 6;
  const auto first = book.chunks().find(from);
  if (limits.slice_elements == 0 || first == book.chunks().end()) return wire::kSegmentRowsMax;
  const size_t chunks = kOrderedPerChanged * limits.slice_elements / (first->second.siblings + 1);
  return static_cast<uint32_t>(std::clamp<size_t>(chunks, 1, wire::kSegmentRowsMax));
}

void OrderChunksOf(const ChunkPage& page, types::ChunkedKey* chunked) {
  const std::string& next = chunked->lacking().to_order;
  while (!next.empty() && (page.next.empty() || next < page.next)) {
    const auto found = page.records.find(next);
    chunked->Order(found == page.records.end() ? lattice::Record()
                                               : *storage::DecodeRecord(*found->second));
  }
}

// A size limit counts chunks until they are swept, and would evict or refuse keys for them.
bool HasSizeLimit(const Services& node, const Run& run) {
  return node.buckets.Find(run.coordination().bucket).bytes_max > 0;
}

bool GoesToOtherRegions(const Run& run) { return run.coordination().placement.other_regions != 0; }

bool TendsItsKey(const Run& run) {
  return std::ranges::any_of(run.requests, [](const Run::Request& one) { return one.edit.tends; });
}

// Takes what earlier deletes have removed out of the chunk's encoded record. False: it had none.
bool LeaveOutDeleted(const std::string& chunk, std::string* encoded, LargeKey* large) {
  if (large->unswept.empty()) return false;
  auto record = storage::DecodeRecord(*encoded);
  if (!record || !large->unswept.RemoveFrom(&*record)) return false;
  *encoded = storage::EncodeRecord(*record);
  if (large->book != nullptr) large->book->unswept().insert(chunk);
  return true;
}

// The store joins the base of an edit to what it holds, so the notes need no edit of their own.
void AddNotesTo(Run::Key* key, const lattice::CausalContext& notes,
                std::vector<types::ChunkedKey::Edit>* edits) {
  lattice::Record own = *storage::DecodeRecord(key->opened.record);
  own.Join(*lattice::Record::FromParts(notes, {}));
  key->opened.record = storage::EncodeRecord(own);
  if (edits->empty() || !edits->front().chunk.empty()) edits->emplace(edits->begin());
}

// Takes their records out of the page. A chunk that is in no page does not exist.
void AddLackingChunksOf(ChunkPage* page, LargeKey* large) {
  types::ChunkedKey& chunked = *large->chunked;
  const std::set<std::string>& lacking = chunked.lacking().chunks;
  while (!lacking.empty() && (page->next.empty() || *lacking.begin() < page->next)) {
    const std::string chunk = *lacking.begin();
    const auto found = page->records.find(chunk);
    std::string record = found == page->records.end() ? std::string() : *std::move(found->second);
    // These would be decoded at once anyway.
    if (types::IsOfList(chunk) || types::IsOfStream(chunk)) {
      chunked.Add(chunk, lattice::Excerpt(*storage::DecodeRecord(record)));
    } else {
      const auto kept = large->paged.insert_or_assign(large->paged.end(), chunk, std::move(record));
      chunked.Add(chunk, *storage::DecodeExcerpt(kept->second));
    }
  }
}

}  // namespace

bool ChunkReader::IsLarge(const std::string& record, std::span<const EditQueue::Edit> edits) const {
  return storage::HasChunks(record) || Outgrows(record, edits);
}

bool ChunkReader::Outgrows(std::string_view record, std::span<const EditQueue::Edit> edits) const {
  const types::ChunkLimits& limits = node_.options.chunks;
  size_t bytes = record.size();
  for (const EditQueue::Edit& edit : edits) {
    if ((edit.look && !edit.coordination.logged) || edit.tends) return true;
    // The reader has seen chunks, even if these replicas have not.
    if (edit.seen && !edit.coordination.linearizable()) return true;
    bytes += edit.words.size();
  }
  if (limits.elements == 0 || bytes < kElementBytesMin * limits.elements) return false;
  const bool has_elements = storage::HasFields(record);
  size_t elements = has_elements ? storage::SiblingsIn(record) : 0;
  bool grows = false;
  const bool is_full = elements > limits.elements;
  for (const EditQueue::Edit& edit : edits) {
    if (edit.look) continue;
    // A new consumer must go to a chunk at once, because it may not be moved there later.
    grows |= is_full && !edit.coordination.linearizable() &&
             types::ChunkedKey::IsOfStreams(edit.words.unpacked().front());
    grows |= types::ChunkedKey::Grows(edit.words.unpacked().front());
    elements += types::DotsFor(edit.words.unpacked());
  }
  return grows && (elements > limits.elements || (has_elements && record.size() > limits.bytes()));
}

std::optional<Error> ChunkReader::WhyTooFar(const types::ChunkedKey::Reached& reached) const {
  const types::ChunkLimits& limits = node_.options.chunks;
  // However large chunks are, one element can be moved from one collection to another.
  constexpr size_t kChunksAlways = 2 * types::kChunkLevelsMax;
  if (reached.bytes <= limits.reach_bytes || reached.chunks <= kChunksAlways) return std::nullopt;
  return Error{
      Code::kTooLarge,
      fmt::format("nothing done: its elements are in {} MiB or more of a collection's chunks, and "
                  "a node holds {} MiB for one command, transaction or script (an eighth of "
                  "memory_limit, or 64 MiB): take fewer at a time, or raise the limit",
                  reached.bytes >> 20, limits.reach_bytes >> 20)};
}

void ChunkReader::Open(OpContext& context, Run& run, Run::Key* key) {
  auto root = storage::DecodeRecord(key->opened.record);
  CHECK(root.has_value());
  const bool is_new = key->large == nullptr;
  if (is_new) key->large = std::make_unique<LargeKey>();
  LargeKey& large = *key->large;
  large.is_being_restored =
      run.coordination().linearizable() && wire::IsBeingRestored(root->context(), context.now.wall);
  const bool linearizable = run.coordination().one_order;
  if (linearizable) {
    auto log = storage::ChunkLog::TakeFrom(&*root);
    CHECK(log.has_value());
    large.log = *std::move(log);
    large.version = storage::ChunksVersionIn(key->opened.record);
  } else {
    large.unswept = types::DeletedDots::UnsweptIn(root->context(), node_.topology.region().value);
  }
  if (is_new && linearizable) {
    large.book = indexes_.TakeVersion(key->key, large.version);
  } else if (is_new && key->held) {
    std::optional<ring::RegionId> region;
    if (RunsInSeveralRegions(run)) region = node_.topology.region();
    indexes_.NoteDeleted(key->key, large.unswept);
    // A clearing empties a key without a change of its chunks.
    if (run.coordination().logged && root->siblings().empty()) indexes_.NoteEmpty(key->key);
    large.book = indexes_.Take(key->key, *root, region, context.now.monotonic, &node_.random);
    large.book->deleted() = large.unswept;
  } else if (large.book != nullptr) {
    large.book->TakeBack();
  }
  const BucketProperties& properties = node_.buckets.Find(run.coordination().bucket);
  run.time = node_.logs.TimeFor(context, run.coordination());
  types::EditTerms terms{.timestamp = context.clock.Tick(context.now.wall),
                         .now = run.time,
                         .ttl = properties.ttl,
                         .random = node_.random.Next(),
                         .last_writer_wins = properties.conflict == Conflict::kLastWriter,
                         .keeps_siblings = KeepsSiblings(run.coordination().bucket, properties),
                         .writes_notes = !properties.one_order(),
                         .outranks_before = OutrankedBefore(node_.view, run.coordination().origin),
                         .allows_notes = true,
                         .is_upgraded = context.is_upgraded(),
                         .tenure = TenureFor(node_, context, run.coordination(), properties),
                         .marks_removals = run.coordination().logged};
  types::ChunkLimits limits = node_.options.chunks;
  limits.linearizable = linearizable;
  limits.chunks_consumers = true;
  limits.trims_unread = node_.MayClear(run.coordination());
  if (linearizable) AdaptToVotes(run, *key, &terms);
  if (run.coordination().logged && run.coordination().new_round) {
    terms.new_round = node_.logs.Of(run.coordination().bucket).NextLockNumber(context);
  }
  // A restore goes on sending chunks after a flush has deleted their key, and may never end.
  const bool has_orphans = run.coordination().logged && root->siblings().empty() &&
                           wire::RestoreLeaseEnd(root->context()).has_value();
  types::ChunkedKey::PreparedDump dump;
  if (large.chunked) dump = std::move(large.chunked->prepared_dump());
  large.chunked.emplace(*std::move(root), large.book, limits, terms);
  large.chunked->prepared_dump() = std::move(dump);
  if (has_orphans) large.chunked->DiscardChunks();
  large.guessed.clear();
  large.guesses = true;
  for (const auto& [chunk, record] : large.records) {
    large.chunked->Add(chunk, *storage::DecodeExcerpt(record));
  }
  if (large.book != nullptr) large.book->Keep();
  if (!linearizable && TendsItsKey(run)) large.chunked->Suspect();
}

bool ChunkReader::RunsInSeveralRegions(const Run& run) const {
  const std::string& bucket = run.coordination().bucket;
  return node_.topology.RunsInSeveralRegions(bucket, node_.buckets.Find(bucket));
}

bool ChunkReader::Guess(Run::Key* key, const LocalReader& read_local, storage::Tier tier) const {
  LargeKey& large = *key->large;
  types::ChunkedKey& chunked = *large.chunked;
  large.guesses &= !chunked.lacking().count && chunked.lacking().to_order.empty() &&
                   !chunked.lacking().chunks.empty() && !chunked.is_sliced() &&
                   !WhyTooFar(chunked.reached());
  while (large.guesses && chunked.lacking().any()) {
    const std::string chunk = *chunked.lacking().chunks.begin();
    // An excerpt borrows its bytes, so they go to their final place first.
    const std::string& bytes = large.guessed[chunk] =
        read_local(storage::KeyOfChunk(key->key, chunk), tier);
    auto record = storage::DecodeExcerpt(bytes);
    // Any other record would change the index before a quorum has confirmed it.
    large.guesses = record && chunked.AddIfAsIndexed(chunk, *std::move(record));
    if (!large.guesses) large.guessed.erase(chunk);
  }
  return large.guesses;
}

bool ChunkReader::Fetch(OpContext& context, Run& run) {
  const size_t most = std::min(ChunksAtOnce(), run.IsSliced() ? kSlicedAtOnce : kChunksAtOnce);
  std::vector<std::string> reads;
  bool lacks = false;
  for (const Run::Key& key : run.keys()) {
    if (!key.large) continue;
    const auto& lacking = key.large->chunked->lacking();
    run.reads.orders = !lacking.to_order.empty();
    if (run.reads.orders) {
      run.reads.counts = false;
      BeginScan(context, run, key.key, lacking.to_order);
      return true;
    }
    // What this node has begun to write is not in a page yet. A read need not see it.
    const bool are_many = lacking.chunks.size() > kChunksByName && run.OnlyLooks();
    if (lacking.count || (are_many && key.large->chunked->LacksDensely())) {
      run.reads.counts = lacking.count;
      BeginScan(context, run, key.key, lacking.count ? std::string() : *lacking.chunks.begin());
      return true;
    }
    for (const std::string& chunk : lacking.chunks) {
      if (reads.size() == most) break;
      reads.push_back(storage::KeyOfChunk(key.key, chunk));
    }
    for (const auto& [chunk, guess] : key.large->guessed) {
      if (reads.size() == most) break;
      if (!key.large->records.contains(chunk)) reads.push_back(storage::KeyOfChunk(key.key, chunk));
    }
    lacks |= lacking.any();
    if (lacking.any()) ReadAhead(key, std::min(most, reads.size() + run.reads.ahead), &reads);
  }
  // A program starts again after each fetch, and may find only one more chunk each time. Reading
  // more and more ahead keeps the number of its runs small.
  if (lacks && run.kind == Run::Kind::kProgram) {
    run.reads.ahead = std::min(kChunksAtOnce, 4 * run.reads.ahead + 4);
  }
  ReadChunks(context, run, reads);
  return !reads.empty();
}

void ChunkReader::PlanClearing(const Run& run, const Run::Key& key) const {
  LargeKey& large = *key.large;
  const storage::Clearings& open = node_.logs.Of(run.coordination().bucket).clearings();
  const std::set<std::string>& cleared = large.chunked->cleared();
  std::set<std::string>& to_read = *large.to_read;
  if (cleared.empty() && !open.CoverChunksOf(key.key)) return;
  const std::set<std::string> edited = large.chunked->EditedChunks();
  // A write must replace the deleted values in its chunk, or they get its generation.
  for (const std::string& chunk : edited) {
    if (!large.records.contains(chunk) || cleared.contains(chunk)) to_read.insert(chunk);
  }
  if (run.outcome.flushes || cleared.empty()) return;
  const types::ChunkBook::Chunks& live = large.book->chunks();
  const bool spares_live_chunks =
      std::all_of(live.lower_bound(*cleared.begin()), live.upper_bound(*cleared.rbegin()),
                  [&](const auto& chunk) { return edited.contains(chunk.first); });
  if (cleared.size() > node_.options.chunks.deleted_directly_max && spares_live_chunks &&
      !HasSizeLimit(node_, run) && node_.MayClear(run.coordination()) && !open.is_full()) {
    large.clearing = storage::Clearing{.first = storage::KeyOfChunk(key.key, *cleared.begin()),
                                       .last = storage::KeyOfChunk(key.key, *cleared.rbegin())};
  } else {
    to_read.insert(cleared.begin(), cleared.end());
  }
}

void ChunkReader::PlanReads(const OpContext& context, Run& run, const Run::Key& key) const {
  LargeKey& large = *key.large;
  const std::set<std::string>& cleared = large.chunked->cleared();
  std::set<std::string>& to_read = large.to_read.emplace();
  if (run.coordination().logged) {
    PlanClearing(run, key);
  } else {
    to_read = cleared;
  }
  if (!run.coordination().linearizable() && context.is_upgraded() &&
      (!cleared.empty() || large.chunked->was_deleted())) {
    // In a backlog, another region gets even the records of one batch one by one.
    large.must_note_delete = GoesToOtherRegions(run);
    large.may_defer = cleared;
    for (const std::string& chunk : large.chunked->EditedChunks()) large.may_defer.erase(chunk);
  }
  if (large.book == nullptr || large.book->unswept().empty()) return;
  const std::set<std::string>& unswept = large.book->unswept();
  // Otherwise the deleted elements would travel with the chunk's new ones.
  for (const std::string& chunk : large.chunked->EditedChunks()) {
    if (unswept.contains(chunk) && !large.records.contains(chunk)) to_read.insert(chunk);
  }
  if (TendsItsKey(run)) {
    size_t left = node_.options.chunks.swept_chunks_max;
    for (auto chunk = unswept.begin(); chunk != unswept.end() && left > 0; ++chunk, --left) {
      to_read.insert(*chunk);
    }
  }
  run.outcome.sweeps |= !to_read.empty();
}

bool ChunkReader::ReadCleared(OpContext& context, Run& run) {
  const size_t most = std::min(ChunksAtOnce(), kClearedAtOnce);
  std::vector<std::string> reads;
  for (const Run::Key& key : run.keys()) {
    if (!key.large || run.outcome.taken_back) continue;
    if (!key.large->to_read) PlanReads(context, run, key);
    const std::set<std::string>& cleared = *key.large->to_read;
    for (auto chunk = cleared.upper_bound(key.large->last_cleared);
         chunk != cleared.end() && reads.size() < most; ++chunk) {
      key.large->last_cleared = *chunk;
      reads.push_back(storage::KeyOfChunk(key.key, *chunk));
    }
  }
  run.reads.clears = !reads.empty();
  ReadChunks(context, run, reads);
  return !reads.empty();
}

size_t ChunkReader::ChunksAtOnce() const {
  const size_t most = node_.options.operations_max;
  return std::clamp<size_t>((most - std::min(node_.operations.size(), most)) / 2, 1, kChunksAtOnce);
}

void ChunkReader::ReadChunks(OpContext& context, Run& run, std::span<const std::string> keys) {
  if (keys.empty()) return;
  run.reads.awaited = keys.size();
  // All keys of a run have the same replicas.
  Coordination read = ChunkReadOf(context, run, run.keys().front());
  for (const std::string& key : keys) {
    read.key = key;
    reader_.Read(context, read, run.id());
  }
}

void ChunkReader::BeginScan(OpContext& context, Run& run, const std::string& key,
                            const std::string& from) {
  Operations& operations = node_.operations;
  run.reads.awaited = 1;
  run.reads.page_from = from;
  if (operations.full()) {
    context.counters.Add(Count::kRefusedBusy);
    context.inbox.pages.push_back({.program = run.id(), .key = key, .error = TooManyOperations()});
    return;
  }
  Coordination scan = ChunkReadOf(context, run, run.KeyOf(key));
  if (scan.logged) run.reads.unapplied = node_.logs.Of(scan.bucket).UnappliedChunksOf(key);
  const uint64_t id = scan.op = operations.NextId();
  const ReplicaCount n = node_.buckets.Find(scan.bucket).replicas();
  // A summary tells neither its chunk's dots nor its generation.
  const bool is_cleared =
      !run.KeyOf(key).large->unswept.empty() ||
      (scan.logged && node_.logs.Of(scan.bucket).clearings().CoverChunksOf(key));
  RangePage::Range range = RangeOfChunks(key, from, run.reads.counts && !is_cleared);
  // A chunk that a delete has seen may be on one primary replica alone, so only a count of all of
  // them can end the sweep. No client waits for that.
  if (const LargeKey& large = *run.KeyOf(key).large; run.reads.counts && !large.unswept.empty()) {
    const auto is_reachable = [&](PeerIndex peer) { return context.peers.Reachable(peer); };
    range.asks_everyone =
        TendsItsKey(run) && std::ranges::all_of(scan.placement.replicas, is_reachable);
    if (range.asks_everyone) {
      scan.quorum.sloppy = false;
    } else if (large.book != nullptr) {
      indexes_.NotePartialCount(key);
    }
  }
  if (run.reads.orders) {
    range.rows_max = ChunksInOrderSlice(*run.KeyOf(key).large->book, from, node_.options.chunks);
  }
  auto& made = operations.Make<RangePage>(std::move(scan), std::move(range), n,
                                          node_.topology.layout().partition_bits());
  operations.Settle(id, made, made.Begin(context));
}

bool ChunkReader::Take(OpContext& context, Run& run, OpenedKey&& chunk) {
  Run::Key& key = run.KeyOf(chunk.key);
  if (chunk.unread) {
    Coordination read = ChunkReadOf(context, run, key);
    read.key = std::move(chunk.key);
    reader_.ReadAlone(context, std::move(read), run.id());
    return false;
  }
  ChunkReads& reads = run.reads;
  reads.bytes_since_pause += chunk.key.size() + chunk.record.size();
  const std::string name = chunk.key.substr(key.key.size());
  node_.fences.Succeed(chunk.op, run.id());
  if (auto logged = key.large->log.Apply(name, std::move(chunk.record))) {
    chunk.record = *std::move(logged);
  } else {
    chunk = {.key = {}, .error = logged.error()};
  }
  const size_t stored_bytes = chunk.record.size();
  const bool had_deleted = LeaveOutDeleted(name, &chunk.record, key.large.get());
  const bool stays = !chunk.error && !reads.clears && !reads.page;
  if (const auto guess = key.large->guessed.find(name);
      stays && guess != key.large->guessed.end()) {
    run.outcome.is_guess &= guess->second == chunk.record;
    key.large->records[name] = std::move(chunk.record);
    return --reads.awaited == 0;
  }
  // An excerpt borrows its bytes, so they go to their final place first.
  const std::string& bytes =
      stays ? key.large->records[name] = std::move(chunk.record) : chunk.record;
  auto record = storage::DecodeExcerpt(bytes);
  if (!chunk.error && !record) chunk.error = record.error();
  if (chunk.error) {
    reads.error = std::move(chunk.error);
  } else if (reads.page) {
    reads.page->records[name] = std::move(chunk.record);
  } else if (!reads.clears) {
    key.large->chunked->Add(name, *std::move(record));
  } else if (had_deleted ||
             (storage::SiblingsIn(bytes) > 0 && key.large->chunked->cleared().contains(name))) {
    TakeCleared(run, key.large.get(), name, std::move(record->ReadAll()), stored_bytes);
  } else if (run.coordination().logged) {
    key.large->records.try_emplace(name, bytes);
  }
  return --reads.awaited == 0 && EndReads(context, run);
}

void ChunkReader::TakeCleared(Run& run, LargeKey* large, const std::string& chunk,
                              lattice::Record record, size_t stored_bytes) const {
  const bool is_cleared = large->chunked->cleared().contains(chunk);
  if (is_cleared) {
    // They are in the order of their dots, so the last one of each actor suffices.
    const lattice::Dot* later = nullptr;
    for (const lattice::Sibling& sibling : std::views::reverse(record.siblings())) {
      if (later == nullptr || later->actor != sibling.dot.actor) large->deleted.Add(sibling.dot);
      later = &sibling.dot;
    }
  }
  run.reads.cleared_bytes += stored_bytes;
  if (run.reads.cleared_bytes > node_.options.chunks.cleared_bytes_max &&
      !HasSizeLimit(node_, run) && large->may_defer.contains(chunk)) {
    run.outcome.sweeps = true;
    return large->deferred.push_back(chunk);
  }
  if (is_cleared) record.Delete(lattice::CausalContext(record.context()));
  large->tombstones[chunk] = storage::EncodeRecord(record);
}

bool ChunkReader::Take(OpContext& context, Run& run, ChunkPage&& page) {
  run.reads.awaited = 0;
  if (page.error) {
    run.reads.error = std::move(page.error);
    return true;
  }
  // What is stored of these is not all, so they are read by themselves.
  const storage::ChunkLog::Entries& logged = run.KeyOf(page.key).large->log.entries();
  for (auto entry = logged.lower_bound(run.reads.page_from);
       entry != logged.end() && (page.next.empty() || entry->first < page.next); ++entry) {
    page.records[entry->first].reset();
  }
  for (const std::string& chunk : run.reads.unapplied) {
    if (chunk >= run.reads.page_from && (page.next.empty() || chunk < page.next)) {
      page.records[chunk].reset();
    }
  }
  std::vector<std::string> differing;
  for (auto& [chunk, record] : page.records) {
    if (!record) {
      differing.push_back(storage::KeyOfChunk(page.key, chunk));
    } else if (!types::IsSummary(*record)) {
      if (run.coordination().logged) {
        node_.logs.ApplyClearings(storage::KeyOfChunk(page.key, chunk), &*record);
      }
      LeaveOutDeleted(chunk, &*record, run.KeyOf(page.key).large.get());
    }
  }
  run.reads.page = std::move(page);
  ReadChunks(context, run, differing);
  return differing.empty() && EndReads(context, run);
}

bool ChunkReader::EndReads(OpContext& context, Run& run) {
  if (run.reads.error || !run.reads.page) return true;
  ChunkPage page = *std::exchange(run.reads.page, {});
  LargeKey& large = *run.KeyOf(page.key).large;
  types::ChunkedKey& chunked = *large.chunked;
  if (run.reads.orders) {
    OrderChunksOf(page, &chunked);
    // The run may release its key before the next page
    // (node/features/commands/chunks/order_builds.h).
    return true;
  }
  if (run.reads.counts) {
    for (const auto& [chunk, record] : page.records) {
      if (types::IsSummary(*record)) {
        chunked.Count(chunk, *types::DecodeSummary(*record));
      } else {
        chunked.Count(chunk, *storage::DecodeRecord(*record));
      }
    }
    if (page.next.empty()) chunked.Counted();
  } else {
    AddLackingChunksOf(&page, &large);
  }
  const bool continues = !page.next.empty() && (run.reads.counts || chunked.lacking().any());
  if (continues) BeginScan(context, run, page.key, page.next);
  return !continues;
}

void ChunkReader::AppendTombstones(Run& run, std::vector<RecordChange>* changes) {
  run.reads.cleared_bytes = 0;
  for (Run::Key& key : run.keys()) {
    if (!key.large) continue;
    // The store joins the base of an edit to what it holds, so these need no edit.
    for (auto& [chunk, tombstone] : std::exchange(key.large->tombstones, {})) {
      changes->push_back({.key = storage::KeyOfChunk(key.key, chunk),
                          .edit = {},
                          .base = {.key = {}, .record = std::move(tombstone)},
                          .is_cleared = true});
    }
  }
}

lattice::CausalContext ChunkReader::NotesOf(const Run& run, const Run::Key& key,
                                            std::span<const types::ChunkedKey::Edit> edits) const {
  LargeKey& large = *key.large;
  types::ChunkBook& book = *large.book;
  if (large.to_read && !book.unswept().empty()) {
    for (const std::string& chunk : *large.to_read) book.unswept().erase(chunk);
  }
  lattice::CausalContext notes;
  if (run.coordination().linearizable()) return notes;
  if (!large.deferred.empty() || large.must_note_delete) {
    for (const auto& [chunk, edit] : edits) {
      if (chunk.empty()) continue;
      for (const lattice::Dot& dot : edit.dropped) large.deleted.Add(dot);
    }
    book.deleted().Join(large.deleted);
    book.unswept().insert(large.deferred.begin(), large.deferred.end());
  }
  // A replica that has missed the first batch must not hold, and send on, chunks without the note.
  if (!large.deferred.empty() || !edits.empty() || !large.tombstones.empty()) {
    notes = book.deleted().NoteOfDelete();
  }
  if (!book.deleted().empty() && book.whole() && book.unswept().empty() &&
      !indexes_.HasPartialCount(key.key)) {
    notes.Join(std::exchange(book.deleted(), {}).NoteOfSweep(node_.topology.region().value));
  }
  return notes;
}

void ChunkReader::AppendChanges(Run& run, std::vector<RecordChange>* changes) {
  for (Run::Key& key : run.keys()) {
    if (!key.large || key.large->book == nullptr) continue;
    LargeKey& large = *key.large;
    if (run.outcome.taken_back) continue;
    large.written = true;
    std::vector<types::ChunkedKey::Edit> edits = large.chunked->Edits();
    if (const lattice::CausalContext notes = NotesOf(run, key, edits); !notes.empty()) {
      AddNotesTo(&key, notes, &edits);
    }
    if (edits.size() > changes->size()) changes->reserve(changes->size() + edits.size());
    for (auto& [chunk, edit] : edits) {
      auto tombstone = large.tombstones.extract(chunk);
      std::string& base = tombstone       ? tombstone.mapped()
                          : chunk.empty() ? key.opened.record
                                          : large.records[chunk];
      changes->push_back({.key = chunk.empty() ? key.key : storage::KeyOfChunk(key.key, chunk),
                          .edit = std::move(edit),
                          .base = {.key = {}, .record = std::move(base)},
                          .large = &*large.chunked,
                          .is_cleared = !tombstone.empty()});
    }
  }
  AppendTombstones(run, changes);
}

void ChunkReader::ContinueSweeps(OpContext& context, const Run& run) {
  for (const Run::Key& key : run.keys()) {
    if (!key.large || !key.large->written) continue;
    // The leader would otherwise note its own index with the next read, which aborts a WATCH.
    const bool has_bypassed_leader =
        run.kind == Run::Kind::kProgram && !run.coordination().linearizable() &&
        context.router.leadership().LeaderOf(run.coordination().placement) != kSelf;
    if (key.large->book->unswept().empty() && !key.large->chunked->has_expired_chunks() &&
        !has_bypassed_leader) {
      continue;
    }
    context.inbox.large.push_back(
        {.coordination = {.key = key.key}, .words = PackWords({&types::kTend, 1})});
  }
}

void ChunkReader::Close(MonotonicTime now, Run& run) {
  for (Run::Key& key : run.keys()) {
    if (!key.large || key.large->book == nullptr) continue;
    if (key.large->written) {
      key.large->book->Keep();
    } else {
      key.large->book->TakeBack();
    }
    // Chunks that arrive after their term have not passed through its clearings.
    if (run.coordination().logged && !node_.logs.IsCurrent(key.key, key.opened.term))
      indexes_.Doubt(key.key);
    indexes_.GiveBack(key.key, now);
    key.large.reset();
  }
}

}  // namespace eddy::node

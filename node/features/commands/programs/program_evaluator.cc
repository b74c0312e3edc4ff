#include "node/features/commands/programs/program_evaluator.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iterator>

#include "base/limits.h"
#include "node/features/commands/tenure.h"
#include "node/features/commands/unseen_sets.h"
#include "node/features/log/database_logs.h"
#include "ring/token.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/outcomes.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// In so many rounds a program's guesses come from memory only.
constexpr uint32_t kRoundsFromMemory = 2;
// Each slow trial run gets twice the time of the one before, so that it finds out more.
constexpr uint32_t kSlowTrialsMax = 3;
// A group begins no further program after so long, because the node does nothing else meanwhile.
constexpr Duration kGroupTimeMax = std::chrono::milliseconds(50);
// Of a group's replies, and of its records. Only a single program gets near the size at which a
// record is refused, or a batch takes several messages.
constexpr size_t kGroupBytesMax = size_t{4} << 20;
// A field of a hash has a name, a value and an expiry.
constexpr size_t kLoadedWordsPerElementMax = 3;

// About the most that the run's batch can have.
size_t BytesTouchedBy(const Run& run) {
  size_t bytes = run.reads.reached.bytes;
  for (const Run::Key& key : run.keys()) {
    bytes += key.opened.record.size();
    if (key.large) bytes += key.large->chunked->bytes_added();
  }
  for (const auto& [key, edit] : run.outcome.changes) {
    for (const auto& added : edit.added) bytes += added.field.size() + added.value.size();
  }
  return bytes;
}

}  // namespace

void ProgramEvaluator::SetLocalReader(LocalReader reader) {
  read_local_ = [this, stored = std::move(reader)](std::string_view key, storage::Tier tier) {
    const std::string* const unapplied = node_.logs.Unapplied(key);
    std::string record = unapplied != nullptr ? *unapplied : stored(key, tier);
    node_.logs.ApplyClearings(key, &record);
    return record;
  };
}

std::string ProgramEvaluator::Guess(std::string_view bucket, std::string_view client_key,
                                    storage::Tier tier) const {
  if (!read_local_ || !CheckKey(bucket, client_key)) return {};
  const ring::Token token = ring::TokenOf(bucket, client_key);
  return read_local_(storage::EncodeKey({token.value, bucket, client_key}), tier);
}

Result<std::vector<ProgramEvaluator::GuessedKey>> ProgramEvaluator::Evaluate(
    OpContext& context, Run& run, std::vector<Run::Request>* left_over) {
  if (run.slow_evaluations >= kSlowRunsMax) {
    return std::unexpected(NothingWritten(SlowScriptRanTooOften()));
  }
  run.time = node_.logs.TimeFor(context, run.coordination());
  auto records = OpenRecords(context, run);
  if (!records) return std::unexpected(NothingWritten(records.error()));
  const BucketProperties& bucket = node_.buckets.Find(run.coordination().bucket);
  const types::EditTerms terms{
      .timestamp = context.clock.Tick(context.now.wall),
      .now = run.time,
      .ttl = bucket.ttl,
      .last_writer_wins = bucket.conflict == Conflict::kLastWriter,
      .writes_notes = !bucket.one_order(),
      .outranks_before = OutrankedBefore(node_.view, run.coordination().origin),
      .allows_notes = true,
      .is_upgraded = context.is_upgraded(),
      .tenure = TenureFor(node_, context, run.coordination(), bucket),
      .marks_removals = run.coordination().logged};
  types::Overlay overlay(*std::move(records), terms, run.requests.front().random);
  overlay.LimitGrowth(node_.options.chunks.bytes_in_memory_max());
  overlay.KeepNoEdits();
  if (node_.MayClear(run.coordination())) overlay.AllowFlush();
  run.listings.clear();
  for (const Run::Key& key : run.keys()) {
    if (key.large) overlay.Add(key.client_key, &*key.large->chunked);
  }
  Guesses guesses;
  AllowGuesses(run, &overlay, &guesses);
  const auto enlarge = [&](std::string_view name, size_t words) -> types::ChunkedKey* {
    const size_t elements = node_.options.chunks.elements;
    if (elements == 0 || words <= kLoadedWordsPerElementMax * (elements + 1)) return nullptr;
    Run::Key& key = run.KeyNamed(name);
    chunks_.Open(context, run, &key);
    return &*key.large->chunked;
  };
  overlay.EnlargeWith(std::cref(enlarge));
  const bool is_slow = RunRequests(run, &overlay, guesses, left_over);
  const bool timed_out = run.requests.front().output.timed_out;
  const bool is_cut_short = timed_out && IsTrial(run, &overlay, guesses);
  if (is_slow || timed_out) ++run.slow_evaluations;

  const std::vector<std::string> outgrown = is_cut_short ? overlay.GrownBeyond(node_.options.chunks)
                                                         : overlay.Outgrown(node_.options.chunks);
  run.outcome = {
      .is_guess = guesses.suffice && outgrown.empty() && !is_cut_short,
      .grows = overlay.grows() && (run.is_group() || !run.requests.front().output.puts_back),
      .taken_back = overlay.taken_back(),
      .timed_out = timed_out && !is_cut_short};
  run.outcome.flushes = overlay.has_flushed() && !overlay.taken_back();
  // A flush has not deleted the guessed keys, and a listing is outdated once they are confirmed.
  // So is the count of subscribers in the reply of PUBLISH. But a script that uses every listed key
  // must end, however quickly other clients add more.
  const bool publishes = std::ranges::any_of(
      run.requests, [](const Run::Request& each) { return !each.output.published.empty(); });
  const bool goes_stale =
      (publishes || !run.listings.empty()) && run.rounds() < Run::kRoundsMax / 4;
  if (overlay.has_flushed() || goes_stale) run.outcome.is_guess = false;
  auto changes = overlay.Changes();
  run.outcome.changes.reserve(changes.size());
  for (auto& [key, edit] : changes) {
    run.outcome.changes.emplace_back(key, std::move(edit));
  }
  for (const Run::Key& key : run.keys()) {
    if (!key.large) continue;
    if (key.large->is_being_restored) return std::unexpected(KeyIsBeingRestored());
    run.outcome.is_guess &= !key.large->chunked->lacking().any();
    run.reads.reached.chunks += key.large->chunked->reached().chunks;
    run.reads.reached.bytes += key.large->chunked->reached().bytes;
  }
  if (auto error = chunks_.WhyTooFar(run.reads.reached)) return std::unexpected(*std::move(error));
  if (run.is_group() &&
      (overlay.taken_back() || BytesTouchedBy(run) + guesses.bytes > kGroupBytesMax)) {
    return std::unexpected(NothingWritten({Code::kBusy, "the node is busy; try again"}));
  }
  if (!guesses.keys.empty() || outgrown.empty()) return std::move(guesses.keys);
  for (const std::string& key : outgrown) chunks_.Open(context, run, &run.KeyNamed(key));
  return Evaluate(context, run, left_over);
}

Result<types::Overlay::Records> ProgramEvaluator::OpenRecords(OpContext& context, Run& run) {
  types::Overlay::Records records;
  for (Run::Key& key : run.keys()) {
    key.guessed.reset();
    // The client's node has checked only the keys that a script declares.
    if (const RestoreLocks& locks = node_.buckets.restore_locks(); !locks.empty()) {
      if (!locks.CheckKeys(run.coordination().bucket, {std::string(key.client_key)}))
        return std::unexpected(KeyIsBeingRestored());
    }
    if (key.large || (run.coordination().one_order ? storage::HasVotedChunks(key.opened.record)
                                                   : chunks_.IsLarge(key.opened.record))) {
      chunks_.Open(context, run, &key);
      if (key.large->is_being_restored) return std::unexpected(KeyIsBeingRestored());
      continue;
    }
    auto record = storage::DecodeRecord(key.opened.record);
    if (!record) return std::unexpected(record.error());
    records.emplace(key.client_key, *std::move(record));
  }
  return records;
}

void ProgramEvaluator::AllowGuesses(Run& run, types::Overlay* overlay, Guesses* guesses) const {
  // Waiting for the disk stalls the node, so it is only for programs that keep finding keys.
  const bool may_wait = run.is_long || run.reads_disk || run.rounds() >= kRoundsFromMemory;
  const auto tier = may_wait ? storage::Tier::kDisk : storage::Tier::kCache;
  overlay->GuessWith([this, &run, tier, guesses](std::string_view key) {
    const bool has_room =
        guesses->keys.size() < run.keys_max() && guesses->bytes < node_.options.chunks.reach_bytes;
    const std::string record = has_room ? Guess(run.coordination().bucket, key, tier) : "";
    guesses->bytes += record.size();
    guesses->keys.push_back({std::string(key), storage::RecordDigest(record)});
    guesses->suffice &= !storage::HasChunks(record);
    // OpenRecords refuses a locked key.
    if (const RestoreLocks& locks = node_.buckets.restore_locks(); !locks.empty()) {
      guesses->suffice &=
          locks.CheckKeys(run.coordination().bucket, {std::string(key)}).has_value();
    }
    return storage::DecodeRecord(record).value_or(lattice::Record());
  });
  if (!read_local_ || run.coordination().one_order) return;
  overlay->GuessChunksWith([this, &run](std::string_view key) {
    return chunks_.Guess(&run.KeyNamed(key), read_local_,
                         run.reads_disk ? storage::Tier::kDisk : storage::Tier::kCache);
  });
}

bool ProgramEvaluator::HasRun(const Run& run, const Run::Request& asking, uint64_t id) const {
  if (!run.coordination().logged) return false;
  const ProgramId program{asking.edit.coordination.origin.sender(), id};
  const auto is_program = [&](const Run::Request& other) { return other.program_id() == program; };
  return std::any_of(run.requests.data(), &asking, is_program) ||
         node_.logs.Of(run.coordination().bucket).programs().Contains(program);
}

bool ProgramEvaluator::IsTrial(const Run& run, types::Overlay* overlay,
                               const Guesses& guesses) const {
  // A stopped script takes its whole group back, and each program then runs alone.
  if (run.is_group()) return true;
  if (run.is_long || run.slow_evaluations >= kSlowTrialsMax) return false;
  // The first guesses take a key that is not in memory for absent.
  if (!guesses.suffice || (run.slow_evaluations == 0 && !guesses.keys.empty())) return true;
  const auto lacks_chunks = [](const Run::Key& key) {
    return key.large && key.large->chunked->lacking().any();
  };
  return std::ranges::any_of(run.keys(), lacks_chunks) ||
         !overlay->GrownBeyond(node_.options.chunks).empty();
}

bool ProgramEvaluator::RunRequests(Run& run, types::Overlay* overlay, const Guesses& guesses,
                                   std::vector<Run::Request>* left_over) {
  Duration took{};
  size_t reply_bytes = 0;
  const auto changes_of = [&](uint64_t listing) {
    run.listings.push_back(listing);
    return node_.logs.Of(run.coordination().bucket).listings().ChangesOf(listing);
  };
  const auto has_waiters = [&](std::string_view name) {
    if (room_.empty()) return false;
    const auto key = std::ranges::find(run.keys(), name, &Run::Key::client_key);
    return key != run.keys().end() && room_.HasLine(key->key);
  };
  bool is_slow = false;
  const auto may_continue = [&](Duration used) {
    // Running it again for each missing record would now cost more than waiting for the disk.
    run.reads_disk = true;
    is_slow |= used >= kTrialRunTimeMax;
    return used < kTrialRunTimeMax * (1 << run.slow_evaluations) || !IsTrial(run, overlay, guesses);
  };
  auto request = run.requests.begin();
  for (; request != run.requests.end() && took < kGroupTimeMax && reply_bytes < kGroupBytesMax;
       ++request) {
    const WaitingRoom::Waiter* const waiter =
        request->may_wait() ? room_.Find(request->id()) : nullptr;
    overlay->set_seed(request->random);
    const auto has_run = [&](uint64_t id) { return HasRun(run, *request, id); };
    request->output = runner_({.program = request->edit.words,
                               .keys = overlay,
                               .now = run.time,
                               .may_wait = waiter != nullptr,
                               .has_waited = waiter != nullptr && waiter->has_slept,
                               .may_continue = std::cref(may_continue),
                               .has_run = std::cref(has_run),
                               .changes_of = std::cref(changes_of),
                               .has_waiters = std::cref(has_waiters)});
    // Such a reply cannot be recorded, so the program might run again behind later ones.
    if (request->output.reply.size() > storage::Outcomes::kCommandReplyBytesMax) {
      request->output.id = 0;
    }
    if (overlay->taken_back()) return is_slow;
    took += request->output.took;
    reply_bytes += request->output.reply.size();
  }
  std::move(request, run.requests.end(), std::back_inserter(*left_over));
  run.requests.erase(request, run.requests.end());
  return is_slow;
}

}  // namespace eddy::node

#include "node/features/commands/reads/read_runs.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/limits.h"
#include "model/types/reply.h"
#include "node/features/leaders/write_router.h"
#include "node/features/log/database_logs.h"
#include "node/routing/staleness.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

// Of the records that a log's leader decodes for one run, during which it does nothing else.
constexpr size_t kReadRunRecordBytesMax = size_t{1} << 20;

size_t BytesAllowedInReadRun(const Origin& origin) {
  if (origin.read_bytes_max == 0) return kReadRunBytesMax;
  return std::min<size_t>(origin.read_bytes_max, kReadRunBytesMax);
}

// The first key has just expired, and must not do so again where the run repeats it.
void ShareTombstone(std::span<OpenedKey> records) {
  for (OpenedKey& later : records.subspan(1)) {
    if (later.key == records.front().key) later.record = records.front().record;
  }
}

// So that this node's next write is newer than what its clients have read.
void ObserveTimestamps(OpContext& context, std::string_view record) {
  if (storage::LifetimeOf(record, /*is_chunk=*/false).written_at < context.now.wall) return;
  const auto view = storage::ViewRecord(record);
  if (!view) return;
  for (const lattice::SiblingView& sibling : view->siblings) {
    context.clock.Observe(sibling.timestamp, context.now.wall);
  }
}

void CountReadRun(OpContext& context, size_t keys, size_t read) {
  context.counters.Add(Count::kGets, read);
  context.counters.Add(Count::kRunKeysRead, read);
  context.counters.Add(Count::kRunKeysReturned, keys - read);
}

}  // namespace

void ReadRuns::Begin(OpContext& context, const Origin& origin, wire::ClientRequest&& request,
                     MonotonicTime deadline) {
  if (node_.buckets.Find(request.bucket).log) return ReadLog(context, origin, request, deadline);
  const uint64_t id = ++runs_begun_;
  QuorumRun& run = waiting_.emplace(id, QuorumRun{origin, std::move(request)}).first->second;
  run.keys = KeysOfReadRun(run.request);
  run.results.resize(run.keys.size());
  AskQuorums(context, id, &run, deadline);
  if (run.awaited == 0) End(context, id);
}

bool ReadRuns::MayRead(const std::string& bucket, std::string_view key) const {
  const RestoreLocks& locks = node_.buckets.restore_locks();
  return CheckKey(bucket, key) && (locks.empty() || locks.CheckKeys(bucket, {std::string(key)}));
}

// --- With a log

std::vector<OpenedKey> ReadRuns::RecordsAtLeader(const std::string& bucket,
                                                 std::span<const KeyOfReadRun> keys) {
  const storage::Clearings& clearings = node_.logs.Of(bucket).clearings();
  std::vector<OpenedKey> records;
  records.reserve(keys.size());
  size_t bytes = 0;
  for (const KeyOfReadRun& each : keys) {
    if (!MayRead(bucket, each.key)) break;
    const std::string key =
        storage::EncodeKey({ring::TokenOf(bucket, each.key).value, bucket, each.key});
    if (!executor_.IsFree(key)) break;
    auto opened = node_.logs.ReadHere(key, storage::Tier::kCache);
    if (!opened) break;
    if (!clearings.empty()) clearings.Apply(key, &opened->record);
    bytes += opened->record.size();
    if (bytes > kReadRunRecordBytesMax || storage::HasChunks(opened->record)) break;
    records.push_back(*std::move(opened));
  }
  return records;
}

void ReadRuns::ReadLog(OpContext& context, const Origin& origin, const wire::ClientRequest& request,
                       MonotonicTime deadline) {
  const std::vector<KeyOfReadRun> keys = KeysOfReadRun(request);
  DatabaseLog& log = node_.logs.Of(request.bucket);
  std::vector<OpenedKey> records;
  if (!executor_.reader().reads_singly() && !context.router.WouldOvertake(origin) &&
      log.replies_waiting() < node_.options.operations_max) {
    records = RecordsAtLeader(request.bucket, keys);
  }
  std::string result;
  const auto append_result = [&](size_t at) {
    const size_t bytes = records[at].record.size();
    expiry_.BeforeCommand(context, log, &records[at]);
    if (records[at].record.size() != bytes) ShareTombstone(std::span(records).subspan(at));
    expiry_.AfterRead(context, log, records[at].record);
    return AppendResultOfRead(keys[at].command, records[at].record, log.TimeAt(context.now.wall),
                              node_.random.Next(), &result);
  };
  wire::ClientReply reply;
  size_t read = 0;
  for (size_t at = 0; at < records.size(); ++at) {
    const size_t count = keys[read].keys_of_read;
    if (read + count > records.size()) break;
    if (at == read && count > 1) types::ReplyWriter(&result).Array(count);
    if (!append_result(at)) break;
    if (reply.result.size() + result.size() > BytesAllowedInReadRun(origin)) break;
    if (at + 1 < read + count) continue;
    AppendBytes(&reply.result, result);
    result.clear();
    read += count;
  }
  CountReadRun(context, keys.size(), read);
  // A reply that shows nothing needs no vote.
  if (read == 0) return Answer(context, origin, {});
  log.OpenEntry().replies.push_back({origin, std::move(reply), deadline});
}

// --- With quorums

void ReadRuns::AskQuorums(OpContext& context, uint64_t id, QuorumRun* run, MonotonicTime deadline) {
  const std::string& name = run->request.bucket;
  const BucketProperties& bucket = node_.buckets.Find(name);
  // Their reads follow rules of their own. A forwarder has expected a log.
  if (bucket.one_order() || bucket.staleness || node_.buckets.LossOf(name) != nullptr ||
      (node_.topology.spans_regions() && BucketTable::HasHome(name, bucket)) ||
      run->origin.forwarder() != nullptr || run->origin.position.serial != 0) {
    return;
  }
  Coordination read{.deadline = deadline, .epoch = node_.topology.epoch()};
  for (size_t at = 0; at < run->keys.size(); ++at) {
    const std::string_view key = run->keys[at].key;
    if (run->keys[at].keys_of_read != 1) return;
    if (!MayRead(name, key)) continue;
    const ring::Token token = ring::TokenOf(name, key);
    const auto placed = node_.topology.Place(token, bucket, {});
    if (!placed) continue;
    read.key = storage::EncodeKey({token.value, name, key});
    read.quorum = placed->quorum;
    read.placement = placed->placement;
    run->replicas = read.quorum.r;
    if (!executor_.paced_reads().IsLarge(read.key) &&
        executor_.reader().ReadIfAgreed(context, read, id << 32 | kReadRunIds | at)) {
      ++run->awaited;
    }
  }
}

bool ReadRuns::Take(OpContext& context, const OpenedKey& opened) {
  if (!IsAmongIds(opened.program, kReadRunIds)) return false;
  const uint64_t id = opened.program >> 32;
  const size_t at = static_cast<uint32_t>(opened.program) - kReadRunIds;
  QuorumRun& run = waiting_.at(id);
  std::string result;
  if (!opened.unread && run.bytes < BytesAllowedInReadRun(run.origin) &&
      AppendResultOfRead(run.keys[at].command, opened.record, context.now.wall, node_.random.Next(),
                         &result)) {
    ObserveTimestamps(context, opened.record);
    if (run.replicas > 1) context.staleness.Compared(run.request.bucket, {});
    run.bytes += result.size();
    if (run.bytes <= BytesAllowedInReadRun(run.origin)) run.results[at] = std::move(result);
  }
  if (--run.awaited == 0) End(context, id);
  return true;
}

void ReadRuns::End(OpContext& context, uint64_t id) {
  const auto ended = waiting_.extract(id);
  const QuorumRun& run = ended.mapped();
  const std::vector<std::string_view> results(run.results.begin(), run.results.end());
  const auto unread = static_cast<size_t>(std::ranges::count(results, std::string_view()));
  CountReadRun(context, results.size(), results.size() - unread);
  Answer(context, run.origin, {.result = PackWords(results)});
}

}  // namespace eddy::node

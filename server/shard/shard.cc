#include "server/shard/shard.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/prefetch.h"
#include "node/cluster/cluster.h"
#include "node/features/commands/reads/read_run.h"
#include "node/features/commands/write_size.h"
#include "node/operation.h"
#include "node/routing/lost_data.h"
#include "server/memory/allocator.h"
#include "server/metrics/process_figures.h"
#include "server/shard/evictions.h"
#include "storage/trees/kept_trees.h"

namespace eddy::server {

static_assert(cluster::Cluster::IsMine(node::kClusterIds));

namespace {

// `buckets` outlives them.
storage::TreeKeeper::Options TreesOf(const node::BucketTable& buckets, unsigned partition_bits,
                                     const MemoryPlan& plan) {
  return {
      .partition_bits = partition_bits,
      .replicas_of =
          [&buckets](std::string_view bucket) { return buckets.Find(bucket).replicas().tree(); },
      .replicas_digest = [&buckets] { return buckets.ReplicasDigest(); },
      .fine_slots = ring::ColocatedSlots(),
      .filter_bytes = plan.tree_filters()};
}

std::unique_ptr<storage::Store> MakeStore(const Shard::Setting& setting, storage::TreeKeeper* trees,
                                          storage::TreeJournal* journal,
                                          storage::ChangeLog* changes, storage::RecordSizes* sizes,
                                          const storage::Identity& identity) {
  const Config& config = *setting.config;
  const size_t record_bytes = config.engine == EngineKind::kMemory ? 0 : setting.memory->records;
  auto store = std::make_unique<storage::Store>(
      setting.engine, identity.lease, trees, record_bytes,
      storage::HintLedger(config.hint_bytes_max, identity.hints), identity.damaged, changes);
  store->JournalTreesIn(journal);
  store->ReportSizesTo(sizes);
  store->ReportTableRowsTo(std::bind_front(&ShardHost::TableRowChanged, setting.host));
  store->ReportEventsTo(std::bind_front(&ShardHost::TableEventsChanged, setting.host));
  return store;
}

node::NodeOptions OptionsOf(const Config& config, const MemoryPlan& plan, unsigned partition_bits) {
  node::NodeOptions options;
  options.partition_bits = partition_bits;
  options.deadline_default = config.deadline;
  options.deadline_max = config.deadline_max;
  options.operations_max = config.operations_max;
  options.value_bytes_max = config.value_bytes_max;
  options.chunks.order_bytes = plan.score_orders();
  options.chunks.reach_bytes = plan.command_chunks();
  // A slice takes about as long as a tick.
  constexpr size_t kSliceElements = 2048;
  options.chunks.slice_elements = kSliceElements;
  options.program_record_bytes_max = plan.program_records();
  options.script_growth_bytes_max = plan.script_growth();
  options.lingering_bytes_max = plan.peers;
  options.durability = config.durability;
  options.background.bytes_per_second = config.background_bytes_per_second;
  options.background.foreground_p99_max = config.foreground_p99_max;
  options.anti_entropy_period = config.anti_entropy_period;
  options.tree_age_max = config.tree_age_max;
  options.scrub_period = config.scrub_period;
  options.reap_after = config.reap_after;
  options.outbox_bytes_max = config.outbox_bytes_max;
  options.parcel_bytes_max = plan.parcels();
  options.garbage_entries_max = plan.garbage_entries();
  options.key_uses_max = plan.key_uses();
  options.cache_lists_bytes_max = plan.cache_lists();
  return options;
}

storage::ChangeLog ChangesOf(const Shard::Setting& setting, uint64_t revision, uint64_t draw) {
  storage::ChangeLog changes({.bytes_max = setting.memory->changes}, draw);
  changes.Load(storage::KeptChanges(setting.engine, revision));
  return changes;
}

storage::Identity WithTrees(storage::Identity identity, storage::TreeJournal* journal,
                            uint64_t revision) {
  identity.trees = journal->Resume(revision);
  return identity;
}

// For the metrics, each read of a run is a request. An unread one counts when it comes again.
size_t CommandsAnsweredBy(const wire::ClientReply& reply, const OperationSketch& request) {
  if (reply.error || request.command.shown() != node::kReadRunCommand) return 1;
  size_t reads = 0;
  for (ByteReader results(reply.result); results.ok();) reads += results.Bytes().empty() ? 0U : 1U;
  return reads;
}

}  // namespace

Shard::Shard(const Setting& setting, const ring::Member& self, const cluster::View& view,
             node::BucketTable buckets, storage::Identity identity, uint64_t revision,
             unsigned partition_bits, Random random)
    : host_(*setting.host),
      config_(*setting.config),
      plan_(*setting.memory),
      log_(*setting.log),
      shrink_engine_cache_(setting.shrink_cache),
      buckets_(std::move(buckets)),
      sizes_(plan_.record_sizes()),
      admission_({.deadline = config_.deadline,
                  .request_bytes = plan_.requests,
                  .forwarded_bytes = plan_.requests,
                  .large_read_bytes = plan_.large_reads()},
                 &sizes_, this),
      governor_(plan_.limit, {.resident_bytes = [] { return ResidentBytes().value_or(0); },
                              .return_freed = ReturnFreedMemory,
                              .shrink_cache = std::bind_front(&Shard::ShrinkCaches, this),
                              .keep_large_buffers = KeepLargeBuffers}),
      trees_(TreesOf(buckets_, partition_bits, plan_)),
      tree_journal_(setting.engine, &trees_, {}),
      changes_(ChangesOf(setting, revision, random.Next())),
      store_(setting.loop, setting.engine,
             MakeStore(setting, &trees_, &tree_journal_, &changes_, &sizes_, identity),
             StoreRunnerOptions{.reader_threads = static_cast<unsigned>(config_.reader_threads),
                                .limits = {.bytes_waiting_max = plan_.store_writes(),
                                           .own_bytes_max = plan_.own_writes()},
                                .bytes_read_max = plan_.store_reads()},
             [this] { arrived_ = true; }),
      node_(OptionsOf(config_, plan_, partition_bits), buckets_, self, view,
            config_.engine == EngineKind::kMemory
                ? std::move(identity)
                : WithTrees(std::move(identity), &tree_journal_, revision),
            random),
      slow_(setting.slow),
      keys_(random.Fork()) {
  node_.SetLocalReader(
      [this](std::string_view key, storage::Tier tier) { return store_.Peek(key, tier); });
  node_.SetReplicaReader(
      [this](std::string_view key, storage::Tier tier) { return store_.PeekExactly(key, tier); });
  node_.SetReplyRoom([this](NodeId forwarder) { return HasRoomForReply(forwarder); });
  node_.SetSizeEstimator([this](std::string_view key) {
    return sizes_.empty() ? 0 : sizes_.BytesOf(storage::TokenOfKey(key));
  });
}

// --- A turn

void Shard::BeginTurn() {
  store_.BeginTurn();
  undo().Advance(host_.now().wall);
  admission_.BeginWaiting(clock());
  AnswerRefused();
  if (node_.has_evictions()) Evict();
  if (has_groups_) BeginGroups();
  if (std::exchange(arrived_, false)) {
    store_.TakeArrived(&results_);
    CompleteResults();
  }
  store_.ExecuteBackground(&results_);
}

void Shard::BeginGroups() {
  if (tracer_.on()) tracer_.Before(node_.effects());
  node_.BeginGroups(host_.now());
  LookAtBegun();
}

bool Shard::RunEffects() {
  node_.ReadSingly(tracer_.on());
  node_.TakeEffects(&effects_);
  if (effects_.empty()) return false;
  for (const wire::Send& send : effects_.sends) {
    host_.Send(send);
    if (const auto* forwarded = std::get_if<wire::ForwardReply>(&send.message)) {
      admission_.NoteReply(clock(), send.to, *forwarded);
    }
  }
  for (node::OversizedRead& read : effects_.oversized) {
    if (read.requester.forwarder.IsNone()) node::KeepPassingLoss(buckets(), &read.request);
    admission_.HandBack(clock(), std::move(read));
  }
  for (const node::Crowded& crowded : effects_.crowded) ShowCrowded(crowded);
  for (wire::Publication& published : effects_.published) host_.Tell(std::move(published));
  std::vector<node::ClientAnswer>& answers = effects_.answers;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (i + 1 < answers.size()) ExpectTicket(answers[i + 1].ticket);
    Answer(std::move(answers[i]));
  }
  Execute(&effects_.verbs);
  return true;
}

void Shard::ExpectTicket(uint64_t ticket) const {
  if (ticket >= tickets_.size()) return;
  PrefetchObject(tickets_[ticket]);
  admission_.Expect(ticket);
}

void Shard::Execute(std::vector<storage::StoreVerb>* verbs) {
  full_keys_.NoteWrites(*verbs);
  store_.Execute(verbs, &results_);
  CompleteResults();
}

void Shard::Commit() {
  store_.Commit(&results_);
  admission_.HoldWrites(store_.turns().is_behind(), clock());
}

bool Shard::CompleteResults() {
  const bool any = !results_.empty();
  constexpr size_t kAhead = 4;
  for (size_t i = 0; i < results_.size(); ++i) {
    if (i + kAhead < results_.size()) node_.Expect(results_[i + kAhead]);
    storage::StoreResult& result = results_[i];
    if (cluster::Cluster::IsMine(result.id)) {
      if (!result.record) node_.StoreFailed(result.record.error());
      host_.ClusterStored(result);
    } else {
      if (tracer_.on()) tracer_.Before(node_.effects(), Moment(), clock(), result);
      node_.Complete(host_.now(), std::move(result));
      LookAtBegun();
    }
  }
  results_.clear();
  return any;
}

void Shard::EndTurn() {
  // Groups begin with the next turn, because the clients that this one has answered may have sent
  // more scripts already.
  has_groups_ = node_.has_groups();
  if (!latencies_.any_ended()) return;
  // Not the turn's own time, which is that of its beginning.
  latencies_.EndTurn(
      MonotonicTime(std::chrono::duration_cast<Duration>(std::chrono::nanoseconds(uv_hrtime()))));
}

void Shard::TakeLast() { store_.TakeArrived(&results_); }

void Shard::Tick(Now now) {
  if (tracer_.on()) tracer_.Before(node_.effects());
  node_.NoteStore(store_.StateAt(Moment()));
  node_.NoteCpuTime(CpuTimeOfThread());
  node_.NoteLoad(now, admission_.IsLoaded(now.monotonic));
  node_.Tick(now);
  LookAtBegun();
  tracer_.Tick(now.monotonic);
  keys_.Tick(now.monotonic);
  full_keys_.Tick(now.monotonic);
  WatchParcels(now.monotonic);
  if (const size_t bytes = LargeRecordBytes(); bytes >= Admission::kLargeRecordBytes) {
    governor_.NoteBorrowed(bytes, now.monotonic);
  }
  Govern();
  admission_.RefuseExpired(now.monotonic);
  if (now.monotonic - reads_chosen_at_ >= node::ReadChoice::kLookEvery) ChooseReads();
}

void Shard::WatchParcels(MonotonicTime now) {
  constexpr Duration kPeriod = std::chrono::milliseconds(50);
  constexpr uint64_t kRecordsOfBacklog = 100;  // in one period
  constexpr size_t kCopiesOfParcel = 3;  // as received, decoded, and on its way to the replicas
  if (now < watch_parcels_at_ || node_.parcel_records() == 0) return;
  watch_parcels_at_ = now + kPeriod;
  node_.HoldParcels(store_.NearsStall());
  const uint64_t before = std::exchange(parcel_records_, node_.parcel_records());
  if (parcel_records_ >= before + kRecordsOfBacklog)
    governor_.NoteBorrowed(kCopiesOfParcel * plan_.parcels(), clock());
}

void Shard::NoteLargeWrite(size_t bytes) {
  governor_.NoteRequest(bytes, clock(), config_.deadline / 2);
  Govern();
}

void Shard::NoteLargeRead(size_t bytes) {
  governor_.NoteRequest(bytes, clock(), config_.deadline / 4);
}

void Shard::Govern() {
  admission_.AllowLarge(governor_.Tick(clock(), [this] { return store_.IsCompacting(); }));
}

size_t Shard::LargeRecordBytes() const {
  return node_.HeldRecordBytes() + admission_.large_read_bytes();
}

// The block cache goes first, as far as it can, because a miss in the record cache costs more.
void Shard::ShrinkCaches(size_t bytes) {
  const size_t of_engine = std::min(bytes, plan_.engine_blocks());
  shrink_engine_cache_(of_engine);
  store_.ShrinkCache(bytes - of_engine);
}

// Without admission, because the writes that wait for eviction may hold all of it.
void Shard::Evict() {
  SubmitEvictions(
      &node_,
      [this](wire::ClientRequest&& request, ReplyCallback done) {
        node_.Submit(host_.now(), NewBareTicket(std::move(done)), std::move(request));
        LookAtBegun();
      },
      [this](const wire::ListedKey& key) { host_.Evicted(key.bucket, key.key); });
}

void Shard::ChooseReads() {
  reads_chosen_at_ = clock();
  reads_.Look(buckets_, node_.staleness(), node_.layout().members().size(), node_.WhyApart());
}

void Shard::Receive(NodeId from, wire::PeerMessage&& message) {
  // Of what others ask for a client, the node does nothing once no time is left.
  if (auto* forward = std::get_if<wire::ForwardRequest>(&message)) {
    forward->request.deadline -= host_.InputWaited();
    const bool has_log = buckets_.Find(forward->request.bucket).log;
    if (!admission_.AdmitForwarded(clock(), from, forward, has_log)) return;
    node_.LimitReads(admission_.read_bytes_max());
  } else if (const auto* write = std::get_if<wire::WriteRequest>(&message)) {
    const size_t bytes = write->record.size();
    if (bytes >= Admission::kLargeRecordBytes) governor_.NoteRecord(bytes, clock());
    if (!write->background) admission_.NoteWriteOfPeer(clock(), bytes);
  }
  Deliver(from, std::move(message));
}

void Shard::PeerDown(NodeId peer, bool closed) {
  admission_.PeerDown(clock(), peer);
  node_.PeerDown(host_.now(), peer, closed);
}

void Shard::Deliver(NodeId from, wire::PeerMessage&& message) {
  if (tracer_.on()) tracer_.Before(node_.effects(), Moment(), from, message);
  node_.Receive(host_.now(), from, std::move(message));
  LookAtBegun();
}

void Shard::Follow(cluster::View view) { node_.Follow(host_.now(), std::move(view)); }

void Shard::Follow(node::BucketTable buckets) {
  auto former_trees = buckets_.TreeNamesReplacedBy(buckets);
  if (buckets.restore_locks().HasNewRunSince(buckets_.restore_locks())) restore_seen_at_ = clock();
  buckets_ = std::move(buckets);
  store_.FollowBuckets(std::move(former_trees));
  node_.Follow(host_.now(), buckets_);
  governor_.NoteExtraTrees(
      plan_.ExtraTrees(node_.layout().partition_count(), buckets_.ReplicaCounts().size()));
  ChooseReads();
  UnblockLockedClients();
}

void Shard::UnblockLockedClients() {
  if (buckets_.restore_locks().empty()) return;
  for (auto& [ticket, awaited] : awaited_keys_) {
    if (!awaited.access) continue;
    awaited.access = buckets_.restore_locks().CheckKeys(awaited.bucket, awaited.keys);
    if (!awaited.access) Unblock(ticket);
  }
}

size_t Shard::RequestsBeforeRestore() const {
  if (buckets_.restore_locks().empty()) return 0;
  const auto running = std::ranges::count_if(tickets_, [&](const Ticket& ticket) {
    return ticket.done && ticket.since <= restore_seen_at_;
  });
  const auto blocked =
      std::ranges::count_if(awaited_keys_, [](const auto& each) { return !each.second.access; });
  const bool may_be_queued = host_.now().monotonic < restore_seen_at_ + 2 * config_.deadline;
  return static_cast<size_t>(running + blocked) + (may_be_queued ? requests_waiting() : 0);
}

void Shard::RefuseWrites(std::optional<Error> why, bool spares_caches) {
  Admission::NeedsSpace needs_space;
  if (why && !spares_caches) needs_space = std::bind_front(&Shard::NeedsSpace, this);
  admission_.WaitForSpace(std::move(needs_space), clock());
  node_.NoRoom(why.has_value(), !spares_caches);
  store_.RefuseForRoom(std::move(why), spares_caches);
}

// While the others have room, the write goes to one of them.
bool Shard::NeedsSpace(const wire::ClientRequest& request) const {
  return buckets_.Find(request.bucket).is_cache() && !node_.OthersHaveRoom() &&
         node::MayGrow(request);
}

// --- The way of a client's request: not at all where it has come too late, begun when there is
// memory for it (server/memory/admission_stage.h), at the node by its ticket, and its answer.

void Shard::AnswerRefused() {
  for (Refused& refused : std::exchange(refused_, {})) {
    latencies_.Ended(refused.ticket.operation, EndingOf(refused.error), refused.ticket.since);
    wire::ClientReply reply{.id = refused.id, .error = std::move(refused.error)};
    LookAtEnded(refused.ticket, reply, {});
    refused.ticket.done(std::move(reply));
  }
}

std::optional<Error> Shard::RefuseIfLate(Duration deadline) {
  const Duration waited = host_.InputWaited();
  if (deadline == Duration::zero()) deadline = config_.deadline;
  if (waited == Duration::zero() || waited < deadline) return std::nullopt;
  ++too_late_;
  log_.Log(clock(), "too late", LogLevel::kWarning,
           "this process stalled, and refused the requests whose deadline had passed: check "
           "whether it was paused or its machine is swapping");
  return Error{Code::kUnavailable,
               "not done: this node stalled for longer than the request could wait; try again"};
}

void Shard::Submit(wire::ClientRequest&& request, ReplyCallback done, Door door) {
  const bool patient = request.deadline == Duration::zero();
  const Duration waited = host_.InputWaited();
  if (std::optional<Error> error = RefuseIfLate(request.deadline)) {
    // Frees the value, which would otherwise stay in the connection, where no budget counts it.
    const wire::ClientRequest late = std::move(request);
    return Refuse(late, std::move(done), door, clock() - waited, *std::move(error));
  }
  if (request.restore_run != 0 || !buckets_.restore_locks().empty()) [[unlikely]] {
    if (Status access = buckets_.restore_locks().Check(request); !access) {
      const wire::ClientRequest locked = std::move(request);
      return Refuse(locked, std::move(done), door, clock(), std::move(access.error()));
    }
  }
  // The default deadline starts when the request does, as it does after a wait for admission.
  if (!patient) request.deadline -= waited;
  const bool has_log = buckets_.Find(request.bucket).log;
  admission_.Submit(clock(), std::move(request), std::move(done), door, has_log);
  // For the next request, which is parsed meanwhile.
  ExpectTicket(admission_.next_ticket());
  node_.ExpectRequest();
}

void Shard::RefuseUnadmitted(PendingRequest&& waited) {
  Refuse(waited.request, std::move(waited.done), waited.door, waited.limit.since, NoteNoMemory());
}

void Shard::Refuse(const node::Requester& requester, RequestId id) {
  wire::ClientReply reply{.id = id, .error = NoteNoMemory()};
  if (requester.forwarder.IsNone()) return Answer({requester.id, std::move(reply)});
  host_.Send(
      {requester.forwarder, wire::ForwardReply{.op = requester.id, .reply = std::move(reply)}});
}

void Shard::ReportQueued(const node::Requester& requester, Duration reply_within) {
  host_.Send(
      {requester.forwarder, wire::ForwardReply{.op = requester.id, .queued_for = reply_within}});
}

Error Shard::NoteNoMemory() {
  ++crowded_out_;
  log_.Log(clock(), "no memory", LogLevel::kWarning,
           fmt::format("requests were refused after waiting too long for earlier ones, which hold "
                       "their {} MiB or wait for a disk: let clients ask for less at once, raise "
                       "memory_limit, or add nodes",
                       plan_.requests >> 20));
  return {Code::kBusy,
          "not done: it waited too long for earlier requests, which hold their share of "
          "memory_limit or wait for a disk; try again, with less at once"};
}

void Shard::Refuse(const wire::ClientRequest& request, ReplyCallback done, Door door,
                   MonotonicTime since, Error error) {
  refused_.push_back({request.id,
                      {.done = std::move(done),
                       .operation = OperationOf(request),
                       .since = since,
                       .queued = clock() - since,
                       .sketch = OperationSketch(request, door)},
                      std::move(error)});
}

void Shard::Admitted(uint32_t ticket, PendingRequest* begun) {
  if (ticket == tickets_.size()) tickets_.emplace_back();
  const MonotonicTime now = clock();
  tickets_[ticket] = {.done = std::move(begun->done),
                      .operation = OperationOf(begun->request),
                      .since = begun->limit.since,
                      .queued = now - begun->limit.since,
                      .sample = keys_.Begin(begun->request, now),
                      .sketch = OperationSketch(begun->request, begun->door)};
  if (!reads_.choices().empty()) reads_.Apply(&begun->request);
}

void Shard::Run(uint32_t ticket, wire::ClientRequest&& request, uint32_t read_bytes_max) {
  if (tracer_.on()) TraceBegun(ticket, request);
  node_.LimitReads(read_bytes_max);
  node_.Submit(host_.now(), ticket, std::move(request));
  LookAtBegun();
}

void Shard::RunForwarded(NodeId from, wire::ForwardRequest&& message, uint32_t read_bytes_max) {
  node_.LimitReads(read_bytes_max);
  Deliver(from, std::move(message));
}

void Shard::TraceBegun(uint32_t ticket, const wire::ClientRequest& request) {
  Ticket& begun = tickets_[ticket];
  // A read that the node has handed back runs twice.
  if (std::exchange(begun.traced, true)) return tracer_.Before(node_.effects());
  tracer_.Before(node_.effects(), Moment(),
                 TracedRequest{.what = "request",
                               .command = std::string(begun.sketch.command.shown()),
                               .door = kDoorNames[static_cast<size_t>(begun.sketch.door)],
                               .request = request.id,
                               .ticket = ticket,
                               .at = {},
                               .queued = begun.queued},
                 request.bucket, request.key);
}

uint64_t Shard::NewBareTicket(ReplyCallback done) {
  const uint64_t ticket = kBlockedTickets + blocked_count_++;
  blocked_.emplace(ticket, std::move(done));
  return ticket;
}

uint64_t Shard::Block(wire::ClientRequest request, Duration wait_max, ReplyCallback done) {
  AwaitedKeys awaited{.bucket = request.bucket, .keys = node::RestoreLocks::KeysOf(request)};
  if (Status access = buckets_.restore_locks().CheckKeys(awaited.bucket, awaited.keys); !access) {
    Refuse(request, std::move(done), Door::kRedis, clock(), std::move(access.error()));
    return kBlockedTickets + blocked_count_++;
  }
  const uint64_t ticket = NewBareTicket(std::move(done));
  awaited_keys_.emplace(ticket, std::move(awaited));
  node_.Block(host_.now(), ticket, std::move(request), wait_max);
  return ticket;
}

void Shard::PutBack(wire::ClientRequest request) {
  auto warn = [this, bucket = request.bucket](const wire::ClientReply& reply) {
    if (!reply.error && !reply.result.starts_with('-')) return;
    const std::string_view cause =
        reply.error ? CodeName(reply.error->code)
                    : std::string_view(reply.result).substr(1, reply.result.find(' ') - 1);
    log_.Log(clock(), "put back", LogLevel::kWarning,
             fmt::format("a queue in {} may have lost a job, because its worker hung up during a "
                         "pop and the job could not be put back ({}): check for unfinished jobs",
                         bucket, cause));
  };
  AwaitedKeys awaited{.bucket = request.bucket, .keys = node::RestoreLocks::KeysOf(request)};
  if (Status access = buckets_.restore_locks().CheckKeys(awaited.bucket, awaited.keys); !access) {
    return warn({.error = std::move(access.error())});
  }
  const uint64_t ticket = NewBareTicket(std::move(warn));
  awaited_keys_.emplace(ticket, std::move(awaited));
  node_.PutBack(host_.now(), ticket, std::move(request));
}

void Shard::Answer(node::ClientAnswer&& answer) {
  if (answer.ticket >= kBlockedTickets) {
    auto blocked = blocked_.extract(answer.ticket);
    const auto awaited = awaited_keys_.extract(answer.ticket);
    if (awaited && !awaited.mapped().access && answer.reply.waiting == wire::Waiting::kOver) {
      answer.reply = {.id = answer.reply.id, .error = awaited.mapped().access.error()};
    }
    return blocked.mapped()(std::move(answer.reply));
  }
  const auto ticket = static_cast<uint32_t>(answer.ticket);
  Ticket asked = std::move(tickets_[ticket]);
  tickets_[ticket].done = nullptr;
  admission_.Ended(
      clock(), ticket,
      answer.reply.error ? std::nullopt : std::optional<size_t>(BytesOf(answer.reply)));
  for (size_t left = CommandsAnsweredBy(answer.reply, asked.sketch); left > 0; --left) {
    latencies_.Ended(asked.operation, EndingOf(answer.reply.error), asked.since);
    bucket_requests_.Count(asked.sketch.bucket.shown(), answer.reply.error.has_value());
  }
  LookAtEnded(asked, answer.reply, answer.awaited);
  if (asked.sample != KeySamples::kNone) {
    keys_.Ended(asked.sample, asked.sketch.bytes + BytesOf(answer.reply));
  }
  if (tracer_.on()) tracer_.Answered(Moment(), ticket, answer.reply.error);
  asked.done(std::move(answer.reply));
}

void Shard::LookAtEnded(const Ticket& ticket, const wire::ClientReply& reply,
                        const node::AwaitedLast& awaited) {
  // What happened in this turn counts as well: a script may have taken all of it.
  const Duration took = Moment() - ticket.since;
  if (!slow_.IsSlow(took)) return;
  slow_.Add({.at = host_.now().wall,
             .what = ticket.sketch,
             .bytes = ticket.sketch.bytes + BytesOf(reply),
             .took = took,
             .queued = ticket.queued,
             .awaited = awaited,
             .ending = kEndingNames[static_cast<size_t>(EndingOf(reply.error))]});
}

void Shard::ShowCrowded(const node::Crowded& crowded) {
  if (crowded.siblings == 0) return full_keys_.Refused(crowded.bucket, crowded.key, clock());
  // By bucket: keys are without number, and may be nobody else's to read.
  log_.Log(clock(), fmt::format("crowded {}", crowded.bucket), LogLevel::kWarning,
           fmt::format(
               "bucket {}: a key has {} siblings and its writers do not resolve them: let them "
               "write with the context of their last read; 'eddyctl siblings top' finds such keys",
               crowded.bucket, crowded.siblings));
}

}  // namespace eddy::server

#include "node/node.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/ordered_bucket.h"
#include "node/core.h"

namespace eddy::node {

Node::Node(NodeOptions options, BucketTable buckets, ring::Member self, cluster::View view,
           storage::Identity identity, Random random)
    : core_(std::make_unique<Core>(std::move(options), std::move(buckets), std::move(self),
                                   std::move(view), std::move(identity), random)) {}
Node::~Node() = default;

void Node::Submit(Now now, uint64_t ticket, wire::ClientRequest&& request) {
  const Origin origin{.to = ToClient{ticket, request.is_background},
                      .request = request.id,
                      .since = now.monotonic,
                      .read_bytes_max = core_->read_bytes_max};
  OpContext context = core_->Context(now);
  if (core_->layouts().RefusesWhileLeaving(context, origin)) [[unlikely]]
    return;
  Caches& caches = core_->background.caches();
  if (!caches.has_limits() || caches.Admit(context, origin, &request)) {
    core_->Route(context, Origin(origin), std::move(request), {});
  }
  core_->Resume(context);
}

void Node::LimitReads(uint32_t bytes_max) { core_->read_bytes_max = bytes_max; }

void Node::Block(Now now, uint64_t ticket, wire::ClientRequest request, Duration wait_max) {
  OpContext context = core_->Context(now);
  core_->commands().blocking().Block(context, ticket, std::move(request), wait_max);
  core_->Resume(context);
}

void Node::PutBack(Now now, uint64_t ticket, wire::ClientRequest request) {
  OpContext context = core_->Context(now);
  core_->commands().blocking().PutBack(context, ticket, std::move(request));
  core_->Resume(context);
}

void Node::Unblock(Now now, uint64_t ticket) {
  OpContext context = core_->Context(now);
  core_->commands().blocking().Unblock(context, ticket);
  core_->Resume(context);
}

bool Node::HasWaited(uint64_t ticket) const {
  const auto& clients = core_->commands().blocking().clients().clients();
  const auto client = clients.find(ticket);
  return client != clients.end() && client->second.has_waited;
}

void Node::Publish(Now now, const wire::Publication& message,
                   const std::function<bool(NodeId)>& wants) {
  OpContext context = core_->Context(now);
  for (const PeerIndex peer : core_->topology.others()) {
    if (wants(core_->peers.IdOf(peer))) core_->direct_messages().Add(context, peer, message);
  }
}

void Node::BeginGroups(Now now) {
  OpContext context = core_->Context(now);
  core_->commands().executor().BeginGroups(context);
  core_->Resume(context);
  if (!core_->logs().has_due_votes()) return;
  core_->logs().Vote(context);
  core_->Resume(context);
}

bool Node::has_groups() const {
  return core_->commands().executor().has_groups() || core_->logs().has_due_votes();
}

void Node::Receive(Now now, NodeId from, wire::PeerMessage&& message) {
  core_->Receive(now, from, std::move(message));
}

void Node::Complete(Now now, storage::StoreResult&& result) {
  core_->Complete(now, std::move(result));
}

void Node::Expect(const storage::StoreResult& result) const { core_->Expect(result.id); }
void Node::ExpectReply(uint64_t op) const { core_->ExpectReply(op); }
void Node::ExpectRequest() const { core_->ExpectRequest(); }

void Node::StoreFailed(const Error& error) { core_->StoreFailed(error); }

void Node::Follow(Now now, cluster::View view) {
  OpContext context = core_->Context(now);
  core_->layouts().Follow(context, std::move(view));
}

void Node::Follow(Now now, BucketTable buckets) {
  OpContext context = core_->Context(now);
  core_->layouts().Follow(context, std::move(buckets));
}

const cluster::Report& Node::report() const { return core_->layouts().report(); }

std::optional<wire::RemovalNotice> Node::GreetingFor(NodeId peer) const {
  const auto index = core_->peers.Find(peer);
  if (!index || !core_->topology.IsMember(*index)) return std::nullopt;
  return core_->removals().Greeting();
}

bool Node::Distrusts(NodeId peer) const {
  const RemovalRounds& rounds = core_->removals();
  const auto index = rounds.is_alarmed() ? core_->peers.Find(peer) : std::nullopt;
  return index && (rounds.IsBehind(*index) || rounds.IsAhead(*index));
}

void Node::PeerUp(Now now, NodeId peer) {
  if (const auto index = core_->peers.Meet(peer)) core_->PeerUp(now, *index);
}

void Node::PeerDown(Now now, NodeId peer, bool closed) {
  if (const auto index = core_->peers.Find(peer)) core_->PeerDown(now, *index, closed);
}

void Node::PeerBusy(Now now, NodeId peer) {
  if (const auto index = core_->peers.Find(peer))
    core_->health().hangs().Heard(now.monotonic, *index);
}

void Node::PeerTransfers(Now now, NodeId peer) {
  if (const auto index = core_->peers.Find(peer)) core_->peers.NoteTransfer(*index, now.monotonic);
}

void Node::NoteScriptTime(Now now, MonotonicTime since) {
  core_->excused.Note(since, now.monotonic);
}

void Node::NoRoom(bool refused, bool caches_too) {
  if (std::exchange(core_->no_room, refused) && !refused) core_->lease.EndRounds();
  core_->health().UpdateStanding();
  core_->background.caches().NoRoom(refused, caches_too);
}

void Node::SetBackgroundRate(uint64_t bytes_per_second) { core_->budget.SetRate(bytes_per_second); }

bool Node::OthersHaveRoom() const {
  const auto& others = core_->topology.others();
  return !others.empty() && std::ranges::none_of(others, [&](PeerIndex other) {
    return core_->router.leadership().FitnessOf(other) == wire::Fitness::kFull;
  });
}

bool Node::IsFull(NodeId member) const {
  const auto peer = core_->peers.Find(member);
  return peer && core_->router.leadership().FitnessOf(*peer) == wire::Fitness::kFull;
}

bool Node::has_evictions() const { return core_->background.caches().evictor().has_evictions(); }

std::vector<Eviction> Node::TakeEvictions() {
  return core_->background.caches().evictor().TakeEvictions();
}

void Node::EvictionEnded(uint64_t bytes, bool deleted) {
  core_->background.caches().evictor().Ended(bytes);
  if (deleted) core_->counters.Add(Count::kKeysEvicted);
}

void Node::ReleaseExpired() { core_->background.reaper().ReleaseExpired(); }

bool Node::releases_expired() const { return core_->background.reaper().releases_expired(); }

void Node::ReadSingly(bool singly) { core_->commands().executor().reader().ReadSingly(singly); }

void Node::SetProgramRunner(ProgramRunner runner) {
  core_->commands().executor().programs().SetRunner(std::move(runner));
}

void Node::SetKeyEvents(KeyEvents* events) { core_->logs().set_key_events(events); }

LoggedEvents Node::LoggedEventsOf(std::string_view bucket) const {
  return core_->logs().LoggedEventsOf(bucket);
}

bool Node::MayLoseLog(std::string_view database) const {
  return core_->logs().MayLoseLog(database);
}

void Node::SetLocalReader(LocalReader reader) {
  core_->commands().executor().programs().SetLocalReader(std::move(reader));
}

void Node::SetReplicaReader(ReplicaReader reader) { core_->logs().SetReader(std::move(reader)); }

void Node::SetSizeEstimator(SizeEstimator estimate) {
  core_->commands().executor().paced_reads().SetSizeEstimator(std::move(estimate));
}

void Node::SetReplyRoom(ReplyRoom has_room) {
  core_->commands().executor().reply_gate().SetRoom(std::move(has_room));
}

void Node::Tick(Now now) { core_->Tick(now); }

Duration Node::TickPeriod() const {
  std::string_view reason;
  const bool idle = core_->operations() == 0 && core_->background.in_flight() == 0 &&
                    !core_->regions().is_busy() && core_->readiness().Ready(&reason);
  return idle && !core_->EndsSoon() ? kIdleTickPeriod : kTickPeriod;
}

void Node::BeginStop() { core_->BeginStop(); }

bool Node::hands_over() const { return core_->router.leadership().handing_over(); }

void Node::NoteStore(const StoreState& store) { core_->health().own().NoteStore(store); }

void Node::NoteCpuTime(Duration used) { core_->health().own().NoteCpuTime(used); }

void Node::NoteLoad(Now now, bool is_loaded) { core_->NoteLoad(now, is_loaded); }

bool Node::IsOverdue(NodeId member) const {
  const auto peer = core_->peers.Find(member);
  return peer && core_->health().IsOverdue(*peer);
}

wire::Candidacy Node::CandidacyOf(NodeId member) const {
  const auto peer = core_->peers.Find(member);
  const auto* const report = peer ? core_->router.leadership().ReportOf(*peer) : nullptr;
  return report != nullptr ? report->candidacy : wire::Candidacy();
}

std::optional<Node::Leaders> Node::LeadersOf(std::string_view database) const {
  const Leadership& leadership = core_->router.leadership();
  if (!core_->buckets.Find(database).log) return std::nullopt;
  Leaders leaders;
  const auto placed = core_->PlaceNow({.bucket = std::string(database)});
  if (!placed) return leaders;
  for (size_t place = 0; place < placed->placement.readers; ++place) {
    leaders.replicas.push_back(core_->peers.IdOf(placed->placement.replicas[place]));
  }
  const auto elected = leadership.ElectedOf(placed->placement);
  if (!elected) return leaders;
  leaders.elected = core_->peers.IdOf(*elected);
  const auto next =
      leadership.LeaderOf(placed->placement, PlaceBit(placed->placement.PlaceOf(*elected)));
  const wire::MemberReport* const report = next ? leadership.ReportOf(*next) : nullptr;
  if (report != nullptr && report->fitness == wire::Fitness::kFit &&
      !report->candidacy.store_failed && report->candidacy.penalty < wire::Penalty::kSlow) {
    leaders.successor = report->node;
  }
  return leaders;
}

bool Node::LacksLeader(std::string_view database) const {
  return core_->health().LacksLeader(database);
}

LinkVerdict Node::JudgeLink(MonotonicTime now, const LinkUse& use) {
  const auto peer = core_->peers.Find(use.peer);
  if (!peer) return {.peer = use.peer};
  // The traffic that returns when a slow node has given up its keys must not end its penalty.
  core_->health().links().NoteUse(now, *peer, use,
                                  core_->health().own().penalty() != wire::Penalty::kSlow);
  LinkVerdict verdict = core_->health().links().VerdictOn(*peer);
  verdict.has_penalty = core_->peers.Lags(*peer);
  return verdict;
}

HealthFigures Node::health_figures() const { return core_->health().Figures(); }

NodeReport Node::Describe() const {
  const Background& background = core_->background;
  const auto& queues = core_->commands().blocking().queue_databases();
  std::vector<NodeId> hint_owners;
  for (const auto& [owner, notes] : core_->hints.notes()) hint_owners.push_back(owner);
  return {.background_in_flight = background.in_flight(),
          .background_bytes_per_second = core_->budget.bytes_per_second(),
          .hint_owners = std::move(hint_owners),
          .compares = background.anti_entropy().enabled(),
          .trees_known = background.trees().known(),
          .trees_wanted = background.trees().wanted(),
          .trees_missing = background.trees().missing(),
          .tree_progress = background.trees().progress(),
          .syncs_asked = background.anti_entropy().asked(),
          .syncs_left = background.anti_entropy().asked_left(),
          .scrubbing = background.scrubber().reading(),
          .fills = background.anti_entropy().fills(),
          .filled = background.anti_entropy().filled(),
          .partitions_to_hand_over = background.handover().left(),
          .held_up_tombstone_bytes = background.reaper().held_up_bytes(),
          .score_order_bytes = core_->commands().executor().chunks().order_bytes(),
          .log_row_bytes = core_->logs().row_bytes(),
          .queue_databases = {queues.begin(), queues.end()},
          .is_promoted = core_->regions().is_promoted()};
}

void Node::TakeEffects(Effects* effects) {
  core_->EndTurn();
  // Most lists are empty in most turns, and those are not swapped.
  const auto take = [](auto& from, auto& to) {
    to.clear();
    if (!from.empty()) to.swap(from);
  };
  auto& [sends, crowded, verbs, answers, published, oversized] = core_->effects;
  take(sends, effects->sends);
  take(crowded, effects->crowded);
  take(verbs, effects->verbs);
  take(answers, effects->answers);
  take(published, effects->published);
  take(oversized, effects->oversized);
}

const Staleness& Node::staleness() const { return core_->staleness; }

std::string_view Node::WhyApart() const {
  for (const PeerIndex member : core_->topology.others()) {
    if (core_->peers.Silent(member)) return "a member is away";
  }
  return WhyUnhealthy();
}

std::string_view Node::WhyUnhealthy() const {
  for (const PeerIndex member : core_->topology.others()) {
    if (!core_->peers.Reachable(member) || core_->peers.Suspect(member)) return "a member is away";
  }
  if (!core_->hints.empty()) return "hints wait";
  return core_->topology.settled() ? "" : "data moves";
}

const Effects& Node::effects() const { return core_->effects; }

bool Node::Ready(std::string_view* reason) const { return core_->readiness().Ready(reason); }
void Node::Exclude(std::string_view reason) { core_->readiness().Exclude(reason); }
lattice::History Node::history() const { return core_->lease.history(); }
size_t Node::operations_in_flight() const { return core_->operations(); }

bool Node::runs_commands() const {
  return core_->commands().size() + core_->commands().executor().queued() + core_->logs().size() >
         0;
}

size_t Node::HeldRecordBytes() const {
  const auto& runs = core_->commands().executor().runs();
  size_t bytes = 0;
  for (const uint64_t id : runs.Ids()) bytes += runs.Find(id)->held_bytes();
  return bytes;
}

Duration Node::SweepAge(WallTime now) const { return core_->logs().SweepAge(now); }

std::array<TableSize, Node::kTables> Node::Tables() const { return core_->Tables(); }
std::optional<MonotonicTime> Node::equal_since() const {
  return core_->background.anti_entropy().EqualSince();
}
std::optional<uint64_t> Node::BytesOfPartition(uint32_t partition) const {
  return core_->background.scrubber().BytesOf(partition);
}
unsigned Node::background_percent() const {
  return static_cast<unsigned>(core_->budget.share() * 100 / BackgroundBudget::kWhole);
}
NodeFilling Node::Filling() const { return core_->background.anti_entropy().Filling(core_->peers); }
std::vector<SyncState> Node::SyncStates() const {
  return core_->background.anti_entropy().States();
}
size_t Node::StartSync(Now now, std::optional<uint32_t> partition) {
  return core_->background.StartSync(now.monotonic, partition);
}
size_t Node::StopSyncs(Now now) { return core_->background.StopSyncs(now.monotonic); }
bool Node::CopyFromReplicas(Now now, MonotonicTime since) {
  return core_->background.CopyAll(now.monotonic, since);
}
void Node::HoldRepairs(bool is_held) { core_->background.mender().Hold(is_held); }
const HintBook& Node::hint_book() const { return core_->hints; }
uint64_t Node::life() const { return core_->lease.lease().boot; }
const ring::Layout& Node::layout() const { return core_->topology.layout(); }
std::optional<NodeMoves> Node::Moves() const { return core_->layouts().Moves(); }
bool Node::handed_over() const { return core_->background.handover().done(); }

NodeId Node::id() const { return core_->id(); }
ActorId Node::actor() const { return core_->lease.actor(); }

AnswerTimes Node::AnswerTimesOf(Now now, NodeId member) const {
  constexpr Duration kLately = std::chrono::minutes(1);
  AnswerTimes times;
  const auto index = core_->peers.Find(member);
  if (!index) return times;
  const auto usual = [&](PeerIndex peer, Work work) -> std::optional<Duration> {
    const AnswerTime& time = core_->peers.TimeOf(peer, work);
    if (time.usual() == Duration{} || time.last_at() + kLately < now.monotonic) return std::nullopt;
    return time.usual();
  };
  const auto is_slow = [&](Work work) {
    const auto own = usual(*index, work);
    Duration quickest = Duration::max();
    for (const PeerIndex other : core_->topology.others()) {
      if (other != *index) quickest = std::min(quickest, usual(other, work).value_or(quickest));
    }
    return own && quickest != Duration::max() &&
           *own > AnswerTime::SlowFrom(quickest, core_->options().slack);
  };
  times.read = usual(*index, Work::kRead);
  times.write = usual(*index, Work::kWrite);
  times.slow = is_slow(Work::kRead) || is_slow(Work::kWrite) || is_slow(Work::kForwardedRead) ||
               is_slow(Work::kForwardedWrite);
  return times;
}

RegionsReport Node::ReportRegions(Now now) const { return core_->regions().Report(now.monotonic); }

uint8_t Node::AvailableReplicasOf(Now now, std::string_view bucket) {
  return CountCopies(core_->Context(now), core_->services(), bucket, SlotRanges().set()).answered;
}

std::vector<RegionCopy> Node::CopiesOf(Now now, std::string_view bucket) const {
  return core_->regions().CopiesOf(now.monotonic, bucket);
}
bool Node::LacksVote(std::string_view bucket) const { return core_->regions().LacksVote(bucket); }
uint64_t Node::parcel_records() const {
  return core_->counters.Get(Count::kParcelRecordsSent) +
         core_->counters.Get(Count::kParcelRecordsReceived);
}
void Node::HoldParcels(bool holds) { core_->regions().HoldParcels(holds); }
bool Node::Promote() { return core_->regions().Promote(); }
bool Node::RunsHomeOf(Now now, std::string_view bucket) {
  OpContext context = core_->Context(now);
  return core_->regions().RunsHomeOf(context, bucket);
}

uint64_t Node::LeftoverMark() const { return core_->outbox.next_page(); }
bool Node::HasLeftovers(uint64_t mark) const {
  return !core_->topology.settled() || !handed_over() || !core_->hints.empty() ||
         core_->outbox.first_page() < mark;
}

const BucketTable& Node::buckets() const { return core_->buckets; }

Node::BucketMembers Node::MembersOf(std::string_view bucket) const {
  const Topology& topology = core_->topology;
  const std::vector<PeerIndex> readers =
      topology.Readers({0}, core_->buckets.Find(bucket).replicas());
  ring::RegionMask regions = 0;
  for (const PeerIndex reader : readers) regions |= ring::RegionBit(topology.RegionOf(reader));
  BucketMembers found{.members = {}, .replicas = readers.size()};
  const ring::Layout& read = topology.layout();
  for (const ring::Member& member : read.members()) {
    if (ring::HasRegion(regions, read.RegionOf(member).id())) found.members.push_back(member.id);
  }
  return found;
}

bool Node::IsFirstReplica(std::string_view bucket, ring::PartitionId partition) const {
  const Topology& topology = core_->topology;
  std::vector<PeerIndex> replicas =
      topology.Readers(partition, core_->buckets.Find(bucket).replicas());
  // The shards of all streams lie in the same partitions, so each stream has an order of its own.
  if (IsStreamBucket(bucket) && !replicas.empty()) {
    const auto abroad = std::ranges::find_if(replicas, [&](PeerIndex replica) {
      return topology.RegionOf(replica) != topology.RegionOf(replicas.front());
    });
    const auto first = static_cast<uint16_t>(Hash64(bucket)) % (abroad - replicas.begin());
    std::rotate(replicas.begin(), replicas.begin() + first, abroad);
  }
  std::erase_if(replicas, [&](PeerIndex replica) { return !core_->peers.Reachable(replica); });
  const auto handicap = [&](PeerIndex replica) {
    const wire::MemberReport* const report = core_->router.leadership().ReportOf(replica);
    if (report == nullptr) return std::tuple(false, false, false);
    return std::tuple(report->candidacy.store_failed, report->fitness == wire::Fitness::kFull,
                      report->candidacy.penalty >= wire::Penalty::kSlow);
  };
  return !replicas.empty() && std::ranges::min(replicas, {}, handicap) == kSelf;
}

bool Node::KeepsMetadata(std::string_view bucket) const {
  return core_->buckets.Find(bucket).KeepsMetadata(core_->common_format());
}

bool Node::RunsInSeveralRegions(std::string_view bucket) const {
  return core_->topology.RunsInSeveralRegions(bucket, core_->buckets.Find(bucket));
}

bool Node::Reachable(NodeId peer) const {
  const auto index = core_->peers.Find(peer);
  return index && core_->peers.Reachable(*index);
}

std::vector<wire::Counter> Node::Counters() const {
  std::vector<wire::Counter> counters;
  counters.reserve(kCountNames.size());
  for (size_t i = 0; i < kCountNames.size(); ++i) {
    counters.push_back({std::string(kCountNames[i]), core_->counters.values()[i]});
  }
  return counters;
}

}  // namespace eddy::node

#include "node/cluster/membership.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "base/check.h"
#include "base/text/figures.h"
#include "node/cluster/log_entries.h"
#include "ring/planner.h"

namespace eddy::cluster {

namespace {

// The bytes that a node would receive if it joined, judged by what the member `known` holds.
uint64_t EstimateShare(const ring::Layout& layout, NodeId known, uint64_t known_bytes,
                       const ring::Member& joining) {
  const ring::Member* const member = layout.Find(known);
  if (member == nullptr || member->weight == 0 || joining.weight == 0) return 0;
  const auto weight_of = [&](std::string_view region) {
    uint64_t weight = 0;
    for (const ring::Member& each : layout.members())
      weight += each.region == region ? each.weight : 0;
    return weight;
  };
  const uint64_t region_bytes = known_bytes / member->weight * weight_of(member->region);
  return region_bytes / (weight_of(ring::RegionToJoin(layout, joining)) + joining.weight) *
         joining.weight;
}

}  // namespace

using ring::LayoutChange;
using ring::LayoutHistory;
using Kind = LayoutChange::Kind;

Membership::Membership(const Options& options, ring::Member self, const storage::Identity& identity,
                       Random random)
    : options_(options),
      random_(random),
      self_(std::move(self)),
      stage_(random_.NextId<ActorId>()),
      voting_(self_.id, identity.votes),
      orders_(self_.id, options.replicas, {history_, former_, settings_}, identity.layout_log),
      layouts_durable_(identity.layouts) {
  if (!identity.layouts.empty()) {
    // The rows were checked when they were read.
    auto history = LayoutHistory::Decode(identity.layouts);
    CHECK(history.has_value());
    history_ = *std::move(history);
    former_.Observe(*history_);
  }
  settings_.Restore(identity.settings, &history_);
  // A new member that crashed after writing the settings has its layouts only in their row. It
  // tells nobody of them until their own row is written.
  if (history_ && identity.layouts.empty()) Changed();
  if (history_) stored_epoch_ = history_->epoch();
  orders_.OrderOwnUpdates(self_);
}

std::string_view Membership::Awaits() const {
  if (IsOut()) {
    return "it was removed from the cluster; to bring it back, start it with an empty data "
           "directory";
  }
  if (!refusal_.empty()) return refusal_;
  if (!tellers_.empty()) return "waiting to join the cluster";
  return missing_.empty() ? "looking for the cluster" : std::string_view(missing_);
}

Status Membership::Order(MonotonicTime now, SettingsOrder order) {
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  const bool cancels = order.cancels_move() && MayCancelMove();
  if (Status ok = MayMoveData(); order.moves_data() && !cancels && !ok) return ok;
  return settings_.Order(now, std::move(order));
}

bool Membership::MayCancelMove() const {
  const Settings& settings = settings_.now();
  return history_ && history_->live().size() <= 2 && settings.replicas_from() == 0 &&
         settings.replicas_since() > history_->oldest().version();
}

Status Membership::MayMoveData() const {
  if (!history_ || !DataMoves()) return {};
  return Fail(Code::kBusy,
              "nothing was changed: data is still moving, and a bucket's n can change only after "
              "that: 'eddyctl cluster wait' waits for it");
}

Status Membership::Force(Context& context, std::span<const LayoutChange> changes,
                         const Orderer& orderer) {
  for (const LayoutChange& change : changes) {
    if (change.kind != Kind::kRemove || change.id == self_.id) {
      return Fail(Code::kInvalidArgument, "only the removal of other members can be forced");
    }
  }
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  const auto plan = orders_.PlanOnly(changes);
  if (!plan) return std::unexpected(plan.error());
  // It may know later steps of the partitions, which this layout would take back.
  for (const ring::Member& member : plan->layout.members()) {
    const bool is_heard = member.id == self_.id || context.connected.contains(member.id);
    if (is_heard || history_->live().size() == 1) continue;
    return Fail(Code::kUnavailable,
                fmt::format("nothing was changed: partitions are moving, and {0} may know more of "
                            "that than this node. Start {0}, or name it as lost too",
                            member.name));
  }
  LayoutNote note{.version = plan->layout.version(), .at = orderer.at, .by = orderer.by};
  for (const LayoutChange& change : changes) {
    note.changes.push_back(Describe(history_->newest(), change) + ", without a vote");
  }
  if (Status added = history_->Add(plan->layout); !added) return added;
  orders_.NoteForced(std::move(note));
  voting_.Stop();
  context.counters.Add(Count::kLayoutsForced);
  Changed();
  TellAll(context);
  return {};
}

LayoutStage Membership::StageWith(std::span<const LayoutChange> changes) const {
  LayoutStage stage = stage_;
  for (const LayoutChange& change : changes) stage.Add(change, history_->newest().version());
  return stage;
}

Status Membership::Stage(Context& context, std::span<const LayoutChange> changes) {
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  LayoutStage stage = StageWith(changes);
  if (stage.size() > OrderKeeper::kOrdersMax) {
    return Fail(Code::kBusy, "too many changes are staged: commit or clear them first");
  }
  if (stage.told() > kStageToldMax) {
    return Fail(Code::kBusy,
                "too many changes have been staged and discarded to stage another: apply this "
                "change at once, with --yes");
  }
  if (auto plan = orders_.PlanOf(stage.changes()); !plan) return std::unexpected(plan.error());
  stage_ = std::move(stage);
  TellAll(context);
  return {};
}

Status Membership::Commit(Context& context, Digest plan, const Orderer& orderer) {
  if (!IsMember()) return Fail(Code::kUnavailable, "this node is not a member of a cluster");
  const std::vector<LayoutChange> changes = stage_.changes();
  if (changes.empty())
    return Fail(Code::kConflict,
                "nothing is staged, so nothing was changed: stage a change first, as 'eddyctl "
                "cluster leave NODE' does");
  const auto now = orders_.PlanOf(changes);
  if (!now) return std::unexpected(now.error());
  if (now->layout.digest() != plan) {
    return Fail(Code::kConflict,
                "nothing was changed: the staged changes or the cluster have changed since the "
                "plan was shown; run 'eddyctl cluster plan' again");
  }
  if (Status ordered = orders_.Accept(changes, orderer); !ordered) return ordered;
  ClearStage(context);
  return {};
}

void Membership::ClearStage(Context& context) {
  stage_.Clear();
  orders_.DismissFailures();
  TellOfOrders(context);
  TellAll(context);
}

void Membership::ReviewStage(Context& context) {
  if (std::exchange(stage_reviewed_, changes_) == changes_) return;
  if (stage_.Review(history_->newest(), former_)) TellAll(context);
}

void Membership::StageAsker(Context& context, const ring::Member& asker) {
  const ring::Layout& newest = history_->newest();
  LayoutStage stage = stage_;
  if (stage.size() >= OrderKeeper::kOrdersMax || stage.told() >= kStageToldMax ||
      !stage.AddAsker(asker, newest.version())) {
    return;
  }
  // One that can never come in would be in the way of all else that is staged.
  if (!MembersAfter(newest, stage.changes())) return;
  stage_ = std::move(stage);
  TellAll(context);
}

bool Membership::JoinStage(Context& context, const std::string& encoded) {
  // Whoever knows of none is told with the next news, and no answer is owed: it may be of a version
  // that never speaks of it.
  if (encoded.empty()) return false;
  const auto theirs = LayoutStage::Decode(encoded);
  if (!theirs) {
    context.counters.Add(Count::kRefusedMalformed);
    return false;
  }
  LayoutStage both = stage_;
  if (both.Join(*theirs)) {
    if (both.size() > kStagedMax || both.told() > 4 * kStageToldMax) {
      context.counters.Add(Count::kRefusedMalformed);
      return false;
    }
    stage_ = both;
    stage_reviewed_ = 0;
  }
  return both != *theirs;
}

std::vector<ring::Member> Membership::Askers() const {
  std::vector<ring::Member> askers;
  for (const auto& [id, asker] : askers_) {
    if (!history_ || history_->newest().Find(id) == nullptr) askers.push_back(asker.member);
  }
  return askers;
}

std::map<std::string, uint64_t> Membership::FreeBytesOfAskers() const {
  std::map<std::string, uint64_t> free_bytes;
  for (const auto& [id, asker] : askers_) {
    const bool is_member = history_ && history_->newest().Find(id) != nullptr;
    if (!is_member && asker.free_bytes > 0) free_bytes[asker.member.name] = asker.free_bytes;
  }
  return free_bytes;
}

// --- Before this node is a member

void Membership::LookForCluster(Context& context) {
  const MonotonicTime now = context.now.monotonic;
  const std::vector<std::string_view> silent = SilentSeeds(now);
  const bool listened = !options_.seeds.empty() || now >= *started_at_ + options_.found_after;
  if (options_.founder && tellers_.empty() && silent.empty() && listened) return Found(context);
  if (now < ask_at_) return;
  ask_at_ = now + kAskEvery;
  missing_ = SayWhoIsMissing(silent);
  AskToJoin(context);
}

std::vector<std::string_view> Membership::SilentSeeds(MonotonicTime now) const {
  std::vector<std::string_view> silent;
  for (const std::string& name : options_.seeds) {
    const bool asks = std::ranges::any_of(askers_, [&](const auto& asker) {
      return asker.second.member.name == name && Asks(asker.second, now);
    });
    if (!asks) silent.push_back(name);
  }
  return silent;
}

std::string Membership::SayWhoIsMissing(const std::vector<std::string_view>& silent) const {
  if (silent.empty()) {
    return options_.founder ? "checking whether another node knows the cluster"
                            : fmt::format("waiting for {} to bootstrap the cluster",
                                          options_.seeds.empty() ? "a seed" : options_.seeds[0]);
  }
  const std::string names = fmt::format("{}", fmt::join(silent, ", "));
  if (!options_.is_seed) {
    return fmt::format(
        "waiting for a node that knows the cluster: start {}, or correct the seeds of this node",
        names);
  }
  return fmt::format(
      "waiting for {}, which may know the cluster: start those that are down, or repair the "
      "network. Only if there never was a cluster, 'eddyctl cluster bootstrap' starts one without "
      "them",
      names);
}

Status Membership::FoundNow(Context& context) {
  const MonotonicTime now = context.now.monotonic;
  if (IsMember()) return Fail(Code::kConflict, "this node belongs to a cluster already");
  if (history_ || !tellers_.empty()) {
    return Fail(Code::kConflict, fmt::format("there is a cluster already: {}", Awaits()));
  }
  if (!options_.is_seed) {
    return Fail(Code::kConflict,
                fmt::format("this node is not a seed: run the command on one of them, {}",
                            fmt::join(options_.seeds, ", ")));
  }
  // Or both might.
  for (const auto& [id, asker] : askers_) {
    const ring::Member& member = asker.member;
    if (options_.founder || member.name != options_.seeds[0] || !Asks(asker, now)) continue;
    return Fail(Code::kConflict, fmt::format("{0} comes first among the seeds, and is up: run the "
                                             "command there, with --node {1}:{2}",
                                             member.name, member.doors.host, member.doors.native));
  }
  Found(context);
  return history_ ? Status() : Fail(Code::kInvalidArgument, refusal_);
}

void Membership::Found(Context& context) {
  std::vector<ring::Member> members{self_};
  for (const auto& [id, asker] : askers_) {
    const ring::Member& member = asker.member;
    if (!Asks(asker, context.now.monotonic)) continue;
    // Seeds found the cluster together, however they are set; others that wait go on waiting.
    const bool waits = asker.waits || member.region != self_.region;
    if (waits && std::ranges::count(options_.seeds, member.name) == 0) continue;
    const bool named_alike = std::ranges::any_of(
        members, [&](const ring::Member& other) { return other.name == member.name; });
    if (!named_alike) members.push_back(member);
  }
  auto plan = ring::PlanLayout({.members = std::move(members),
                                .partition_bits = options_.partition_bits,
                                .n = options_.replicas,
                                .first_region = self_.region});
  if (!plan) {
    refusal_ = "cannot bootstrap the cluster: " + plan.error().text;
    return;
  }
  // Nobody has to agree, and every member learns them together with the first layout.
  if (!options_.first_settings.empty()) {
    auto first = Settings().With({.id = "bootstrap",
                                  .by = "[bootstrap] of " + self_.name,
                                  .at = context.now.wall,
                                  .changes = options_.first_settings});
    if (!first) {
      refusal_ = "cannot bootstrap the cluster: " + first.error().text;
      return;
    }
    settings_.Learn(*std::move(first));
  }
  history_.emplace(std::move(plan->layout));
  askers_.clear();
  Changed();
  context.counters.Add(Count::kClustersFounded);
}

void Membership::AskToJoin(Context& context) {
  wire::JoinRequest request{.member = self_,
                            .replaces = options_.replaces,
                            .waits = !options_.auto_join,
                            .disk_format = options_.newest_format,
                            .free_bytes = disk_.free_bytes};
  // All of them, until one has told of a cluster; then those who have, for others would count this
  // node among those that know of none. One after the other, or they would all set about it.
  if (tellers_.empty()) return context.SendToAll(std::move(request));
  const auto teller =
      context.NextAfter(told_last_, [&](NodeId peer) { return tellers_.contains(peer); });
  if (!teller) return;
  told_last_ = *teller;
  context.Send(*teller, std::move(request));
}

void Membership::Refuse(Context& context, NodeId to, uint64_t op, Error error) {
  context.Send(to, wire::JoinReply{.op = op, .error = std::move(error)});
}

void Membership::Remember(MonotonicTime now, const wire::JoinRequest& request) {
  const ring::Member& member = request.member;
  // A node of the same name was an earlier life of this one.
  std::erase_if(askers_, [&](const auto& known) {
    return known.second.member.name == member.name && known.first != member.id;
  });
  if (askers_.size() < ring::kMembersMax || askers_.contains(member.id)) {
    askers_.insert_or_assign(member.id, Asker{member, request.waits, now, request.free_bytes});
  }
}

void Membership::Receive(Context& context, NodeId from, const wire::JoinRequest& request) {
  const ring::Member& member = request.member;
  if (member.id != from || !ring::CheckMember(member)) {
    return context.counters.Add(Count::kRefusedMalformed);
  }
  if (!history_) return Remember(context.now.monotonic, request);
  // The request of a member that has departed is from before its admission.
  if (!IsMember() || history_->HasDeparted(member.id)) return;
  LayoutChange change{.kind = Kind::kJoin, .id = member.id, .member = member};
  const ring::Layout& newest = history_->newest();
  if (!request.replaces.empty() && newest.Find(member.id) == nullptr) {
    const auto lost = std::ranges::find(newest.members(), request.replaces, &ring::Member::name);
    if (lost != newest.members().end()) {
      change.kind = Kind::kReplace;
      change.id = lost->id;
    } else if (request.replaces != member.name) {
      return Refuse(context, from, request.op,
                    {Code::kInvalidArgument, "no member is named '" + request.replaces +
                                                 "': start it without --replace, to join"});
    }
    // Of its own namesake there is nothing left to replace: it joins.
  }
  if (IsDone(newest, change)) return Tell(context, from, Detail::kWhole);
  const std::string region = ring::RegionToJoin(newest, member);
  if (change.kind == Kind::kJoin && newest.Find(member.id) == nullptr &&
      newest.FindRegion(region) == nullptr) {
    Remember(context.now.monotonic, request);
    return Refuse(context, from, request.op,
                  {Code::kUnavailable,
                   fmt::format("the cluster has no region {0}, and a new region waits for an "
                               "operator because it changes the vote: start all its nodes and run "
                               "'eddyctl region add {0}', or correct region in [node]",
                               ring::ShownRegionName(region))});
  }
  const bool waits = !options_.auto_join || request.waits;
  if (waits && change.kind == Kind::kJoin && newest.Find(member.id) == nullptr) {
    Remember(context.now.monotonic, request);
    StageAsker(context, member);
    return Refuse(context, from, request.op,
                  {Code::kUnavailable,
                   fmt::format("it waits for an operator (auto_join = false): its join is staged, "
                               "and 'eddyctl cluster commit' applies it with the other staged "
                               "changes; 'eddyctl cluster join {0}' stages it again, 'eddyctl "
                               "cluster replace NODE {0}' lets it take over from another one",
                               member.name)});
  }
  const uint64_t share = EstimateShare(newest, self_.id, disk_.data_bytes, member);
  if (change.kind == Kind::kJoin && request.free_bytes > 0 && share > request.free_bytes) {
    Remember(context.now.monotonic, request);
    return Refuse(context, from, request.op,
                  {Code::kUnavailable,
                   fmt::format("it would receive about {}, and its disk has only {} free: give it "
                               "more space or a lower weight, or order the join anyway with "
                               "'eddyctl cluster join {}'",
                               FormatBytes(share), FormatBytes(request.free_bytes), member.name)});
  }
  // Two nodes that both run would push out each other's orders for ever.
  const auto is_rival = [&](const LayoutChange& order) {
    return order.member.id != member.id && Supersedes(change, order) &&
           context.connected.contains(order.member.id);
  };
  const std::vector<LayoutChange>& ordered = orders_.changes();
  if (const auto rival = std::ranges::find_if(ordered, is_rival); rival != ordered.end()) {
    Remember(context.now.monotonic, request);
    return Refuse(context, from, request.op,
                  {Code::kConflict, fmt::format("another node has asked first ({}): stop one of "
                                                "the two, or give each a name of its own",
                                                Describe(newest, *rival))});
  }
  const Orderer itself{.by = fmt::format("{}{}{}", member.name, kAskedItself, self_.name),
                       .at = context.now.wall};
  if (auto ok = orders_.Order({&change, 1}, itself); !ok) {
    Remember(context.now.monotonic, request);
    return Refuse(context, from, request.op, ok.error());
  }
  context.Send(from, wire::JoinReply{.op = request.op, .error = std::nullopt});
}

void Membership::Receive(Context&, NodeId from, const wire::JoinReply& reply) {
  if (history_) return;
  tellers_.insert(from);
  refusal_ = reply.error ? reply.error->text : "";
}

// --- What is known, spread

wire::LayoutNews Membership::News(const Context& context, Detail detail) const {
  const Settings& settings = settings_.now();
  const bool with_settings = detail == Detail::kWhole && settings.version() > 0;
  return {.history = history_->Encode(),
          .stage = stage_.Encode(),
          .settings_next = settings.version() + 1,
          .settings = with_settings ? settings.Encode() : "",
          .log = orders_.encoded(),
          .settings_format = Settings::kFormat,
          .disk_format = options_.newest_format,
          .settings_stored = SettingsStoredBy(self_.id),
          .common_format = context.common_format,
          .holds_upgrade = context.holds_upgrade,
          .waiting = orders_.waiting().text()};
}

uint64_t Membership::SettingsStoredBy(NodeId member) const {
  if (settings_.now().Find(Settings::kTableIdsName) == nullptr) return 0;
  if (member == self_.id) return settings_.durable_version();
  const auto stored = settings_stored_.find(member);
  return stored == settings_stored_.end() ? 0 : stored->second;
}

void Membership::Tell(Context& context, NodeId peer, Detail detail) const {
  if (IsTold()) context.Send(peer, News(context, detail));
}

void Membership::TellAll(Context& context, Detail detail) const {
  if (IsTold()) context.SendToAll(News(context, detail));
}

void Membership::Receive(Context& context, NodeId from, const wire::LayoutNews& news) {
  orders_.HearWaiting(from, news.waiting);
  if (news.settings_stored != 0) settings_stored_[from] = news.settings_stored;
  if (LayoutHistory::IsProgressNote(news.history)) return;
  // Most news is none, and looking into it costs more than all else that a quiet node does.
  if (history_ && news.history == history_->Encode() && news.stage == stage_.Encode() &&
      news.settings_next == settings_.now().version() + 1 &&
      (news.log.empty() || news.log == orders_.encoded())) {
    return;
  }
  const auto known = history_ ? history_->live() : std::span<const ring::Layout>();
  auto theirs = LayoutHistory::Decode(news.history, known);
  if (!theirs) return context.counters.Add(Count::kRefusedMalformed);
  const uint64_t settings_known = settings_.now().version() + 1;
  std::optional<Settings> newer;
  if (news.settings_next > settings_known && !news.settings.empty()) {
    auto settings = Settings::Decode(news.settings);
    if (!settings || settings->version() + 1 != news.settings_next) {
      return context.counters.Add(Count::kRefusedMalformed);
    }
    newer = *std::move(settings);
  }
  if (!history_) {
    tellers_.insert(from);
    const unsigned bits = theirs->newest().partition_bits();
    if (bits != options_.partition_bits) {
      other_partition_bits_ = bits;
      return;
    }
    if (theirs->newest().Find(self_.id) == nullptr) return;
    // The next request to be let in is answered with all of it.
    if (news.settings_next > settings_known && !newer) return;
    if (newer) settings_.Learn(*std::move(newer));
    history_ = *std::move(theirs);
    askers_.clear();
    JoinLog(context, news.log);
    return Changed();
  }
  // All of what was decided or nothing: see node/cluster/decided.h.
  if (news.settings_next > settings_known && !newer) return Tell(context, from);
  const uint64_t version_before = history_->newest().version();
  const auto learnt = history_->Join(*theirs);
  if (!learnt) return context.counters.Add(Count::kLayoutsRefused);
  former_.Observe(*history_);
  std::erase_if(askers_, [&](const auto& each) {
    return former_.MayHaveLeftAfter(each.first, version_before);
  });
  orders_.DropReadmissions(version_before);
  if (newer) settings_.Learn(*std::move(newer));
  if (*learnt) Changed();
  JoinLog(context, news.log);
  if (*learnt && stage_.DropReadmissions(former_, version_before)) TellAll(context);
  const bool among_members = IsMember() && history_->newest().Find(from) != nullptr;
  const bool stage_missing = among_members && JoinStage(context, news.stage);
  const auto missing = theirs->Join(*history_);
  const bool settings_missing = news.settings_next > 0 && news.settings_next < settings_known;
  if (stage_missing || settings_missing || (missing && *missing)) {
    Tell(context, from, settings_missing ? Detail::kWhole : Detail::kBrief);
  }
}

void Membership::JoinLog(Context& context, const std::string& encoded) {
  if (!orders_.Join(encoded)) context.counters.Add(Count::kRefusedMalformed);
  TellOfOrders(context);
}

void Membership::PeerUp(Context& context, NodeId peer) {
  // With the settings, so that a node which was away has them before it serves anybody.
  if (history_) return Tell(context, peer, Detail::kWhole);
  ask_at_ = context.now.monotonic;
}

void Membership::Tick(Context& context) {
  const MonotonicTime now = context.now.monotonic;
  if (!started_at_) started_at_ = now;
  if (!history_) return LookForCluster(context);
  if (!IsMember()) return;
  // Otherwise its old request could bring a node back after its removal, with outdated data.
  std::erase_if(
      askers_, [this](const auto& each) { return history_->newest().Find(each.first) != nullptr; });
  if (now >= tell_at_) {
    tell_at_ = now + kTellEvery;
    if (const auto next = context.NextAfter(told_last_, [](NodeId) { return true; })) {
      told_last_ = *next;
      Tell(context, *next);
    }
  }
  orders_.Review(context.now.wall);
  ReviewStage(context);
  settings_.Review(now);
  const bool wants = settings_.has_orders() || orders_.reversal() != nullptr || OffersSteps() ||
                     ((!orders_.Permitted().empty() || OwesLayout()) && MayPropose());
  voting_.Tick(context, decided(), wants, &random_);
}

}  // namespace eddy::cluster

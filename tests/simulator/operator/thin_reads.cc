#include "tests/simulator/operator/thin_reads.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "ring/token.h"
#include "storage/records/key.h"
#include "tests/simulator/operator/sim_admin.h"

namespace eddy::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ThinReads {
 public:
  explicit ThinReads(CarelessOperator* person) : person_(*person), cluster_(person->cluster()) {}

  void Run() {
    constexpr int kRounds = 8;
    for (int round = 0; round < kRounds && CanAct(); ++round) {
      EndFaults();
      if (!CanAct()) return;
      const std::optional<Roles> roles = DrawRoles();
      if (!roles || !RunRound(*roles)) return;
    }
  }

 private:
  static constexpr const char* kBucket = "strict";
  static constexpr size_t kReplicas = 3;
  static constexpr milliseconds kDeadline{200};
  static constexpr milliseconds kStartTime{400};

  struct Write {
    std::string key;
    ring::Token token;
    std::string encoded;
    std::string region;   // the others get it in the background
    uint64_t layout = 0;  // the newest one at its acknowledgement
  };
  // The replicas of one partition, which a round aims at.
  struct Roles {
    SimNode* absent = nullptr;  // it misses the first writes
    SimNode* writer = nullptr;  // it has the hints for those
    SimNode* giver = nullptr;
  };
  // Of the members, while the partitions move.
  enum class State : uint8_t { kOneAbsent, kWriterAbsent, kGainerFull, kOneStale, kTwoStale };
  static constexpr std::array kStates = {
      State::kOneAbsent,  State::kOneAbsent, State::kWriterAbsent, State::kGainerFull,
      State::kGainerFull, State::kOneStale,  State::kTwoStale,     State::kTwoStale};

  Random& random() { return cluster_.random(); }
  // A member that is given up may take writes with it.
  bool CanAct() const { return person_.CanAct() && person_.checks().forced_removals() == 0; }

  // Views stay held.
  void EndFaults() {
    for (SimNode* node : cluster_.All()) cluster_.FillDisk(node, false);
    if (std::ranges::all_of(cluster_.All(), &SimNode::running)) return;
    for (SimNode* node : cluster_.All()) cluster_.Start(node);
    cluster_.Pass(kStartTime);
  }

  // nullopt: the partition that was drawn has too few replicas.
  std::optional<Roles> DrawRoles() {
    const ring::PartitionId partition{
        static_cast<uint32_t>(random().Below(cluster_.newest().partition_count()))};
    const std::vector<SimNode*> members = cluster_.Members();
    std::vector<SimNode*> replicas;
    for (SimNode* node : ReplicasOf(cluster_.newest(), partition, {}, kReplicas)) {
      if (std::ranges::count(members, node) == 0) continue;
      const auto place = static_cast<ptrdiff_t>(random().Below(replicas.size() + 1));
      replicas.insert(replicas.begin() + place, node);
    }
    if (replicas.size() < kReplicas) return std::nullopt;
    return Roles{.absent = replicas[0], .writer = replicas[1], .giver = replicas[2]};
  }

  // False: no order was taken.
  bool RunRound(const Roles& roles) {
    cluster_.Kill(roles.absent);
    cluster_.Pass(milliseconds(50));
    WriteToEachPartition({roles.writer});
    // The views of the last round are still held, and its moves may have ended since.
    const bool has_read = ReadLackedWrite();
    for (SimNode* node : cluster_.All()) node->HoldViews(false);
    if (has_read) return true;

    const State state = person_.Pick(kStates);
    if (state == State::kWriterAbsent) cluster_.Kill(roles.writer);
    if (state != State::kOneAbsent) {
      cluster_.Start(roles.absent);
      cluster_.Pass(kStartTime);
    }
    const bool is_stale = state == State::kOneStale || state == State::kTwoStale;
    roles.writer->HoldViews(is_stale);
    roles.giver->HoldViews(state == State::kTwoStale);
    if (!OrderMove(state == State::kOneAbsent ? roles.writer : roles.absent, *roles.giver))
      return false;
    if (state == State::kGainerFull) FillDiskOfGainer();
    // Members wait that long for one that answers, but does not follow.
    const Duration patience = is_stale ? seconds(10) : seconds(3);
    if (!WatchMoves({roles.absent, roles.writer, roles.giver}, patience) && !is_stale)
      person_.checks().CheckMovesGoOn();
    return true;
  }

  bool OrderMove(SimNode* asked, const SimNode& giver) {
    constexpr int kTriesMax = 12;
    for (int tries = 0; tries < kTriesMax && CanAct(); ++tries) {
      if (person_.OrderMove(asked, giver)) return true;
    }
    return false;
  }

  // After the order, because the gate would hold it back. It prefers a member that gains a
  // partition for the second time, and may take its former copy for the new one.
  void FillDiskOfGainer() {
    if (!CanAct()) return;
    const ring::LayoutHistory& layouts = *person_.AnyMember()->layouts();
    SimNode* chosen = nullptr;
    for (ring::PartitionId partition; partition.value < layouts.newest().partition_count();
         ++partition.value) {
      for (SimNode* node :
           GainersOf(layouts.oldest(), layouts.newest(), partition, {}, kReplicas)) {
        if (chosen == nullptr || gained_.contains({node->id(), partition.value})) chosen = node;
      }
    }
    if (chosen != nullptr) cluster_.FillDisk(chosen, true);
  }

  std::vector<SimNode*> ReplicasOf(const ring::Layout& layout, ring::PartitionId partition,
                                   const std::string& region_name, size_t n) {
    const ring::Layout::Region* const region = layout.FindRegion(region_name);
    if (region == nullptr) return {};
    std::vector<SimNode*> replicas;
    for (const ring::MemberIndex replica : region->PreferenceList(partition, n)) {
      replicas.push_back(&cluster_.NodeOf(layout.member(replica).id));
    }
    return replicas;
  }

  std::vector<SimNode*> GainersOf(const ring::Layout& from, const ring::Layout& to,
                                  ring::PartitionId partition, const std::string& region,
                                  size_t n) {
    const std::vector<SimNode*> former = ReplicasOf(from, partition, region, n);
    std::vector<SimNode*> gainers = ReplicasOf(to, partition, region, n);
    std::erase_if(gainers, [&](SimNode* node) { return std::ranges::count(former, node) > 0; });
    return gainers;
  }

  // Also if the other replicas happen to have the write, so that no read would miss it.
  void CheckCopies() {
    if (!CanAct()) return;
    const SimNode& witness = *person_.AnyMember();
    const ring::LayoutHistory& layouts = *witness.layouts();
    const node::ReplicaCount n = SimAdmin::BucketsOf(witness.settings()).Find(kBucket).replicas();
    if (n.changed() && witness.settings().replicas_since() > layouts.oldest().version()) return;
    for (const Write& write : writes_) {
      const ring::PartitionId partition = layouts.newest().PartitionOf(write.token);
      const ring::PartitionState& state = layouts.table().Of(partition);
      if (state.former == 0 || state.serving <= write.layout) continue;
      for (const SimNode* node :
           GainersOf(*layouts.Find(state.former), *layouts.Find(state.serving), partition,
                     write.region, n.now())) {
        cluster_.rules().ChecksData("operator: a new replica has the earlier strict writes");
        gained_.emplace(node->id(), partition.value);
        if (!Lacks(*node, write)) continue;
        return cluster_.Wrong(fmt::format("copies: {} serves {}/{}, which it has not copied",
                                          node->name(), kBucket, write.key));
      }
    }
  }

  static bool Lacks(const SimNode& node, const Write& write) {
    return node.Kept(write.encoded, {}).siblings().empty();
  }

  // Until they have ended, or have taken no step for so long. True: a lacked write was read.
  bool WatchMoves(std::vector<SimNode*> writers, Duration patience) {
    // The others hear of a decision within that time.
    constexpr milliseconds kNewsTime{6};
    const auto is_moving = [](const SimNode* node) {
      return node->layouts()->live().size() > 1 || node->orders() > 0 ||
             node->settings().replicas_since() > node->layouts()->newest().version();
    };
    while (CanAct() && std::ranges::any_of(cluster_.Members(), is_moving) &&
           person_.AwaitDecisions(1, patience)) {
      cluster_.Pass(kNewsTime);
      CheckCopies();
      const std::vector<SimNode*> members = cluster_.Members();
      std::erase_if(writers, [&](SimNode* node) { return std::ranges::count(members, node) == 0; });
      if (ReadLackedWrite()) return true;
      if (!writers.empty()) WriteToEachPartition(writers);
      if (ReadLackedWrite()) return true;
    }
    return false;
  }

  void WriteToEachPartition(const std::vector<SimNode*>& writers) {
    std::vector<OperatedCluster::Request> requests;
    std::vector<std::string> regions;
    for (uint32_t partition = 0; partition < cluster_.newest().partition_count(); ++partition) {
      SimNode* const writer = person_.Pick(writers);
      requests.emplace_back(writer, person_.checks().keys().NewWrite(kBucket, partition));
      requests.back().second.deadline = kDeadline;
      regions.push_back(cluster_.newest().Find(writer->id())->region);
    }
    const std::vector<wire::ClientReply> replies = person_.checks().keys().Send(requests);
    for (size_t i = 0; i < replies.size(); ++i) {
      if (replies[i].error) continue;
      const std::string& key = requests[i].second.key;
      const ring::Token token = ring::TokenOf(kBucket, key);
      writes_.push_back({.key = key,
                         .token = token,
                         .encoded = storage::EncodeKey({token.value, kBucket, key}),
                         .region = regions[i],
                         .layout = cluster_.newest().version()});
    }
  }

  // Those that this member would ask for the key. None if it is in another region than the write.
  std::vector<SimNode*> ReplicasAskedBy(const SimNode& reader, const Write& write) {
    if (!reader.routing() || cluster_.newest().Find(reader.id())->region != write.region) return {};
    const ring::LayoutHistory& layouts = *reader.routing();
    const ring::PartitionId partition = layouts.newest().PartitionOf(write.token);
    const ring::Layout& layout = *layouts.Find(layouts.table().Of(partition).serving);
    const node::ReplicaCount n = reader.buckets().Find(kBucket).replicas();
    const bool is_former = reader.buckets().CountsBefore(layout.version());
    return ReplicasOf(layout, partition, write.region, is_former ? n.before() : n.now());
  }

  // False: no read quorum lacks a write, so no node was stopped.
  bool ReadLackedWrite() {
    if (!CanAct()) return false;
    const std::vector<SimNode*> members = cluster_.Members();
    for (const Write& write : writes_) {
      cluster_.rules().ChecksData("operator: every read quorum has a strict write");
      std::set<const SimNode*> lacking;
      for (const SimNode* node : cluster_.All()) {
        if (Lacks(*node, write)) lacking.insert(node);
      }
      const auto lacks = [&](const SimNode* node) { return lacking.contains(node); };
      for (SimNode* reader : members) {
        if (!lacks(reader)) continue;
        const std::vector<SimNode*> replicas = ReplicasAskedBy(*reader, write);
        if (2 * std::ranges::count_if(replicas, lacks) <= std::ssize(replicas)) continue;
        // Otherwise it would forward the read to a replica, which is among the next readers.
        if (!IsStale(*reader) && std::ranges::count(replicas, reader) == 0) continue;
        KeepHoldersAway(*reader, replicas, lacking);
        Read(reader, write);
        return true;
      }
    }
    return false;
  }

  static bool IsStale(const SimNode& node) { return node.routing() != *node.layouts(); }

  void KeepHoldersAway(const SimNode& reader, const std::vector<SimNode*>& replicas,
                       const std::set<const SimNode*>& lacking) {
    // The release needs the former replicas, which would hand the write over on hearing of it.
    for (SimNode* node : cluster_.All()) {
      if (!lacking.contains(node)) node->HoldViews(true);
    }
    for (SimNode* node : replicas) {
      // After a restart, its disk alone must tell a replica which requests are outdated.
      const bool restarts = IsStale(reader) && node != &reader && random().Chance(1, 2);
      if (restarts || !lacking.contains(node)) cluster_.Kill(node);
      if (restarts) node->HoldViews(true);
      if (lacking.contains(node)) cluster_.Start(node);
    }
  }

  // Several times, because the nodes that have just started may refuse the first reads.
  void Read(SimNode* reader, const Write& write) {
    constexpr int kReads = 5;
    const wire::ClientRequest read{
        .bucket = kBucket, .key = write.key, .deadline = kDeadline, .action = wire::GetAction{}};
    // Until the release, a read also asks the former replicas.
    cluster_.PassUntil(seconds(3), [&] {
      const ring::LayoutHistory& layouts = *reader->routing();
      return IsStale(*reader) ||
             layouts.table().Of(layouts.newest().PartitionOf(write.token)).former == 0;
    });
    for (int i = 0; i < kReads && !cluster_.is_broken(); ++i) {
      const wire::ClientReply reply = cluster_.Ask({{reader, read}}).front();
      if (!reply.error && reply.siblings.empty()) {
        cluster_.Wrong(fmt::format("reads: {}/{} was acknowledged, but {} finds no value", kBucket,
                                   write.key, reader->name()));
      }
      cluster_.Pass(milliseconds(300));
    }
  }

  CarelessOperator& person_;
  OperatedCluster& cluster_;
  std::vector<Write> writes_;
  std::set<std::pair<NodeId, uint32_t>> gained_;  // members and partitions
};

}  // namespace

void ReadDuringMoves(CarelessOperator* person) { ThinReads(person).Run(); }

}  // namespace eddy::sim

#include "ring/planner.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "ring/deal.h"
#include "ring/machine.h"
#include "ring/quota.h"
#include "ring/region_planner.h"

namespace eddy::ring {

namespace {

// Divisible by 1 to kWalkMax.
constexpr int64_t kWholePlace = 720'720;

// Deals places in the preference lists, so that every member holds its share of the replicas. Then
// deals each place among those of the list whose turn it may be, the first one first, so that
// members have equal parts of the lists for fewer replicas, too, and of the partitions.
class Planner {
 public:
  // `members` sorted by id, and fit for a layout. Both are borrowed.
  Planner(const std::vector<Member>& members, const PlanRequest& request);

  // The owners, by partition number, as LayoutParts has them.
  std::vector<MemberIndex> Run() const;
  std::vector<std::string> Warnings() const;

 private:
  std::vector<MemberIndex> ListsBefore() const;
  NodeId SuccessorOf(NodeId id) const;
  bool KeepsWeightsAndZones() const;
  std::vector<Due> DuesOfShares() const;
  void DealPlace(size_t place, std::span<const MemberIndex> before,
                 std::vector<MemberIndex>* lists) const;
  size_t MoveTurnsToFront(size_t place, std::span<MemberIndex> list) const;
  uint64_t Seed() const { return request_.previous ? request_.previous->version() : 0; }
  void WarnOfWeights(std::vector<std::string>* warnings) const;

  const std::vector<Member>& members_;
  const PlanRequest& request_;
  const size_t partitions_;
  const ListShape shape_;
  const std::vector<int64_t> shares_;  // by member
};

// The whole numbers next to part / whole. What can be dealt in fractions can be dealt in these,
// since a flow between whole numbers can always be whole.
Due DueOf(int64_t part, int64_t whole) {
  return {.low = static_cast<uint32_t>(part / whole),
          .high = static_cast<uint32_t>((part + whole - 1) / whole)};
}

Planner::Planner(const std::vector<Member>& members, const PlanRequest& request)
    : members_(members),
      request_(request),
      partitions_(PartitionCount(request.partition_bits)),
      shape_(ShapeOfLists(members, request.n)),
      shares_(SharesOf(members, shape_, PartitionCount(request.partition_bits))) {}

std::vector<MemberIndex> Planner::Run() const {
  std::vector<MemberIndex> before = ListsBefore();
  // Lists that were spread over machines are not even, and dealing them again would move replicas
  // for nothing.
  if (ShareMachines(members_) && KeepsWeightsAndZones()) return before;
  std::vector<MemberIndex> lists =
      Deal({.shape = shape_, .dues = DuesOfShares(), .wished = before, .seed = Seed()});
  for (size_t place = 0; place + 1 < shape_.n; ++place) DealPlace(place, before, &lists);
  return lists;
}

// Who of the members stood in the preference lists before, or who comes in for whom.
std::vector<MemberIndex> Planner::ListsBefore() const {
  std::vector<MemberIndex> lists(partitions_ * shape_.n, kNobody);
  if (!request_.previous) return lists;
  const Layout& previous = *request_.previous;
  std::vector<MemberIndex> now;  // by index in the previous layout
  for (const Member& member : previous.members()) {
    const NodeId id = SuccessorOf(member.id);
    const auto found = std::ranges::lower_bound(members_, id, {}, &Member::id);
    const bool stays = found != members_.end() && found->id == id && found->weight > 0;
    now.push_back(stays ? MemberIndex{static_cast<uint16_t>(found - members_.begin())} : kNobody);
  }
  for (size_t partition = 0; partition < partitions_; ++partition) {
    const auto list =
        previous.PreferenceList(PartitionId{static_cast<uint32_t>(partition)}, shape_.n);
    const std::span<MemberIndex> wished = std::span(lists).subspan(partition * shape_.n, shape_.n);
    for (size_t place = 0; place < list.size(); ++place) {
      const MemberIndex member = now[list[place].value];
      // Who comes in for another one may have been there already.
      if (std::ranges::find(wished, member) == wished.end()) wished[place] = member;
    }
  }
  return lists;
}

NodeId Planner::SuccessorOf(NodeId id) const {
  // One that takes over may be succeeded itself; a circle ends after as many steps as there are.
  for (size_t steps = 0; steps < request_.successions.size(); ++steps) {
    const auto found = std::ranges::find(request_.successions, id, &Succession::from);
    if (found == request_.successions.end()) break;
    id = found->to;
  }
  return id;
}

// Whether the members that hold data are those of the previous layout, or one successor for each.
bool Planner::KeepsWeightsAndZones() const {
  if (!request_.previous) return false;
  std::set<NodeId> holders;
  for (const Member& member : request_.previous->members()) {
    if (member.weight == 0) continue;
    const NodeId id = SuccessorOf(member.id);
    const auto now = std::ranges::lower_bound(members_, id, {}, &Member::id);
    const bool same = now != members_.end() && now->id == id && now->weight == member.weight &&
                      now->zone == member.zone;
    if (!same || !holders.insert(id).second) return false;
  }
  return std::ranges::all_of(members_, [&](const Member& member) {
    return member.weight == 0 || holders.contains(member.id);
  });
}

std::vector<Due> Planner::DuesOfShares() const {
  std::vector<Due> dues;
  for (const int64_t share : shares_) dues.push_back(DueOf(share, kWholeReplica));
  return dues;
}

// Swaps whoever gets the place into it, where those before it are dealt already. Of each list,
// everybody whose turn it may be is due an equal part.
void Planner::DealPlace(size_t place, std::span<const MemberIndex> before,
                        std::vector<MemberIndex>* lists) const {
  const size_t width = shape_.n - place;
  std::vector<MemberIndex> among;
  std::vector<MemberIndex> wished;
  std::vector<int64_t> parts(members_.size());  // in 1/kWholePlace
  for (size_t start = 0; start < lists->size(); start += shape_.n) {
    const std::span<MemberIndex> list = std::span(*lists).subspan(start, shape_.n);
    const auto turns = list.subspan(place, MoveTurnsToFront(place, list));
    for (const MemberIndex member : turns) {
      parts[member.value] += kWholePlace / static_cast<int64_t>(turns.size());
    }
    for (size_t i = 0; i < width; ++i) among.push_back(turns[i % turns.size()]);
    // Whoever was so near the front before has a copy even where fewer replicas are kept.
    const auto near = before.subspan(start, place + 1);
    const auto stays = std::ranges::find_if(
        near, [&](MemberIndex member) { return std::ranges::find(turns, member) != turns.end(); });
    wished.push_back(stays != near.end() ? *stays : kNobody);
  }
  std::vector<Due> dues;
  for (const int64_t part : parts) dues.push_back(DueOf(part, kWholePlace));
  const ListShape one{.n = 1,
                      .zones = {{.name = "", .low = 1, .high = 1}},
                      .zone_of = std::vector<size_t>(members_.size()),
                      .extras = 0};
  const std::vector<MemberIndex> dealt =
      Deal({.shape = one, .dues = dues, .wished = wished, .among = among, .seed = Seed()});
  for (size_t i = 0; i < dealt.size(); ++i) {
    const std::span<MemberIndex> list = std::span(*lists).subspan(i * shape_.n, shape_.n);
    std::swap(list[place], *std::ranges::find(list, dealt[i]));
  }
}

// Distinct zones first: of those from the place on, it is the turn of whoever has the fewest of its
// zone before the place. Returns how many they are.
size_t Planner::MoveTurnsToFront(size_t place, std::span<MemberIndex> list) const {
  const auto nearer = [&](MemberIndex member) {
    return std::ranges::count_if(list.first(place), [&](MemberIndex other) {
      return shape_.zone_of[other.value] == shape_.zone_of[member.value];
    });
  };
  const std::span<MemberIndex> rest = list.subspan(place);
  const auto fewest = nearer(*std::ranges::min_element(rest, {}, nearer));
  const auto others = std::ranges::stable_partition(
      rest, [&](MemberIndex member) { return nearer(member) == fewest; });
  return rest.size() - others.size();
}

std::string Percent(int64_t part, int64_t whole) {
  const int64_t permille = (part * 1000 + whole / 2) / whole;
  return fmt::format("{}.{}%", permille / 10, permille % 10);
}

std::vector<std::string> Planner::Warnings() const {
  std::vector<std::string> warnings;
  const size_t holders = static_cast<size_t>(
      std::ranges::count_if(members_, [](const Member& member) { return member.weight > 0; }));
  if (holders < request_.n) {
    warnings.push_back(
        fmt::format("{} of {} replicas: only {} can be kept until more members hold data", holders,
                    request_.n, holders));
  }
  if (holders > partitions_) {
    warnings.push_back(fmt::format(
        "{} members share {} partitions, so some own none; a cluster of this size needs more",
        holders, partitions_));
  }
  const bool uses_zones = shape_.zones.size() > 1 || !shape_.zones.front().name.empty();
  if (uses_zones && shape_.zones.size() < request_.n) {
    warnings.push_back(fmt::format(
        "{} replicas in {} zone{}: the loss of one zone takes several replicas of a key",
        request_.n, shape_.zones.size(), shape_.zones.size() == 1 ? "" : "s"));
  }
  if (holders > shape_.n) WarnOfWeights(&warnings);
  return warnings;
}

// Where replicas on distinct members and zones do not let the data follow the weights, by more than
// a partition.
void Planner::WarnOfWeights(std::vector<std::string>* warnings) const {
  const int64_t partition = kWholeReplica * static_cast<int64_t>(shape_.n);
  const int64_t whole = partition * static_cast<int64_t>(partitions_);
  int64_t weight_in_all = 0;
  for (const Member& member : members_) weight_in_all += member.weight;
  const auto warn = [&](std::string_view what, std::string_view name, int64_t weight,
                        int64_t share) {
    const int64_t asked = whole / weight_in_all * weight;
    if (share > asked + partition) {
      warnings->push_back(fmt::format(
          "{} {} has {} of the weight but must hold {} of the data for replicas to be apart", what,
          name, Percent(weight, weight_in_all), Percent(share, whole)));
    } else if (share < asked - partition) {
      warnings->push_back(fmt::format(
          "{} {} has {} of the weight but can hold only {} of the data for replicas to be apart",
          what, name, Percent(weight, weight_in_all), Percent(share, whole)));
    }
  };
  for (size_t zone = 0; zone < shape_.zones.size(); ++zone) {
    int64_t weight = 0;
    int64_t share = 0;
    for (size_t i = 0; i < members_.size(); ++i) {
      if (members_[i].weight == 0 || shape_.zone_of[i] != zone) continue;
      weight += members_[i].weight;
      share += shares_[i];
    }
    warn("zone", shape_.zones[zone].name, weight, share);
  }
  // A single member's weight matters only beyond one replica of everything; what its zone does to
  // its share is said above.
  for (size_t i = 0; i < members_.size(); ++i) {
    if (int64_t{members_[i].weight} * static_cast<int64_t>(shape_.n) <= weight_in_all) continue;
    warn("member", members_[i].name, members_[i].weight, shares_[i]);
  }
}

// Puts a member of another machine of the same zone in the place of each core whose machine is
// already in the walk before it. Returns the number of places up to the last one that has changed.
size_t SpreadWalk(const Layout& layout, std::span<MemberIndex> walk, size_t first_candidate) {
  const std::vector<Member>& members = layout.members();
  std::set<std::string_view> used;
  size_t changed = 0;
  for (size_t place = 0; place < walk.size(); ++place) {
    const Member& core = layout.member(walk[place]);
    if (used.insert(MachineOf(core.name)).second) continue;
    const auto fits = [&](MemberIndex index) {
      const Member& other = layout.member(index);
      return other.weight > 0 && other.zone == core.zone && !used.contains(MachineOf(other.name));
    };
    const auto rest = walk.subspan(place);
    if (const auto later = std::ranges::find_if(rest, fits); later != rest.end()) {
      std::swap(*later, walk[place]);
    }
    // A walk is short, and may hold nothing but the cores of one machine.
    for (size_t i = 0; i < members.size() && !fits(walk[place]); ++i) {
      const MemberIndex other{static_cast<uint16_t>((first_candidate + i) % members.size())};
      if (fits(other)) walk[place] = other;
    }
    if (used.insert(MachineOf(layout.member(walk[place]).name)).second) changed = place + 1;
  }
  return changed;
}

// The layout with as many owners named for each partition as it takes to keep the replicas of any
// bucket on different machines; at least `owners_each`.
Result<Layout> SpreadOverMachines(const Layout& layout, size_t owners_each) {
  std::vector<std::vector<MemberIndex>> walks;
  for (uint32_t partition = 0; partition < layout.partition_count(); ++partition) {
    const auto walk = layout.Walk(PartitionId{partition});
    auto& spread = walks.emplace_back(walk.begin(), walk.end());
    owners_each = std::max(owners_each, SpreadWalk(layout, spread, partition));
  }
  std::vector<MemberIndex> owners;
  for (const std::vector<MemberIndex>& walk : walks) {
    std::ranges::copy(std::span(walk).first(owners_each), std::back_inserter(owners));
  }
  return Layout::Make({.version = layout.version(),
                       .origin = layout.version() == 1 ? Digest() : layout.origin(),
                       .partition_bits = layout.partition_bits(),
                       .members = layout.members(),
                       .owners = std::move(owners)});
}

}  // namespace

Result<Plan> PlanLayout(PlanRequest request) {
  if (request.n < 1 || request.n > kWalkMax) {
    return Fail(Code::kInvalidArgument,
                fmt::format("n is {}, it must be 1 to {}", request.n, kWalkMax));
  }
  if (request.partition_bits > kPartitionBitsMax) {
    return Fail(Code::kInvalidArgument, fmt::format("{} partition bits, the most is {}",
                                                    request.partition_bits, kPartitionBitsMax));
  }
  if (request.previous && request.previous->partition_bits() != request.partition_bits) {
    return Fail(
        Code::kUnsupported,
        fmt::format("the number of partitions cannot change from {} to {}",
                    request.previous->partition_count(), PartitionCount(request.partition_bits)));
  }
  std::ranges::sort(request.members, {}, &Member::id);
  if (Status status = CheckMembers(request.members); !status) {
    return std::unexpected(status.error());
  }
  if (NeedsRegions(request)) return PlanRegions(request);

  const Planner planner(request.members, request);
  std::vector<MemberIndex> owners = planner.Run();
  const size_t owners_each = owners.size() / PartitionCount(request.partition_bits);
  std::vector<std::string> warnings = planner.Warnings();
  Result<Layout> layout =
      Layout::Make({.version = request.previous ? request.previous->version() + 1 : 1,
                    .origin = request.previous ? request.previous->origin() : Digest(),
                    .partition_bits = request.partition_bits,
                    .members = std::move(request.members),
                    .owners = std::move(owners)});
  if (layout && ShareMachines(layout->members())) layout = SpreadOverMachines(*layout, owners_each);
  if (!layout) return std::unexpected(layout.error());
  return Plan{*std::move(layout), std::move(warnings)};
}

}  // namespace eddy::ring

#include "ring/layout.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "ring/machine.h"

namespace eddy::ring {

namespace {

constexpr uint64_t kFormatOfOneOwner = 1;
constexpr uint64_t kFormatOfOneRegion = 2;
constexpr uint64_t kFormat = 3;

bool IsNameText(std::string_view text) {
  return std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.' || c == '-';
  });
}

// How many of each partition's owners the parts name.
size_t OwnersEach(const LayoutParts& parts) {
  return parts.owners.size() / PartitionCount(parts.partition_bits);
}

Status CheckOwners(const LayoutParts& parts) {
  const size_t partitions = PartitionCount(parts.partition_bits);
  const size_t each = OwnersEach(parts);
  if (each < 1 || each > kWalkMax || parts.owners.size() != each * partitions) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} replicas for {} partitions", parts.owners.size(), partitions));
  }
  for (size_t i = 0; i < parts.owners.size(); ++i) {
    const MemberIndex owner = parts.owners[i];
    if (owner.value >= parts.members.size() || parts.members[owner.value].weight == 0) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("partition {} is owned by {}, which is not the index of a member "
                              "with weight",
                              i / each, owner.value));
    }
    for (size_t nearer = i - i % each; nearer < i; ++nearer) {
      if (parts.owners[nearer] == owner) {
        return Fail(Code::kInvalidArgument,
                    fmt::format("partition {} is owned by {} twice", i / each, owner.value));
      }
    }
  }
  return {};
}

// CheckOwners, and that each partition has distinct zones first.
Status CheckWalks(const LayoutParts& parts) {
  if (Status status = CheckOwners(parts); !status) return status;
  const size_t each = OwnersEach(parts);
  std::map<std::string_view, size_t> zones;
  for (const Member& member : parts.members) zones[member.zone] += member.weight > 0 ? 1 : 0;
  // Where in a walk each round begins: after all members that earlier rounds take.
  std::vector<size_t> rounds(each);
  for (size_t round = 0; round < each; ++round) {
    for (const auto& [name, size] : zones) rounds[round] += std::min(size, round);
  }
  for (size_t i = 0; i < parts.owners.size(); ++i) {
    const MemberIndex owner = parts.owners[i];
    size_t round = 0;
    for (size_t nearer = i - i % each; nearer < i; ++nearer) {
      const MemberIndex other = parts.owners[nearer];
      round += parts.members[other.value].zone == parts.members[owner.value].zone ? 1 : 0;
    }
    if (i % each < rounds[round]) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format("partition {} has two replicas in zone '{}' while another zone has fewer",
                      i / each, parts.members[owner.value].zone));
    }
  }
  return {};
}

Status CheckRegion(const LayoutParts& parts, const RegionParts& region) {
  if (std::ranges::count(parts.members, region.name, &Member::region) == 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("region {} has no members", ShownRegionName(region.name)));
  }
  const LayoutParts own = PartsOfRegion(parts, region);
  const bool holds_data =
      std::ranges::any_of(own.members, [](const Member& member) { return member.weight > 0; });
  return holds_data || !own.owners.empty() ? CheckWalks(own) : Status();
}

Status CheckRegions(const LayoutParts& parts) {
  std::set<std::string_view> names;
  std::set<RegionId> ids;
  for (const RegionParts& region : parts.regions) {
    if (region.id.value >= kRegionsMax || !ids.insert(region.id).second ||
        !names.insert(region.name).second) {
      return Fail(Code::kInvalidArgument, "the ids and names of regions must all be different");
    }
    if (Status status = CheckRegion(parts, region); !status) return status;
  }
  const bool is_plain = ids == std::set{RegionId()} && names.contains("");
  if (is_plain || (!parts.regions.empty() && !parts.owners.empty())) {
    return Fail(Code::kInvalidArgument, "a layout has either regions or replicas of its own");
  }
  if (parts.regions.empty()) names.insert("");
  for (const Member& member : parts.members) {
    if (names.contains(member.region)) continue;
    return Fail(Code::kInvalidArgument, fmt::format("member {}: the layout has no region {}",
                                                    member.name, ShownRegionName(member.region)));
  }
  return parts.regions.empty() ? CheckWalks(parts) : Status();
}

Status CheckAllButReplicas(const LayoutParts& parts) {
  if (parts.version == 0) return Fail(Code::kInvalidArgument, "layout versions start at 1");
  if ((parts.version == 1) != (parts.origin == Digest())) {
    return Fail(Code::kInvalidArgument, "every layout but the first one names the first one");
  }
  if (parts.partition_bits > kPartitionBitsMax) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} partition bits, the most is {} ({} partitions)",
                            parts.partition_bits, kPartitionBitsMax, kSlots));
  }
  return CheckMembers(parts.members);
}

Status CheckParts(const LayoutParts& parts) {
  if (Status status = CheckAllButReplicas(parts); !status) return status;
  return CheckRegions(parts);
}

// Finds all walks in one backward turn of the ring. Going backward, the member that owns the
// partition just reached becomes the first that a walk from there meets, so 'move to front' keeps
// each zone's members, and the zones, in the order in which the walk meets them.
class Walker {
 public:
  explicit Walker(const LayoutParts& parts) : parts_(parts), met_at_(parts.members.size()) {
    std::map<std::string_view, std::vector<MemberIndex>> by_zone;
    for (size_t i = 0; i < parts.members.size(); ++i) {
      if (parts.members[i].weight == 0) continue;
      by_zone[parts.members[i].zone].push_back(MemberIndex{static_cast<uint16_t>(i)});
      met_at_[i] = kNeverMet;
      ++walkable_;
    }
    for (auto& [zone, members] : by_zone) zones_.push_back(std::move(members));
    // Who is never met counts as met last, in the order of the ids.
    std::ranges::sort(zones_, {},
                      [](const std::vector<MemberIndex>& zone) { return zone.front(); });
  }

  size_t walk_length() const { return std::min(walkable_, kWalkMax); }

  std::vector<MemberIndex> Run() {
    const std::vector<PartitionId> order = RingOrder(parts_.partition_bits);
    const size_t each = OwnersEach(parts_);
    std::vector<MemberIndex> walks(order.size() * walk_length());
    // The first turn only learns what the walks meet after passing the ring's end.
    for (size_t position = 2 * order.size(); position-- > 0;) {
      const PartitionId partition = order[position % order.size()];
      const auto owners = std::span(parts_.owners).subspan(partition.value * each, each);
      Meet(owners.front(), position);
      if (position < order.size()) Collect(owners, walks.data() + partition.value * walk_length());
    }
    return walks;
  }

 private:
  static constexpr size_t kNeverMet = ~size_t{0};

  const std::string& ZoneOf(MemberIndex member) const { return parts_.members[member.value].zone; }

  void Meet(MemberIndex owner, size_t position) {
    const auto zone = std::ranges::find_if(zones_, [&](const std::vector<MemberIndex>& members) {
      return ZoneOf(members.front()) == ZoneOf(owner);
    });
    const auto member = std::ranges::find(*zone, owner);
    std::rotate(zone->begin(), member, std::next(member));
    std::rotate(zones_.begin(), zone, std::next(zone));
    met_at_[owner.value] = position;
  }

  void Collect(std::span<const MemberIndex> owners, MemberIndex* out) {
    MemberIndex* const end = out + walk_length();
    out = std::ranges::copy(owners, out).out;
    for (size_t round = 0; out != end; ++round) {
      round_.clear();
      for (const std::vector<MemberIndex>& members : zones_) {
        if (const auto next = NextOf(members, owners, round)) round_.push_back(*next);
      }
      // The zones stand in the order of their first members, not of their later ones.
      if (round > 0) {
        std::ranges::sort(round_, {}, [&](MemberIndex member) {
          return std::pair(met_at_[member.value], member);
        });
      }
      for (const MemberIndex member : round_) {
        if (out != end) *out++ = member;
      }
    }
  }

  // Whom a zone gives in a round; nobody if that is one of the owners, or all have had their turn.
  std::optional<MemberIndex> NextOf(const std::vector<MemberIndex>& zone,
                                    std::span<const MemberIndex> owners, size_t round) const {
    if (zone.size() <= round) return std::nullopt;
    const auto turns = static_cast<size_t>(std::ranges::count_if(
        owners, [&](MemberIndex owner) { return ZoneOf(owner) == ZoneOf(zone.front()); }));
    if (round < turns) return std::nullopt;
    size_t before = round - turns;
    for (const MemberIndex member : zone) {
      if (std::ranges::find(owners, member) != owners.end()) continue;
      if (before-- == 0) return member;
    }
    return std::nullopt;
  }

  const LayoutParts& parts_;
  size_t walkable_ = 0;
  std::vector<std::vector<MemberIndex>> zones_;
  std::vector<size_t> met_at_;      // by member: where on the ring a walk meets it next
  std::vector<MemberIndex> round_;  // scratch
};

void AppendOwners(std::string* out, std::span<const MemberIndex> owners) {
  for (const MemberIndex owner : owners) AppendVarint(out, owner.value);
}

// These two return false if a number is out of range.
bool ReadOwners(ByteReader* reader, uint64_t count, std::vector<MemberIndex>* owners) {
  for (uint64_t i = 0; i < count && reader->ok(); ++i) {
    const uint64_t owner = reader->Varint();
    if (owner >= kMembersMax) return false;
    owners->push_back(MemberIndex{static_cast<uint16_t>(owner)});
  }
  return true;
}

bool ReadRegions(ByteReader* reader, LayoutParts* parts) {
  const uint64_t count = reader->Varint();
  if (count == 0 || count > kRegionsMax) return false;
  for (uint64_t i = 0; i < count; ++i) {
    RegionParts& region = parts->regions.emplace_back();
    region.id = {reader->U8()};
    region.name = reader->Bytes();
    const uint64_t each = reader->Varint();
    if (each > kWalkMax ||
        !ReadOwners(reader, PartitionCount(parts->partition_bits) * each, &region.owners)) {
      return false;
    }
  }
  for (Member& member : parts->members) {
    const auto region = std::ranges::find(parts->regions, RegionId{reader->U8()}, &RegionParts::id);
    if (region == parts->regions.end()) return false;
    member.region = region->name;
  }
  return true;
}

Result<LayoutParts> DecodeParts(std::string_view bytes) {
  const auto corrupt = [](std::string_view what) {
    return Fail(Code::kCorruption, fmt::format("not a layout: {}", what));
  };
  ByteReader reader(bytes);
  const uint64_t format = reader.Varint();
  if (!reader.ok()) return corrupt("no format");
  if (format < kFormatOfOneOwner || format > kFormat) {
    return Fail(Code::kWrongCluster,
                fmt::format("a layout of format {}, this version knows {}; upgrade this node",
                            format, kFormat));
  }
  LayoutParts parts;
  parts.version = reader.Varint();
  parts.origin.high = reader.BigEndian64();
  parts.origin.low = reader.BigEndian64();
  const uint64_t bits = reader.Varint();
  const uint64_t member_count = reader.Varint();
  if (!reader.ok() || bits > kPartitionBitsMax || member_count > kMembersMax) {
    return corrupt("its header is out of range");
  }
  parts.partition_bits = static_cast<unsigned>(bits);

  bool in_range = true;
  for (uint64_t i = 0; i < member_count && reader.ok(); ++i) {
    Member member;
    in_range = ReadMember(&reader, &member) && in_range;
    parts.members.push_back(std::move(member));
  }
  if (format == kFormat) {
    if (!ReadRegions(&reader, &parts)) return corrupt("its regions are out of range");
  } else {
    const uint64_t each = format == kFormatOfOneOwner ? 1 : reader.Varint();
    if (format == kFormatOfOneRegion && (each < 2 || each > kWalkMax)) {
      return corrupt("it names too few or too many replicas");
    }
    if (!ReadOwners(&reader, PartitionCount(parts.partition_bits) * each, &parts.owners)) {
      return corrupt("a number in it is out of range");
    }
  }
  if (!reader.AtEnd()) return corrupt("it ends too early or too late");
  if (!in_range) return corrupt("a number in it is out of range");
  return parts;
}

}  // namespace

Status CheckMember(const Member& member) {
  const bool is_named =
      !member.name.empty() && member.name.size() <= kMemberNameBytesMax && IsNameText(member.name);
  const auto refuse = [&](std::string why) {
    return Fail(Code::kInvalidArgument,
                fmt::format("member {}: {}", is_named ? member.name : member.id.ToHex(), why));
  };
  if (member.id.IsNone()) return refuse("its id must not be zero");
  if (!is_named) {
    return refuse(fmt::format("its name must be 1 to {} of [A-Za-z0-9_.-]", kMemberNameBytesMax));
  }
  if (member.zone.size() > kMemberNameBytesMax || !IsNameText(member.zone)) {
    return refuse(
        fmt::format("its zone must be at most {} of [A-Za-z0-9_.-]", kMemberNameBytesMax));
  }
  if (member.region.size() > kMemberNameBytesMax || !IsNameText(member.region) ||
      member.region == kDefaultRegion) {
    return refuse(
        fmt::format("its region must be at most {} of [A-Za-z0-9_.-]", kMemberNameBytesMax));
  }
  if (member.weight > kMemberWeightMax) {
    return refuse(fmt::format("its weight is {}, the most is {}", member.weight, kMemberWeightMax));
  }
  if (member.leaving && member.weight != 0) {
    return refuse("a member that is leaving holds nothing: its weight must be 0");
  }
  if (member.doors.host.size() > kMemberHostBytesMax) {
    return refuse(fmt::format("its host is longer than {} bytes", kMemberHostBytesMax));
  }
  return {};
}

Status CheckMembers(const std::vector<Member>& members) {
  if (members.empty() || members.size() > kMembersMax) {
    return Fail(Code::kInvalidArgument, fmt::format("a layout has 1 to {} members, this one has {}",
                                                    kMembersMax, members.size()));
  }
  std::set<std::string_view> names;
  for (size_t i = 0; i < members.size(); ++i) {
    if (Status status = CheckMember(members[i]); !status) return status;
    if (i > 0 && members[i - 1].id >= members[i].id) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("member {}: ids must be different and ascending; another member has "
                              "the same or a greater one before it",
                              members[i].id.ToHex()));
    }
    if (!names.insert(members[i].name).second) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("two members are named '{}'; give one another name or remove it",
                              members[i].name));
    }
  }
  if (std::ranges::all_of(members, [](const Member& member) { return member.weight == 0; })) {
    return Fail(Code::kInvalidArgument, "every member has weight 0, so none could hold data");
  }
  return {};
}

LayoutParts PartsOfRegion(const LayoutParts& parts, const RegionParts& region) {
  LayoutParts own{.version = parts.version,
                  .origin = parts.origin,
                  .partition_bits = parts.partition_bits,
                  .members = parts.members,
                  .owners = region.owners};
  for (Member& member : own.members) {
    if (std::exchange(member.region, {}) != region.name) member.weight = 0;
  }
  return own;
}

Layout::Layout(LayoutParts parts) : parts_(std::move(parts)) {
  const auto walk = [](const LayoutParts& own, Region* region) {
    Walker walker(own);
    region->walk_length_ = walker.walk_length();
    region->walks_ = walker.Run();
  };
  if (!has_regions()) walk(parts_, &regions_.emplace_back());
  for (const RegionParts& each : parts_.regions) {
    Region& region = regions_.emplace_back();
    region.id_ = each.id;
    region.name_ = each.name;
    if (!each.owners.empty()) walk(PartsOfRegion(parts_, each), &region);
  }
  while (!first_region().holds_data()) ++first_region_;
  encoded_ = EncodeParts(parts_);
  digest_ = Hash128(encoded_);
  for (const Member& member : parts_.members) ids_.push_back(member.id);
}

Result<Layout> Layout::Make(LayoutParts parts) {
  if (Status status = CheckParts(parts); !status) return std::unexpected(status.error());
  return Layout(std::move(parts));
}

Result<Layout> Layout::MakeBlend(LayoutParts parts) {
  Status status = CheckAllButReplicas(parts);
  if (status) status = CheckOwners(parts);
  if (!status) return std::unexpected(status.error());
  return Layout(std::move(parts));
}

std::string Layout::EncodeParts(const LayoutParts& parts) {
  std::string out;
  const size_t owners_each = OwnersEach(parts);
  const uint64_t plain_format = owners_each == 1 ? kFormatOfOneOwner : kFormatOfOneRegion;
  AppendVarint(&out, parts.regions.empty() ? plain_format : kFormat);
  AppendVarint(&out, parts.version);
  AppendBigEndian64(&out, parts.origin.high);
  AppendBigEndian64(&out, parts.origin.low);
  AppendVarint(&out, parts.partition_bits);
  AppendVarint(&out, parts.members.size());
  for (const Member& member : parts.members) AppendMember(&out, member);
  if (owners_each > 1) AppendVarint(&out, owners_each);
  AppendOwners(&out, parts.owners);
  if (parts.regions.empty()) return out;
  AppendVarint(&out, parts.regions.size());
  for (const RegionParts& region : parts.regions) {
    AppendU8(&out, region.id.value);
    AppendBytes(&out, region.name);
    AppendVarint(&out, region.owners.size() / PartitionCount(parts.partition_bits));
    AppendOwners(&out, region.owners);
  }
  for (const Member& member : parts.members) {
    AppendU8(&out, std::ranges::find(parts.regions, member.region, &RegionParts::name)->id.value);
  }
  return out;
}

const Layout::Region* Layout::FindRegion(RegionId id) const {
  const auto found = std::ranges::find(regions_, id, &Region::id);
  return found == regions_.end() ? nullptr : &*found;
}

const Layout::Region* Layout::FindRegion(std::string_view name) const {
  const auto found = std::ranges::find(regions_, name, &Region::name);
  return found == regions_.end() ? nullptr : &*found;
}

Layout Layout::Only(RegionId region) const {
  LayoutParts parts = parts_;
  for (Member& member : parts.members) {
    if (RegionOf(member).id() != region) member.weight = 0;
  }
  for (RegionParts& other : parts.regions) {
    if (other.id != region) other.owners.clear();
  }
  return Layout(std::move(parts));
}

Layout Layout::Blend(std::span<const Layout* const> of_partitions,
                     const std::function<bool(NodeId)>& has_departed) {
  std::map<uint64_t, const Layout*> by_version;
  for (const Layout* const layout : of_partitions) by_version[layout->version()] = layout;
  Layout blend = *by_version.rbegin()->second;
  std::map<NodeId, Member> members;
  for (const auto& [version, layout] : by_version) {
    for (Member member : layout->members()) {
      if (has_departed(member.id) || blend.FindRegion(member.region) == nullptr) continue;
      // A member keeps its weight for as long as it serves some partitions.
      if (member.weight == 0 && members.contains(member.id)) {
        member.weight = members[member.id].weight;
        member.leaving &= member.weight == 0;
      }
      members[member.id] = std::move(member);
    }
  }
  blend.parts_.version = by_version.begin()->first;
  blend.parts_.origin = by_version.begin()->second->parts_.origin;
  blend.parts_.members.clear();
  blend.ids_.clear();
  for (auto& [id, member] : members) {
    blend.ids_.push_back(id);
    blend.parts_.members.push_back(std::move(member));
  }
  for (size_t i = 0; i < blend.regions_.size(); ++i) {
    if (!blend.regions_[i].holds_data()) continue;
    std::vector<MemberIndex>& owners =
        blend.has_regions() ? blend.parts_.regions[i].owners : blend.parts_.owners;
    owners = blend.BlendWalks(of_partitions, &blend.regions_[i]);
  }
  blend.encoded_ = EncodeParts(blend.parts_);
  blend.digest_ =
      blend.version() == 1 ? by_version.begin()->second->digest_ : Hash128(blend.encoded_);
  return blend;
}

std::vector<MemberIndex> Layout::BlendWalks(std::span<const Layout* const> of_partitions,
                                            Region* region) const {
  std::vector<std::vector<MemberIndex>> walks(partition_count());
  region->walk_length_ = kWalkMax;
  for (uint32_t i = 0; i < walks.size(); ++i) {
    const Layout& layout = *of_partitions[i];
    for (const MemberIndex listed : layout.FindRegion(region->id())->Walk({i})) {
      if (const auto index = IndexOf(layout.member(listed).id)) walks[i].push_back(*index);
    }
    region->walk_length_ = std::min(region->walk_length_, walks[i].size());
  }
  std::vector<MemberIndex> first_owners;
  region->walks_.clear();
  for (std::vector<MemberIndex>& walk : walks) {
    walk.resize(region->walk_length_);
    region->walks_.insert(region->walks_.end(), walk.begin(), walk.end());
    if (!walk.empty()) first_owners.push_back(walk.front());
  }
  return first_owners;
}

bool Layout::IsMajority(const std::set<NodeId>& voters) const {
  RegionMask agreeing = 0;
  for (const Region& region : regions_) {
    std::vector<Member> own = parts_.members;
    std::erase_if(own, [&](const Member& member) { return member.region != region.name(); });
    if (IsMajorityOfMachines(own, voters)) agreeing |= RegionBit(region.id());
  }
  return IsMajorityOfRegions(agreeing);
}

bool Layout::IsMajorityOfRegions(RegionMask regions) const {
  const auto agrees = [&](const Region& region) { return HasRegion(regions, region.id()); };
  const auto agreeing = static_cast<size_t>(std::ranges::count_if(regions_, agrees));
  return 2 * agreeing > regions_.size() ||
         (2 * agreeing == regions_.size() && agrees(regions_.front()));
}

Result<Layout> Layout::Decode(std::string_view bytes) {
  Result<LayoutParts> parts = DecodeParts(bytes);
  if (!parts) return std::unexpected(parts.error());
  if (Status status = CheckParts(*parts); !status) {
    return Fail(Code::kCorruption, fmt::format("not a layout: {}", status.error().text));
  }
  return Layout(*std::move(parts));
}

const Member* Layout::Find(NodeId id) const {
  const std::optional<MemberIndex> index = IndexOf(id);
  return index ? &member(*index) : nullptr;
}

std::optional<MemberIndex> Layout::IndexOf(NodeId id) const {
  const auto found = std::ranges::lower_bound(ids_, id);
  if (found == ids_.end() || *found != id) return std::nullopt;
  return MemberIndex{static_cast<uint16_t>(found - ids_.begin())};
}

}  // namespace eddy::ring

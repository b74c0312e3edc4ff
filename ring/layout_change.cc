#include "ring/layout_change.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"

namespace eddy::ring {

namespace {

using Kind = LayoutChange::Kind;

std::string NameOf(const Layout& layout, NodeId id) {
  const Member* member = layout.Find(id);
  return member != nullptr ? member->name : id.ToHex();
}

// In the encoded kind of a change: a region follows the member.
constexpr uint8_t kWithRegion = 0x80;

Status RenameRegion(const std::string& from, const std::string& to, std::vector<Member>* members) {
  if (from != to && std::ranges::count(*members, to, &Member::region) > 0) {
    return Fail(Code::kInvalidArgument,
                fmt::format("there is a region {} already, and regions cannot be merged: choose "
                            "another name",
                            ShownRegionName(to)));
  }
  for (Member& member : *members) {
    if (member.region == from) member.region = to;
  }
  return {};
}

Status Apply(const Layout& layout, const LayoutChange& change, std::vector<Member>* members) {
  const auto find = [&](NodeId id) { return std::ranges::find(*members, id, &Member::id); };
  const bool comes_for_another = change.kind == Kind::kReplace || change.kind == Kind::kTakeOver;
  const auto at = find(change.id);
  if (at == members->end() && change.kind != Kind::kJoin) {
    return Fail(Code::kInvalidArgument,
                fmt::format("node {} is not a member of the cluster", change.id.ToHex()));
  }
  if (comes_for_another || change.kind == Kind::kJoin) {
    const auto same = find(change.member.id);
    if (comes_for_another && same != members->end()) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format(
              "{} is a member already: a replacement must be a node that is waiting to join",
              same->name));
    }
    if (change.kind == Kind::kTakeOver && at->name == change.member.name) {
      return Fail(
          Code::kInvalidArgument,
          fmt::format("both are named '{}', and both are members while data moves: give the new "
                      "one a name of its own, or, if the old one is permanently lost, pass --force",
                      at->name));
    }
    if (change.kind == Kind::kTakeOver && at->leaving) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{} is leaving already, and other members take its data: let {} join",
                              at->name, change.member.name));
    }
    for (auto other = members->begin(); other != members->end(); ++other) {
      const bool goes = change.kind == Kind::kReplace && other == at;
      if (other == same || goes || other->name != change.member.name) continue;
      return Fail(Code::kInvalidArgument,
                  fmt::format("another node is named '{0}' already: if that one is permanently "
                              "lost, start this one with --replace {0}, or run 'eddyctl cluster "
                              "replace {0} {0} --force'; if not, give this one a name of its own",
                              change.member.name));
    }
    if (same != members->end()) {
      // It is in already, and is somewhere else now.
      same->doors = change.member.doors;
      return {};
    }
    Member member = change.member;
    if (!comes_for_another) member.region = RegionToJoin(layout, member);
    if (comes_for_another) {
      if (!member.region.empty() && member.region != at->region) {
        return Fail(Code::kInvalidArgument,
                    fmt::format("{} is in region {} and cannot replace {} of region {}: start it "
                                "with --region {}",
                                member.name, member.region, at->name, ShownRegionName(at->region),
                                ShownRegionName(at->region)));
      }
      member.region = at->region;
      if (!at->leaving) member.weight = at->weight;
      if (member.zone.empty()) member.zone = at->zone;
    }
    if (change.kind == Kind::kReplace) members->erase(at);
    if (change.kind == Kind::kTakeOver) {
      at->weight = 0;
      at->leaving = true;
    }
    members->push_back(std::move(member));
    return {};
  }
  switch (change.kind) {
    case Kind::kLeave:
      at->weight = 0;
      at->leaving = true;
      break;
    case Kind::kRemove:
      members->erase(at);
      break;
    case Kind::kWeight:
      at->weight = change.member.weight;
      at->leaving = false;
      break;
    case Kind::kZone:
      at->zone = change.member.zone;
      break;
    case Kind::kRenameRegion:
      return RenameRegion(std::string(at->region), change.member.region, members);
    default:
      break;
  }
  return {};
}

// Members that were leaving stay if all others are lost, because they have the only data. So do
// those of one region, if no majority is left that could decide to keep them.
void KeepLastHolders(const Layout& before, std::vector<Member>* members) {
  std::set<NodeId> survivors;
  std::set<std::string> with_holder;
  for (const Member& member : *members) {
    survivors.insert(member.id);
    if (member.weight > 0) with_holder.insert(member.region);
  }
  for (Member& member : *members) {
    if (!member.leaving || with_holder.contains(member.region)) continue;
    const auto held_region = [&](const Member& each) {
      return each.region == member.region && each.weight > 0;
    };
    const bool has_lost_holders = std::ranges::any_of(before.members(), held_region);
    if (with_holder.empty() || (has_lost_holders && !before.IsMajority(survivors))) {
      member.leaving = false;
      member.weight = Member().weight;
    }
  }
}

}  // namespace

std::string Describe(const Layout& layout, const LayoutChange& change) {
  switch (change.kind) {
    case Kind::kJoin:
      return fmt::format("{} joins", change.member.name);
    case Kind::kReplace:
      return fmt::format("{} replaces {}, which is lost", change.member.name,
                         NameOf(layout, change.id));
    case Kind::kTakeOver:
      return fmt::format("{} takes over from {}", change.member.name, NameOf(layout, change.id));
    case Kind::kLeave:
      return fmt::format("{} leaves", NameOf(layout, change.id));
    case Kind::kRemove:
      return fmt::format("{} is removed", NameOf(layout, change.id));
    case Kind::kWeight:
      return fmt::format("{} gets weight {}", NameOf(layout, change.id), change.member.weight);
    case Kind::kZone:
      return fmt::format("{} gets zone '{}'", NameOf(layout, change.id), change.member.zone);
    case Kind::kRenameRegion: {
      const Member* const member = layout.Find(change.id);
      return fmt::format(
          "{} is renamed to {}",
          member != nullptr ? "region " + ShownRegionName(member->region) : "a region",
          ShownRegionName(change.member.region));
    }
  }
  return "an unknown change";
}

bool IsDone(const Layout& layout, const LayoutChange& change) {
  const Member* of = layout.Find(change.id);
  const Member* in = layout.Find(change.member.id);
  switch (change.kind) {
    case Kind::kJoin:
      return in != nullptr && in->doors == change.member.doors;
    case Kind::kReplace:
      return in != nullptr && of == nullptr;
    case Kind::kTakeOver:
      return in != nullptr && (of == nullptr || of->leaving);
    case Kind::kLeave:
      return of == nullptr || of->leaving;
    case Kind::kRemove:
      return of == nullptr;
    case Kind::kWeight:
      return of != nullptr && of->weight == change.member.weight;
    case Kind::kZone:
      return of != nullptr && of->zone == change.member.zone;
    case Kind::kRenameRegion:
      return of != nullptr && of->region == change.member.region;
  }
  return false;
}

bool HasBegun(const Layout& layout, const LayoutChange& change) {
  return IsDone(layout, change) ||
         (change.kind == Kind::kReplace && layout.Find(change.member.id) != nullptr);
}

bool Supersedes(const LayoutChange& later, const LayoutChange& earlier) {
  if (later == earlier) return false;
  // A new machine may die before it is admitted.
  if (later.kind == Kind::kJoin && earlier.kind == Kind::kJoin) {
    return later.member.name == earlier.member.name;
  }
  if (later.id != earlier.id) return false;
  switch (later.kind) {
    case Kind::kRemove:
      return true;
    case Kind::kReplace:
      return earlier.kind == Kind::kReplace || earlier.kind == Kind::kTakeOver;
    case Kind::kWeight:
      // A new weight keeps a member, also before it has begun to leave.
      return earlier.kind == Kind::kLeave || earlier.kind == Kind::kWeight;
    case Kind::kLeave:
      return earlier.kind == Kind::kWeight;
    case Kind::kZone:
      return earlier.kind == Kind::kZone;
    default:
      return false;
  }
}

Result<std::vector<Member>> MembersAfter(const Layout& layout,
                                         std::span<const LayoutChange> changes) {
  std::vector<Member> members = layout.members();
  for (const LayoutChange& change : changes) {
    if (Status status = Apply(layout, change, &members); !status) {
      return std::unexpected(status.error());
    }
  }
  if (std::ranges::all_of(changes, &LayoutChange::is_forced)) KeepLastHolders(layout, &members);
  std::ranges::sort(members, {}, &Member::id);
  if (Status status = CheckMembers(members); !status) return std::unexpected(status.error());
  return members;
}

std::string RegionToJoin(const Layout& layout, const Member& member) {
  const bool joins_only = member.region.empty() && layout.regions().size() == 1;
  return joins_only ? layout.regions().front().name() : member.region;
}

std::vector<Succession> SuccessionsOf(std::span<const LayoutChange> changes) {
  std::vector<Succession> successions;
  for (const LayoutChange& change : changes) {
    if (change.kind != Kind::kReplace && change.kind != Kind::kTakeOver) continue;
    successions.push_back({.from = change.id, .to = change.member.id});
  }
  return successions;
}

Result<Layout> ReversalOf(const Layout& before, const Layout& changed) {
  for (const Member& member : before.members()) {
    const Member* const now = changed.Find(member.id);
    if (now != nullptr && now->region == member.region) continue;
    return Fail(
        Code::kConflict,
        fmt::format(
            "nothing was changed: {} cannot be cancelled; 'eddyctl cluster wait' waits for its end",
            now == nullptr ? "the removal of " + member.name : "the renaming of a region"));
  }
  LayoutParts parts = changed.parts();
  ++parts.version;
  parts.origin = changed.origin();
  for (Member& member : parts.members) {
    const Member* const was = before.Find(member.id);
    member.weight = was == nullptr ? 0 : was->weight;
    member.leaving = was == nullptr || was->leaving;
    if (was != nullptr) member.zone = was->zone;
  }
  const auto renumbered = [&](std::vector<MemberIndex> owners) {
    for (MemberIndex& owner : owners) owner = *changed.IndexOf(before.member(owner).id);
    return owners;
  };
  if (!changed.has_regions()) parts.owners = renumbered(before.parts().owners);
  for (RegionParts& region : parts.regions) {
    region.owners.clear();
    if (before.FindRegion(region.id) == nullptr) continue;
    const auto was = std::ranges::find(before.parts().regions, region.id, &RegionParts::id);
    region.owners = renumbered(before.has_regions() ? was->owners : before.parts().owners);
  }
  return Layout::Make(std::move(parts));
}

bool HaveSameReplicas(const Layout& a, const Layout& b) {
  const auto is_same = [&](MemberIndex x, MemberIndex y) {
    return a.member(x).id == b.member(y).id;
  };
  for (const Layout::Region& region : a.regions()) {
    const Layout::Region* const other = b.FindRegion(region.id());
    if (other == nullptr || other->name() != region.name()) return false;
    for (uint32_t i = 0; i < a.partition_count(); ++i) {
      if (!std::ranges::equal(region.Walk({i}), other->Walk({i}), is_same)) return false;
    }
  }
  return std::ranges::count_if(a.regions(), &Layout::Region::holds_data) ==
         std::ranges::count_if(b.regions(), &Layout::Region::holds_data);
}

std::string EncodeChanges(std::span<const LayoutChange> changes) {
  std::string out;
  AppendVarint(&out, changes.size());
  for (const LayoutChange& change : changes) {
    const std::string& region = change.member.region;
    AppendU8(&out, static_cast<uint8_t>(change.kind) | (region.empty() ? 0 : kWithRegion));
    AppendBigEndian64(&out, change.id.high);
    AppendBigEndian64(&out, change.id.low);
    AppendMember(&out, change.member);
    if (!region.empty()) AppendBytes(&out, region);
  }
  return out;
}

Result<std::vector<LayoutChange>> DecodeChanges(std::string_view bytes) {
  const auto corrupt = [] { return Fail(Code::kCorruption, "not a list of layout changes"); };
  ByteReader reader(bytes);
  const uint64_t count = reader.Varint();
  if (!reader.ok() || count > kLayoutChangesMax) return corrupt();
  std::vector<LayoutChange> changes;
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    LayoutChange change;
    const uint8_t kind = reader.U8();
    change.kind = static_cast<Kind>(kind & ~kWithRegion);
    if (change.kind < Kind::kJoin || change.kind > Kind::kRenameRegion) return corrupt();
    change.id.high = reader.BigEndian64();
    change.id.low = reader.BigEndian64();
    if (!ReadMember(&reader, &change.member)) return corrupt();
    if ((kind & kWithRegion) != 0) {
      change.member.region = reader.Bytes();
      if (change.member.region.empty()) return corrupt();
    }
    changes.push_back(std::move(change));
  }
  if (!reader.AtEnd()) return corrupt();
  return changes;
}

}  // namespace eddy::ring

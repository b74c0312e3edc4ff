#include "ring/machine.h"

#include <algorithm>
#include <cstdint>
#include <map>

namespace eddy::ring {

std::string_view MachineOf(std::string_view member_name) {
  constexpr std::string_view kMark = ".core";
  const std::string_view stem =
      member_name.substr(0, member_name.find_last_not_of("0123456789") + 1);
  return stem != member_name && stem.ends_with(kMark) ? stem.substr(0, stem.size() - kMark.size())
                                                      : member_name;
}

bool ShareMachines(std::span<const Member> members) {
  std::set<std::string_view> machines;
  return std::ranges::any_of(members, [&](const Member& member) {
    return !machines.insert(MachineOf(member.name)).second;
  });
}

bool IsMajorityOfMachines(std::span<const Member> members, const std::set<NodeId>& voters) {
  struct Cores {
    uint64_t all = 0;
    uint64_t voted = 0;
  };
  std::map<std::string_view, Cores> machines;
  for (const Member& member : members) {
    Cores& cores = machines[MachineOf(member.name)];
    ++cores.all;
    if (voters.contains(member.id)) ++cores.voted;
  }
  // Parts are rounded down, so a tie never becomes a majority.
  constexpr uint64_t kWholeVote = uint64_t{1} << 40;
  uint64_t votes = 0;
  for (const auto& [name, cores] : machines) votes += kWholeVote * cores.voted / cores.all;
  return 2 * votes > kWholeVote * machines.size();
}

}  // namespace eddy::ring

// Which members run on one machine. A node with several cores is a member for each of them, named
// "n1", "n1.core2" and so on (server/config/cores.h). They share a disk, a power supply and a
// network link, so wherever copies or votes are counted they count once. Pure functions.
#pragma once

#include <set>
#include <span>
#include <string_view>

#include "base/ids.h"
#include "ring/member.h"

namespace eddy::ring {

// "n1" of "n1.core2", and of "n1". Borrows from `member_name`.
std::string_view MachineOf(std::string_view member_name);

// Whether any two of them run on one machine.
bool ShareMachines(std::span<const Member> members);

// Whether `voters` hold more than half of the votes, where each machine has one vote and its
// members hold equal parts of it. Any two such sets have a member in common, and each has members
// on more than half of the machines. Where all machines have the same number of members, it is a
// majority of the members.
bool IsMajorityOfMachines(std::span<const Member> members, const std::set<NodeId>& voters);

}  // namespace eddy::ring

#include "tools/ctl/each_member.h"

#include <algorithm>

#include "base/text/text.h"
#include "client/routing.h"

namespace eddy::tools {

std::vector<AskedMember> MembersOf(const wire::NodeStatus& status) {
  std::vector<AskedMember> members;
  for (const wire::MemberStatus& member : CurrentMembers(status)) {
    members.push_back({.id = member.id, .name = member.name, .address = client::AddressOf(member)});
  }
  std::ranges::sort(members, NaturalLess, &AskedMember::name);
  return members;
}

}  // namespace eddy::tools

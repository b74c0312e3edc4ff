#include "tools/ctl/cluster/free_space.h"

#include <cstddef>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/text/figures.h"
#include "ring/machine.h"
#include "server/insight/verdict/health.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/each_member.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

SpaceShortage FindSpaceShortage(const GlobalOptions& global, const wire::NodeStatus& status,
                                const std::map<std::string, uint64_t>& received) {
  std::map<std::string, uint64_t> by_machine;  // whose cores share a disk
  for (const auto& [name, bytes] : received)
    by_machine[std::string(ring::MachineOf(name))] += bytes;
  std::vector<AskedMember> asked;
  std::vector<client::Address> addresses;
  for (const wire::MemberStatus& member : MembersByName(status)) {
    if (!member.reachable || !by_machine.contains(member.name)) continue;
    addresses.push_back(AddressOf(member));
    asked.push_back({.id = member.id, .name = member.name, .address = addresses.back()});
  }
  if (asked.empty()) return {};
  const auto statuses = AskStatusOfAll(global, addresses);
  const auto free_bytes =
      AskEach<uint64_t>(global, asked, "process.show", nlohmann::ordered_json::object(),
                        [](const nlohmann::ordered_json& process, size_t) {
                          return process.at("disk").at("bytes_free").get<uint64_t>();
                        });
  SpaceShortage shortage;
  for (size_t i = 0; i < asked.size(); ++i) {
    const std::string& name = asked[i].name;
    const uint64_t bytes = by_machine.at(name);
    if (insight::IsOutOfSpace({.member = {}, .status = statuses[i]})) {
      shortage.full.push_back(name);
      shortage.warnings.push_back(
          fmt::format("{} has to receive data, and its disk is full.", name));
    } else if (free_bytes[i] && bytes > *free_bytes[i] / 2) {
      shortage.warnings.push_back(fmt::format(
          "{} receives about {}, and has only {} free for that, its reserve and compactions.", name,
          FormatBytes(bytes), FormatBytes(*free_bytes[i])));
    }
  }
  return shortage;
}

}  // namespace eddy::tools

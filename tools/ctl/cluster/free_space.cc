#include "tools/ctl/cluster/free_space.h"

#include <cstddef>
#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "ring/machine.h"
#include "server/insight/layout_estimates.h"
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
    const bool is_full = insight::IsOutOfSpace({.member = {}, .status = statuses[i]});
    if (is_full) shortage.full.push_back(name);
    const auto free = free_bytes[i] ? std::optional(*free_bytes[i]) : std::nullopt;
    if (auto warning = insight::SayShortage(name, by_machine.at(name), is_full, free)) {
      shortage.warnings.push_back(*std::move(warning));
    }
  }
  return shortage;
}

}  // namespace eddy::tools

#include "server/admin/cluster_links.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

constexpr size_t kMembersQuestion = 0;
constexpr size_t kHintsQuestion = 1;
constexpr size_t kTunnelsQuestion = 2;
constexpr size_t kFaultsQuestion = 3;

Result<std::vector<wire::AdminRequest>> LinksQuestions(const ClusterSubject& /*subject*/,
                                                       const Json& /*none*/) {
  return std::vector<wire::AdminRequest>{{.call = "cluster.show"},
                                         {.call = "hints.show"},
                                         {.call = "process.show"},
                                         {.call = "fault.show"}};
}

// Empty if the member has not answered that question.
Json ListInAnswer(const MemberAnswers& member, size_t question, const char* name) {
  return JsonOf(member, question).value_or(Json::object()).value(name, Json::array());
}

Json PeersOfMember(const ClusterSubject& subject, const MemberAnswers& member) {
  const Json hints = ListInAnswer(member, kHintsQuestion, "owners");
  const Json tunnels = ListInAnswer(member, kTunnelsQuestion, "tunnels");
  const Json rules = ListInAnswer(member, kFaultsQuestion, "rules");
  Json peers = Json::array();
  for (const Json& seen : ListInAnswer(member, kMembersQuestion, "members")) {
    const std::string name = seen.at("name");
    if (name == member.member.name) continue;
    Json peer = {{"name", name},
                 {"reachable", seen.at("reachable")},
                 {"gossip", seen.at("gossip")},
                 {"read_us", seen.value("read_us", Json())}};
    for (const Json& kept : hints) {
      if (kept.at("owner") == seen.at("id")) peer["hints"] = kept.at("keys");
    }
    for (const Json& tunnel : tunnels) {
      if (tunnel.at("peer") == name) peer["relay"] = tunnel.at("relay");
    }
    const auto known = std::ranges::find(subject.status.members, name, &wire::MemberStatus::name);
    if (known != subject.status.members.end()) {
      const std::string address = fmt::format("{}:{}", known->doors.host, known->doors.peer);
      for (const Json& rule : rules) {
        if (rule.at("peer") == address && rule.at("drop") == true) peer["cut"] = true;
      }
    }
    peers.push_back(std::move(peer));
  }
  return peers;
}

AdminAnswer LinksOfAll(const ClusterSubject& subject, const Json& /*none*/,
                       const std::vector<MemberAnswers>& answers) {
  Json nodes = Json::array();
  for (const MemberAnswers& member : answers) {
    Json node = {{"name", member.member.name}};
    if (const auto& said = member.said.at(kMembersQuestion); said) {
      node["fault_injection"] = member.said.at(kFaultsQuestion).has_value();
      node["peers"] = PeersOfMember(subject, member);
    } else {
      node["error"] = said.error().text;
    }
    nodes.push_back(std::move(node));
  }
  return Json{{"nodes", std::move(nodes)}};
}

}  // namespace

const ClusterCall kClusterLinksCall{.questions = LinksQuestions, .merge = LinksOfAll};

}  // namespace eddy::server

#include "tools/ctl/admin_json.h"

#include <algorithm>
#include <utility>

#include "base/text/text.h"
#include "tools/ctl/session.h"
#include "tools/json_input.h"

namespace eddy::tools {

std::vector<Result<nlohmann::ordered_json>> AskEachJson(const GlobalOptions& global,
                                                        const std::vector<client::Address>& nodes,
                                                        const std::string& call,
                                                        const nlohmann::ordered_json& arguments) {
  std::vector<Result<nlohmann::ordered_json>> answers;
  for (auto& said : AskAdminOfAll(global, nodes, call, arguments.dump())) {
    if (!said) {
      answers.emplace_back(std::unexpected(said.error()));
      continue;
    }
    nlohmann::ordered_json json = ParseNodeAnswer(*said);
    if (json.is_object()) {
      answers.emplace_back(std::move(json));
    } else {
      answers.emplace_back(std::unexpected(kUnreadable));
    }
  }
  return answers;
}

Result<nlohmann::ordered_json> AskJson(const GlobalOptions& global, const client::Address& node,
                                       const std::string& call,
                                       const nlohmann::ordered_json& arguments) {
  // A node that has left does not find its own address among the members.
  if (node.host.empty()) {
    return Fail(Code::kUnavailable,
                "this node is not a member of the cluster: name a member with --node");
  }
  return std::move(AskEachJson(global, {node}, call, arguments).front());
}

std::vector<wire::MemberStatus> MembersByName(const wire::NodeStatus& status) {
  std::vector<wire::MemberStatus> members = CurrentMembers(status);
  std::ranges::sort(members, NaturalLess, &wire::MemberStatus::name);
  return members;
}

}  // namespace eddy::tools

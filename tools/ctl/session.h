// From the global options to a client, and the questions that go to nodes rather than to keys.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "client/client.h"
#include "client/connection.h"
#include "server/insight/cluster_view.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

enum class Routing {
  kGivenNodes,  // only to those named with --node, the first that works: they forward
  kReplicas,    // each request to a replica of its key, wherever that is
};

// Without nodes.
client::ClientOptions ClientOptionsOf(const GlobalOptions& global);
[[nodiscard]] Result<std::vector<client::Address>> AddressesOf(const GlobalOptions& global);
[[nodiscard]] Result<std::unique_ptr<client::Client>> OpenClient(const GlobalOptions& global,
                                                                 Routing routing,
                                                                 size_t window = 1);

// What the first of the given nodes that answers says of the cluster. That node then passes
// calls on to the members that cannot be reached directly (tools/ctl/cluster_access.h).
[[nodiscard]] Result<wire::NodeStatus> AskStatus(const GlobalOptions& global);
// What each of these nodes says, asked at the same time; in their order. Who is silent is waited
// for no longer than GlobalOptions::member_timeout.
std::vector<Result<wire::NodeStatus>> AskStatusOfAll(const GlobalOptions& global,
                                                     const std::vector<client::Address>& nodes);

using insight::CurrentMembers;

// What each says to an admin call (wire/admin.h), likewise; all of GlobalOptions::timeout where the
// call changes something, or one node alone is asked.
std::vector<Result<std::string>> AskAdminOfAll(const GlobalOptions& global,
                                               const std::vector<client::Address>& nodes,
                                               const std::string& call,
                                               const std::string& arguments);

// Whether a node refused the request for lack of a login or of rights. Unlike a node that is down,
// this is never something to skip: the answer would look complete and be wrong.
template <class Answer>
bool IsRefusal(const Result<Answer>& answer) {
  return !answer && answer.error().code == Code::kDenied;
}

template <class Answer>
std::optional<Error> RefusalAmong(const std::vector<Result<Answer>>& answers) {
  for (const Result<Answer>& answer : answers) {
    if (IsRefusal(answer)) return answer.error();
  }
  return std::nullopt;
}

}  // namespace eddy::tools

#include "tools/ctl/session.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "tools/ctl/cluster_access.h"

namespace eddy::tools {

namespace {

constexpr RequestId kQuestion{.client = 1, .sequence = 1};

Error NotAsked() { return {Code::kCorruption, "the node sent an unexpected reply"}; }

std::vector<Result<wire::NodeStatus>> AskStatuses(const GlobalOptions& global,
                                                  const std::vector<client::Address>& nodes,
                                                  ClusterAccess::Question question) {
  question.is_for_status = true;
  question.send = [](client::Connection* connection) {
    return connection->SendStatusRequest(kQuestion);
  };
  std::vector<Result<wire::NodeStatus>> answers;
  for (auto& reply : global.access->Ask(global, nodes, question)) {
    if (!reply) {
      answers.emplace_back(std::unexpected(reply.error()));
    } else if (auto* status = std::get_if<client::StatusAnswer>(&*reply)) {
      answers.emplace_back(std::move(status->status));
    } else {
      answers.emplace_back(std::unexpected(NotAsked()));
    }
  }
  return answers;
}

// How long the first of several named nodes is asked alone.
constexpr std::chrono::milliseconds kFirstAlone{100};

// Calls that only look are named after what they show (docs/reference/admin-api.md).
bool OnlyLooks(std::string_view call) {
  return call.ends_with(".show") || call.ends_with(".status") || call == "cluster.transfers" ||
         call == "key.trace" || call == "keys.top";
}

// The first answer of these nodes, whose sender becomes the entry node; or else the last error.
Result<wire::NodeStatus> AskForEntry(const GlobalOptions& global,
                                     const std::vector<client::Address>& nodes, Duration wait) {
  const client::TimePoint began = client::TimeIn({});
  auto answers = AskStatuses(global, nodes, {.wait = wait, .one_is_enough = true});
  const auto took = std::chrono::duration_cast<Duration>(client::TimeIn({}) - began);
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!answers[i]) continue;
    global.access->NoteEntry(nodes[i], *answers[i], took);
    return std::move(answers[i]);
  }
  if (const auto refusal = RefusalAmong(answers)) return std::unexpected(*refusal);
  if (answers.back().error().code != Code::kTimeout) return std::move(answers.back());
  return Fail(Code::kUnavailable,
              client::ToString(nodes.back()) + " does not answer (is a node running there?)");
}

}  // namespace

client::ClientOptions ClientOptionsOf(const GlobalOptions& global) {
  return global.access->ClientOptions(global);
}

Result<std::vector<client::Address>> AddressesOf(const GlobalOptions& global) {
  std::vector<client::Address> addresses;
  for (const std::string& node : global.nodes) {
    auto address = client::ParseAddress(node);
    if (!address) return std::unexpected(address.error());
    address->tls_name = global.tls_name;
    addresses.push_back(std::move(*address));
  }
  return addresses;
}

Result<std::unique_ptr<client::Client>> OpenClient(const GlobalOptions& global, Routing routing,
                                                   size_t window) {
  auto addresses = AddressesOf(global);
  if (!addresses) return std::unexpected(addresses.error());
  client::ClientOptions options = ClientOptionsOf(global);
  options.nodes = std::move(*addresses);
  options.ring_aware = routing == Routing::kReplicas;
  options.window = window;
  if (window > 1) {
    // There is more to send than one request: a node that is starting is worth waiting for, and one
    // that has much to do is not helped by sending it the same again.
    options.attempts_max = std::numeric_limits<int>::max();
    options.attempt_timeout = global.timeout;
    options.timeout = 3 * global.timeout;
  }
  return std::make_unique<client::Client>(std::move(options));
}

Result<wire::NodeStatus> AskStatus(const GlobalOptions& global) {
  const auto nodes = AddressesOf(global);
  if (!nodes) return std::unexpected(nodes.error());
  if (nodes->empty()) return Fail(Code::kInvalidArgument, "no node is configured; give one");
  if (nodes->size() > 1) {
    if (auto first = AskForEntry(global, {nodes->front()}, kFirstAlone)) return first;
  }
  const Duration wait = std::min(global.timeout, ClientOptionsOf(global).attempt_timeout);
  return AskForEntry(global, *nodes, wait);
}

std::vector<Result<wire::NodeStatus>> AskStatusOfAll(const GlobalOptions& global,
                                                     const std::vector<client::Address>& nodes) {
  return AskStatuses(global, nodes, {.wait = global.access->MemberTimeout(global)});
}

std::vector<Result<std::string>> AskAdminOfAll(const GlobalOptions& global,
                                               const std::vector<client::Address>& nodes,
                                               const std::string& call,
                                               const std::string& arguments) {
  const auto send = [&](client::Connection* connection) {
    return connection->SendAdminRequest({.id = kQuestion, .call = call, .arguments = arguments});
  };
  const bool in_passing = nodes.size() > 1 && OnlyLooks(call);
  std::vector<Result<std::string>> answers;
  const ClusterAccess::Question question{
      .send = send, .wait = in_passing ? global.access->MemberTimeout(global) : global.timeout};
  for (auto& reply : global.access->Ask(global, nodes, question)) {
    if (!reply) {
      answers.emplace_back(std::unexpected(reply.error()));
    } else if (auto* said = std::get_if<wire::AdminReply>(&*reply)) {
      if (said->error) {
        answers.emplace_back(std::unexpected(*said->error));
      } else {
        answers.emplace_back(std::move(said->result));
      }
    } else {
      answers.emplace_back(std::unexpected(NotAsked()));
    }
  }
  return answers;
}

}  // namespace eddy::tools

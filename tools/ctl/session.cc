#include "tools/ctl/session.h"

#include <poll.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "base/version.h"

namespace eddy::tools {

namespace {

constexpr RequestId kQuestion{.client = 1, .sequence = 1};

// A node that was asked and has not answered yet.
struct Asked {
  std::unique_ptr<client::Connection> connection;
  std::optional<Result<client::Reply>> answer;
};

using Send = std::function<Status(client::Connection*)>;

void Ask(const GlobalOptions& global, const client::Address& node, const Send& send, Asked* asked) {
  auto connection = client::Connection::Open(node, ConnectionOptionsFor(global));
  if (!connection) {
    asked->answer = std::unexpected(connection.error());
    return;
  }
  asked->connection = std::move(*connection);
  if (const Status sent = send(asked->connection.get()); !sent) {
    asked->answer = std::unexpected(sent.error());
  }
}

void TakeAnswer(Asked* asked) {
  asked->connection->Advance();
  auto reply = asked->connection->Next();
  if (!reply) {
    asked->answer = std::unexpected(reply.error());
  } else if (*reply) {
    asked->answer = *std::move(*reply);
  }
}

// How long all are waited for together, and whether one good answer is enough.
struct Patience {
  Duration wait;
  bool for_one = false;
};

// What each of these nodes replies, asked at the same time; in their order.
std::vector<Result<client::Reply>> AskAll(const GlobalOptions& global,
                                          const std::vector<client::Address>& nodes,
                                          const Send& send, Patience patience) {
  std::vector<Asked> asked(nodes.size());
  for (size_t i = 0; i < nodes.size(); i++) Ask(global, nodes[i], send, &asked[i]);

  const client::TimePoint deadline = client::TimeIn(patience.wait);
  for (;;) {
    std::vector<pollfd> polled;
    for (Asked& one : asked) {
      if (one.answer) continue;
      TakeAnswer(&one);
      if (one.answer) continue;
      polled.push_back(
          {.fd = one.connection->fd(), .events = one.connection->events(), .revents = 0});
    }
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    const bool enough = patience.for_one && std::ranges::any_of(asked, [](const Asked& one) {
                          return one.answer && one.answer->has_value();
                        });
    if (polled.empty() || enough || left.count() <= 0) break;
    poll(polled.data(), polled.size(), static_cast<int>(left.count()));
  }

  std::vector<Result<client::Reply>> answers;
  for (Asked& one : asked) {
    if (one.answer) {
      answers.push_back(std::move(*one.answer));
    } else {
      answers.emplace_back(Fail(Code::kTimeout, "does not answer"));
    }
  }
  return answers;
}

Error NotAsked() { return {Code::kCorruption, "the node sent an unexpected reply"}; }

std::vector<Result<wire::NodeStatus>> AskStatuses(const GlobalOptions& global,
                                                  const std::vector<client::Address>& nodes,
                                                  Patience patience) {
  const Send send = [](client::Connection* connection) {
    return connection->SendStatusRequest(kQuestion);
  };
  std::vector<Result<wire::NodeStatus>> answers;
  for (auto& reply : AskAll(global, nodes, send, patience)) {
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

Duration WaitForMembers(const GlobalOptions& global) {
  // A connection with TLS and a login takes five round trips, of up to 500 ms each.
  constexpr Duration kFarMemberTimeout = std::chrono::seconds(3);
  const Duration least = global.spans_regions ? kFarMemberTimeout : Duration();
  return std::min(global.timeout, std::max(global.member_timeout, least));
}

}  // namespace

client::ClientOptions ClientOptionsOf(const GlobalOptions& global) {
  client::ClientOptions options;
  options.cluster = global.cluster;
  options.software = "eddyctl " + std::string(FullVersion());
  options.user = global.user;
  options.password = global.password;
  options.tls = global.tls.get();
  options.timeout = global.timeout;
  // Who waits longer means large values or slow nodes, and not more attempts.
  options.attempt_timeout = std::max(options.attempt_timeout, global.timeout / 3);
  return options;
}

client::ConnectionOptions ConnectionOptionsFor(const GlobalOptions& global) {
  return {.cluster = global.cluster,
          .software = "eddyctl " + std::string(FullVersion()),
          .user = global.user,
          .password = global.password,
          .tls = global.tls.get()};
}

Result<std::vector<client::Address>> AddressesOf(const GlobalOptions& global) {
  std::vector<client::Address> addresses;
  for (const std::string& node : global.nodes) {
    auto address = client::ParseAddress(node);
    if (!address) return std::unexpected(address.error());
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

static Result<wire::NodeStatus> AskFirstStatus(const GlobalOptions& global) {
  if (const auto nodes = AddressesOf(global); nodes && nodes->size() > 1) {
    auto first = AskStatuses(global, {nodes->front()}, {.wait = kFirstAlone});
    if (first.front()) return std::move(first.front());
    for (auto& answer :
         AskStatuses(global, *nodes, {.wait = WaitForMembers(global), .for_one = true})) {
      if (answer) return std::move(answer);
    }
  }
  auto client = OpenClient(global, Routing::kGivenNodes);
  if (!client) return std::unexpected(client.error());
  return (*client)->Status();
}

Result<wire::NodeStatus> AskStatus(const GlobalOptions& global) {
  Result<wire::NodeStatus> status = AskFirstStatus(global);
  if (status && status->regions.size() > 1) global.spans_regions = true;
  return status;
}

std::vector<Result<wire::NodeStatus>> AskStatusOfAll(const GlobalOptions& global,
                                                     const std::vector<client::Address>& nodes) {
  return AskStatuses(global, nodes, {.wait = WaitForMembers(global)});
}

std::vector<Result<std::string>> AskAdminOfAll(const GlobalOptions& global,
                                               const std::vector<client::Address>& nodes,
                                               const std::string& call,
                                               const std::string& arguments) {
  const Send send = [&](client::Connection* connection) {
    return connection->SendAdminRequest({.id = kQuestion, .call = call, .arguments = arguments});
  };
  const bool in_passing = nodes.size() > 1 && OnlyLooks(call);
  std::vector<Result<std::string>> answers;
  for (auto& reply : AskAll(global, nodes, send,
                            {.wait = in_passing ? WaitForMembers(global) : global.timeout})) {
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

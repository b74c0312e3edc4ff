#include "tools/ctl/cluster_access.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/version.h"
#include "client/cluster_pin.h"
#include "client/name_lookup.h"
#include "client/node_pool.h"
#include "client/routing.h"

namespace eddy::tools {

namespace {

// How long the first route is tried alone; longer once something has accepted its connection.
constexpr Duration kRouteHeadStart = std::chrono::milliseconds(100);
constexpr Duration kConnectedHeadStart = std::chrono::milliseconds(250);
// For a TCP connection to a member that the entry node does not reach either. It covers one lost
// packet.
constexpr Duration kLastRouteConnectMax = std::chrono::milliseconds(1500);
// How often the times above are checked.
constexpr Duration kRouteReviewPeriod = std::chrono::milliseconds(20);

}  // namespace

// One question to one node, from the choice of a route to the reply. It never blocks.
class ClusterAccess::Call {
 public:
  struct Route {
    client::Address address;
    client::ConnectionOptions options;
    bool is_detour = false;  // it leads through another node
    client::TimePoint began = {};
    std::unique_ptr<client::Connection> connection = nullptr;
    std::optional<Error> error = std::nullopt;
  };

  // Borrows the question. Unless the routes race, each begins when the one before it has failed.
  Call(std::vector<Route> routes, bool race, const Question* question)
      : routes_(std::move(routes)), race_(race), question_(question) {}

  void Advance() {
    if (done()) return;
    if (!chosen_) ChooseRoute();
    if (!chosen_ || done()) return;
    client::Connection& connection = *routes_.front().connection;
    connection.Advance();
    auto reply = connection.Next();
    if (!reply) return Finish(std::unexpected(reply.error()));
    if (auto& arrived = *reply) Finish(*std::move(arrived));
  }

  void AddPolled(std::vector<pollfd>* polled) const {
    for (const Route& route : routes_) {
      if (done() || route.connection == nullptr) continue;
      polled->push_back({.fd = route.connection->fd(), .events = route.connection->events()});
    }
  }

  bool done() const { return done_; }
  bool has_reply() const { return reply_.has_value(); }
  // Null until the node has said hello.
  Route* chosen() { return chosen_ ? &routes_.front() : nullptr; }
  Result<client::Reply> TakeReply() { return std::move(reply_); }

 private:
  void Finish(Result<client::Reply> reply) {
    reply_ = std::move(reply);
    done_ = true;
  }

  void ChooseRoute() {
    bool is_due = true;
    for (Route& route : routes_) {
      if (!route.error && (is_due || route.connection != nullptr)) Dial(&route);
      if (route.connection == nullptr) continue;
      if (route.connection->ready()) return Choose(std::move(route));
      const Duration alone = route.connection->connected() ? kConnectedHeadStart : kRouteHeadStart;
      is_due = race_ && client::TimeIn({}) >= route.began + alone;
    }
    // The member's own address says most about why it is missing.
    const auto own = std::ranges::find(routes_, false, &Route::is_detour);
    const std::optional<Error>& error = (own == routes_.end() ? routes_.front() : *own).error;
    reply_ = error ? std::unexpected(*error) : Silence();
    done_ = std::ranges::all_of(routes_, [](const Route& each) { return each.error.has_value(); });
    if (newcomer_) reply_ = client::StatusAnswer{.status = *newcomer_};
  }

  void Dial(Route* route) {
    if (route->connection == nullptr) {
      route->began = client::TimeIn({});
      auto opened = client::Connection::Open(route->address, route->options);
      if (!opened) {
        route->error = opened.error();
        return;
      }
      route->connection = *std::move(opened);
    }
    client::Connection& connection = *route->connection;
    connection.Advance();
    route->error = connection.broken();
    const auto is_dead_end = [](const Route& each) { return each.is_detour && each.error; };
    if (!route->error && !connection.connected() && std::ranges::any_of(routes_, is_dead_end) &&
        client::TimeIn({}) >= route->began + kLastRouteConnectMax) {
      route->error = connection.WhySilent();
    }
    if (!route->error) return;
    if (question_->is_for_status && !route->address.node.IsNone()) NoteNewcomer(*route);
    route->connection.reset();
  }

  void NoteNewcomer(const Route& route) {
    const wire::Hello& hello = route.connection->hello();
    if (hello.node.IsNone() || hello.layout != Digest()) return;
    if (hello.node == route.address.node || !route.options.pin->Check(route.address, hello)) return;
    newcomer_ = wire::NodeStatus{.cluster = hello.cluster,
                                 .software = hello.software,
                                 .node = hello.node,
                                 .name = hello.node_name,
                                 .reason = "a node that is not a member answers at its address"};
  }

  void Choose(Route route) {
    routes_.clear();
    routes_.push_back(std::move(route));
    chosen_ = true;
    reply_ = Silence();
    if (!question_->send) {
      done_ = true;
    } else if (const Status sent = question_->send(routes_.front().connection.get()); !sent) {
      Finish(std::unexpected(sent.error()));
    }
  }

  static Result<client::Reply> Silence() { return Fail(Code::kTimeout, "does not answer"); }

  std::vector<Route> routes_;  // only the chosen one, once there is one
  bool race_;
  const Question* question_;
  bool chosen_ = false;
  bool done_ = false;
  std::optional<wire::NodeStatus> newcomer_;
  Result<client::Reply> reply_ = Silence();  // the result if the call ended now
};

std::shared_ptr<ClusterAccess> MakeClusterAccess() { return std::make_shared<ClusterAccess>(); }

ClusterAccess::ClusterAccess()
    : pin_(std::make_shared<client::ClusterPin>()),
      lookups_(std::make_shared<client::NameLookups>()) {}

client::ClientOptions ClusterAccess::ClientOptions(const GlobalOptions& global) const {
  client::ClientOptions options;
  options.cluster = global.cluster;
  options.software = "eddyctl " + std::string(FullVersion());
  options.user = global.user;
  options.password = global.password;
  options.tls = global.tls.get();
  options.timeout = global.timeout;
  // A longer timeout is meant for large values or slow nodes, and not for more attempts.
  options.attempt_timeout = std::max(options.attempt_timeout, global.timeout / 3);
  options.pin = pin_;
  options.lookups = lookups_;
  return options;
}

void ClusterAccess::NoteEntry(client::Address address, const wire::NodeStatus& status,
                              Duration took) {
  address.node = status.node;
  const std::scoped_lock lock(mutex_);
  entry_ = Entry{
      .address = std::move(address), .spans_regions = status.regions.size() > 1, .took = took};
}

Duration ClusterAccess::MemberTimeout(const GlobalOptions& global) const {
  // A connection with TLS and a login takes five round trips, of up to 500 ms each.
  constexpr Duration kFarMemberTimeout = std::chrono::seconds(3);
  const std::scoped_lock lock(mutex_);
  Duration wait = global.member_timeout;
  if (entry_ && entry_->spans_regions) wait = std::max(wait, kFarMemberTimeout);
  // A slow tunnel is not the members' fault.
  if (entry_) wait += entry_->took;
  return std::min(global.timeout, wait);
}

ClusterAccess::Call ClusterAccess::Plan(const GlobalOptions& global, const client::Address& node,
                                        const Question& question) const {
  client::ConnectionOptions options = client::ConnectionOptionsOf(ClientOptions(global));
  std::vector<Call::Route> routes;
  routes.push_back({.address = node, .options = options});
  const std::scoped_lock lock(mutex_);
  const bool is_entry = entry_ && node.node == entry_->address.node;
  if (entry_ && !node.node.IsNone()) {
    if (node.IsAt(entry_->address)) routes.clear();
    // Also for the entry node itself, because a load balancer may choose another node this time.
    options.relayed = true;
    routes.push_back({.address = entry_->address, .options = options, .is_detour = !is_entry});
    routes.back().address.node = node.node;
    if (is_entry || relayed_.contains(node.node)) std::ranges::reverse(routes);
  }
  return {std::move(routes), /*race=*/!is_entry, &question};
}

std::vector<ClusterAccess::Call> ClusterAccess::Run(const GlobalOptions& global,
                                                    const std::vector<client::Address>& nodes,
                                                    const Question& question) {
  std::vector<Call> calls;
  calls.reserve(nodes.size());
  for (const client::Address& node : nodes) calls.push_back(Plan(global, node, question));
  for (const client::TimePoint deadline = client::TimeIn(question.wait);;) {
    std::vector<pollfd> polled;
    for (Call& call : calls) {
      call.Advance();
      call.AddPolled(&polled);
    }
    const bool is_enough = question.one_is_enough && std::ranges::any_of(calls, &Call::has_reply);
    if (polled.empty() || is_enough || client::TimeIn({}) >= deadline) break;
    poll(polled.data(), polled.size(),
         client::PollMilliseconds(std::min(deadline, client::TimeIn(kRouteReviewPeriod))));
  }
  const std::scoped_lock lock(mutex_);
  for (Call& call : calls) {
    const Call::Route* const route = call.chosen();
    if (route == nullptr) continue;
    relayed_.erase(route->address.node);
    if (route->is_detour) relayed_.insert(route->address.node);
  }
  return calls;
}

std::vector<Result<client::Reply>> ClusterAccess::Ask(const GlobalOptions& global,
                                                      const std::vector<client::Address>& nodes,
                                                      const Question& question) {
  std::vector<Result<client::Reply>> replies;
  for (Call& call : Run(global, nodes, question)) replies.push_back(call.TakeReply());
  return replies;
}

Result<std::unique_ptr<client::Connection>> ClusterAccess::Connect(const GlobalOptions& global,
                                                                   const client::Address& node) {
  {
    // For a long transfer, the direct route is worth another try.
    const std::scoped_lock lock(mutex_);
    relayed_.erase(node.node);
  }
  const Question none{.wait = global.timeout};
  std::vector<Call> calls = Run(global, {node}, none);
  if (Call::Route* const route = calls.front().chosen()) return std::move(route->connection);
  if (calls.front().done()) return std::unexpected(calls.front().TakeReply().error());
  return Fail(Code::kUnavailable, client::ToString(node) + " does not answer");
}

Result<ClusterAccess::Port> ClusterAccess::FindPort(const GlobalOptions& global,
                                                    const wire::MemberStatus& member,
                                                    wire::PortSwitch::Protocol protocol) {
  const client::Address announced = client::AddressOf(member);
  const Question none{.wait = global.timeout};
  std::vector<Call> calls = Run(global, {announced}, none);
  const Call::Route* const route = calls.front().chosen();
  if (route == nullptr) {
    return Fail(Code::kUnavailable, member.name + ": " + calls.front().TakeReply().error().text);
  }
  const Digest cluster = route->connection->hello().layout;
  if (cluster == Digest()) {
    return Fail(Code::kUnavailable, member.name + ": it has not joined a cluster yet");
  }
  return Port{.address = route->address, .preamble = wire::EncodePortSwitch({protocol, cluster})};
}

}  // namespace eddy::tools

#include "client/node_pool.h"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "client/cluster_pin.h"
#include "client/name_lookup.h"
#include "client/routing.h"

namespace eddy::client {

namespace {

constexpr Duration kDownMin = std::chrono::milliseconds(100);
constexpr Duration kDownMax = std::chrono::seconds(5);
// Of a member that never answered: perhaps its address means nothing where the client is.
constexpr Duration kDownMaxStranger = std::chrono::seconds(60);
// While another node works, a request waits only this part of connect_timeout for such a member.
constexpr int kFirstContactDivisor = 5;
// The members of a layout, and as many that were members before.
constexpr size_t kNodesMax = 2 * ring::kMembersMax;
// That most keys have.
constexpr size_t kReplicas = 3;
// How often a node that is slow is asked all the same, if it was found no better more and more
// seldom.
constexpr Duration kTestPeriod = std::chrono::seconds(1);

MonotonicTime Monotonic(TimePoint time) {
  return MonotonicTime(std::chrono::duration_cast<Duration>(time.time_since_epoch()));
}

}  // namespace

NodePool::NodePool(const ClientOptions& options, RequestId status_id)
    : options_(options), status_id_(status_id), region_(options.region_patience) {
  for (const Address& address : options_.nodes) {
    nodes_.push_back(std::make_unique<Node>());
    nodes_.back()->address = address;
    nodes_.back()->id = address.node;
  }
}

// ---- Choosing

std::optional<NodeIndex> NodePool::Choose(ring::Token token, const std::set<NodeIndex>& tried,
                                          TimePoint now) const {
  const auto first = [&](auto fits) -> std::optional<NodeIndex> {
    if (layout_) {
      for (const ring::MemberIndex member : layout_->Walk(layout_->PartitionOf(token))) {
        const auto node = node_of_member_[member.value];
        if (node && !tried.contains(*node) && IsInRegion(*node) && fits(*node)) return node;
      }
    }
    for (NodeIndex node = 0; node < nodes_.size(); ++node) {
      if (!tried.contains(node) && IsInRegion(node) && fits(node)) return node;
    }
    return std::nullopt;
  };
  const auto sound = first([&](NodeIndex node) { return nodes_[node]->failures == 0; });
  if (sound) return sound;
  // Asking a node again is better than waiting for an address that has never worked.
  const bool skips_unproven = HasReadyNode();
  return first([&](NodeIndex node) {
    return Usable(node, now) && !(skips_unproven && nodes_[node]->is_unproven());
  });
}

std::optional<NodeIndex> NodePool::ChooseQuick(ring::Token token, bool write,
                                               const std::set<NodeIndex>& tried, TimePoint now) {
  if (!layout_) return std::nullopt;
  std::vector<NodeIndex> replicas;
  const auto walk = layout_->Walk(layout_->PartitionOf(token));
  for (const ring::MemberIndex member : std::span(walk).first(std::min(walk.size(), kReplicas))) {
    const auto node = node_of_member_[member.value];
    if (node && !tried.contains(*node) && nodes_[*node]->failures == 0) replicas.push_back(*node);
  }
  Duration quickest = Duration::max();
  for (const NodeIndex node : replicas) {
    quickest = std::min(quickest, nodes_[node]->times[write].usual());
  }
  const auto usual = [&](NodeIndex node) { return nodes_[node]->times[write].usual(); };
  const auto chosen = std::ranges::find_if(replicas, [&](NodeIndex node) {
    return usual(node) <= AnswerTime::SlowFrom(quickest, options_.slack);
  });
  if (chosen == replicas.end()) return std::nullopt;
  // Those that were passed over may be well again, and where nobody is quick, any other one may be.
  const Duration quick = AnswerTime::SlowFrom({}, options_.slack);
  for (const NodeIndex node : replicas) {
    if (node == *chosen || (usual(*chosen) <= quick && usual(node) <= quick)) continue;
    if (nodes_[node]->times[write].TakeTest(Monotonic(now), kTestPeriod)) return node;
  }
  return *chosen;
}

void NodePool::Took(NodeIndex node, bool write, Duration time, TimePoint now) {
  nodes_[node]->times[write].Add(time, Monotonic(now));
}

bool NodePool::Usable(NodeIndex node, TimePoint now) const {
  return nodes_[node]->connection != nullptr || nodes_[node]->down_until <= now;
}

bool NodePool::IsInRegion(NodeIndex node) const {
  const std::optional<std::string>& region = nodes_[node]->region;
  return region_.current() == nullptr || !region || *region == *region_.current() ||
         (nodes_[node]->is_given() && LacksWayIntoRegion());
}

bool NodePool::LacksWayIntoRegion() const {
  return region_.moves() == 0 && std::ranges::all_of(nodes_, [&](const auto& node) {
           return node->region != *region_.current() || (node->is_unproven() && node->failures > 0);
         });
}

bool NodePool::HasReadyNode() const {
  for (NodeIndex node = 0; node < nodes_.size(); ++node) {
    if (Ready(node) && IsInRegion(node)) return true;
  }
  return false;
}

bool NodePool::Ready(NodeIndex node) const {
  return nodes_[node]->connection != nullptr && nodes_[node]->connection->ready();
}

bool NodePool::Receiving(NodeIndex node, TimePoint since) const {
  if (!Ready(node)) return false;
  const auto at = nodes_[node]->connection->receiving();
  return at && *at >= since;
}

Error NodePool::WhyNobody() const {
  if (nodes_.empty()) return {Code::kInvalidArgument, "no node is configured; give at least one"};
  if (nodes_.size() == 1) return nodes_.front()->last_error;
  return {nodes_.front()->last_error.code,
          fmt::format("none of {} nodes can be reached; {}", nodes_.size(),
                      nodes_.front()->last_error.text)};
}

std::optional<Error> NodePool::Refusal() const {
  if (HasReadyNode()) return std::nullopt;
  for (const auto& node : nodes_) {
    if (node->failures > 0 && node->last_error.code == Code::kDenied) return node->last_error;
  }
  return std::nullopt;
}

std::vector<Address> NodePool::addresses() const {
  std::vector<Address> addresses;
  for (const auto& node : nodes_) addresses.push_back(node->address);
  return addresses;
}

// ---- Connections

ClientOptions WithSharedState(ClientOptions options) {
  if (options.pin == nullptr) options.pin = std::make_shared<ClusterPin>(options.nodes);
  if (options.lookups == nullptr) options.lookups = std::make_shared<NameLookups>();
  return options;
}

ConnectionOptions ConnectionOptionsOf(const ClientOptions& options) {
  return {.cluster = options.cluster,
          .software = options.software,
          .user = options.user,
          .password = options.password,
          .tls = options.tls,
          .pin = options.pin,
          .lookups = options.lookups};
}

Result<Connection*> NodePool::ConnectionTo(NodeIndex index, TimePoint now) {
  Node& node = *nodes_[index];
  if (node.connection == nullptr) {
    auto opened = Connection::Open(node.address, ConnectionOptionsOf(options_));
    if (!opened) {
      Fail(index, opened.error(), now);
      return std::unexpected(opened.error());
    }
    node.connection = *std::move(opened);
    node.greeted = false;
    const bool is_optional = node.is_unproven() && node.failures == 0 && HasReadyNode();
    node.connect_deadline =
        now + options_.connect_timeout / (is_optional ? kFirstContactDivisor : 1);
  }
  return node.connection.get();
}

void NodePool::Fail(NodeIndex index, const Error& error, TimePoint now) {
  Node& node = *nodes_[index];
  if (node.connection != nullptr) node.connection->Abandon();
  node.connection.reset();
  node.last_error = error;
  node.down_until = now + std::min(node.is_unproven() ? kDownMaxStranger : kDownMax,
                                   kDownMin * (1 << std::min(node.failures, 10u)));
  ++node.failures;
  FollowRebuiltCluster();
}

void NodePool::FailSilent(NodeIndex index, TimePoint now, const Events& events) {
  const Error error = nodes_[index]->connection->WhySilent();
  Fail(index, error, now);
  // The other announced addresses are likely to be as silent, so only probes wait for them.
  for (NodeIndex other = 0; nodes_[index]->is_unproven() && other < nodes_.size(); ++other) {
    Node& node = *nodes_[other];
    if (!node.is_unproven() || node.failures > 0 || !IsInRegion(other)) continue;
    node.failures = 1;
    node.last_error = error;
  }
  events.on_failure(index, error, false);
}

void NodePool::FollowRebuiltCluster() {
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    if (Ready(index) || (IsInRegion(index) && nodes_[index]->failures == 0)) return;
  }
  if (options_.pin == nullptr || !options_.pin->FollowRebuiltCluster()) return;
  ForgetLayout();
  for (const auto& node : nodes_) {
    if (node->is_given()) node->down_until = {};
  }
}

void NodePool::Probe(TimePoint now) {
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    const Node& node = *nodes_[index];
    // When it cannot be opened, that is one more failure, and a longer pause.
    if (node.failures > 0 && node.connection == nullptr && node.down_until <= now) {
      (void)ConnectionTo(index, now);
    }
  }
}

void NodePool::Poll(TimePoint until, const Events& events, int wakes) {
  Probe(std::chrono::steady_clock::now());
  ReviewRegion(std::chrono::steady_clock::now());
  poll_fds_.clear();
  polled_.clear();
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    Node& node = *nodes_[index];
    if (node.connection == nullptr) continue;
    node.connection->Flush();
    // No descriptor: it broke just now, and there is nothing to wait for.
    if (node.connection->fd() < 0) until = TimePoint{};
    if (!node.connection->ready()) {
      until = node.connection->WakeAt(std::min(until, node.connect_deadline));
    }
    poll_fds_.push_back(
        {.fd = node.connection->fd(), .events = node.connection->events(), .revents = 0});
    polled_.push_back(index);
  }
  // After those of the nodes; poll takes no notice of a negative one.
  poll_fds_.push_back({.fd = wakes, .events = POLLIN, .revents = 0});
  ::poll(poll_fds_.data(), poll_fds_.size(), PollMilliseconds(until));
  const TimePoint now = std::chrono::steady_clock::now();
  for (size_t i = 0; i < polled_.size(); ++i) {
    const Connection& connection = *nodes_[polled_[i]]->connection;
    if (poll_fds_[i].revents != 0 || poll_fds_[i].fd < 0 ||
        connection.WakeAt(TimePoint::max()) <= now) {
      Advance(polled_[i], now, events);
    } else if (const Node& node = *nodes_[polled_[i]];
               !node.connection->ready() && now >= node.connect_deadline) {
      FailSilent(polled_[i], now, events);
    }
  }
}

void NodePool::Advance(NodeIndex index, TimePoint now, const Events& events) {
  Connection& connection = *nodes_[index]->connection;
  connection.Advance();
  if (connection.ready()) Greet(index, now);
  while (true) {
    auto reply = connection.Next();
    if (!reply) {
      const Error& error = reply.error();
      const bool was_ready = connection.ready();
      Fail(index, error, now);
      return events.on_failure(index, error, was_ready);
    }
    if (!*reply) return;
    if (auto* status = std::get_if<StatusAnswer>(&**reply)) {
      TakeLayout(status->status);
    } else if (auto* answer = std::get_if<wire::ClientReply>(&**reply)) {
      events.on_reply(index, std::move(*answer));
    }
    // Anything else was not asked for.
  }
}

// ---- The layout

void NodePool::Greet(NodeIndex index, TimePoint now) {
  Node& node = *nodes_[index];
  if (!node.greeted) {
    node.greeted = true;
    node.worked = true;
    node.failures = 0;
    node.id = node.connection->hello().node;
    // Much may have changed since it was last heard of.
    layout_due_ = now;
  }
  // A node of another region would only answer with the ring of that one.
  if (layout_due_ <= now && IsInRegion(index)) AskLayout(index, now);
}

void NodePool::AskLayout(NodeIndex index, TimePoint now) {
  if (!options_.ring_aware) return;
  if (nodes_[index]->connection->SendStatusRequest(status_id_)) {
    layout_due_ = now + options_.layout_refresh;
    nodes_[index]->connection->Flush();
  }
}

void NodePool::TakeLayout(const wire::NodeStatus& status) {
  // A member can move without a new layout.
  for (const wire::MemberStatus& member : status.members) {
    const auto known = std::ranges::find(nodes_, member.id, &Node::id);
    if (known != nodes_.end()) Add(AddressOf(member));
  }
  TakeRegions(status);
  const std::string* const region = region_.current();
  if (region != nullptr && !status.owners.empty() &&
      status.members[status.owners.front()].region != *region) {
    // The next node that is used says it.
    if (!layout_) layout_due_ = {};
    return;
  }
  auto layout = LayoutOf(status);
  // Without one, or with an older one, requests still get to their replicas: the nodes forward.
  if (!layout || (layout_ && layout->version() <= layout_->version())) return;
  layout_ = *std::move(layout);
  node_of_member_.clear();
  for (const ring::Member& member : layout_->members()) {
    node_of_member_.push_back(Add({member.doors.host, member.doors.native, member.id}));
  }
}

void NodePool::TakeRegions(const wire::NodeStatus& status) {
  if (status.regions.size() < 2 && region_.current() == nullptr) return;
  for (const auto& node : nodes_) node->is_member = false;
  for (const wire::MemberStatus& member : status.members) {
    const auto index = Add(AddressOf(member));
    if (!index) continue;
    nodes_[*index]->region = member.region;
    nodes_[*index]->is_member = true;
  }
  std::vector<std::string> given;
  for (const auto& node : std::span(nodes_).first(options_.nodes.size())) {
    if (node->region) given.push_back(*node->region);
  }
  const uint64_t moves = region_.moves();
  region_.Follow(status, given);
  if (region_.moves() != moves) ForgetLayout();
}

void NodePool::ReviewRegion(TimePoint now) {
  if (region_.current() == nullptr) return;
  const auto answers = [&](const auto& node) {
    return node->is_member && node->failures == 0 && node->region == *region_.current();
  };
  const uint64_t moves = region_.moves();
  region_.NoteAnswers(
      std::ranges::any_of(nodes_, answers) || (LacksWayIntoRegion() && HasReadyNode()), now);
  if (region_.moves() != moves) ForgetLayout();
  if (now < return_due_) return;
  return_due_ = now + kTestPeriod;
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    const Node& node = *nodes_[index];
    if (Ready(index) && node.region && region_.Prefers(*node.region)) AskLayout(index, now);
  }
}

void NodePool::ForgetLayout() {
  layout_.reset();
  layout_due_ = {};
}

std::optional<NodeIndex> NodePool::Add(const Address& address) {
  const bool is_dialable = !address.host.empty() && address.port != 0;
  auto found = std::ranges::find(nodes_, address.node, &Node::id);
  if (found == nodes_.end()) {
    // A node that has said who it is keeps its place: a tunnel may be at a member's address.
    found = std::ranges::find_if(nodes_, [&](const auto& node) {
      return node->address.IsAt(address) && (node->connection == nullptr || !node->greeted);
    });
  }
  if (found != nodes_.end()) {
    Node& node = **found;
    node.id = address.node;
    if (!node.is_given() && is_dialable) node.address = address;
    return static_cast<NodeIndex>(found - nodes_.begin());
  }
  if (!is_dialable || nodes_.size() >= kNodesMax) return std::nullopt;
  nodes_.push_back(std::make_unique<Node>());
  nodes_.back()->id = address.node;
  nodes_.back()->address = address;
  return nodes_.size() - 1;
}

}  // namespace eddy::client

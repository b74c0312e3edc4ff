#include "tests/simulator/operator/operated_cluster.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/check.h"
#include "tests/simulator/operator/sim_admin.h"

namespace eddy::sim {

OperatedCluster::OperatedCluster(Plan plan, const RunOptions& options)
    : Machines(std::move(plan), options.bug, options.listener), newest_(layout_) {}

void OperatedCluster::Pass(Duration time) {
  const VirtualTime end = world_.now + time;
  while (!is_broken() && !world_.queue.empty() && world_.queue.next_time() <= end) {
    Event event{};
    if (TakeEvent(&event)) CHECK(DispatchToMachines(event));
    ++report_.events;
  }
  if (!is_broken()) world_.now = end;
}

bool OperatedCluster::PassUntil(Duration most, const std::function<bool()>& is_done) {
  for (const VirtualTime end = world_.now + most; !is_done(); Pass(std::chrono::milliseconds(20))) {
    if (is_broken() || world_.now >= end) return false;
  }
  return true;
}

void OperatedCluster::Wrong(std::string what) {
  if (is_broken()) return;
  world_.trace.Tell(world_.now, "operator: violation: {}", what);
  report_.violation = std::move(what);
}

Report OperatedCluster::TakeReport() {
  report_.seed = plan_.seed;
  report_.nodes = plan_.nodes;
  report_.trace_hash = world_.trace.hash();
  report_.simulated = world_.now.time_since_epoch();
  report_.messages = network_->delivered();
  report_.counters.merge(world_.rules.Counters());
  return std::move(report_);
}

void OperatedCluster::NoteFault(const SimNode& node, std::string_view what) {
  faults_changed_at_ = world_.now;
  world_.trace.Tell(world_.now, "operator: {} {}", node.name(), what);
}

void OperatedCluster::Start(SimNode* node) {
  if (node->running() || IsDestroyed(*node)) return;
  NoteFault(*node, "starts");
  CHECK(node->Start());
  network_->ProcessUp(IndexOf(node->id()));
}

void OperatedCluster::Kill(SimNode* node) {
  if (!node->running()) return;
  NoteFault(*node, "is killed");
  ++report_.faults[static_cast<size_t>(Fault::kKill)];
  node->Kill();
  network_->ProcessDown(IndexOf(node->id()), false);
}

void OperatedCluster::Destroy(SimNode* node) {
  if (!destroyed_.insert(node->id()).second) return;
  Kill(node);
  NoteFault(*node, "is lost with its disk");
  ++report_.faults[static_cast<size_t>(Fault::kWipe)];
}

void OperatedCluster::FillDisk(SimNode* node, bool full) {
  if (node->disk_full() == full) return;
  NoteFault(*node, full ? "runs out of disk space" : "has disk space again");
  if (full) ++report_.faults[static_cast<size_t>(Fault::kDiskFull)];
  node->FillDisk(full);
}

void OperatedCluster::Isolate(SimNode* node) {
  const auto change_links = [&](void (Network::*change)(NodeIndex, NodeIndex), const char* what) {
    if (isolated_ == nullptr) return;
    NoteFault(*isolated_, what);
    const NodeIndex own = IndexOf(isolated_->id());
    for (NodeIndex other; other.value < plan_.nodes; ++other.value) {
      if (other == own) continue;
      ((*network_).*change)(own, other);
      ((*network_).*change)(other, own);
    }
  };
  change_links(&Network::Mend, "is connected again");
  isolated_ = node;
  change_links(&Network::Cut, "is cut off");
  if (node != nullptr) ++report_.faults[static_cast<size_t>(Fault::kSplit)];
}

std::vector<SimNode*> OperatedCluster::All() const {
  std::vector<SimNode*> all;
  for (const auto& node : nodes_) all.push_back(node.get());
  return all;
}

void OperatedCluster::ForgetLostDecisions() {
  const ring::Layout* survivor = nullptr;
  settings_version_ = 0;
  for (const SimNode* node : All()) {
    if (node->layouts() == nullptr) continue;
    settings_version_ = std::max(settings_version_, node->settings().version());
    const ring::Layout& known = node->layouts()->newest();
    if (survivor == nullptr || known.version() > survivor->version()) survivor = &known;
  }
  if (survivor != nullptr && survivor->version() < newest_.version()) newest_ = *survivor;
}

std::vector<SimNode*> OperatedCluster::Members() const {
  std::vector<SimNode*> members = All();
  std::erase_if(members, [&](const SimNode* node) {
    return node->layouts() == nullptr || newest_.Find(node->id()) == nullptr ||
           node->layouts()->newest().Find(node->id()) == nullptr;
  });
  return members;
}

std::string OperatedCluster::StateOf(const SimNode& node) {
  return fmt::format("layouts {} to {}, reads by {}, epoch {}, settings {}",
                     node.layouts()->oldest().version(), node.layouts()->newest().version(),
                     node.admin().layout().version(), node.layouts()->epoch(),
                     node.settings().version());
}

Result<OperatedCluster::Json> OperatedCluster::Call(SimNode* node, const std::string& call,
                                                    const Json& arguments) {
  const wire::AdminReply reply = node->CallAdmin({.call = call, .arguments = arguments.dump()});
  if (call != "cluster.show") {
    world_.trace.Tell(world_.now, "operator: {} {} at {}: {}", call, arguments.dump(), node->name(),
                      reply.error ? reply.error->text : reply.result);
  }
  if (reply.error) return std::unexpected(*reply.error);
  return Json::parse(reply.result);
}

std::vector<insight::NodeFacts> OperatedCluster::Gather(SimNode* asked) {
  const wire::NodeStatus first = asked->admin().Status();
  std::vector<insight::NodeFacts> facts;
  for (const wire::MemberStatus& member : first.members) {
    facts.push_back({.view = {member, Fail(Code::kUnavailable, "connection refused")}});
    SimNode& node = NodeOf(member.id);
    if (!node.running()) continue;
    facts.back().view.status =
        node.layouts() != nullptr ? node.admin().Status() : wire::NodeStatus{.node = node.id()};
    facts.back().cluster = Call(&node, "cluster.show").value();
  }
  return facts;
}

std::vector<wire::ClientReply> OperatedCluster::Ask(std::vector<Request> requests) {
  replies_.clear();
  for (auto& [node, request] : requests) {
    const uint64_t ticket = ++report_.operations;
    request.id = {ticket, 1};
    node->Submit(ticket, std::move(request));
  }
  if (!PassUntil(std::chrono::seconds(10), [&] { return replies_.size() == requests.size(); })) {
    Wrong("a request got no reply");
    return std::vector(requests.size(), wire::ClientReply{.error = Error{Code::kUnavailable, ""}});
  }
  std::vector<wire::ClientReply> replies;
  for (auto& [ticket, reply] : replies_) {
    ++(reply.error ? report_.not_done : report_.done);
    replies.push_back(std::move(reply));
  }
  return replies;
}

void OperatedCluster::Answered(NodeIndex /*at*/, uint64_t ticket, wire::ClientReply reply) {
  world_.trace.Mix(reply);
  replies_[ticket] = std::move(reply);
}

void OperatedCluster::Learnt(NodeIndex at, const ring::LayoutHistory& layouts) {
  if (world_.trace.told())
    world_.trace.Tell(world_.now, "n{} knows {}", at.value, Describe(layouts));
  const ring::Layout& known = layouts.newest();
  if (known.version() == newest_.version() && known.digest() != newest_.digest()) {
    // The nodes that knew the other one may all be lost.
    const auto knows_other = [&](const SimNode* node) {
      return node->layouts()->newest() == newest_;
    };
    if (std::ranges::any_of(Members(), knows_other)) Wrong("split: two layouts have one version");
    newest_ = known;
  }
  if (known.version() <= newest_.version()) return;
  world_.trace.Tell(world_.now, "operator: layout {} has {} members", known.version(),
                    known.members().size());
  observer_.layout(std::exchange(newest_, known), known);
}

void OperatedCluster::Learnt(NodeIndex /*at*/, const cluster::Settings& settings) {
  if (settings.version() < settings_version_) return;
  settings_version_ = settings.version();
  observer_.settings(settings);
}

}  // namespace eddy::sim

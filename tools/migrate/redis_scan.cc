#include "tools/migrate/redis_scan.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "ring/token.h"

namespace eddy::tools {

namespace {

const RedisNode& RedisSelfAmong(const std::vector<RedisNode>& nodes) {
  return *std::ranges::find(nodes, true, &RedisNode::is_self);
}

}  // namespace

RedisScan::RedisScan(RedisServers* servers, uint64_t database,
                     const std::optional<RedisSlots>& slots)
    : servers_(*servers),
      database_(database),
      is_cluster_(slots.has_value()),
      unsettled_(slots.value_or(RedisSlots())) {
  if (!is_cluster_) passes_.push_back({.address = servers_.seed()});
}

Result<std::optional<RedisScan::Page>> RedisScan::Next() {
  constexpr std::string_view kNamesAtOnce = "500";
  while (passes_.empty()) {
    if (unsettled_.none()) return std::nullopt;
    if (const Status planned = PlanRound(); !planned) return std::unexpected(planned.error());
  }
  Pass& pass = passes_.front();
  if (pass.server == nullptr) {
    auto server = servers_.At(pass.address, database_);
    if (!server) return std::unexpected(server.error());
    pass.server = *std::move(server);
  }
  pass.server->Send({"SCAN", pass.cursor, "COUNT", kNamesAtOnce});
  if (is_cluster_) pass.server->Send({"CLUSTER", "NODES"});
  auto reply = pass.server->Take();
  if (!reply) return std::unexpected(reply.error());
  if (reply->elements.size() != 2) {
    return Fail(Code::kUnsupported, fmt::format("{} does not support SCAN", pass.server->name()));
  }
  pass.cursor = std::move(reply->elements[0].text);
  Page page{.server = pass.server, .names = {}};
  for (RedisReply& name : reply->elements[1].elements) page.names.push_back(std::move(name.text));
  if (is_cluster_) {
    if (const Status checked = CheckSlots(&pass, &page.names); !checked) {
      return std::unexpected(checked.error());
    }
  }
  if (pass.cursor == "0" || (is_cluster_ && pass.slots.none())) passes_.pop_front();
  return page;
}

Status RedisScan::PlanRound() {
  // With the pauses this is longer than gossip takes to spread a slot's new owner.
  constexpr int kRoundsWithoutProgressMax = 300;
  if (rounds_without_progress_ == kRoundsWithoutProgressMax) {
    return Fail(Code::kUnavailable,
                fmt::format("{} slots of the Redis Cluster were not read, because they keep moving "
                            "or have no owner: run 'redis-cli --cluster check {}'",
                            unsettled_.count(), client::ToString(servers_.seed())));
  }
  if (rounds_without_progress_++ > 0) {
    if (Status paused = servers_.Pause(); !paused) return paused;
  }
  const auto nodes = servers_.Nodes(servers_.seed());
  if (!nodes) return std::unexpected(nodes.error());
  for (const RedisNode& node : *nodes) {
    const RedisSlots slots = node.owned & unsettled_;
    if (slots.any()) passes_.push_back({.address = node.address, .slots = slots});
  }
  return {};
}

Status RedisScan::CheckSlots(Pass* pass, std::vector<std::string>* names) {
  const auto nodes = servers_.TakeNodes(pass->server.get());
  if (!nodes) return std::unexpected(nodes.error());
  const RedisNode& self = RedisSelfAmong(*nodes);
  pass->slots &= pass->exporter ? self.owned | self.importing : self.owned;
  if (pass->owner_epoch.empty()) pass->owner_epoch = self.epoch;
  for (const auto& [slot, target] : self.migrating) pass->seen_migrating.set(slot);
  std::erase_if(*names, [&](const std::string& name) { return !pass->slots[ring::SlotOf(name)]; });
  if (pass->cursor != "0") return {};
  return pass->exporter ? EndImporterPass(*pass) : EndOwnerPass(*pass, *nodes);
}

Status RedisScan::EndOwnerPass(const Pass& pass, const std::vector<RedisNode>& nodes) {
  Settle(pass.slots & ~pass.seen_migrating);
  std::map<std::string, RedisSlots> leaving;  // by the id of the target
  for (const auto& [slot, target] : RedisSelfAmong(nodes).migrating) {
    if (pass.slots[slot]) leaving[target].set(slot);
  }
  for (const auto& [id, slots] : leaving) {
    const auto target = std::ranges::find(nodes, id, &RedisNode::id);
    if (target == nodes.end()) continue;
    const auto its_view = servers_.Nodes(target->address);
    if (!its_view) return std::unexpected(its_view.error());
    const RedisNode& importer = RedisSelfAmong(*its_view);
    const RedisSlots accepted = slots & (importer.owned | importer.importing);
    if (accepted.any()) {
      passes_.push_back({.address = target->address,
                         .slots = accepted,
                         .exporter = pass.address,
                         .owner_epoch = pass.owner_epoch});
    }
    // No key can have moved to a node that does not accept its slot.
    Settle(slots & ~accepted);
  }
  return {};
}

Status RedisScan::EndImporterPass(const Pass& pass) {
  // If a slot has gone back meanwhile, its keys may have evaded both passes.
  const auto nodes = servers_.Nodes(*pass.exporter);
  if (!nodes) return std::unexpected(nodes.error());
  if (RedisSelfAmong(*nodes).epoch == pass.owner_epoch) Settle(pass.slots & ~pass.seen_migrating);
  return {};
}

void RedisScan::Settle(const RedisSlots& slots) {
  if (slots.any()) rounds_without_progress_ = 0;
  unsettled_ &= ~slots;
}

}  // namespace eddy::tools

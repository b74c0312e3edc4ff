#include "tests/simulator/checkers/home_judge.h"

#include <algorithm>
#include <optional>

#include <fmt/core.h>

#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "tests/simulator/regions/region_plan.h"

namespace eddy::sim {

namespace {

// Of INCR or GET.
int64_t JobIdIn(const wire::ClientReply& reply) {
  const auto shown = types::ReplyReader(reply.result).Next();
  return types::ParseInteger(shown->text).value_or(shown->number);
}

}  // namespace

HomeJudge::HomeJudge(const World* world, const Plan* plan,
                     const std::vector<std::unique_ptr<SimNode>>* nodes, RegionClients* clients)
    : world_(*world),
      plan_(*plan),
      regions_(*plan->regions),
      nodes_(*nodes),
      clients_(*clients),
      random_(plan->seed ^ 0x686f6d65) {
  // With two regions the first one always holds the vote, so a cut does not move its bucket.
  const bool keeps_vote = regions_.count == 2 && !regions_.has_arbiter && !regions_.nodes_fail &&
                          regions_.change == RegionPlan::Change::kNone && !regions_.moves_homes;
  for (const BucketPlan& bucket : plan_.buckets) {
    const bool has_home = bucket.name == kQueueBucket || bucket.name == kVoteBucket;
    if (!has_home && bucket.name != kEverywhereBucket && bucket.name != kTwoRegionsBucket) continue;
    counters_.push_back({.bucket = bucket.name,
                         .is_ordered = (has_home && regions_.is_calm) ||
                                       (bucket.name == kVoteBucket && keeps_vote)});
  }
}

void HomeJudge::Step(NodeIndex node) {
  Counter* const counter = &counters_[random_.Below(counters_.size())];
  const int64_t least = counter->highest;
  if (counter->is_ordered && random_.Chance(1, 4)) {
    clients_.Ask(
        node, RegionClients::Get(counter->bucket, kKey),
        [=, this](const wire::ClientReply& reply) { Check(node, counter, reply, least, false); });
    return;
  }
  ++counter->possible;
  const auto done = [=, this](const wire::ClientReply& reply) {
    if (Check(node, counter, reply, least, true)) {
      ++counter->acknowledged;
    } else if (reply.error->code != Code::kUnknownOutcome) {
      --counter->possible;
    }
  };
  if (!clients_.Ask(node, RegionClients::Edit(counter->bucket, kKey, {"INCRBY", "1"}), done))
    --counter->possible;
}

bool HomeJudge::Check(NodeIndex node, Counter* counter, const wire::ClientReply& reply,
                      int64_t least, bool is_increment) {
  const uint32_t region = regions_.region_of[node.value];
  if (reply.error) {
    const bool is_drained =
        regions_.change == RegionPlan::Change::kDrain && region + 1 == regions_.count;
    if (counter->is_ordered && regions_.is_calm && !is_drained) {
      clients_.Violated(fmt::format("job-ids: a request for {} fails at n{} without any fault: {}",
                                    counter->bucket, node.value, reply.error->text));
    }
    return false;
  }
  if (!counter->is_ordered) return true;
  const int64_t id = JobIdIn(reply);
  if (is_increment ? id <= least || !counter->returned.insert(id).second : id < least) {
    clients_.Violated(fmt::format("job-ids: n{} {} {} from {}, which has handed out {} before",
                                  node.value, is_increment ? "gets" : "reads", id, counter->bucket,
                                  std::max(id, least)));
  }
  // A read may show an increment that is not yet acknowledged, and that a later read misses.
  if (is_increment) counter->highest = std::max(counter->highest, id);
  return true;
}

void HomeJudge::CheckOneHome() {
  std::optional<NodeIndex> first;
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    SimNode& each = *nodes_[node.value];
    if (!each.ready() || each.paused(world_.now) || !each.RunsHomeOf(kVoteBucket)) continue;
    if (!first) first = node;
    if (regions_.region_of[first->value] == regions_.region_of[node.value]) continue;
    return clients_.Violated(
        fmt::format("one-home: n{} and n{} are in different regions, and both run {}", first->value,
                    node.value, kVoteBucket));
  }
}

void HomeJudge::ReadBack(NodeIndex node) {
  for (const Counter& each : counters_) {
    const auto check = [this, node, counter = &each](const wire::ClientReply& reply) {
      --reads_open_;
      const bool may_lose =
          regions_.change == RegionPlan::Change::kLose && counter->bucket != kTwoRegionsBucket;
      if (reply.error) {
        return clients_.Violated(fmt::format("once: n{} cannot read {}: {}", node.value,
                                             counter->bucket, reply.error->text));
      }
      const int64_t is = JobIdIn(reply);
      if (is <= counter->possible && (may_lose || is >= counter->acknowledged)) return;
      clients_.Violated(fmt::format(
          "once: {}/{} is {} at n{} after {} acknowledged and {} possible increments",
          counter->bucket, kKey, is, node.value, counter->acknowledged, counter->possible));
    };
    if (clients_.Ask(node, RegionClients::Get(each.bucket, kKey), check)) ++reads_open_;
  }
}

}  // namespace eddy::sim

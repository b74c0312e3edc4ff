#include "tests/simulator/checkers/region_judge.h"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "model/types/structures/number.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "tests/simulator/checkers/register_judge.h"
#include "tests/simulator/regions/region_plan.h"

namespace eddy::sim {

namespace {

using Change = RegionPlan::Change;

constexpr size_t kRegionWriteQuorum = 2;  // of the default n = 3
// So many of the last values are deleted or read back, and of the last reaped ones looked for.
constexpr size_t kRecentValues = 16;
// Nodes that have just become ready need this long to take over their keys.
constexpr Duration kTakeOverTime = std::chrono::milliseconds(500);

std::string PackedCommand(std::vector<std::string_view> words) { return PackWords(words); }

std::string SumKey(std::string_view bucket, bool is_set) {
  return fmt::format("{}{}", is_set ? "set" : "counter",
                     bucket == kResidentBucket ? RegionJudge::kResidentMark : "");
}

// "r1" is 1, and the region without a name 0.
uint32_t NumberOfRegion(const ring::Layout::Region& region) {
  return region.name().empty() ? 0 : static_cast<uint32_t>(region.name().back() - '0');
}

}  // namespace

RegionJudge::RegionJudge(World* world, const Plan* plan,
                         const std::vector<std::unique_ptr<SimNode>>* nodes)
    : world_(*world),
      plan_(*plan),
      regions_(*plan->regions),
      nodes_(*nodes),
      random_(plan->seed ^ 0x6a75646765) {
  for (const auto& node : nodes_) ids_.push_back(node->id());
  for (const BucketPlan& bucket : plan_.buckets) {
    if (bucket.name == kRegisterBucket || bucket.name == kQueueBucket || bucket.name == kVoteBucket)
      continue;
    for (const bool is_set : {false, true}) sums_.push_back({bucket.name, is_set});
  }
}

void RegionJudge::Fail(std::string what) {
  if (violation_.empty()) violation_ = std::move(what);
}

// --- Clients

bool RegionJudge::MustBeLocal(NodeIndex node, std::string_view bucket) const {
  const bool region_stays = regions_.change == Change::kNone || RegionOf(node) + 1 < regions_.count;
  return !regions_.nodes_fail && ready_at_ && world_.now >= *ready_at_ + kTakeOverTime &&
         RegionOf(node) < regions_.count && region_stays &&
         (bucket == kEverywhereBucket || (bucket == kResidentBucket && RegionOf(node) == 0));
}

RegionJudge::Ask RegionJudge::Record(Asked asked, const std::string& bucket,
                                     const std::string& key) {
  const auto is_ready = [](const auto& node) { return node->ready(); };
  if (!ready_at_ && std::ranges::all_of(std::span(nodes_).first(plan_.founders), is_ready))
    ready_at_ = world_.now;
  asked.must_be_local = MustBeLocal(asked.node, bucket);
  Ask ask{.node = asked.node, .ticket = next_ticket_++, .request = {}};
  ask.request.id = {1, ask.ticket};
  ask.request.bucket = bucket;
  ask.request.key = key;
  asked_.emplace(ask.ticket, asked);
  return ask;
}

RegionJudge::Ask RegionJudge::DrawPut(NodeIndex node) {
  const std::string bucket = random_.Chance(1, 2) ? std::string(kEverywhereBucket)
                                                  : sums_[random_.Below(sums_.size())].bucket;
  const std::string key =
      fmt::format("{}{}", bucket == kResidentBucket ? kResidentMark : "k", values_.size());
  const std::string encoded = storage::EncodeKey({ring::TokenOf(bucket, key).value, bucket, key});
  by_key_[encoded] = values_.size();
  Ask ask = Record({Kind::kPut, values_.size(), node, world_.now}, bucket, key);
  values_.push_back({.bucket = bucket, .key = key, .encoded = encoded, .client = node});
  ask.request.action = wire::PutAction{.value = key, .context = {}};
  return ask;
}

RegionJudge::Ask RegionJudge::DrawAdd(NodeIndex node) {
  // The first two are of kEverywhereBucket.
  const size_t index = random_.Chance(1, 2) ? 1 : random_.Below(sums_.size());
  Sum& sum = sums_[index];
  const auto period = static_cast<uint64_t>(world_.now.time_since_epoch() / (4 * regions_.one_way));
  const uint64_t added = sum.is_set && random_.Chance(1, 2) ? 2 * period : 2 * next_ticket_ + 1;
  sum.asked.insert(added);
  Ask ask = Record({Kind::kAdd, index, node, world_.now, added}, sum.bucket,
                   SumKey(sum.bucket, sum.is_set));
  const std::string member = std::to_string(added);
  ask.request.action = wire::EditAction{.words = sum.is_set ? PackedCommand({"SADD", member})
                                                            : PackedCommand({"INCRBY", "1"})};
  return ask;
}

RegionJudge::Ask RegionJudge::Draw(NodeIndex node) {
  const uint64_t kind = random_.Below(10);
  if (kind < 3) return DrawAdd(node);
  if (kind < 6 || values_.size() < kRecentValues) return DrawPut(node);
  const size_t index = values_.size() - 1 - random_.Below(kRecentValues);
  Value& value = values_[index];
  if (!value.acknowledged_at || value.may_be_deleted) return DrawPut(node);
  if (kind < 8) {
    return Record({Kind::kReadBack, index, value.client, world_.now}, value.bucket, value.key);
  }
  value.may_be_deleted = true;
  Ask ask = Record({Kind::kDelete, index, node, world_.now}, value.bucket, value.key);
  ask.request.action = wire::DeleteAction{.context = value.context};
  return ask;
}

std::vector<RegionJudge::Ask> RegionJudge::FinalReads(NodeIndex node) {
  std::vector<Ask> reads;
  for (size_t index = 0; index < sums_.size(); ++index) {
    const Sum& sum = sums_[index];
    reads.push_back(Record({Kind::kFinalRead, index, node, world_.now}, sum.bucket,
                           SumKey(sum.bucket, sum.is_set)));
    reads.back().request.action =
        wire::GetAction{.words = PackedCommand({sum.is_set ? "SCARD" : "GET"})};
    ++final_reads_open_;
  }
  return reads;
}

void RegionJudge::Refused(uint64_t ticket) {
  const Asked asked = asked_.extract(ticket).mapped();
  if (asked.kind == Kind::kAdd) sums_[asked.index].asked.extract(asked.member);
}

void RegionJudge::Answered(uint64_t ticket, const wire::ClientReply& reply) {
  const auto found = asked_.extract(ticket);
  if (!found) return Fail(fmt::format("request {} was answered twice", ticket));
  const Asked& asked = found.mapped();
  ++(reply.error ? failed_ : done_);
  const Duration took = world_.now - asked.at;
  if (asked.must_be_local && (reply.error || took >= 2 * regions_.one_way)) {
    Fail(fmt::format("local: request {} at n{} took {} ms{}", ticket, asked.node.value,
                     took.count() / 1'000,
                     reply.error ? ", and failed: " + reply.error->text : ""));
  }
  if (asked.kind == Kind::kFinalRead) return CheckFinalRead(asked, reply);
  if (asked.kind == Kind::kAdd) {
    Sum& sum = sums_[asked.index];
    // A lost region takes some with it, unless another one had to have them.
    const bool may_be_lost = regions_.change == Change::kLose && sum.bucket != kResidentBucket &&
                             sum.bucket != kTwoRegionsBucket;
    if (!reply.error && world_.rules.ChecksData("regions: additions arrive", !may_be_lost)) {
      sum.acknowledged.insert(asked.member);
    }
    if (reply.error && reply.error->code != Code::kUnknownOutcome) sum.asked.extract(asked.member);
  }
  if (reply.error) return;
  if (asked.kind == Kind::kPut) PutAnswered(asked.index, reply);
  if (asked.kind == Kind::kReadBack) CheckReadBack(values_[asked.index], reply);
  if (asked.kind == Kind::kDelete) {
    values_[asked.index].is_deleted =
        world_.rules.ChecksData("regions: deletes arrive", regions_.change != Change::kLose);
  }
}

void RegionJudge::PutAnswered(size_t index, const wire::ClientReply& reply) {
  Value& value = values_[index];
  value.context = reply.context;
  value.acknowledged_at = world_.now;
  if (value.bucket != kResidentBucket && value.bucket != kMovingBucket) {
    acknowledged_[value.region].push_back(index);
  }
  if (value.bucket != kTwoRegionsBucket) return;
  value.is_promised = true;
  size_t regions = 0;
  for (uint32_t region = 0; region < regions_.count; ++region) {
    if (CopiesOf(value, region) >= kRegionWriteQuorum) ++regions;
  }
  if (regions >= 2) return;
  Fail(fmt::format("w-regions: {} is acknowledged, and stored in {} regions", value.key, regions));
}

void RegionJudge::CheckReadBack(const Value& value, const wire::ClientReply& reply) {
  if (!reply.siblings.empty() || value.may_be_deleted || regions_.nodes_fail) return;
  // After a cut the client's own region serves it, and lacks what another one has just stored.
  const bool links_fail = plan_.faults.every[static_cast<size_t>(Fault::kZone)].has_value() ||
                          regions_.change == Change::kLose;
  const bool may_change_region = value.region != RegionOf(value.client) ||
                                 value.bucket == kMovingBucket || regions_.count > 2 ||
                                 regions_.change == Change::kDrain;
  if (links_fail && may_change_region) return;
  Fail(fmt::format("own-writes: n{} does not find {}/{}, which it wrote in region {}",
                   value.client.value, value.bucket, value.key, value.region));
}

void RegionJudge::CheckFinalRead(const Asked& asked, const wire::ClientReply& reply) {
  --final_reads_open_;
  Sum& sum = sums_[asked.index];
  const std::string name = fmt::format("{}/{}", sum.bucket, SumKey(sum.bucket, sum.is_set));
  if (reply.error)
    return Fail(fmt::format("arrives: {} cannot be read: {}", name, reply.error->text));
  const auto shown = types::ReplyReader(reply.result).Next();
  const int64_t is = sum.is_set ? shown->number : types::ParseInteger(shown->text).value_or(0);
  const auto acknowledged = std::ssize(sum.acknowledged);
  const auto possible = std::ssize(std::set(sum.asked.begin(), sum.asked.end()));
  if (is < acknowledged || is > possible) {
    Fail(fmt::format("arrives: {} is {} at n{}, with {} acknowledged and {} asked for", name, is,
                     asked.node.value, acknowledged, possible));
  }
  // A write whose outcome is unknown may be on one disk, where only anti-entropy finds it.
  if (acknowledged != possible) return;
  if (sum.final.value_or(is) != is) {
    Fail(fmt::format("arrives: {} is {} at n{} and {} elsewhere", name, is, asked.node.value,
                     *sum.final));
  }
  sum.final = is;
}

// --- Disks

void RegionJudge::Applied(NodeIndex at, const AppliedWrite& write) {
  const auto known = by_key_.find(write.key);
  if (known == by_key_.end() || write.sibling == nullptr) return;
  values_[known->second].dots.push_back(write.sibling->dot);
  values_[known->second].region = RegionOf(at);
}

void RegionJudge::Reaped(std::string_view key) {
  const auto known = by_key_.find(key);
  if (known == by_key_.end() || std::exchange(values_[known->second].is_reaped, true)) return;
  reaped_.push_back(known->second);
}

void RegionJudge::Lose(uint32_t region) { lost_ = region; }

size_t RegionJudge::CopiesOf(const Value& value, uint32_t region) const {
  size_t copies = 0;
  for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
    if (RegionOf(node) != region) continue;
    const lattice::Record kept = nodes_[node.value]->Kept(value.encoded, ids_);
    const auto is_kept = [&](const lattice::Dot& dot) { return kept.context().Covers(dot); };
    if (std::ranges::any_of(value.dots, is_kept)) ++copies;
  }
  return copies;
}

void RegionJudge::CheckLag(NodeIndex at) {
  const SimNode& node = *nodes_[at.value];
  if (node.layouts() == nullptr || node.paused(world_.now)) return;
  const ring::Layout& layout = node.layouts()->newest();
  for (const node::RegionsReport::Link& link : node.ReportRegions().links) {
    const ring::Layout::Region* const source = layout.FindRegion(link.from);
    const ring::Layout::Region* const target = layout.FindRegion(link.to);
    if (!link.lag || source == nullptr || target == nullptr) continue;
    const uint32_t from = NumberOfRegion(*source);
    const uint32_t to = NumberOfRegion(*target);
    // A region that is drained gives its records away. The gate also drains one that is removed
    // while its members still seem to answer.
    const bool has_staying_member = std::ranges::any_of(layout.members(), [&](const auto& member) {
      return &layout.RegionOf(member) == target && !member.leaving;
    });
    if (!has_staying_member || (regions_.change == Change::kDrain && to + 1 == regions_.count)) {
      continue;
    }
    const std::vector<size_t>& acknowledged = acknowledged_[from];
    for (size_t& next = promised_[{from, to}]; next < acknowledged.size(); ++next) {
      Value& value = values_[acknowledged[next]];
      if (*value.acknowledged_at >= world_.now - *link.lag) break;
      value.is_promised = true;
      if (value.is_reaped || value.dots.size() > 1) continue;
      const size_t copies = CopiesOf(value, to);
      if (copies >= kRegionWriteQuorum) continue;
      return Fail(fmt::format(
          "lag: n{} says {} ms from region {} to {}, and {}/{} of {} ms ago is on {} disks there",
          at.value, link.lag->count() / 1'000, from, to, value.bucket, value.key,
          (world_.now - *value.acknowledged_at).count() / 1'000, copies));
    }
  }
}

void RegionJudge::CheckDeleted() {
  for (size_t tries = 0; tries < std::min(reaped_.size(), kRecentValues / 4); ++tries) {
    const size_t back = random_.Below(std::min(reaped_.size(), kRecentValues));
    const Value& value = values_[reaped_[reaped_.size() - 1 - back]];
    if (!world_.rules.ChecksData("regions: a value stays deleted without its tombstone",
                                 value.dots.size() == 1)) {
      continue;
    }
    for (NodeIndex node; node.value < plan_.nodes; ++node.value) {
      const SimNode& holder = *nodes_[node.value];
      const bool is_member = holder.layouts() != nullptr && RegionOf(node) != lost_ &&
                             holder.layouts()->newest().Find(holder.id()) != nullptr;
      if (!is_member || holder.Kept(value.encoded, ids_).siblings().empty()) continue;
      return Fail(fmt::format("deleted: n{} has {}/{}, whose tombstone was removed", node.value,
                              value.bucket, value.key));
    }
  }
}

std::string RegionJudge::Missing(const ring::Layout& layout,
                                 const node::BucketTable& buckets) const {
  for (const Value& value : values_) {
    if (!value.acknowledged_at ||
        !world_.rules.ChecksData("regions: puts arrive",
                                 value.region != lost_ || value.is_promised)) {
      continue;
    }
    const node::RegionShares& named = buckets.Find(value.bucket).regions;
    for (const ring::Layout::Region& region : layout.regions()) {
      const uint32_t number = NumberOfRegion(region);
      const bool stores =
          named.empty() ? number < regions_.count
                        : std::ranges::count(named, region.name(), &node::RegionShare::region) > 0;
      const size_t copies = CopiesOf(value, number);
      if (!stores && copies > 0) {
        return fmt::format("resides: {}/{} is still in region {}", value.bucket, value.key, number);
      }
      if (stores && !value.may_be_deleted && copies < kRegionWriteQuorum) {
        return fmt::format("arrives: {}/{} of region {} is on {} disks in region {}", value.bucket,
                           value.key, value.region, copies, number);
      }
      if ((value.is_deleted || value.is_reaped) && value.dots.size() == 1 && copies > 0) {
        return fmt::format("{}: {}/{} was deleted, and region {} still has it or its tombstone",
                           value.is_reaped ? "deleted" : "reaps", value.bucket, value.key, number);
      }
    }
  }
  return {};
}

}  // namespace eddy::sim

#include "tests/simulator/checkers/copy_checker.h"

#include <algorithm>
#include <set>
#include <variant>

#include <fmt/core.h>

#include "base/hash.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "tests/simulator/machines.h"
#include "tests/simulator/node/sim_node.h"
#include "wire/context_token.h"

namespace eddy::sim {

namespace {

constexpr size_t kCopiesPromised = 2;
constexpr uint64_t kHashOfDeletes = 0;

// Empty if that region does not store the key by this layout.
std::vector<NodeId> ReplicasInRegion(const ring::Layout& layout, const std::string& region_name,
                                     const node::BucketTable& buckets, std::string_view key) {
  const ring::Layout::Region* const region = layout.FindRegion(region_name);
  if (region == nullptr) return {};
  const node::BucketProperties& bucket = buckets.Find(storage::BucketIn(key));
  const bool is_former = buckets.CountsBefore(layout.version());
  size_t n = is_former ? bucket.replicas().before() : bucket.n;
  const node::RegionShares& shares =
      is_former && bucket.regions_before ? *bucket.regions_before : bucket.regions;
  if (!shares.empty()) {
    const auto share = std::ranges::find_if(
        shares, [&](const node::RegionShare& each) { return each.Names(region_name); });
    if (share == shares.end()) return {};
    if (share->n != 0) n = share->n;
  }
  std::vector<NodeId> replicas;
  const ring::PartitionId partition = layout.PartitionOf({storage::TokenOfKey(key)});
  for (const ring::MemberIndex member : region->PreferenceList(partition, n)) {
    replicas.push_back(layout.member(member).id);
  }
  return replicas;
}

// A node that names no region joins the one of the member that it replaces.
const std::string& RegionInRing(const SimNode& node,
                                const std::vector<std::unique_ptr<SimNode>>& nodes) {
  for (const auto& witness : nodes) {
    if (witness->layouts() == nullptr) continue;
    for (const ring::Layout& layout : witness->layouts()->live()) {
      if (const ring::Member* const member = layout.Find(node.id())) return member->region;
    }
  }
  return node.member().region;
}

}  // namespace

void CopyChecker::Spread::LimitTo(const Spread& other) {
  machines = std::min(machines, other.machines);
  zones = std::min(zones, other.zones);
}

bool CopyChecker::Write::IsIn(const lattice::Record& record) const {
  const auto is_deleted = [&](const lattice::Sibling& sibling) {
    return is_delete && context.Covers(sibling.dot);
  };
  return record.context().Covers(context) && std::ranges::none_of(record.siblings(), is_deleted);
}

CopyChecker::CopyChecker(World* world, const Plan* plan,
                         const std::vector<std::unique_ptr<SimNode>>* nodes,
                         std::function<void(std::string)> fail)
    : world_(*world), plan_(*plan), nodes_(*nodes), fail_(std::move(fail)) {}

CopyChecker::Excuses CopyChecker::ExcusesNow(const std::string& key) {
  return {.losses = lost_disks_ + keys_[key].losses, .writes_in_one_zone = writes_in_one_zone_};
}

void CopyChecker::Submitted(const SimNode& at, uint64_t ticket,
                            const wire::ClientRequest& request) {
  const auto* const put = std::get_if<wire::PutAction>(&request.action);
  const auto* const remove = std::get_if<wire::DeleteAction>(&request.action);
  if ((put == nullptr && remove == nullptr) || !wire::CheckRequest(request)) return;
  const ring::Token token = ring::TokenOf(request.bucket, request.key);
  Attempt attempt{.bucket = request.bucket,
                  .key = request.key,
                  .encoded_key = storage::EncodeKey({token.value, request.bucket, request.key}),
                  .value_hash = put != nullptr ? Hash64(put->value) : kHashOfDeletes,
                  .deleted = {},
                  .before = {}};
  if (remove != nullptr) {
    auto seen = wire::DecodeContextToken(remove->context, request.bucket, request.key);
    if (!seen || seen->empty()) return;
    attempt.deleted = *std::move(seen);
  }
  attempt.before = ExcusesNow(attempt.encoded_key);
  // A retry may get the reply of an earlier attempt.
  if (!request.id.IsNone()) {
    attempt.before = first_attempts_.try_emplace(request.id, attempt.before).first->second;
  }
  attempts_[{at.id(), ticket}] = std::move(attempt);
}

void CopyChecker::Answered(const SimNode& at, uint64_t ticket, const wire::ClientReply& reply) {
  const auto answered = attempts_.extract({at.id(), ticket});
  if (answered.empty() || reply.error || reply.needed < kCopiesPromised) return;
  const Attempt& attempt = answered.mapped();
  const std::string& key = attempt.encoded_key;
  const node::BucketProperties& bucket = at.buckets().Find(attempt.bucket);
  const bool syncs =
      bucket.durability.value_or(plan_.node.durability) == storage::Durability::kSync;
  auto context = wire::DecodeContextToken(reply.context, attempt.bucket, attempt.key);
  if (attempt.deleted) context = *attempt.deleted;
  if (bucket.one_order() || !syncs || !context || context->empty()) return;

  // Attempts in two regions do not tell which one has been acknowledged.
  const std::set<std::string>& regions = keys_[key].regions[attempt.value_hash];
  const Excuses now = ExcusesNow(key);
  if (!world_.rules.ChecksData(
          attempt.deleted ? "a delete is on two machines" : "a put is on two machines",
          regions.size() == 1 && now.losses == attempt.before.losses)) {
    return;
  }
  Write write{.context = *std::move(context),
              .is_delete = attempt.deleted.has_value(),
              .region = *regions.begin(),
              .promised = SpreadOfReplicas(at, *regions.begin(), key)};
  if (write.promised.machines < kCopiesPromised) return;
  if (write.promised.zones == kCopiesPromised &&
      !world_.rules.ChecksData("a write is in two zones, or is counted as in one",
                               now.writes_in_one_zone == attempt.before.writes_in_one_zone)) {
    write.promised.zones = 1;
  }
  Check(key, write, RecordsOf(key), at, "acknowledged");
  std::vector<Write>& writes = keys_[key].writes;
  std::erase_if(writes, [&](const Write& earlier) {
    return earlier.region == write.region && earlier.promised.zones <= write.promised.zones &&
           write.context.Covers(earlier.context) && (write.is_delete || !earlier.is_delete);
  });
  writes.push_back(std::move(write));
}

void CopyChecker::NoteVerb(const SimNode& at, const storage::StoreVerb& verb) {
  if (verb.hint_owner && std::ranges::count(hint_owners_, *verb.hint_owner) == 0) {
    hint_owners_.push_back(*verb.hint_owner);
  }
  const auto found = keys_.find(verb.key);
  if (found == keys_.end()) return;
  const std::string& region = region_of_disk_[at.id()] = RegionInRing(at, nodes_);
  if (const auto* const put = std::get_if<storage::PutVerb>(&verb.action)) {
    found->second.regions[Hash64(put->sibling.value)].insert(region);
  }
  if (std::holds_alternative<storage::DeleteVerb>(verb.action)) {
    found->second.regions[kHashOfDeletes].insert(region);
  }
  const auto* const remove = std::get_if<storage::RemoveVerb>(&verb.action);
  if (remove == nullptr || remove->dry_run) return;
  if (remove->is_garbage) return NoteLostRecord(verb.key);
  const Spread replicas = SpreadOfReplicas(at, region, verb.key);
  for (Write& write : found->second.writes) {
    if (write.region == region) write.promised.LimitTo(replicas);
  }
  removed_keys_[at.id()].push_back(verb.key);
}

void CopyChecker::Committed(const SimNode& at) {
  const auto removed = removed_keys_.extract(at.id());
  if (removed.empty()) return;
  for (const std::string& key : removed.mapped()) {
    const Key& state = keys_.at(key);
    if (state.writes.empty() && state.losses == 0) continue;
    if (!world_.rules.ChecksData("hint deliveries and handovers keep two copies",
                                 !state.writes.empty())) {
      continue;
    }
    const Records records = RecordsOf(key);
    for (const Write& write : state.writes) Check(key, write, records, at, "deleted a copy of");
  }
}

void CopyChecker::NoteLostDisk(const SimNode& node) {
  ++lost_disks_;
  for (auto& [key, state] : keys_) {
    const lattice::Record lost = node.Kept(key, hint_owners_);
    state.losses +=
        std::erase_if(state.writes, [&](const Write& write) { return write.IsIn(lost); });
  }
}

void CopyChecker::NoteLostRecord(const std::string& key) {
  Key& state = keys_[key];
  state.writes.clear();
  ++state.losses;
}

CopyChecker::Spread CopyChecker::SpreadOf(const std::vector<NodeId>& nodes) const {
  std::set<uint32_t> machines;
  std::set<uint32_t> zones;
  for (const NodeId node : nodes) {
    machines.insert(plan_.MachineOf(Machines::IndexOf(node).value));
    zones.insert(plan_.ZoneOf(Machines::IndexOf(node).value));
  }
  return {.machines = std::min(machines.size(), kCopiesPromised),
          .zones = std::min(zones.size(), kCopiesPromised)};
}

CopyChecker::Spread CopyChecker::SpreadOfReplicas(const SimNode& at, const std::string& region,
                                                  std::string_view key) const {
  if (at.layouts() == nullptr) return {};
  Spread least{.machines = kCopiesPromised, .zones = kCopiesPromised};
  for (const ring::Layout& layout : at.layouts()->live()) {
    least.LimitTo(SpreadOf(ReplicasInRegion(layout, region, at.buckets(), key)));
  }
  return least;
}

CopyChecker::Records CopyChecker::RecordsOf(const std::string& key) const {
  Records records;
  for (const auto& node : nodes_) records.push_back(node->Kept(key, hint_owners_));
  return records;
}

void CopyChecker::Check(const std::string& key, const Write& write, const Records& records,
                        const SimNode& at, std::string_view event) const {
  std::vector<NodeId> holders;
  std::string names;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    const SimNode& node = *nodes_[i];
    const auto known = region_of_disk_.find(node.id());
    const std::string& region =
        known != region_of_disk_.end() ? known->second : RegionInRing(node, nodes_);
    if (!write.IsIn(records[i]) || region != write.region) continue;
    holders.push_back(node.id());
    names += " " + node.name();
  }
  const Spread spread = SpreadOf(holders);
  if (spread.machines >= write.promised.machines && spread.zones >= write.promised.zones) return;
  const auto named = storage::DecodeKey(key);
  fail_(fmt::format("copies: {} has {} {}/{} {}, which is now on {} machines in {} zones:{}",
                    at.name(), event, named->bucket, named->key, Describe(write.context),
                    spread.machines, spread.zones, names));
}

}  // namespace eddy::sim

#include "tests/simulator/operator/operated_keys.h"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <variant>

#include <fmt/core.h>

#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::sim {

namespace {

std::string EncodedKeyOf(const wire::ClientRequest& request) {
  const ring::Token token = ring::TokenOf(request.bucket, request.key);
  return storage::EncodeKey({token.value, request.bucket, request.key});
}

bool HasWrittenInOneZone(const SimNode* member) {
  return std::ranges::any_of(member->Counters(), [](const wire::Counter& counter) {
    return counter.name == "writes_in_one_zone" && counter.value > 0;
  });
}

}  // namespace

bool OperatedKeys::Key::IsEventual() const {
  return std::ranges::count(kEventualBuckets, bucket) > 0;
}

bool OperatedKeys::Key::IsLastIn(const lattice::Record& copy) const {
  if (values.back().empty()) return copy.siblings().empty() && !copy.context().empty();
  return std::ranges::any_of(copy.siblings(), [&](const lattice::Sibling& sibling) {
    return sibling.value == values.back();
  });
}

wire::ClientRequest OperatedKeys::NewWrite(const std::string& bucket,
                                           std::optional<uint32_t> partition) {
  for (;;) {
    std::string key = fmt::format("k{}", ++names_);
    if (partition && cluster_.newest().PartitionOf(ring::TokenOf(bucket, key)).value != *partition)
      continue;
    return {.bucket = bucket, .key = std::move(key), .action = wire::PutAction{.value = "v0"}};
  }
}

std::optional<wire::ClientRequest> OperatedKeys::Rewrite(const std::string& bucket) {
  std::vector<const Key*> candidates;
  for (const auto& [encoded, key] : keys_) {
    const bool has_value = key.acknowledged == key.values.size() && !key.values.back().empty();
    if (key.bucket == bucket && has_value && !key.is_excused) candidates.push_back(&key);
  }
  if (candidates.empty()) return std::nullopt;
  const Key& key = *candidates[cluster_.random().Below(candidates.size())];
  // In a linearizable bucket, a write without a context replaces the value too.
  const std::string context = key.IsEventual() ? key.context : std::string();
  wire::ClientRequest request{
      .bucket = bucket, .key = key.name, .action = wire::DeleteAction{.context = context}};
  if (cluster_.random().Chance(1, 2)) {
    request.action =
        wire::PutAction{.value = fmt::format("v{}", key.values.size()), .context = context};
  }
  return request;
}

std::vector<wire::ClientReply> OperatedKeys::Send(
    const std::vector<OperatedCluster::Request>& requests) {
  // Before they are sent, because a mark may come before the reply.
  for (const auto& [node, request] : requests) {
    if (!request.IsWrite()) continue;
    const Key fresh{.bucket = request.bucket, .name = request.key};
    const auto* const put = std::get_if<wire::PutAction>(&request.action);
    Key& key = keys_.try_emplace(EncodedKeyOf(request), fresh).first->second;
    key.values.push_back(put != nullptr ? put->value : std::string());
  }
  std::vector<wire::ClientReply> replies = cluster_.Ask(requests);
  const bool is_in_one_zone = std::ranges::any_of(cluster_.Members(), HasWrittenInOneZone);
  for (size_t i = 0; i < replies.size(); ++i) {
    if (!requests[i].second.IsWrite() || replies[i].error) continue;
    Key& key = keys_.at(EncodedKeyOf(requests[i].second));
    ++key.acknowledged;
    key.context = replies[i].context;
    key.is_in_one_zone |= is_in_one_zone;
  }
  std::erase_if(keys_, [](const auto& each) { return each.second.acknowledged == 0; });
  return replies;
}

void OperatedKeys::Write() {
  const std::vector<SimNode*> members = cluster_.Members();
  if (members.empty()) return;
  const auto any_member = [&] { return members[cluster_.random().Below(members.size())]; };
  std::vector<OperatedCluster::Request> requests;
  for (const char* bucket : kOperatedBuckets) {
    requests.emplace_back(any_member(), NewWrite(bucket));
    if (auto request = Rewrite(bucket)) requests.emplace_back(any_member(), *std::move(request));
  }
  Send(requests);
}

size_t OperatedKeys::Excuse(const std::function<bool(const Key&)>& may_be_lost) {
  size_t excused = 0;
  for (auto& [encoded, key] : keys_) {
    if (key.is_excused || !may_be_lost(key)) continue;
    key.is_excused = true;
    ++excused;
  }
  return excused;
}

void OperatedKeys::NoteReaped(std::string_view encoded_key) {
  const auto found = keys_.find(encoded_key);
  if (found != keys_.end() && found->second.values.back().empty()) found->second.is_reaped = true;
}

std::map<std::string, OperatedKeys::Key> OperatedKeys::PromisedEventualKeys() const {
  std::map<std::string, Key> promised;
  for (const auto& [encoded, key] : keys_) {
    if (key.IsEventual() && key.acknowledged == key.values.size() && !key.is_excused &&
        !key.is_in_one_zone && !key.is_reaped) {
      promised.emplace(encoded, key);
    }
  }
  return promised;
}

std::string OperatedKeys::WrongIn(const Key& key, const wire::ClientReply& reply) {
  if (reply.error) return reply.error->text;
  const auto possible = std::span(key.values).subspan(key.acknowledged - 1);
  for (const wire::ShownSibling& sibling : reply.siblings) {
    if (std::ranges::count(possible, sibling.value) == 0)
      return "the former value " + sibling.value;
  }
  return reply.siblings.empty() && !possible.back().empty() ? "no value" : "";
}

void OperatedKeys::AwaitValues(std::vector<const Key*> keys) {
  // Hints and other regions may still have writes to deliver.
  constexpr int kRoundsMax = 15;
  for (int round = 1; !keys.empty() && !cluster_.is_broken(); ++round) {
    if (round > 1) cluster_.Pass(std::chrono::seconds(2));
    std::erase_if(keys, [&](const Key* key) {
      const wire::ClientRequest read{
          .bucket = key->bucket, .key = key->name, .action = wire::GetAction{}};
      const std::string wrong =
          WrongIn(*key, cluster_.Ask({{cluster_.Members().front(), read}}).front());
      if (wrong.empty() || key->is_excused) return true;
      const bool may_lag =
          key->bucket == "carts" || (key->bucket == "strict" && cluster_.plan().regions);
      if (may_lag && round < kRoundsMax) return false;
      const std::string& value = key->values[key->acknowledged - 1];
      cluster_.Wrong(fmt::format(
          "marks: {} of {}/{} was acknowledged and is not marked as lost, but a read gives: {}",
          value.empty() ? "the delete" : "the value " + value, key->bucket, key->name, wrong));
      return true;
    });
  }
}

// No mark excuses this, because all members have confirmed the removal. The disks show a value
// that a read quorum may miss.
void OperatedKeys::CheckReapedKeys() {
  std::vector<NodeId> hint_owners;
  for (const SimNode* node : cluster_.All()) hint_owners.push_back(node->id());
  for (const auto& [encoded, key] : keys_) {
    if (!key.is_reaped) continue;
    cluster_.rules().ChecksData("operator: a value stays deleted without its tombstone");
    for (const SimNode* node : cluster_.Members()) {
      if (node->Kept(encoded, hint_owners).siblings().empty()) continue;
      return cluster_.Wrong(fmt::format("deleted: {} has {}/{}, whose tombstone was removed",
                                        node->name(), key.bucket, key.name));
    }
  }
}

void OperatedKeys::ReadBack() {
  constexpr std::chrono::seconds kReapingMax{60};
  const auto is_reaped = [&] {
    return std::ranges::none_of(cluster_.Members(), &SimNode::HoldsTombstones);
  };
  if (cluster_.plan().node.reap_after > Duration{} && !cluster_.PassUntil(kReapingMax, is_reaped)) {
    return cluster_.Wrong("deleted: the cluster is healthy, and tombstones are left");
  }
  std::vector<const Key*> promised;
  for (const auto& [encoded, key] : keys_) {
    const char* const rule = key.acknowledged == 1 ? "operator: a put is kept or marked"
                             : key.values[key.acknowledged - 1].empty()
                                 ? "operator: a delete is kept or marked"
                                 : "operator: an overwrite is kept or marked";
    if (cluster_.rules().ChecksData(rule, !key.is_excused)) promised.push_back(&key);
  }
  AwaitValues(std::move(promised));
  CheckReapedKeys();
}

}  // namespace eddy::sim

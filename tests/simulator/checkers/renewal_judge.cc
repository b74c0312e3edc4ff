#include "tests/simulator/checkers/renewal_judge.h"

#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "model/types/reply.h"
#include "tests/simulator/regions/region_plan.h"

namespace eddy::sim {

namespace {

constexpr std::chrono::milliseconds kRenewalTtl{2'000};
constexpr Duration kRenewAfter = kRenewalTtl / 2;
constexpr Duration kReadAfter = kRenewalTtl + kRenewalTtl / 4;

bool HasRenewedValue(const wire::ClientReply& reply) {
  return !reply.error && types::ReplyReader(reply.result).Next()->text == "held";
}

}  // namespace

void RenewalJudge::Step(NodeIndex node) {
  const Lease lease{.key = fmt::format("lease{}", keys_++), .client = node, .set_at = world_.now};
  const std::string ttl = std::to_string(kRenewalTtl.count());
  clients_.Ask(node, RegionClients::Edit(kEverywhereBucket, lease.key, {"SET", "held", "PX", ttl}),
               [this, lease](const wire::ClientReply& reply) {
                 if (!reply.error) to_renew_.push_back(lease);
               });
}

void RenewalJudge::Tick() {
  for (; !to_renew_.empty() && to_renew_.front().set_at + kRenewAfter <= world_.now;
       to_renew_.pop_front()) {
    const Lease& lease = to_renew_.front();
    // It has to be stored before the key expires.
    const auto done = [this, lease](const wire::ClientReply& reply) {
      if (reply.error || types::ReplyReader(reply.result).Next()->number != 1 ||
          world_.now >= lease.set_at + kRenewalTtl) {
        return;
      }
      renewed_.push_back(lease.key);
      to_read_.push_back(lease);
    };
    clients_.Ask(lease.client, RegionClients::Edit(kEverywhereBucket, lease.key, {"PERSIST"}),
                 done);
  }
  for (; !to_read_.empty() && to_read_.front().set_at + kReadAfter <= world_.now;
       to_read_.pop_front()) {
    ReadAfterExpiry(to_read_.front().key);
  }
  for (const Lease& lease : std::exchange(to_clear_, {})) {
    clients_.Ask(lease.client,
                 {.bucket = std::string(kEverywhereBucket),
                  .key = lease.key,
                  .action = wire::DeleteAction{}},
                 [](const wire::ClientReply& /*reply*/) {});
  }
}

void RenewalJudge::ReadAfterExpiry(const std::string& key) {
  const NodeIndex node{static_cast<uint8_t>(random_.Below(plan_.nodes))};
  clients_.Ask(
      node, RegionClients::Get(kEverywhereBucket, key), [=, this](const wire::ClientReply& reply) {
        if (bug_ != PlantedBug::kExpiredClearedLocally || reply.error || HasRenewedValue(reply))
          return;
        to_clear_.push_back({.key = key, .client = node, .set_at = world_.now});
      });
}

void RenewalJudge::ReadBack(NodeIndex node) {
  for (const std::string& key : renewed_) {
    const auto check = [=, this](const wire::ClientReply& reply) {
      --reads_open_;
      if (HasRenewedValue(reply)) return;
      clients_.Violated(
          fmt::format("renewed: n{} does not find {}, whose expiry was removed", node.value, key));
    };
    if (clients_.Ask(node, RegionClients::Get(kEverywhereBucket, key), check)) ++reads_open_;
  }
}

}  // namespace eddy::sim

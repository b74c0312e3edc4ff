#include "tests/simulator/checkers/refusal_checker.h"

#include <algorithm>
#include <variant>

#include <fmt/core.h>

#include "base/hash.h"
#include "tests/simulator/machines.h"

namespace eddy::sim {

RefusalChecker::RefusalChecker(World* world, const Plan* plan,
                               std::function<void(std::string)> fail)
    : world_(*world), plan_(*plan), fail_(std::move(fail)) {}

void RefusalChecker::Submitted(const wire::ClientRequest& request) {
  const auto* const put = std::get_if<wire::PutAction>(&request.action);
  const auto bucket = std::ranges::find(plan_.buckets, request.bucket, &BucketPlan::name);
  if (put == nullptr || bucket == plan_.buckets.end()) return;
  const bool overwrites =
      put->context.empty() && bucket->properties.conflict == node::Conflict::kLastWriter;
  const bool is_plain = !overwrites && request.quorum.pw.value_or(bucket->properties.pw) == 0 &&
                        plan_.machine_of.empty();
  if (!world_.rules.Checks("a put that w nodes have stored is acknowledged", is_plain)) return;
  submissions_.emplace(Hash64(put->value), Submission{.request = request.id, .at = world_.now});
}

void RefusalChecker::Applied(NodeIndex at, const AppliedWrite& write) {
  if (write.sibling == nullptr) return;
  const auto submission = submissions_.find(Hash64(write.sibling->value));
  // The node may have placed the put by layouts that have ended since.
  if (submission == submissions_.end() ||
      submission->second.at <= layouts_changed_at_[at.value] + plan_.views.most) {
    return;
  }
  puts_[at.value][write.operation] = {.request = submission->second.request,
                                      .record_hash = Hash64(write.record)};
}

void RefusalChecker::Sent(NodeIndex from, NodeIndex to, const wire::PeerMessage& message) {
  if (const auto* const reply = std::get_if<wire::ForwardReply>(&message))
    return Answered(from, reply->reply);
  if (const auto* const notice = std::get_if<wire::FailureNotice>(&message);
      notice != nullptr && notice->kind == wire::FailureNotice::Kind::kHung) {
    return PeerDown(from, Machines::IndexOf(notice->node));
  }
  const auto* const write = std::get_if<wire::WriteRequest>(&message);
  if (write == nullptr || write->background) return;
  std::map<uint64_t, Put>& puts = puts_[from.value];
  if (const auto put = puts.find(write->op); put != puts.end()) {
    put->second.confirmed.erase(to);
  } else if (write->op == 0 && !write->hint_for.IsNone()) {
    const uint64_t hash = Hash64(write->record);
    for (auto& [operation, each] : puts) {
      if (each.record_hash == hash && each.error.empty()) each.unasked.insert(to);
    }
  }
}

void RefusalChecker::Delivered(NodeIndex to, NodeIndex from, const wire::PeerMessage& message) {
  const auto* const reply = std::get_if<wire::WriteReply>(&message);
  if (reply == nullptr || reply->error || reply->is_arrival) return;
  const auto found = puts_[to.value].find(reply->op);
  if (found == puts_[to.value].end()) return;
  Put& put = found->second;
  if (put.disconnected.contains(from)) return;
  put.confirmed.insert(from);
  if (!put.error.empty()) Check(to, put, put.others_needed);
}

void RefusalChecker::Answered(NodeIndex at, const wire::ClientReply& reply) {
  std::map<uint64_t, Put>& puts = puts_[at.value];
  const auto found = std::ranges::find_if(puts, [&](const auto& each) {
    return each.second.request == reply.id && each.second.error.empty();
  });
  if (found == puts.end()) return;
  if (!reply.error || reply.error->code != Code::kUnknownOutcome ||
      reply.answered >= reply.needed) {
    puts.erase(found);
    return;
  }
  ++refusals_checked_;
  Put& put = found->second;
  put.error = reply.error->text;
  if (!put.error.contains("no other can be reached")) {
    // The coordinator's own sync may be what has missed the deadline.
    Check(at, put, reply.needed);
    puts.erase(found);
    return;
  }
  const bool has_own_copy = !put.error.contains("(this node: ");
  put.others_needed = reply.needed - (has_own_copy ? 1U : 0U);
  put.confirmed.merge(put.unasked);
  Check(at, put, put.others_needed);
}

void RefusalChecker::PeerDown(NodeIndex at, NodeIndex peer) {
  for (auto& [operation, put] : puts_[at.value]) {
    if (!put.confirmed.contains(peer)) put.disconnected.insert(peer);
  }
}

void RefusalChecker::Check(NodeIndex coordinator, const Put& put, size_t others_needed) {
  const size_t others = put.confirmed.size();
  if (others < others_needed) return;
  fail_(fmt::format("refusal: put #{} has reached {} nodes beside n{}, which has answered: {}",
                    put.request.sequence, others, coordinator.value, put.error));
}

}  // namespace eddy::sim

#include "server/admin/changes/held_replies.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/admin/admin_calls.h"

namespace eddy::server {

namespace {

using Json = nlohmann::ordered_json;

bool WaitsForVote(const wire::AdminRequest& request) {
  if (request.call != "settings.change") return false;
  const AdminAnswer arguments = AdminArgumentsOf(request);
  return arguments && arguments->value("wait", Json()) == true &&
         arguments->value("plan", Json()) != true;
}

void ReportUnknownOutcome(std::string text, wire::AdminReply* reply) {
  reply->result.clear();
  reply->error = Error{Code::kUnknownOutcome, std::move(text)};
}

}  // namespace

void HeldReplies::Run(MonotonicTime now, const wire::AdminRequest& request,
                      const std::function<wire::AdminReply()>& call, Front::Answered answered) {
  const uint64_t revision = cluster_.log_revisions().newest;
  const auto& orders = cluster_.book().orders();
  const cluster::OrderId latest = orders.empty() ? cluster::OrderId() : orders.rbegin()->first;
  Held held{.sync_deadline = now + kSyncWaitMax, .reply = call(), .answered = std::move(answered)};
  if (held.reply.error) return held.answered(std::move(held.reply));

  if (cluster_.log_revisions().newest != revision) {
    held.log_revision = cluster_.log_revisions().newest;
    for (const auto& [id, order] : cluster_.book().orders()) {
      if (id > latest) held.orders.push_back(id);
    }
  }
  if (WaitsForVote(request)) {
    const Json result = Json::parse(held.reply.result);
    if (result.contains("waits_for")) {
      ReportUnknownOutcome("the change is accepted, but waits for " + result.value("waits_for", ""),
                           &held.reply);
    } else {
      held.vote = result.at("order").get<std::string>();
    }
  }
  if (held.log_revision == 0 && held.vote.empty()) return held.answered(std::move(held.reply));
  held_.push_back(std::move(held));
}

// An order that has left the book needs no sync, because the members have voted on it or ended it.
bool HeldReplies::IsDurable(const Held& held) const {
  const auto is_open = [this](cluster::OrderId id) {
    return cluster_.book().orders().contains(id);
  };
  return cluster_.log_revisions().stored >= held.log_revision ||
         (!held.orders.empty() && std::ranges::none_of(held.orders, is_open));
}

bool HeldReplies::LacksVote(const Held& held) const {
  return !held.vote.empty() && !cluster_.settings().HasMade(held.vote);
}

bool HeldReplies::Waits(MonotonicTime now, const Held& held) const {
  return (!IsDurable(held) && now < held.sync_deadline) ||
         (LacksVote(held) && cluster_.Waits(held.vote));
}

void HeldReplies::Release(MonotonicTime now) {
  // A caller that gets its reply may make the next call at once.
  std::vector<Held> released;
  for (Held& each : std::exchange(held_, {})) {
    (Waits(now, each) ? held_ : released).push_back(std::move(each));
  }
  for (Held& each : released) {
    if (!IsDurable(each)) {
      ReportUnknownOutcome(
          "this node could not store the command on its disk, but other members may carry it out: "
          "check 'eddyctl status', and repeat the command on another node if it had no effect",
          &each.reply);
    } else if (LacksVote(each)) {
      ReportUnknownOutcome(
          "another client changed the same setting, or no majority of the members agreed in time: "
          "check whether the change took effect, and repeat it if not",
          &each.reply);
    }
    each.answered(std::move(each.reply));
  }
}

}  // namespace eddy::server

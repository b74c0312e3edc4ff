#include "server/admin/changes/order_waits.h"

#include <utility>

namespace eddy::server {

void OrderWaits::Add(MonotonicTime now, const cluster::Cluster& cluster, wire::AdminReply reply,
                     Front::Answered answered) {
  waiting_.push_back({.revision = cluster.log_revisions().newest,
                      .until = now + kWaitMax,
                      .reply = std::move(reply),
                      .answered = std::move(answered)});
}

void OrderWaits::Look(MonotonicTime now, const cluster::Cluster& cluster) {
  while (!waiting_.empty()) {
    const bool is_safe = cluster.log_revisions().stored >= waiting_.front().revision ||
                         cluster.book().orders().empty();
    if (!is_safe && now < waiting_.front().until) return;
    Waiting first = std::move(waiting_.front());
    waiting_.pop_front();
    if (!is_safe) {
      first.reply.result.clear();
      first.reply.error = Error{
          Code::kUnknownOutcome,
          "this node could not store the order on its disk, but other members may carry it out: "
          "check 'eddyctl status', and repeat the command on another node if the order is missing"};
    }
    first.answered(std::move(first.reply));
  }
}

}  // namespace eddy::server

#include "server/resp/programs/resp_reads.h"

#include <utility>

namespace eddy::server {

namespace {

// As many as a connection runs at once.
constexpr size_t kWindowMax = 256;

}  // namespace

// Owned by the requests that are under way. If the node drops them all because it stops, the steps
// that wait for one are destroyed.
struct RespReads::Link {
  explicit Link(RespReads* owner) : reads(owner) {}
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  ~Link() {
    if (steps) steps.destroy();
  }

  RespReads* reads;  // null once the steps have ended
  std::coroutine_handle<> steps;
};

RespReads::RespReads(Front* front, size_t count, RequestAt request_at)
    : front_(front), count_(count), request_at_(std::move(request_at)) {}

RespReads::~RespReads() {
  if (const std::shared_ptr<Link> link = link_.lock()) link->reads = nullptr;
}

RespReads::NextReply RespReads::Next() {
  std::shared_ptr<Link> link = link_.lock();
  if (link == nullptr) link_ = link = std::make_shared<Link>(this);
  while (taken_ + replies_.size() < count_ && replies_.size() < kWindowMax &&
         window_.MayStart(replies_.size())) {
    Begin(link);
  }
  return NextReply(this);
}

void RespReads::Begin(const std::shared_ptr<Link>& link) {
  const size_t index = taken_ + replies_.size();
  replies_.emplace_back();
  std::optional<wire::ClientRequest> request = request_at_(index);
  if (!request) {
    replies_.back().emplace();
    return;
  }
  front_->Submit(*std::move(request), [link, index](wire::ClientReply&& reply) {
    RespReads* const reads = link->reads;
    if (reads == nullptr) return;
    reads->window_.NoteReply(reply.result.size());
    reads->replies_[index - reads->taken_] = std::move(reply);
    if (index == reads->taken_ && link->steps) std::exchange(link->steps, nullptr).resume();
  });
}

void RespReads::NextReply::await_suspend(std::coroutine_handle<> steps) {
  if (const std::shared_ptr<Link> link = reads_->link_.lock()) {
    link->steps = steps;
  } else {
    steps.destroy();
  }
}

wire::ClientReply RespReads::NextReply::await_resume() {
  wire::ClientReply reply = *std::move(reads_->replies_.front());
  reads_->replies_.pop_front();
  ++reads_->taken_;
  return reply;
}

}  // namespace eddy::server

#include "server/api/redis/programs/resp_reads.h"

#include <utility>

namespace eddy::server {

namespace {

// As many as a connection runs at once.
constexpr size_t kWindowMax = 256;

}  // namespace

RespReads::RespReads(Front* front, size_t count, RequestAt request_at)
    : front_(front), count_(count), request_at_(std::move(request_at)) {}

Future<wire::ClientReply> RespReads::Next() {
  while (taken_ + replies_.size() < count_ && replies_.size() < kWindowMax &&
         window_->MayStart(replies_.size())) {
    replies_.push_back(Begin(taken_ + replies_.size()));
  }
  Future<wire::ClientReply> next = std::move(replies_.front());
  replies_.pop_front();
  ++taken_;
  return next;
}

Future<wire::ClientReply> RespReads::Begin(size_t index) {
  Future<wire::ClientReply> future;
  if (std::optional<wire::ClientRequest> request = request_at_(index)) {
    front_->Submit(*std::move(request),
                   [window = window_, resolve = future.Callback()](wire::ClientReply&& reply) {
                     window->NoteReply(reply.result.size());
                     resolve(std::move(reply));
                   });
  } else {
    future.Callback()(wire::ClientReply());
  }
  return future;
}

}  // namespace eddy::server

// Runs the operations of one batch side by side, so that they share messages between nodes and the
// syncs of their logs, and puts their results together. Loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/api/front.h"
#include "server/api/http/data/batch_call.h"
#include "server/api/http/data/batch_turn.h"
#include "server/api/http/data/frames.h"
#include "server/memory/reply_memory.h"

namespace eddy::server {

class BatchRun : public std::enable_shared_from_this<BatchRun> {
 public:
  // Beyond this, gets return the sizes of their values. The first value is always returned.
  static constexpr size_t kValueBytesMax = size_t{16} << 20;

  using Done = std::move_only_function<void(const HttpReply&)>;

  // Borrows the front. Without a turn, or once its connection has closed, it waits for nobody.
  BatchRun(Front* front, std::weak_ptr<BatchTurn> turn, BatchCalls calls,
           std::optional<wire::SessionToken> session, bool has_frames, Done done);

  // The run lives until it has called `done`, perhaps from inside, or until its connection closes
  // while it waits for a turn. `charge` may be null.
  void Begin(std::unique_ptr<ReplyMemory::Charge> charge);
  // Instead of Begin.
  void Refuse(const HttpReply& refusal) { done_(refusal); }

 private:
  void SubmitMore();
  bool MaySubmitNext();
  void Take(size_t place, wire::ClientReply&& reply);

  Front* const front_;
  const std::weak_ptr<BatchTurn> turn_;
  BatchCalls calls_;
  std::optional<wire::SessionToken> session_;
  Done done_;
  std::unique_ptr<ReplyMemory::Charge> charge_;
  ReplyDocument document_;
  std::vector<std::string> results_;  // JSON objects
  size_t submitted_ = 0;
  size_t answered_ = 0;
  size_t value_bytes_ = 0;
};

}  // namespace eddy::server

// The commands, transactions and scripts of one connection that wait to be sent to the leader of a
// replicated log. They leave in order, in batches (server/resp/programs/resp_batch.h) where those
// are cheaper than separate requests. Whatever a batch has not run returns to the front of the
// queue once all batches in flight are answered, and nothing leaves meanwhile.
//
// It sends nothing itself, and its pipeline bounds it. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/resp/programs/resp_batch.h"
#include "server/resp/resp_writer.h"
#include "wire/client_message.h"

namespace eddy::server {

// As in RespPipeline.
using RespFinish = std::move_only_function<void(const std::function<void(RespWriter*)>&)>;

struct RespQueuedProgram {
  std::string part;                                 // of RespBatchPartOf
  std::vector<std::string> keys;                    // at least one
  std::move_only_function<void(RespFinish)> alone;  // runs it outside a batch
};

class RespSendQueue {
 public:
  struct Entry {
    uint64_t place = 0;  // of its command, in the order of the replies
    uint32_t part = 0;   // of that command
    uint32_t database = 0;
    size_t bytes = 0;
    bool writes = false;
    bool has_log = true;
    bool may_batch = false;
    bool is_refused = false;
    wire::ClientRequest request = {};  // unless it has a program
    std::unique_ptr<RespQueuedProgram> program = nullptr;
  };
  enum class Next : uint8_t {
    kNothing,
    kRefusal,  // Pop, and answer with `refusal`
    kRequest,  // Pop, and send it
    // These two must wait until all popped entries are answered.
    kProgram,  // Pop, and run it alone
    kBatch,    // TakeBatch
  };
  using Answers = std::vector<std::pair<Entry, wire::ClientReply>>;

  explicit RespSendQueue(const RespBatchLimits& limits)
      : limits_(limits), parts_max_(limits.parts_max) {}

  void PushBack(Entry&& entry) { waiting_.push_back(std::move(entry)); }
  // For the parts of the program that runs alone.
  void PushFront(Entry&& entry) { waiting_.push_front(std::move(entry)); }
  size_t waiting() const { return waiting_.size(); }
  bool idle() const { return waiting_.empty() && batches_.empty(); }

  // Decides how the first entry leaves.
  Next Plan();
  const Entry& front() const { return waiting_.front(); }
  Entry Pop();
  // `id` is not 0, and no other batch of this node has had it.
  wire::ClientRequest TakeBatch(uint64_t id);
  // Takes the reply to that request, and returns the entries that it has settled.
  Answers EndBatch(uint64_t id, const wire::ClientReply& reply);

  // The write at this place has failed. If its client is to retry it, the later entries that have
  // not run are refused too, because they would overtake it.
  void NoteFailure(uint64_t place, const Error& error);
  wire::ClientReply refusal() const { return {.error = refusal_}; }

 private:
  struct Batch {
    uint64_t id = 0;
    std::string first_key;
    std::vector<Entry> entries = {};  // once it is answered, those that have not run
    bool writes = false;
    bool is_answered = false;
  };

  // How many of the first entries fit into one batch.
  size_t CountForBatch() const;
  bool IsWorthABatch(size_t count) const;
  Answers Settle(Batch* batch, const wire::ClientReply& reply);

  const RespBatchLimits limits_;
  size_t parts_max_;  // follows the number that the leader gets through
  std::deque<Entry> waiting_;
  std::deque<Batch> batches_;  // oldest first
  std::optional<Error> refusal_;
};

}  // namespace eddy::server

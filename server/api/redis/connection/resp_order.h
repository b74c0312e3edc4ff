// The order of one connection's commands in a database with a replicated log. They take effect in
// the order of their arrival, however the nodes delay, refuse or resend requests, because only one
// of these is in flight:
//
//   one command       as a request, or as steps
//   some reads        singly or in runs; a reply that overtakes another one is dropped, and its
//                     reads are repeated
//   some batches      each runs only after its predecessor (server/api/redis/programs/resp_batch.h)
//
// After a temporary failure, the commands that have arrived behind it are refused.
//
// It has no socket and no clock, and its host bounds the number of commands. Loop thread only.
//
// A request can be delayed at a dozen places before the leader's vote, and keeping the order at
// each of them would leave gaps in between. The leader still lines up each connection's requests
// (node/features/log/connection_order.h), and so does admission. That makes repeated reads rare.
//
// A batch records its replies with its writes, so a resent read returns what it saw the first time.
// A batch therefore ends when its commands and their expected replies reach 1 MiB. Each database
// has its own log, so a pipeline waits for a vote at each change of database.
//
// A failed pipeline gets errors instead of being closed, because some libraries resend unanswered
// commands. If the pipeline is still arriving, its end is unknown, so the connection closes. SELECT
// still runs, because later writes could otherwise go to the wrong database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/redis/connection/read_run_pacer.h"
#include "server/api/redis/connection/resp_writer.h"
#include "server/api/redis/programs/resp_batch.h"
#include "server/api/redis/resp_command.h"
#include "wire/client_message.h"

namespace eddy::server {

// As in RespPipeline.
using RespFinish = std::move_only_function<void(const std::function<void(RespWriter*)>&)>;

// A command that is not one request on one key.
struct RespOrderedProgram {
  std::move_only_function<void(RespFinish)> steps;  // run it outside a batch
  std::string part = {};                            // of RespBatchPartOf; empty: it joins no batch
  std::vector<std::string> keys = {};
  bool prefers_steps = false;  // to a batch that holds nothing else
  bool may_block = false;
  bool may_grow = true;
  // Called unless the steps run. It may change the reply, which is empty after an error.
  std::move_only_function<void(std::string* reply)> on_reply = nullptr;
};

class RespOrder {
 public:
  struct Command {
    uint64_t place = 0;  // in the order of the replies
    size_t bytes = 0;
    size_t padded_bytes = 0;  // in a cache, as in node::PaddedBytesOf
    bool writes = false;
    bool may_batch = false;
    bool may_join_run = false;         // it is a plain read or an MGET
    size_t run = 0;                    // commands in the run that was sent with it as the first
    bool overlaps = false;             // it arrived while others were in flight; set by Add
    wire::ClientRequest request = {};  // unless it has a program
    std::unique_ptr<RespOrderedProgram> program = nullptr;

    bool is_plain_read() const { return !writes && program == nullptr; }
  };

  enum class SentAs : uint8_t { kRequest, kPartOfBatch, kPartOfRun };

  class Host {
   public:
    virtual ~Host() = default;
    // Whether there is memory for another request beside so many reads.
    virtual bool MaySend(size_t reads) = 0;
    // Its reply goes to OnReply, later.
    virtual void Send(uint64_t place, wire::ClientRequest&& request) = 0;
    // Not 0, and no other batch of this node has had it.
    virtual uint64_t NewBatchId() = 0;
    // Whether the replies before this place have left.
    virtual bool IsFirst(uint64_t place) const = 0;
    // EndSteps has to follow, perhaps from inside.
    virtual void RunSteps(uint64_t place, RespOrderedProgram* program) = 0;
    // Calls Fail for a temporary error.
    virtual void Settle(const Command& command, wire::ClientReply&& reply, SentAs sent_as) = 0;
  };

  // Borrows the host.
  explicit RespOrder(Host* host) : host_(*host) {}

  // Whether the command may be parsed before the earlier ones are answered. The others act at the
  // client's node as soon as they are parsed.
  bool MayFollow(const RespCommand& command) const;
  // Requires the database of the unanswered commands, if there are any. Borrows the limits.
  void Add(Command&& command, uint32_t database, const RespBatchLimits* limits);
  // Sends what may leave now. True: it has refused commands, whose replies can leave.
  bool Advance();
  void OnReply(uint64_t place, wire::ClientReply&& reply);
  void EndSteps() { steps_at_.reset(); }
  // The place of the steps that are running.
  std::optional<uint64_t> steps_at() const { return steps_at_; }
  // Whether no command is unanswered, apart from those steps.
  bool empty() const { return commands_.empty(); }

  // The command at this place has got a temporary error, or has an unknown outcome.
  void Fail(uint64_t place, std::string_view error);
  bool has_failed() const { return failure_.has_value(); }
  bool Refuses(uint64_t place) const { return failure_ && place > failure_->place; }
  // Requires a failure.
  wire::ClientReply Refusal() const;
  // The error in place of a reply that the client's node has given by itself, such as PONG or
  // QUEUED. Empty: the reply stands. Requires that its place is refused.
  std::string ErrorInPlaceOf(const RespCommand& command, std::string_view reply) const;

  // In bytes since the connection began.
  struct Input {
    uint64_t parsed = 0;
    uint64_t arrived = 0;
  };
  // All parsed commands are answered, and the client is about to see that. The failure ends if
  // nothing else has arrived.
  void NoteAnswered(const Input& input);
  // Whether a command that ends at this byte belongs to a failed pipeline that is still arriving.
  // Its end is then unknown, so the connection has to close.
  bool IsStillArriving(uint64_t end) const { return failure_ && end > failure_->input_end; }

 private:
  struct Batch {
    uint64_t id = 0;
    uint64_t place = 0;  // of its first command
    size_t commands = 0;
    std::string first_key = {};
    bool writes = false;
    bool may_be_followed = false;  // by another batch, before its reply
    bool reserves = false;         // RespProgram::reserved_bytes
    std::optional<wire::ClientReply> reply = {};
  };
  struct Failure {
    uint64_t place = 0;
    std::string error;
    uint64_t input_end = UINT64_MAX;
  };

  bool is_idle() const { return requests_ == 0 && batches_.empty() && !steps_at_; }
  // False: the first unsent command has to wait.
  bool SendNext();
  // How many of the unsent commands leave as a batch; 0: the first one leaves by itself.
  size_t CountForBatch() const;
  size_t ExpectedReplyBytes(const Command& command) const;
  // For the next batch, which has so many commands. Nullopt: its size shows what it adds.
  std::optional<uint32_t> ReservationFor(size_t count) const;
  // False: the first unsent command begins no run.
  bool SendRun();
  void SendRequest();
  void SendBatch(size_t count);
  void EndRequest(uint64_t place, wire::ClientReply&& reply);
  void EndRun(wire::ClientReply&& reply);
  void EndBatch(const Batch& batch, wire::ClientReply&& reply);
  // The first so many commands have not run as a batch, which may be due to any of them.
  void Unbatch(size_t count);
  void SettleFirst(wire::ClientReply&& reply, SentAs sent_as = SentAs::kRequest);

  static constexpr size_t kReadsMax = 256;

  Host& host_;
  uint32_t database_ = 0;
  const RespBatchLimits* limits_ = nullptr;

  std::deque<Command> commands_;  // unanswered
  size_t sent_ = 0;               // the first so many of them
  size_t requests_ = 0;           // in flight, outside batches
  std::vector<Batch> batches_;    // in flight, oldest first
  std::optional<uint64_t> steps_at_;
  // A sent command has to leave again, with all behind it, once nothing is in flight.
  bool rewinds_ = false;
  bool is_advancing_ = false;
  std::optional<Failure> failure_;

  // These two follow the numbers that get through.
  size_t parts_max_ = SIZE_MAX;
  size_t reads_max_ = kReadsMax;

  size_t reserved_bytes_ = 0;     // rises when batches in a cache stop early
  size_t usual_reply_bytes_ = 0;  // of the commands that are not plain reads
  ReadRunPacer pacer_;
};

}  // namespace eddy::server

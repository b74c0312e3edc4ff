// One connection's commands on their way through the node. Many are in flight at once and complete
// in any order, and yet
//   - replies leave in the order of the commands;
//   - in any one hash slot, the commands of the connection act one after another, as they would in
//     Redis (server/api/redis/connection/resp_lanes.h), and none runs behind a failed one
//     (server/api/redis/connection/failed_slots.h);
//   - in a database with a replicated log, server/api/redis/connection/resp_order.h sends the
//     commands instead, and none overtakes another one, whatever their keys.
// A command is one place in the reply order; it has one operation per key. Bounded by its limits.
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/time.h"
#include "server/api/front.h"
#include "server/api/redis/connection/awaited_writes.h"
#include "server/api/redis/connection/failed_slots.h"
#include "server/api/redis/connection/resp_lanes.h"
#include "server/api/redis/connection/resp_order.h"
#include "server/api/redis/connection/resp_writer.h"
#include "server/api/redis/programs/resp_put_back.h"
#include "server/api/redis/resp_command.h"
#include "server/net/input_age.h"
#include "server/net/session.h"
#include "wire/client_message.h"

namespace eddy::server {

class RespStatistics;
class RespTimes;
struct RespClient;

// Writes the reply of a read or of a plain write that went well.
using RespRender = void (*)(const wire::ClientReply& reply, RespWriter* writer);

// How the operations of one command make one reply.
enum class RespGather : uint8_t {
  kOne,     // one operation, which says it all
  kValues,  // an array of what each answers
  kCount,   // the sum of what they answer
  kAll,     // OK
};

struct RespPipelineLimits {
  size_t operations_max = 256;  // given to the node at once; the others queue here
  size_t commands_max = 1024;   // whose replies have not left; beyond it no input is taken
  // Of commands and replies that are held; may be passed by the last command taken.
  size_t held_bytes_max = 4 * kValueBytesMax;
};

class RespPipeline final : RespOrder::Host, RespLanes::Host {
 public:
  RespPipeline(Front* front, Outlet* outlet, const RespPipelineLimits& limits);
  ~RespPipeline() override;
  RespPipeline(const RespPipeline&) = delete;
  RespPipeline& operator=(const RespPipeline&) = delete;

  // Whether another command may come. When not, the outlet is woken once it may.
  bool HasRoom() const;
  // Whether replies are still to come.
  bool Awaits() const { return first_place_ != end_place_; }
  bool AwaitsWrite() const { return places_with_writes_ > first_place_; }
  bool closed() const { return closed_; }
  // Whether a reply may reach nobody.
  bool HasLostClient() { return closed_ || outlet_->HasHungUp(); }
  bool ending() const { return ending_; }  // since AnswerAndClose
  // Commands and replies that are held, and what is kept for those to come.
  size_t memory_bytes() const {
    return held_bytes_ + places_.capacity() * sizeof(Place) + lanes_.memory_bytes();
  }
  // Keeps nothing for commands to come. Requires that none is awaited.
  void Rest();
  // Submits the operations that were waiting, as far as the limits and the outlet allow. Commands
  // for a replicated log, and reads that may form a run, wait for this call, so that those which
  // arrive together share a request.
  void SubmitReady();
  void AllowReadRuns(bool allowed) { allows_runs_ = allowed; }
  // Without a log: commands in one hash slot may form batches within these borrowed limits.
  void AllowSlotBatches(const RespBatchLimits* limits) { slot_batching_ = limits; }

  // For the commands that follow; those before keep theirs.
  RespVersion version() const { return version_; }
  void set_version(RespVersion version) { version_ = version; }

  // A reply that is known at once, in its place. The writer serves until the next call.
  RespWriter Answer();
  // A reply that comes later, in its place. What is returned is called once, with what writes the
  // reply, and perhaps when the connection has gone.
  using Write = std::function<void(RespWriter* writer)>;
  std::move_only_function<void(const Write&)> AnswerLater();
  // A command of many steps, in its place: it begins when all before it have ended, and none after
  // it begins before it has. What `run` gets is called once, at the end.
  using Finish = RespFinish;
  using Steps = std::move_only_function<void(Finish)>;
  void RunAlone(Steps run);
  bool is_alone() const { return is_alone_; }
  // Whether the current command, which has so many bytes, may become part of a batch.
  bool MayBatch(size_t bytes) const {
    return batching_ != nullptr && bytes <= batching_->part_bytes_max;
  }
  // A program that later commands may follow before its reply. Requires MayBatch.
  void RunInOrder(RespOrderedProgram program, bool writes);
  // As RunAlone, but it does not begin before EndGathering: until then more commands may come, and
  // those that follow it directly may be answered with it.
  void Gather(Steps run);
  bool gathers() const { return gathers_; }
  bool GatheredIsLast() const { return alone_place_ + 1 == end_place_; }
  void EndGathering();
  // As RunAlone, but beside others of its kind: it touches keys of this hash slot alone.
  void RunInSlot(uint16_t slot, Steps run);
  bool has_slots() const { return !slots_.empty(); }
  // There is no room until all replies have left.
  void AwaitReplies() { awaits_replies_ = true; }
  RespOrder& order();
  // Whether the commands that come now are behind a failure, and have to be refused.
  bool has_failed() const { return order_ != nullptr && order_->has_failed(); }
  FailedSlots& failed_slots() { return failed_slots_; }
  // Without a log: whether the current command has become steps that have not ended.
  bool HasOpenSteps(uint64_t places) {
    return end_place_ > std::max(places, first_place_) && PlaceAt(end_place_ - 1).has_steps;
  }
  // Requires that. They are refused behind a failure in this slot, and their own failure is one.
  void SetSlotOfSteps(RespSlot slot) { PlaceAt(end_place_ - 1).slot = slot; }
  // Answers the current command with a temporary error.
  void Refuse(std::string_view error);
  // Refuses the commands that wait behind a blocked one, if there are any.
  void RefuseQueued(std::string_view why);
  // Outside of all places, but behind earlier pushes. A client that does not take them is
  // disconnected in the end.
  void Push(const Write& write);
  void Push(const std::shared_ptr<SharedOutput>& message);
  // The same, but not before the replies to what had come when there were so many places().
  void PushBehind(uint64_t places, const Write& write);
  // A command of one operation. Where nothing renders the reply, it is what the key's command
  // answers.
  void Run(wire::ClientRequest&& request, RespRender render = nullptr);
  // A command of many: Open, then Add so many times. `operations` is at least 1, and with a
  // replicated log at most 1.
  void Open(RespGather gather, size_t operations, RespRender render = nullptr);
  void Add(wire::ClientRequest&& request);
  // Steps that do the same for the next place. They make each request only when there is room for
  // it, and send a long reply as its values arrive.
  using MakePart = std::move_only_function<wire::ClientRequest(size_t index)>;
  Steps StepsOfParts(RespGather gather, size_t count, MakePart make);
  AwaitedWrites& writes() { return writes_; }
  // For steps, which send their requests themselves. It may outlive the pipeline.
  class Handle {
   public:
    explicit Handle(std::shared_ptr<RespPipeline*> anchor, bool only_reads = false,
                    uint64_t place = 0)
        : anchor_(std::move(anchor)), only_reads_(only_reads), place_(place) {}
    // These two as in AwaitedWrites. They do nothing for a read-only command, although its program
    // is sent as a write.
    void NoteRequest(std::string_view bucket, std::optional<std::string_view> key) const;
    void NoteWrite(const wire::ClientReply& reply) const;
    // The steps are about to end with this error, which is temporary (RespIsTemporary).
    void NoteFailure(std::string_view error) const;

   private:
    std::shared_ptr<RespPipeline*> anchor_;
    bool only_reads_;
    uint64_t place_;  // of steps that run beside others
  };
  Handle handle() const {
    return Handle(anchor_, command_ != nullptr && (command_->flags & RespCommand::kReadOnly) != 0,
                  end_place_);
  }
  // The last reply (as RESP bytes): the connection closes behind it, and no more input is taken.
  void AnswerAndClose(std::string bytes);
  // Sends what is under way nowhere, and closes now.
  void Close();

  // How long commands take is told to `times`, as commands of `client`; both outlive this. The
  // client's id also names the connection to the node.
  void TellTimes(RespTimes* times, const RespClient* client) {
    times_ = times;
    client_ = client;
  }
  // Likewise, for the replies.
  void TellReplies(RespStatistics* statistics) { statistics_ = statistics; }
  // The replies given between these two calls are those of `command`; null: of an unknown one.
  // `batching`: null unless it is for a replicated log, which may change only while no reply is
  // awaited. `has_successor`: more input has arrived behind it.
  void BeginCommand(const RespCommand* command, const RespBatchLimits* batching,
                    bool has_successor) {
    command_ = command;
    batching_ = batching;
    has_successor_ = has_successor;
    is_in_command_ = true;
    awaits_replies_ = false;
  }
  void EndCommand();
  bool has_log() const { return batching_ != nullptr; }
  bool is_pipelined() const { return has_successor_ || Awaits(); }
  // Whether the replies of the commands that follow are dropped (CLIENT REPLY).
  bool silent() const { return silent_; }
  void set_silent(bool silent) { silent_ = silent; }
  // The connection closes in place of the replies of RespEndsStandaloneConnection.
  void CloseOnUnknownOutcome() { closes_on_unknown_ = true; }

  uint64_t places() const { return end_place_; }
  size_t unanswered() const { return end_place_ - first_place_; }
  bool HasAnswered(uint64_t places) const { return places <= first_place_; }
  // The command has come in this turn and was given to the pipeline, which had `places` before. It
  // takes until it has its reply.
  void TakeTime(const RespCommand& command, std::span<const std::string_view> words,
                uint64_t places);

  // Likewise, for a pop. If its client may have timed out and has hung up when the reply is due,
  // the elements are put back, and the reply becomes an error.
  void NotePop(RespPop pop, uint64_t places);
  // The client waits for a reply, perhaps to a command that is held back.
  void NoteWaiting(MonotonicTime now) {
    if (!waits_since_) waits_since_ = now;
  }

 private:
  struct Place {
    RespGather gather = RespGather::kOne;
    RespVersion version = RespVersion::k2;
    bool is_local = false;  // answered when it was parsed, without a request
    bool closes = false;
    bool silent = false;
    bool has_steps = false;
    std::optional<RespSlot> slot;  // of the steps
    uint32_t operations = 0;
    uint32_t open = 0;  // operations that have not ended
    uint32_t failed = 0;
    bool unknown = false;  // whether `error` is of unknown outcome
    std::string error;     // the gravest of those that failed
    RespRender render = nullptr;
    wire::ClientReply reply;           // of one operation
    std::string bytes;                 // or the reply as it will be sent
    std::vector<std::string> results;  // of kValues, by part
    // How many of them have been sent, once the reply has begun. From then on, a failure is an
    // element of the array.
    std::optional<size_t> streamed;
    int64_t count = 0;  // of kCount
    bool writes = false;
    size_t held_bytes = 0;
    InputAge::Arrival arrival;
    const RespCommand* reply_of = nullptr;
    const RespCommand* command = nullptr;  // that takes since then; null: nobody asks how long
    MonotonicTime since;
    std::string sketch;  // of its words (server/api/redis/resp_times.h)
    std::unique_ptr<RespPop> pop;

    // In a batch or a run, GET and SET answer like any other command.
    void TakeResultOfPart() {
      if (reply_of->group == "string") render = nullptr;
    }
  };

  // Of StepsOfParts, until the last one has begun.
  struct Parts {
    uint64_t place = 0;
    uint32_t count = 0;
    MakePart make;
    Finish finish;
    uint32_t next = 0;
  };

  Place& PlaceAt(uint64_t number) { return places_[number & (places_.size() - 1)]; }
  Place& PushPlace();
  void PushSteps();

  bool MayJoinRun(const wire::ClientRequest& request) const;
  void BeginOperation(uint64_t place, uint32_t part, wire::ClientRequest&& request,
                      const RespLanes::Company& company = {});
  void BeginParts();
  void TakeReply(uint64_t number, uint32_t part, bool writes, wire::ClientReply&& reply);
  // Sends the replies and requests that have waited for a reply of the node.
  void Continue();
  void Fail(Place* place, const wire::ClientReply& reply);
  // It has all that its reply is made of.
  void Complete(Place* place);
  void Render(Place* place);
  // Sends the values of the first place that have arrived in order, before its reply is complete.
  void StreamValues(Place* place);
  bool streams() { return Awaits() && PlaceAt(first_place_).streamed; }
  void RenderError(const Place& place, RespWriter* writer);
  // Whether a write may run behind the place that is leaving, or behind the current command.
  bool MayWriteFollow();
  // Whether its error stays until that is known. If those writes are refused too, as by a node that
  // is starting, the client may retry them all.
  bool ErrorAwaitsWrites(const Place& first) const;
  // The first place is about to leave.
  void EndWaiting();
  // For a pop whose reply the output holds from `start` on.
  void PutBackIfAbandoned(const Place& place, size_t start);
  // Counts the reply that the output holds from `start` on, and withdraws it if it is not to leave.
  void Review(Place* place, size_t start);
  // False once the connection closes: touch nothing after that.
  bool Flush();
  void BeginAlone();
  // False if the connection is closed, or closes now because `unread_bytes` are too many.
  bool MayPush(size_t unread_bytes);
  // How many places have to leave before the next push.
  uint64_t PlacesBeforePush();
  // The reply of an open place has come.
  void Fill(uint64_t number, const Write& write);

  // RespLanes::Host.
  bool MaySubmit(size_t reads) override { return outlet_->MayStart(reads); }
  void Submit(uint64_t place, wire::ClientRequest&& request, RespLanes::Queue sent) override;
  void SettlePart(RespLanes::Part part, wire::ClientReply&& reply,
                  RespLanes::SentAs sent_as) override;
  void NoteFailure(RespSlot slot, uint64_t place, const Error& error) override {
    failed_slots_.Add(slot, place, error.text);
  }

  // RespOrder::Host.
  bool MaySend(size_t reads) override;
  void Send(uint64_t place, wire::ClientRequest&& request) override;
  uint64_t NewBatchId() override;
  bool IsFirst(uint64_t place) const override { return place == first_place_; }
  void RunSteps(uint64_t place, RespOrderedProgram* program) override;
  void Settle(const RespOrder::Command& command, wire::ClientReply&& reply,
              RespOrder::SentAs sent_as) override;

  Front* const front_;
  Outlet* const outlet_;
  InputAge* const input_age_;  // may be null
  const RespPipelineLimits limits_;
  // Outlives this object in the callbacks of operations under way, which find it null then.
  const std::shared_ptr<RespPipeline*> anchor_;
  RespTimes* times_ = nullptr;
  const RespClient* client_ = nullptr;
  RespStatistics* statistics_ = nullptr;
  const RespCommand* command_ = nullptr;
  std::optional<size_t> answered_from_;  // in the output, if command_ has answered without a place
  bool silent_ = false;
  bool closes_on_unknown_ = false;

  RespVersion version_ = RespVersion::k2;
  bool ending_ = false;  // the last reply has its place
  bool closed_ = false;
  std::optional<MonotonicTime> waits_since_;  // for the next reply
  // Once a reply was late. The pops behind it may be quick, and still find their client gone.
  bool may_have_timed_out_ = false;
  AwaitedWrites writes_;
  uint64_t places_with_writes_ = 0;  // all later ones only read

  // The places [first_place_, end_place_), at their number modulo the size (a power of two).
  std::vector<Place> places_;
  uint64_t first_place_ = 0;
  uint64_t end_place_ = 0;
  // The command that runs alone: until it has begun, and until it has ended.
  Steps alone_;
  bool is_alone_ = false;
  bool gathers_ = false;
  uint64_t alone_place_ = 0;
  std::vector<uint16_t> slots_;  // in which commands run
  bool awaits_replies_ = false;
  size_t held_bytes_ = 0;
  std::map<uint64_t, std::string> pushed_;  // by PushBehind, for places that have not left

  RespLanes lanes_;
  std::unique_ptr<Parts> parts_;
  bool allows_runs_ = false;
  const RespBatchLimits* slot_batching_ = nullptr;
  FailedSlots failed_slots_;

  const RespBatchLimits* batching_ = nullptr;
  bool has_successor_ = false;
  bool is_in_command_ = false;
  std::unique_ptr<RespOrder> order_;  // null until there is a command for a log
  uint64_t batches_sent_ = 0;
};

}  // namespace eddy::server

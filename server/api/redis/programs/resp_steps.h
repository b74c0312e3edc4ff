// A command that takes several steps, such as RENAME: a coroutine that asks the node, looks at what
// it answers, and asks again. Nothing else of its connection runs meanwhile.
//
//   RespSteps Rename(RespSteps::Way way, ...) {
//     const auto found = co_await way.Ask(std::move(requests));
//     ...
//     way.Finish([](RespWriter* writer) { writer->Simple("OK"); });
//   }
//
// The coroutine is Detached (server/runtime/task.h), so that a connection that closes does not
// leave the command half done. It is cancelled when the node stops and drops its requests.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/front.h"
#include "server/api/redis/connection/resp_pipeline.h"
#include "server/api/redis/programs/resp_reads.h"
#include "server/api/redis/resp_call.h"
#include "server/runtime/task.h"

namespace eddy::server {

class RespSteps : public Detached {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): a coroutine converts its return object implicitly
  RespSteps(Detached /*coroutine*/) {}

  using Asking = Future<std::vector<wire::ClientReply>>;

  // What the steps may ask, and whom they tell the end.
  class Way {
   public:
    Way(Front* front, uint32_t database, RespPipeline::Handle pipeline, RespPipeline::Finish finish)
        : front_(front),
          database_(database),
          pipeline_(std::move(pipeline)),
          finish_(std::move(finish)) {}

    Front& front() { return *front_; }
    uint32_t database() const { return database_; }
    const RespPipeline::Handle& pipeline() const { return pipeline_; }
    // Submits the requests at once. The replies are in the same order.
    Asking Ask(std::vector<wire::ClientRequest> requests);
    Asking Ask(wire::ClientRequest request);
    // Of each key as a whole (WholeKeyIn). Borrows the keys.
    RespReads ReadWhole(const std::vector<std::string>& keys);
    // A command on a key of the database, which edits it or looks at it.
    wire::ClientRequest Command(std::string_view key, const std::vector<std::string_view>& words) {
      return Command(database_, key, words);
    }
    static wire::ClientRequest Command(uint32_t database, std::string_view key,
                                       const std::vector<std::string_view>& words);

    // Each answers the command, and is the last that is called.
    void Finish(const RespPipeline::Write& write) { finish_(write); }
    void Ok() {
      Finish([](RespWriter* writer) { writer->Simple("OK"); });
    }
    void Integer(int64_t value) {
      Finish([=](RespWriter* writer) { writer->Integer(value); });
    }
    void Error(std::string_view text) {
      Finish([=](RespWriter* writer) { writer->Error(text); });
    }
    // For an error after which the commands behind this one must not run (RespIsTemporary).
    void TemporaryError(std::string_view text) {
      pipeline_.NoteFailure(text);
      Error(text);
    }
    // What a command has answered, or why it has not.
    void Answer(const wire::ClientReply& reply);
    // Whether one of them failed, or is an error of its command: then that was the answer.
    bool Failed(const std::vector<wire::ClientReply>& replies);
    bool Failed(const wire::ClientReply& reply);
    // The same for a command that has already changed something. Its error is EDDYUNKNOWN, because
    // clients take TRYAGAIN and CLUSTERDOWN to mean that nothing changed, and retry.
    bool FailedMidway(const std::vector<wire::ClientReply>& replies);
    // For writes that were sent together: FailedMidway, unless all of them were refused.
    bool SomeFailed(const std::vector<wire::ClientReply>& replies);

   private:
    Front* front_;
    uint32_t database_;
    RespPipeline::Handle pipeline_;
    RespPipeline::Finish finish_;
  };
};

// `steps(way, arguments...)`, for the pipeline to run when the call is gone.
template <class Steps, class... Arguments>
RespPipeline::Steps StepsOf(const RespCall& call, Steps steps, Arguments... arguments) {
  return [front = &call.front, database = call.client.database, pipeline = call.pipeline.handle(),
          steps, ... arguments = std::move(arguments)](RespPipeline::Finish finish) mutable {
    steps(RespSteps::Way(front, database, pipeline, std::move(finish)), std::move(arguments)...);
  };
}
// Runs them when their turn has come.
template <class Steps, class... Arguments>
void RunSteps(const RespCall& call, Steps steps, Arguments... arguments) {
  call.pipeline.RunAlone(StepsOf(call, std::move(steps), std::move(arguments)...));
}

// Finds the keys of the database that match, as KEYS does, and hands the way on; where that fails,
// it has answered. `visible`: null: all of them (resp_walk.cc). `listing`: what the leader of
// a replicated log corrects them by (node/features/log/listings.h); 0: there is none.
using RespKeysListed =
    std::function<void(RespSteps::Way way, std::vector<std::string> keys, uint64_t listing)>;
void RespListKeys(RespSteps::Way way, std::string pattern,
                  std::function<bool(std::string_view key)> visible, RespKeysListed listed);

// The number, or the text, of a reply that is one value.
int64_t NumberIn(const wire::ClientReply& reply);
// Whether the step has failed, or its command has answered with an error.
bool IsFailedStep(const wire::ClientReply& reply);
// While a program lacks chunks of a key, a step gets a status in place of its reply. The program
// will run again, so further steps would only waste work. Not for steps that answer with a status.
bool IsPlaceholderReply(const wire::ClientReply& reply);

// A key as a whole (model/types/whole.cc).
struct WholeKey {
  std::string type;  // "none": there is no key
  int64_t expires_ms = -1;
  std::vector<std::string> elements;
};
WholeKey WholeKeyIn(const wire::ClientReply& reply);
wire::ClientRequest LoadWhole(uint32_t database, std::string_view key, const WholeKey& whole);
// For a key that is copied unchanged, so that its elements need no strings of their own.
bool IsDumpOfNoKey(const wire::ClientReply& dump);
wire::ClientRequest LoadDumped(uint32_t database, std::string_view key,
                               const wire::ClientReply& dump);

}  // namespace eddy::server

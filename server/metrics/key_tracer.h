// What this node does with the requests for one key, step by step, while `eddyctl trace` asks for
// it. It stands beside the node and sees what goes in and comes out: requests, messages, store
// verbs and their results. The node knows nothing of it, no message grows by it, and where nobody
// traces it costs one comparison a call.
//
// A step belongs to the request in whose handling it was begun; a step of a command that has waited
// behind others of its key, to the oldest request without any. Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "node/effects.h"
#include "storage/verb.h"
#include "wire/client_message.h"
#include "wire/peer_message.h"

namespace eddy::server {

// Something that a request waits for, or has others do.
struct TraceStep {
  NodeId node;  // who does it; none: this node's own store
  std::string_view what;
  NodeId hint_for = {};   // of a hint: the owner that does not answer
  uint64_t op = 0;        // the name that it has between the nodes; 0: nobody says when it is done
  MonotonicTime at = {};  // when it was begun
  MonotonicTime turn = {};  // of the loop, that began it
  bool twice = false;       // it is taken first, and durable later
  bool from_disk = false;
  std::optional<Duration> taken = {};  // until the store had merged it
  std::optional<Duration> took = {};   // until it was done; nullopt: it is not yet
  std::string error = {};
};

struct TracedRequest {
  std::string_view what;
  std::string command = {};  // of a client's
  std::string_view door = {};
  RequestId request = {};               // of a client's, also where another node has handed it on
  std::optional<uint64_t> ticket = {};  // of this node's own client
  NodeId from = {};                     // or: who asked, and how that one names it
  uint64_t from_op = 0;
  MonotonicTime at = {};
  Duration queued{};  // of its time, before it was begun
  std::optional<Duration> took = {};
  std::string ending = {};
  std::vector<TraceStep> steps = {};
};

class KeyTrace {
 public:
  static constexpr size_t kRequestsMax = 512;
  static constexpr size_t kStepsMax = 64;  // of a request

  // `key`: encoded (storage/records/key.h).
  KeyTrace(std::string key, MonotonicTime until) : key_(std::move(key)), until_(until) {}

  MonotonicTime until() const { return until_; }
  const std::vector<TracedRequest>& requests() const { return requests_; }

  // The node is to be told of one of these next, which may be about the key.
  void Before(MonotonicTime moment, TracedRequest request, std::string_view bucket,
              std::string_view key);
  void Before(MonotonicTime moment, NodeId from, const wire::PeerMessage& message);
  void Before(MonotonicTime moment, MonotonicTime turn, const storage::StoreResult& result);
  // What it wants done now that was not in its effects before.
  struct Seen {
    size_t verbs = 0;
    size_t sends = 0;
  };
  void After(MonotonicTime moment, MonotonicTime turn, const node::Effects& effects,
             const Seen& before);
  void Answered(MonotonicTime moment, uint64_t ticket, const std::optional<Error>& error);

 private:
  bool IsMine(std::string_view key) const;
  void Open(MonotonicTime moment, TracedRequest request);
  void Close(TracedRequest* request, MonotonicTime moment, const std::optional<Error>& error);
  TracedRequest* OwnerOf(uint64_t op);
  void AddStep(TracedRequest* owner, TraceStep step);
  void AddSend(MonotonicTime moment, NodeId to, const wire::PeerMessage& message);
  void EndStep(MonotonicTime moment, uint64_t op, NodeId node, const std::optional<Error>& error);

  const std::string key_;
  const MonotonicTime until_;
  std::vector<TracedRequest> requests_;
  std::map<uint64_t, size_t> of_op_;  // whose steps an operation's are
  std::optional<size_t> current_;     // whom the present call of the node is about
};

class KeyTracer {
 public:
  static constexpr size_t kTracesMax = 8;
  static constexpr Duration kTraceMax = std::chrono::minutes(2);

  bool on() const { return !traces_.empty(); }
  // The trace of that name. A new one begins to look at the key, and null comes back; kBusy: others
  // trace as much as may be.
  Result<const KeyTrace*> Find(const std::string& name, const std::string& key, MonotonicTime now);
  // Frees its place for another one.
  void End(const std::string& name) { traces_.erase(name); }
  // Forgets those whose time is over.
  void Tick(MonotonicTime now);

  // Around a call of the node, as KeyTrace has it.
  template <class... About>
  void Before(const node::Effects& effects, const About&... about) {
    before_ = {effects.verbs.size(), effects.sends.size()};
    if constexpr (sizeof...(About) > 0) {
      for (auto& [name, trace] : traces_) trace.Before(about...);
    }
  }
  void After(MonotonicTime moment, MonotonicTime turn, const node::Effects& effects) {
    for (auto& [name, trace] : traces_) trace.After(moment, turn, effects, before_);
  }
  void Answered(MonotonicTime moment, uint64_t ticket, const std::optional<Error>& error) {
    for (auto& [name, trace] : traces_) trace.Answered(moment, ticket, error);
  }

 private:
  std::map<std::string, KeyTrace> traces_;
  KeyTrace::Seen before_;
};

}  // namespace eddy::server

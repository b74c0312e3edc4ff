// The order of one connection's operations where no replicated log orders them
// (server/api/redis/connection/resp_order.h). An operation is the part of a command for one key.
// Reads of a key may be in flight together, and so may plain writes, and edits, because the node
// keeps their order (node/features/leaders/write_lanes.h). One kind waits for another in the lane
// of its key:
//
//   Add ──▶ waits for its lane ──▶ ready ──▶ submitted, alone or in a run of reads ──▶ settled
//
// After a temporary error, the operations that wait for the same key are refused. Otherwise an
// LTRIM would remove what a failed LRANGE has not returned.
//
// It has no socket and no clock, and its host bounds the number of operations. Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "server/api/redis/connection/read_run_pacer.h"
#include "wire/client_message.h"

namespace eddy::server {

// The memory that a connection counts for a reply.
size_t RespBytesOfReply(const wire::ClientReply& reply);

class RespLanes {
  static constexpr uint32_t kNone = UINT32_MAX;

 public:
  struct Part {
    uint64_t place = 0;   // of its command, in the order of the replies
    uint32_t number = 0;  // among the operations of that command
  };
  // A linked list of operations. The host only hands it back.
  struct Queue {
    uint32_t first = kNone;
    uint32_t last = kNone;
  };
  enum class SentAs : uint8_t { kRead, kWrite, kPartOfRun };

  class Host {
   public:
    virtual ~Host() = default;
    // Whether there is memory for another request beside so many reads.
    virtual bool MaySubmit(size_t reads) = 0;
    // Its reply goes to OnReply with `sent`, later.
    virtual void Submit(uint64_t place, wire::ClientRequest&& request, Queue sent) = 0;
    virtual void SettlePart(Part part, wire::ClientReply&& reply, SentAs sent_as) = 0;
  };

  struct Limits {
    size_t submitted_max = 0;
    size_t kept_max = 0;  // the memory of more operations is freed when the last one ends
  };

  // Borrows the host.
  RespLanes(Host* host, const Limits& limits) : host_(*host), limits_(limits) {}

  // Submits the operation at once if it can. A read that may join a run waits for SubmitNext.
  void Add(Part part, wire::ClientRequest&& request, bool may_join_run);
  // Submits one request. False: none may leave now.
  bool SubmitNext();
  void OnReply(Queue sent, wire::ClientReply&& reply);

  // Of the operations that are not settled.
  size_t size() const { return open_; }
  size_t memory_bytes() const {
    return operations_.capacity() * sizeof(Operation) + (lanes_ == nullptr ? 0 : sizeof(Lanes));
  }
  // Requires size() == 0.
  void FreeMemory();

 private:
  static constexpr size_t kLanes = 256;

  enum class Access : uint8_t { kRead, kWrite, kEdit };

  struct Operation {
    uint64_t place = 0;
    uint32_t part = 0;
    uint32_t next = kNone;  // in a queue, or in the free list
    uint64_t key_hash = 0;
    Access access = Access::kRead;
    bool may_join_run = false;
    wire::ClientRequest request;  // while it waits, or is in a run

    size_t lane() const { return key_hash % kLanes; }
  };

  // Different keys may share a lane. They then wait for each other needlessly, but cannot deadlock,
  // because an operation that has entered its lane depends on no other.
  struct Lane {
    Access access = Access::kRead;  // of the operations that have entered
    uint32_t entered = 0;
    Queue waiting;

    // False: operations of another kind are in it.
    bool Enter(Access wanted);
  };
  using Lanes = std::array<Lane, kLanes>;

  static Access AccessOf(const wire::ClientRequest& request);
  uint32_t NewOperation();
  void FreeOperations();
  void Append(Queue* queue, uint32_t index);
  uint32_t PopFirst(Queue* queue);

  bool HasRoomFor(const Operation& operation);
  // Requires that it has entered its lane.
  bool MayLeaveAtOnce(const Operation& operation);
  void Submit(uint32_t index, wire::ClientRequest&& request);
  // False: the first ready operation begins no run.
  bool SubmitRun();
  void EndRun(Queue run, const wire::ClientReply& reply);
  void End(uint32_t index, wire::ClientReply&& reply, SentAs sent_as);
  void RefuseWaiting(Lane* lane, uint64_t key_hash, const Error& cause);
  void Leave(Lane* lane);

  Host& host_;
  const Limits limits_;

  std::vector<Operation> operations_;
  uint32_t free_ = kNone;
  size_t open_ = 0;
  size_t submitted_ = 0;
  size_t reads_submitted_ = 0;
  Queue ready_;                   // have entered their lanes, and wait for SubmitNext
  std::unique_ptr<Lanes> lanes_;  // null until there is an operation
  ReadRunPacer pacer_;
};

}  // namespace eddy::server

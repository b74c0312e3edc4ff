// The order of one connection's operations where no replicated log orders them
// (server/api/redis/connection/resp_order.h). An operation is the part of a command for one key.
// Each hash slot has a lane, in which operations take effect in the order of their commands, as on
// one Redis server:
//
//   Add ──▶ waits for its lane ──▶ ready ──▶ submitted, alone or in a group ──▶ settled
//
// The parts of one command may be in flight together. So may plain writes to one key, and edits of
// one key, because the node keeps their order (node/features/leaders/write_lanes.h). Other
// operations wait, and then leave as one request if there are several: as a run of reads, or as a
// batch (server/api/redis/connection/slot_batch.h). What such a group has not done waits again.
//
// After a temporary error, the operations that wait in its lane are refused.
//
// It has no socket and no clock, and its host bounds the number of operations. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/flat_map.h"
#include "server/api/redis/connection/failed_slots.h"
#include "server/api/redis/connection/read_run_pacer.h"
#include "server/api/redis/programs/resp_batch.h"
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
  enum class SentAs : uint8_t { kRead, kWrite, kReadInGroup, kWriteInGroup };
  // In which groups an operation may leave.
  struct Company {
    bool may_join_run = false;
    uint32_t database = 0;
    const RespBatchLimits* batch = nullptr;  // null: it joins no batch; borrowed
  };

  class Host {
   public:
    virtual ~Host() = default;
    // Whether there is memory for another request beside so many reads.
    virtual bool MaySubmit(size_t reads) = 0;
    // Its reply goes to OnReply with `sent`, later.
    virtual void Submit(uint64_t place, wire::ClientRequest&& request, Queue sent) = 0;
    virtual void SettlePart(Part part, wire::ClientReply&& reply, SentAs sent_as) = 0;
    // The command at this place has had a temporary error.
    virtual void NoteFailure(RespSlot slot, uint64_t place, const Error& error) = 0;
  };

  struct Limits {
    size_t submitted_max = 0;
    size_t kept_max = 0;  // the memory of more operations is freed when the last one ends
  };

  // Borrows the host.
  RespLanes(Host* host, const Limits& limits) : host_(*host), limits_(limits) {}

  // Submits the operation at once if it can. One that is likely to join a group waits for
  // SubmitNext.
  void Add(Part part, RespSlot slot, wire::ClientRequest&& request, const Company& company);
  // Submits one request. False: none may leave now.
  bool SubmitNext();
  void OnReply(Queue sent, wire::ClientReply&& reply);

  // Of the operations that are not settled.
  size_t size() const { return open_; }
  size_t memory_bytes() const {
    return operations_.capacity() * (sizeof(Operation) + 2 * sizeof(Lane));
  }
  // Requires size() == 0.
  void FreeMemory();

 private:
  static constexpr uint64_t kSeveral = UINT64_MAX;

  enum class Access : uint8_t { kRead, kWrite, kEdit };
  enum class Group : uint8_t { kNone, kRunOfSlots, kRunInSlot, kBatch };

  struct Operation {
    uint64_t place = 0;
    uint32_t part = 0;
    uint32_t next = kNone;  // in a queue, or in the free list
    RespSlot slot = RespSlot::kAll;
    uint64_t key_hash = 0;
    Access access = Access::kRead;
    Group leads = Group::kNone;  // while it is submitted
    Company company;
    wire::ClientRequest request;  // while it waits, or is in a group
  };

  struct Lane {
    uint32_t entered = 0;
    // These three are of the operations that have entered.
    Access access = Access::kRead;
    uint64_t key_hash = kSeveral;
    uint64_t place = kSeveral;
    Queue waiting;

    // False: it has to wait for those that have entered.
    bool Enter(const Operation& operation);
  };

  static Access AccessOf(const wire::ClientRequest& request);
  uint32_t NewOperation();
  void Append(Queue* queue, uint32_t index);
  uint32_t PopFirst(Queue* queue);

  bool HasRoomFor(const Operation& operation);
  void Submit(uint32_t index, wire::ClientRequest&& request);
  // These three are false if the first ready operation begins no such group.
  bool SubmitRunOfSlots();
  bool SubmitRunInSlot(Lane* lane);
  bool SubmitBatch(Lane* lane);
  // Submits the first ready operation and the first of its lane's waiting ones, so many in all.
  void SubmitGroup(Lane* lane, Group kind, size_t count, wire::ClientRequest&& request);
  void EndRunOfSlots(Queue run, const wire::ClientReply& reply);
  void EndRunInSlot(Queue run, const wire::ClientReply& reply);
  void EndBatch(Queue batch, const wire::ClientReply& reply);
  // Settles the first operations of the group with these results. The others wait again.
  void EndGroup(Queue group, const std::vector<std::string_view>& results, uint8_t copies);
  void End(uint32_t index, wire::ClientReply&& reply, SentAs sent_as);
  void Settle(uint32_t index, wire::ClientReply&& reply, SentAs sent_as);
  // Lets the waiting operations enter that can, and forgets the lane if it is empty.
  void Advance(RespSlot slot, Lane* lane);

  Host& host_;
  const Limits limits_;

  std::vector<Operation> operations_;
  uint32_t free_ = kNone;
  size_t open_ = 0;
  size_t submitted_ = 0;
  size_t reads_submitted_ = 0;
  Queue ready_;  // have entered their lanes, and wait for SubmitNext
  FlatMap<uint64_t, Lane> lanes_;
  ReadRunPacer pacer_;
};

}  // namespace eddy::server

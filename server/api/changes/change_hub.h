// Those who follow buckets through this node, each with a tail of the changes
// (server/api/changes/change_tail.h): asks the members for them, and takes the answers. Loop thread
// only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "node/routing/bucket.h"
#include "server/api/changes/change_tail.h"
#include "server/api/front.h"
#include "wire/admin.h"

namespace eddy::server {

// By which somebody asks for one page of changed keys at a time, through any node:
// bucket_base64, key_base64 or prefix_base64, since, wait_ms. The answer's `since` goes on.
inline constexpr std::string_view kNextChangesCall = "changes.next";

// What following needs of the process.
class ChangeHost {
 public:
  virtual ~ChangeHost() = default;
  // The members that hold data, and who of them can be asked.
  virtual std::vector<ChangeTail::Member> Followed() = 0;
  // The answer comes by ChangeHub::Take, perhaps from inside.
  virtual Status AskMember(NodeId member, wire::AdminRequest question) = 0;
  virtual const node::BucketTable& Buckets() = 0;
  // In a cluster with regions, leaves those of `members` that serve the bucket for this node's
  // clients, and returns how many of them hold each key.
  virtual std::optional<size_t> KeepServing(std::string_view /*bucket*/,
                                            std::vector<ChangeTail::Member>* /*members*/) {
    return std::nullopt;
  }
};

class ChangeHub {
 public:
  static constexpr size_t kFollowersMax = 1000;

  // Both outlive the hub.
  ChangeHub(ChangeHost* host, Front* front) : host_(*host), front_(*front) {}

  // `look` is called with every tick, and when something has come, never from inside this call;
  // until Leave, which it may call. kInvalidArgument or kTooLarge for names out of their limits,
  // kBusy where too many follow.
  using Look = std::function<void(Now now)>;
  [[nodiscard]] Result<uint64_t> Follow(storage::ChangesWanted wanted,
                                        std::optional<ChangePosition> since, Look look,
                                        std::chrono::milliseconds hold = ChangeTail::kHoldMax);
  void Leave(uint64_t follower);
  // Until it leaves.
  ChangeTail& TailOf(uint64_t follower) { return followers_.at(follower)->tail; }
  // As the front has it; `done` is not called once the follower has left.
  void Submit(uint64_t follower, wire::ClientRequest request, Front::Done done);
  // By which a read shows what a majority of the key's owners have.
  wire::QuorumOptions QuorumOf(std::string_view bucket);

  // To kNextChangesCall.
  void AnswerNext(const wire::AdminRequest& request, Front::Answered answered);

  // The answer of a member to a question of this hub's: they have no client.
  static bool IsMine(RequestId id) { return id.client == 0; }
  void Take(NodeId from, const wire::AdminReply& reply);
  void Tick(Now now);
  // Lets all followers go, who can go on at another node, and takes no more.
  void Stop(Now now);
  Now now() { return front_.now(); }
  // Ticks should come soon: somebody waits for more than news.
  bool busy() const { return busy_; }
  size_t followers() const { return followers_.size(); }

 private:
  struct Follower {
    ChangeTail tail;
    Look look;
  };
  struct Asked {
    MonotonicTime at;
    uint64_t follower = 0;
    uint64_t number = 0;
  };

  size_t MajorityOf(std::string_view bucket) const;
  size_t ReplicasPerMachine(std::string_view bucket);
  void MoveOn(uint64_t number, const std::vector<ChangeTail::Member>& members, Now now);

  ChangeHost& host_;
  Front& front_;
  std::map<uint64_t, std::shared_ptr<Follower>> followers_;
  uint64_t next_follower_ = 1;
  std::map<uint64_t, Asked> asked_;  // by the sequence of the question
  uint64_t next_question_ = 1;
  size_t members_ = 1;  // with the last tick
  uint64_t counted_layout_ = 0;
  std::map<size_t, size_t> replicas_per_machine_;  // by n, in that layout
  bool busy_ = false;
  std::optional<Error> stopped_;
};

}  // namespace eddy::server

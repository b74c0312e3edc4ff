// Hundreds of members without data, on a network that loses nothing and has no delay. Each is the
// Cluster, Node and Store that eddyd runs. It counts the bytes that they send.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/cluster/cluster.h"
#include "wire/codec.h"

namespace eddy::sim {

class LargeRing {
 public:
  struct Options {
    size_t members = 0;
    unsigned partition_bits = ring::kPartitionBitsDefault;
  };
  struct Cost {
    uint64_t bytes = 0;
    std::chrono::milliseconds time{};
  };

  explicit LargeRing(const Options& options);
  ~LargeRing();
  LargeRing(const LargeRing&) = delete;
  LargeRing& operator=(const LargeRing&) = delete;

  static NodeId IdOf(size_t index) { return NodeId{1, index}; }
  // Of the first member, which must stay up.
  const ring::LayoutHistory& layouts() const;
  // Whether it holds for all members that are up.
  bool AllAgree(const std::function<bool(const cluster::Cluster&)>& holds) const;

  void StartJoiner();
  void OrderLeave(size_t index);
  // These are frozen and disconnected, and all others are up.
  void SetDown(const std::set<size_t>& down);

  // False: the time has run out first.
  bool RunUntil(std::chrono::seconds limit, const std::function<bool()>& is_done);
  void Run(std::chrono::seconds length);
  // Since the last call.
  Cost TakeCost() { return std::exchange(cost_, Cost()); }

 private:
  struct Member;

  void Start(const std::string& layouts);
  void Connect(size_t index);
  void Disconnect(size_t index);
  void Step();
  void Perform(size_t index);
  void Send(size_t from, std::vector<wire::Send>* sends);

  const Options options_;
  std::vector<std::unique_ptr<Member>> members_;
  std::set<size_t> down_;
  std::set<size_t> receivers_;  // of messages, since their last Perform
  wire::Encoder encoder_;
  Now now_{.monotonic = MonotonicTime() + std::chrono::hours(1),
           .wall = WallTime() + std::chrono::hours(1)};
  Cost cost_;
};

}  // namespace eddy::sim

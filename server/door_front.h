// The process as one of its doors has it: what is asked here came by that door.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "server/clock.h"
#include "server/front.h"
#include "server/key_watch.h"
#include "server/monitor/slow_operations.h"
#include "server/shard.h"

namespace eddy::server {

class DoorFront final : public Front {
 public:
  // All outlive this; there is a shard by the time that a client comes.
  DoorFront(Front* process, const std::unique_ptr<Shard>* shard, KeyWatch* watch, Door door)
      : process_(*process), shard_(*shard), watch_(*watch), door_(door) {}

  void Submit(wire::ClientRequest&& request, Done done) override {
    done = watch_.Watch(request, std::move(done));
    shard_->Submit(std::move(request), std::move(done), door_);
  }
  uint64_t Block(wire::ClientRequest request, Duration wait_max, Done done) override {
    return process_.Block(std::move(request), wait_max, std::move(done));
  }
  void Unblock(uint64_t ticket) override { process_.Unblock(ticket); }
  void ListKeys(wire::KeyListRequest request, Listed listed) override {
    process_.ListKeys(std::move(request), std::move(listed));
  }
  void Admin(wire::AdminRequest request, Answered answered) override {
    process_.Admin(std::move(request), std::move(answered));
  }
  void Publish(wire::Publication publication) override { process_.Publish(std::move(publication)); }
  wire::NodeStatus Status() override { return process_.Status(); }
  std::string Metrics() override { return process_.Metrics(); }
  const ring::Layout& layout() override { return process_.layout(); }
  Now now() override { return process_.now(); }
  MonotonicTime moment() override { return Moment(); }

 private:
  Front& process_;
  const std::unique_ptr<Shard>& shard_;
  KeyWatch& watch_;
  const Door door_;
};

}  // namespace eddy::server

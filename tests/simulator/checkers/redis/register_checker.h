// Pipelines of consecutive GETs and SETs, with MGET and MSET, on a few shared keys, and the check
// that no read is stale or uncommitted. Every write has its own value. A write is *known* once it
// is acknowledged or read, and a read must not return:
//
// - a value that was known before a newer known write was sent;
// - a value that its own pipeline is known to have overwritten;
// - the value of a refused write, or of a later command of the same pipeline.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulator/checkers/redis/redis_judge.h"

namespace eddy::sim {

class RegisterChecker {
 public:
  // Borrows the context.
  explicit RegisterChecker(RedisContext* context) : context_(*context) {}

  // Sends one pipeline to any node.
  void Step();

 private:
  static constexpr size_t kKeys = 3;
  static constexpr uint64_t kNever = UINT64_MAX;

  // Times are those of clock_.
  struct Write {
    size_t key = 0;
    uint64_t sent_at = 0;
    uint64_t known_at = kNever;
    uint64_t overwritten_at = kNever;
    bool is_refused = false;
  };
  // What the next command of a pipeline has to see.
  struct View {
    uint64_t sent_at = 0;
    std::array<uint64_t, kKeys> newest = {};  // as newest_
    std::array<size_t, kKeys> own = {};       // the last value that the pipeline has written
  };

  RedisCommand Draw(bool writes, size_t keys);
  void TakeWrite(size_t value, const RedisReply& reply, View* view);
  void TakeRead(const std::string& name, const RedisValue& found, View* view);
  void NoteKnown(size_t value, View* view);

  RedisContext& context_;
  uint64_t clock_ = 0;                             // counts the sending and the end of pipelines
  std::vector<Write> writes_ = {{.known_at = 0}};  // by value; 0 stands for a missing key
  std::array<uint64_t, kKeys> newest_ = {};        // when the newest known write was sent
};

}  // namespace eddy::sim

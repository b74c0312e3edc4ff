// How long the commands of this door took at this node: SLOWLOG, and LATENCY. Each ends with an
// addition to its command's figures; what it was is remembered only where it took long. No password
// is ever among the words. Loop thread only.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "server/api/redis/resp_command.h"
#include "server/metrics/slow_limits.h"

namespace eddy::server {

struct RespClient;

class RespTimes {
 public:
  // Of a command's words, as Redis keeps them.
  static constexpr size_t kWordsMax = 32;
  static constexpr size_t kWordBytesMax = 128;
  static constexpr size_t kSamplesMax = 160;

  struct SlowCommand {
    uint64_t id = 0;
    WallTime at;
    Duration took{};
    std::string sketch;
    std::string peer_address;
    std::string client_name;

    // As Redis shows them.
    std::vector<std::string> Words() const;
  };
  // How many calls took less than 2^n microseconds and not less than half of it, by n.
  struct Figures {
    uint64_t calls = 0;
    uint64_t total_us = 0;
    std::array<uint64_t, 64> by_power{};
  };
  // One kind of event that took longer than the threshold: the worst of each second.
  struct Events {
    std::deque<std::pair<int64_t, int64_t>> samples;  // second, milliseconds
    int64_t worst_ms = 0;
  };

  // What is kept of the words while the command is under way: their beginnings.
  static void Sketch(const RespCommand& command, std::span<const std::string_view> words,
                     std::string* out);

  // The command has ended. True: it is worth a Note.
  bool Count(const RespCommand& command, Duration took);
  void Note(const RespCommand& command, Duration took, WallTime at, std::string_view sketch,
            const RespClient& client);

  // Newest first.
  const std::deque<SlowCommand>& slow() const { return slow_; }
  void ForgetSlow() { slow_.clear(); }
  const SlowLimits& limits() const { return limits_; }
  void SetLimits(const SlowLimits& limits);

  // Null: it was not called.
  const Figures* FiguresOf(const RespCommand& command) const;
  void ForgetFigures() { figures_.clear(); }
  std::map<std::string_view, Events>& events() { return events_; }
  int64_t latency_ms_min = 0;  // of an event; 0: none is noted

 private:
  bool IsEvent(Duration took) const {
    return latency_ms_min > 0 && took >= std::chrono::milliseconds(latency_ms_min);
  }
  void NoteEvent(const RespCommand& command, int64_t ms, WallTime at);

  SlowLimits limits_;
  std::deque<SlowCommand> slow_;
  uint64_t slow_total_ = 0;
  std::vector<std::unique_ptr<Figures>> figures_;  // by place in the table of commands
  std::map<std::string_view, Events> events_;
};

}  // namespace eddy::server

// What this node's background work may cost (Dynamo, section 6.5): one budget shared by hint
// delivery, synchronisation and whatever else nobody waits for. It bounds what is on its way and
// the bytes per second, and gives way when clients feel it: while their requests take half as long
// again as they did when nothing was copied, the rate halves every quarter of a second, down to a
// floor so that repair never stands still, and else it grows back. Where there are clients it
// begins low, so that they need not suffer first. Since clients may be with one
// node and the work with another, whoever is copied from says how much it holds back itself, and
// whoever copies holds back as much. A plain value; integers only.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/histogram.h"
#include "base/time.h"

namespace eddy::node {

class BackgroundBudget {
 public:
  struct Options {
    uint64_t bytes_per_second = uint64_t{64} << 20;  // 0: as fast as it goes
    size_t bytes_in_flight_max = size_t{4} << 20;
    size_t items_in_flight_max = 512;
    // Beyond it the work gives way, whatever clients are used to.
    Duration foreground_p99_max = std::chrono::milliseconds(50);
  };

  explicit BackgroundBudget(Options options) : options_(options) {}

  // Leave to send one item of so many bytes now: Return it when it was answered or given up.
  // False: not now. An item larger than all there is may go alone.
  [[nodiscard]] bool Take(MonotonicTime now, size_t bytes);
  void Return(size_t bytes) { Return(bytes, bytes); }
  // It turned out to be smaller than was asked for.
  void Return(size_t bytes, size_t used);
  // Work has cost so much, which was not known before. Later work waits for it.
  void Charge(size_t bytes) {
    if (options_.bytes_per_second > 0) credit_ -= static_cast<int64_t>(bytes);
  }

  void SetRate(uint64_t bytes_per_second) { options_.bytes_per_second = bytes_per_second; }

  // A client's request was answered after this long.
  void OnForeground(Duration latency) { answered_.Add(static_cast<uint64_t>(latency.count())); }
  // Another node was given what it copies from here.
  void Served() { Work(); }
  // A node that is copied from holds back so much, of kWhole.
  void Spare(uint64_t held_back) {
    spared_[0] = std::max(spared_[0], std::min(held_back, kWhole - kShareMin));
  }
  // While it is set, a quarter of the rate is the floor. At the usual floor, a replica of 100 GB
  // would stay behind for more than half a day, even if its repair is not what slows the clients.
  void SetRepairOverdue(bool is_overdue) { floor_ = is_overdue ? kWhole / 4 : 0; }
  void Tick(MonotonicTime now);

  // The part of the rate that is allowed now, of kWhole.
  static constexpr uint64_t kWhole = 256;
  uint64_t share() const {
    return std::max(floor_, std::min(share_, kWhole - std::max(spared_[0], spared_[1])));
  }
  // Whether the next Take has to wait for the rate.
  bool is_spent() const { return options_.bytes_per_second > 0 && credit_ <= 0; }
  // Because of clients of this node.
  uint64_t held_back() const { return kWhole - share_; }
  uint64_t bytes_per_second() const { return options_.bytes_per_second; }
  size_t bytes_in_flight() const { return bytes_in_flight_; }
  size_t items_in_flight() const { return items_in_flight_; }

 private:
  static constexpr uint64_t kShareMin = 8;
  static constexpr uint64_t kShareStep = 8;
  // Of work that begins while there are clients.
  static constexpr uint64_t kShareFirst = 16;
  static constexpr Duration kJudgeEvery = std::chrono::milliseconds(250);
  // Of fewer requests a p99 says little: more are waited for, though not for ever.
  static constexpr uint64_t kRequestsMin = 200;
  static constexpr Duration kJudgeAfter = std::chrono::seconds(10);
  // What clients are used to is known from the last quiet time, for so long.
  static constexpr Duration kUsedToFor = std::chrono::minutes(10);
  static constexpr uint64_t kQuietRequestsMax = 2'000;
  // Nobody feels what is faster.
  static constexpr Duration kFelt = std::chrono::milliseconds(2);
  // How long what others say counts, and as long again at the most.
  static constexpr Duration kSpareFor = std::chrono::seconds(2);
  // What may be saved up while there is nothing to do.
  static constexpr Duration kBurst = std::chrono::milliseconds(100);
  static constexpr Duration kIdleMax = std::chrono::seconds(10);

  // Beyond every disk and network; and what comes together in ten seconds is still a number.
  static constexpr uint64_t kRateMax = uint64_t{1} << 36;

  uint64_t Rate() const { return std::min(options_.bytes_per_second, kRateMax) * share() / kWhole; }
  void Work();
  void Judge(MonotonicTime now);
  // The p99 beyond which clients feel the work.
  Duration Bearable(MonotonicTime now) const;

  Options options_;
  size_t bytes_in_flight_ = 0;
  size_t items_in_flight_ = 0;
  uint64_t share_ = kWhole;
  uint64_t floor_ = 0;
  // Bytes that may go now; below zero after an item larger than the burst.
  int64_t credit_ = 0;
  MonotonicTime credited_at_;

  MonotonicTime judged_at_;
  Histogram answered_;   // requests, since then
  bool worked_ = false;  // something of the background was done meanwhile
  // Nothing was done lately and there are clients: what is done next would surprise them.
  bool surprises_ = false;
  // Requests of the last quiet times: of this one, and of the one before until this has enough.
  std::array<Histogram, 2> quiet_{};
  MonotonicTime quiet_at_;
  std::array<uint64_t, 2> spared_{};  // lately, and before
  MonotonicTime spared_at_;
};

}  // namespace eddy::node

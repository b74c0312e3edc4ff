// The addresses of other nodes' host names, for peer connections and gossip. It never waits: it
// answers from what it knows, and looks the name up again on another thread. A name keeps its last
// good addresses for as long as lookups fail or hang. Loop thread only.
#pragma once

#include <sys/socket.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time.h"

namespace eddy::server {

class Resolver {
 public:
  using Addresses = std::vector<sockaddr_storage>;
  // Blocks, on any thread, perhaps until after the resolver has gone.
  using LookUp = std::function<Result<Addresses>(const std::string& host)>;

  static constexpr size_t kNamesMax = 4096;   // beyond, the one that was looked up longest ago goes
  static constexpr size_t kLookupsMax = 256;  // at a time; further names wait for their turn
  // For a name that has never had an address.
  static constexpr Duration kRetryAfter = std::chrono::milliseconds(200);

  explicit Resolver(LookUp look_up = &AskSystem) : look_up_(std::move(look_up)) {}

  // Starts a lookup if the last one began `age_max` ago. Empty while the name's first lookup runs,
  // and an error if it has never been found. `host` may be numeric.
  Result<Addresses> Find(const std::string& host, uint16_t port, MonotonicTime now,
                         Duration age_max);

  uint64_t failures() const { return failures_; }

 private:
  struct Name {
    Result<Addresses> known;
    std::future<Result<Addresses>> lookup;
    std::optional<MonotonicTime> asked_at;

    bool is_found() const { return known && !known->empty(); }
  };

  static Result<Addresses> AskSystem(const std::string& host);
  Name& Remember(const std::string& host);
  size_t CountLookups() const;

  const LookUp look_up_;
  std::map<std::string, Name> names_;
  uint64_t failures_ = 0;
};

}  // namespace eddy::server

// The store of one node as eddyd has it (runner, engine, trees, cache of records) on a loop of its
// own, and clients without sockets, 64 of them mostly, each with one operation under way.
#pragma once

#include <uv.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/histogram.h"
#include "server/store/store_runner.h"
#include "storage/engine.h"
#include "storage/trees/tree_keeper.h"
#include "tools/bench/store/rows.h"

namespace eddy::bench {

class Clients {
 public:
  // Fills the store with every key.
  explicit Clients(const std::string& path, const Data& data = {});
  ~Clients();
  Clients(const Clients&) = delete;
  Clients& operator=(const Clients&) = delete;

  // `turn_us`: where given, how long each turn took, in microseconds, less the time in which the
  // thread was ready to run and had no processor.
  Measured Put(storage::Durability durability, double seconds, Histogram* turn_us = nullptr);
  Measured Get(double seconds, size_t clients = kClients);

  // What the engine has of the limit.
  size_t engine_bytes() const { return engine_bytes_; }
  // The bytes of a row's value as the store writes it.
  std::string RecordBytes();

 private:
  storage::StoreVerb MakePut(storage::Durability durability, std::string key);
  // Runs turns until so many seconds are over, with `next` for each client that is free; returns
  // how many operations ended.
  template <class Next>
  Measured Run(double seconds, size_t clients, storage::Stage ends_at, Histogram* turn_us,
               Next next);

  const Data data_;
  size_t engine_bytes_ = 0;
  uv_loop_t loop_;
  std::unique_ptr<storage::Engine> engine_;
  std::optional<storage::TreeKeeper> trees_;
  std::unique_ptr<server::StoreRunner> runner_;
  bool arrived_ = false;
  KeySequence keys_{data_.keys};
  uint64_t counter_ = 0;
};

}  // namespace eddy::bench

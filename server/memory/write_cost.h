// Estimates how much memory a write holds until it ends. That depends on the record and not only on
// the request: a one-byte APPEND to a value of 10 MB makes, stores and replicates 10 MB.
//
// Values, no clock. Loop thread only.
//
// A write is charged before it begins. Stopping a write at the record, as a read is stopped, would
// let the next write of a pipeline overtake it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "storage/records/record_sizes.h"
#include "wire/client_message.h"

namespace eddy::server {

// Whether it is a step of a transaction that has been admitted, and that others may wait for.
bool IsTransactionStep(const wire::ClientRequest& request);

class WriteCosts {
 public:
  struct Cost {
    size_t value_bytes = 0;
    size_t record_bytes = 0;  // that its records hold besides the value
    // What it may add to its record for the writes behind it, and the entry that counts this.
    uint32_t growth_bytes = 0;
    uint16_t growth_entry = 0;

    size_t bytes() const { return value_bytes + record_bytes; }
  };

  // `sizes` outlives it.
  explicit WriteCosts(const storage::RecordSizes* sizes) : sizes_(*sizes) {}

  Cost Of(const wire::ClientRequest& request) const;
  void Began(const Cost& cost) { growing_[cost.growth_entry] += cost.growth_bytes; }
  void Ended(const Cost& cost) { growing_[cost.growth_entry] -= cost.growth_bytes; }

  // Of the largest record that this node has of the key; 0 if that is small.
  size_t StoredBytesOf(std::string_view bucket, std::string_view key) const;

 private:
  void AddGrowth(const wire::ClientRequest& request, Cost* cost) const;
  size_t StoredBytesOfProgram(const wire::ClientRequest& request, std::string_view words) const;

  const storage::RecordSizes& sizes_;
  // By a hash of the key, what running writes may add that the store does not know of yet.
  std::array<size_t, 1024> growing_{};
};

}  // namespace eddy::server

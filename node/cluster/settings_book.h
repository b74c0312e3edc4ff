// The settings as this member knows them, the orders that wait here to make the next ones, and the
// row that keeps them over a restart:
//
//   settings   layouts{bytes} settings{bytes}: the layouts (ring/layout_history.h) that were known
//              with them, so that neither is ever known without the other (node/cluster/decided.h)
//
// A value machine; part of node/cluster/membership.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "node/cluster/settings.h"
#include "ring/layout_history.h"

namespace eddy::cluster {

class SettingsBook {
 public:
  static constexpr size_t kOrdersMax = 64;
  // For so long an order waits for a majority. What was proposed by then may still be made.
  static constexpr Duration kOrderMax = std::chrono::seconds(10);

  const Settings& now() const { return now_; }
  // The settings give buckets other replicas from the next layout on.
  bool OwesLayout(const ring::LayoutHistory& layouts) const {
    return now_.replicas_since() > layouts.newest().version();
  }
  bool DataMoves(const ring::LayoutHistory& layouts) const {
    return layouts.live().size() > 1 || OwesLayout(layouts);
  }
  // What the row said; the layouts that were known with them are joined into `*layouts`. Requires a
  // row that NextRow gave; empty: none.
  void Restore(std::string_view row, std::optional<ring::LayoutHistory>* layouts);

  // kConflict as Settings::With; kBusy.
  Status Order(MonotonicTime now, SettingsOrder order);
  // Drops what is done, what others have overtaken, and what has waited for too long.
  void Review(MonotonicTime now);
  // Drops the orders until then that would begin to move data.
  void WithdrawMoves(WallTime until);
  bool has_orders() const { return !orders_.empty(); }
  size_t orders() const { return orders_.size(); }
  bool Waits(std::string_view id) const;
  // The next settings, encoded, while this is the newest layout; where data moves already, without
  // orders that have more of it moved. Empty: nobody wants any.
  std::string Next(uint64_t newest_layout, bool data_moves) const;

  // They were decided.
  void Learn(Settings newer);

  // No layout may be kept before the settings that it was known with.
  bool durable() const { return durable_ == now_.version(); }
  uint64_t durable_version() const { return durable_; }
  std::optional<std::string> NextRow(const ring::LayoutHistory& layouts);
  void RowWritten(bool done);

 private:
  struct Waiting {
    SettingsOrder order;
    MonotonicTime until;
  };

  Settings now_;
  std::vector<Waiting> orders_;
  uint64_t durable_ = 0;  // versions
  std::optional<uint64_t> writing_;
};

}  // namespace eddy::cluster

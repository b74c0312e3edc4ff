// Reads the pages of a replicated log (node/features/log/messages/log_pages.h) for a leader that
// has just been elected. Like any record, a page is among the row's changes or stored by a
// majority. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/inbox.h"
#include "node/services.h"

namespace eddy::node {

class PageReads {
 public:
  // `elected`: the result of a successful election.
  PageReads(const Services& services, std::string database, OpenedKey elected);

  // Begins further reads. After an error, the election has failed.
  [[nodiscard]] Status Advance(OpContext& context, const Topology::Placed& placed);
  bool Awaits(uint64_t op) const { return reading_.contains(op); }
  // Requires the successful result of an awaited read.
  void Take(const OpenedKey& opened);
  bool is_done() const { return unread_.empty() && reading_.empty(); }

  const OpenedKey& elected() const { return elected_; }
  // Encoded, in the order of the pages.
  const std::vector<std::string>& records() const { return records_; }

 private:
  static constexpr size_t kReadsMax = 32;

  const Services node_;
  const std::string database_;
  const OpenedKey elected_;
  std::vector<std::string> records_;
  std::vector<size_t> unread_;          // indexes of pages
  std::map<uint64_t, size_t> reading_;  // likewise, by operation
};

}  // namespace eddy::node

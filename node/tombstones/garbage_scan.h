// Reads the places where the store's census (storage/census/census.h) has scheduled garbage, a page
// at a time. A visit takes them off the schedule, so the owner must Note whatever garbage it finds
// and may leave behind. Part of the node, on its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "node/background/errand.h"
#include "storage/census/census_verb.h"

namespace eddy::node {

class GarbageScan {
 public:
  // Returns the bytes that it has found no use for. Only those count against the background budget,
  // and only beyond kReadsPerGarbage, because garbage has to go as fast as clients make it.
  using OnPage = std::function<size_t(OpContext&, uint32_t partition, storage::StoreResult& page)>;

  GarbageScan(Errands& errands, OnPage on_page) : errands_(errands), on_page_(std::move(on_page)) {}

  // Will read what has been garbage in the partition since those times, or longer. Does nothing if
  // the partition is planned already.
  void Plan(uint32_t partition, const storage::GarbageTimes& since);
  // Will read again what could not be read before.
  void PlanRetries();
  void Note(const storage::GarbageNote& note) { notes_.push_back(note); }
  // Takes the next step, if none is under way.
  void Continue(OpContext& context);

  bool done() const { return visits_.empty(); }

 private:
  static constexpr uint32_t kPageRows = 1024;
  static constexpr size_t kPageSpans = 256;
  static constexpr size_t kPageBytes = size_t{1} << 20;

  // Each byte of garbage pays for reading so many live ones. Otherwise a busy node, whose budget is
  // small, would fall far behind as soon as its schedule has ranges instead of single keys.
  static constexpr size_t kReadsPerGarbage = 8;
  static constexpr size_t kPaidBytesMax = 32 * kPageBytes;

  struct Visit {
    uint32_t partition = 0;
    storage::GarbageTimes since{};
    std::deque<storage::TokenSpan> spans = {};  // still to be read; empty: not taken yet
    std::string from = {};                      // where the next page begins in the first of them
  };

  void Take(OpContext& context, bool visits);
  void ScanPage(OpContext& context);
  void OnScanned(OpContext& context, size_t spans, storage::StoreResult page);
  // Hands the page to the owner, and returns the bytes that count against the budget.
  size_t Deliver(OpContext& context, uint32_t partition, storage::StoreResult& page);

  Errands& errands_;
  const OnPage on_page_;
  std::deque<Visit> visits_;
  std::vector<Visit> failed_;
  std::vector<storage::GarbageNote> notes_;
  size_t paid_bytes_ = 0;  // live bytes that may still be read outside the budget
  bool awaits_store_ = false;
};

}  // namespace eddy::node

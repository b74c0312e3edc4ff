// The clients of rows and indexes in plain buckets (`eddy-sim --rows`). Each writer has its own
// rows, whose values are numbered and have one term in an exact and one in an ordered index. Others
// read ranges, look up terms and repair entries, page by page. They check:
//
//   ordered    pages show each row or key once, in order, and within the range
//   no-ghost   a look-up returns only keys that have the term
//   fresh      with strict quorums, nothing is shown whose replacement was acknowledged before
//   complete   with strict quorums, a range shows every row that exists throughout the call, and a
//              look-up every key that keeps its term
//
// When faults have stopped, ranges and look-ups must show what plain reads show, also with sloppy
// quorums and between regions.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulator/plan.h"
#include "tests/simulator/tables/table_calls.h"
#include "wire/rows/row_page.h"

namespace eddy::sim {

inline constexpr std::array<std::string_view, 2> kRowBuckets = {"rows-strict", "rows-sloppy"};
void AddRowBuckets(node::BucketTable* buckets);
// Takes the key of a record.
bool IsOfRowBucket(std::string_view key);

class RowClients {
 public:
  // All of it outlives the clients.
  struct Setting {
    World* world = nullptr;
    const Plan* plan = nullptr;
    TableCalls* calls = nullptr;
    std::map<std::string, uint64_t>* counters = nullptr;
    std::function<void(std::string what)> fail;
  };

  RowClients(Setting setting, Random random) : setting_(std::move(setting)), random_(random) {}

  // One step of each client. Any number of them may run at once.
  server::Task<bool> Write();
  server::Task<bool> Read();
  server::Task<bool> Repair();
  // Requires that the other clients have ended. Empty, or what has not come to rest yet.
  server::Task<std::string> Unfinished();

 private:
  template <class T>
  using Task = server::Task<T>;
  static constexpr size_t kOwners = 2;
  static constexpr size_t kRowsPerOwner = 5;
  static constexpr size_t kRowsPerBucket = kOwners * kRowsPerOwner;
  static constexpr uint64_t kTerms = 3;

  struct Change {
    std::optional<uint64_t> lasting_term;  // nullopt: a delete, or a value that expires
    VirtualTime began;
    VirtualTime acknowledged = VirtualTime::max();
    VirtualTime ended = VirtualTime::max();  // at its node
  };
  struct Row {
    std::vector<Change> changes;
    std::map<std::string, VirtualTime> replaced;  // by value, when that was acknowledged
    bool is_being_written = false;
  };
  struct Query {
    size_t bucket = 0;
    std::optional<size_t> owner = {};  // nullopt: a look-up
    uint64_t least = 0;                // of the sort keys or terms
    uint64_t greatest = 0;
    bool is_exact = false;
    bool reverse = false;
    uint32_t limit = 100;
  };
  // Each as its term, if it was looked up, and its place in `rows_`.
  using Found = std::map<std::pair<std::string, size_t>, std::set<std::string>>;

  static wire::ClientRequest RequestFor(size_t row, decltype(wire::ClientRequest::action) action);
  server::Future<Result<wire::ClientReply>> Ask(
      wire::ClientRequest request, std::function<void()> ended = [] {});
  Task<bool> DeleteRange(size_t row);
  Task<Result<Found>> Run(Query query);
  void NotePage(const Query& query, const wire::RowPage& page, std::string* last, Found* found);
  void CheckFreshness(const Query& query, const Found& found, VirtualTime began);
  // The terms that the row has had since `since`. Empty: it may have been absent.
  std::set<uint64_t> LastingTerms(size_t row, VirtualTime since) const;
  VirtualTime now() const { return setting_.world->now; }

  const Setting setting_;
  Random random_;
  std::array<Row, kRowBuckets.size() * kRowsPerBucket> rows_;
  uint64_t values_ = 0;
};

}  // namespace eddy::sim

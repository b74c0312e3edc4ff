// Lets the next page of a pass continue with the iterator of the last one. A seek reads one block
// of every sorted run, and a large value is a block. With a new iterator for each page and each
// partition, a pass would read such a value dozens of times.
//
// An iterator is kept only after an expensive seek, and only briefly, because it holds on to
// memtables and files. It is refreshed before each use, so a page still sees one present moment.
// Any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/db.h>

#include "storage/engine.h"

namespace eddy::storage {

// Shows rows to the visitor of one scan, and compares their size with what its thread reads.
class MeteredVisitor {
 public:
  // Borrows `visit`.
  explicit MeteredVisitor(const Engine::Visitor& visit);

  // False: there is no row, or the visitor wants no further one.
  bool Visit(const rocksdb::Iterator& row);
  uint64_t BytesRead() const;
  uint64_t BytesReadInVain() const;

 private:
  const Engine::Visitor& visit_;
  const uint64_t read_before_;
  uint64_t visited_bytes_ = 0;
};

class ScanIterators {
 public:
  // Borrows the database.
  explicit ScanIterators(rocksdb::DB* db) : db_(db) {}

  // As Engine::Scan.
  rocksdb::Status Scan(rocksdb::ColumnFamilyHandle* family, bool fills_cache, std::string_view from,
                       std::string_view to, MeteredVisitor* visitor);
  // Frees the iterators that no pass has used lately. Call it about once a second.
  void DropIdle();

 private:
  using Clock = std::chrono::steady_clock;
  // What RocksDB fixes when it makes an iterator.
  struct Kind {
    rocksdb::ColumnFamilyHandle* family = nullptr;
    bool fills_cache = false;
    bool has_end = false;

    friend bool operator==(const Kind&, const Kind&) = default;
  };
  struct Cursor {
    Kind kind;
    std::string from = {};  // of its last page
    std::string to = {};
    rocksdb::Slice end = {};  // `to`; RocksDB reads it anew at each seek
    Clock::time_point used_at = {};
    std::unique_ptr<rocksdb::Iterator> row = nullptr;
  };

  // The one whose last page has begun closest before `from`; null: there is none.
  std::unique_ptr<Cursor> Take(const Kind& kind, std::string_view from);
  void Keep(std::unique_ptr<Cursor> cursor);

  rocksdb::DB* const db_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<Cursor>> kept_;  // by their last use
};

}  // namespace eddy::storage

#include "storage/rocks/rocks_memtable.h"

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstdint>
#include <cstring>
#include <new>
#include <utility>

#include "base/prefetch.h"

namespace eddy::storage {

namespace {

static_assert(std::endian::native == std::endian::little);

// Of bits: 12 and 13 times 4 are the 64 of a token.
constexpr int kRootBits = 12;
constexpr int kCrowdBits = 4;
constexpr int kLevels = 1 + (64 - kRootBits) / kCrowdBits;
// So many rows are passed on the way from a way in before there are more of them.
constexpr int kStepsMax = 3;
// Of the stops on one lane one in so many is on the next.
constexpr uint32_t kStopsPerLane = 4;
constexpr size_t kLanes = 8;
// The root has 64 groups of ways, so that one word says which of them are in use.
constexpr size_t kWaysPerGroup = (size_t{1} << kRootBits) / 64;
constexpr size_t kRowBytesUsual = 4 * kCacheLineBytes;

// Followed in memory by what RocksDB calls an entry: key, sequence number and value.
struct Row {
  std::atomic<Row*> next;
  std::atomic<Row*> previous;
  uint64_t token;
  Row* oldest;  // version of its key, which is the last of them in the list

  char* entry() { return reinterpret_cast<char*>(this + 1); }
  const char* entry() const { return reinterpret_cast<const char*>(this + 1); }
};

// What a search among keys of one token goes by, instead of each row: a skip list of the oldest
// versions of those with another key behind them. So what is written next to such a key is beside
// its stop, however many versions it has.
struct Stop {
  Row* row = nullptr;
  uint64_t token = 0;  // the row's, so that a search passes other tokens without loading their rows
  std::array<std::atomic<Stop*>, kLanes> next{};  // by lane
};
using StopsBefore = std::array<Stop*, kLanes>;

// One of a table of ways: none, the first row of those that share the bits so far, or more ways.
class Way {
 public:
  Row* row() const { return IsTable() ? nullptr : reinterpret_cast<Row*>(to_); }
  std::atomic<Way>* table() const {
    return IsTable() ? reinterpret_cast<std::atomic<Way>*>(to_ - kTable) : nullptr;
  }
  explicit operator bool() const { return to_ != 0; }

  Way() = default;
  explicit Way(Row* row) : to_(reinterpret_cast<uintptr_t>(row)) {}
  explicit Way(std::atomic<Way>* table) : to_(reinterpret_cast<uintptr_t>(table) + kTable) {}

 private:
  static constexpr uintptr_t kTable = 1;
  bool IsTable() const { return (to_ & kTable) != 0; }

  uintptr_t to_ = 0;
};
using Ways = std::atomic<Way>*;

constexpr size_t WaysAt(int level) { return size_t{1} << (level == 0 ? kRootBits : kCrowdBits); }
constexpr int ShiftAt(int level) { return 64 - kRootBits - level * kCrowdBits; }
constexpr size_t IndexAt(int level, uint64_t token) {
  return (token >> ShiftAt(level)) & (WaysAt(level) - 1);
}

uint64_t TokenOfUserKey(const char* key, size_t bytes) {
  uint64_t token = 0;
  std::memcpy(&token, key, std::min(sizeof(token), bytes));
  return std::byteswap(token);
}
rocksdb::Slice UserKeyOf(const rocksdb::Slice& internal_key) {
  constexpr size_t kSequenceBytes = 8;
  return {internal_key.data(), internal_key.size() - kSequenceBytes};
}
uint64_t TokenOf(const rocksdb::Slice& internal_key) {
  const rocksdb::Slice key = UserKeyOf(internal_key);
  return TokenOfUserKey(key.data(), key.size());
}

// Memory for rows and the like, which lives as long as the memtable's allocator.
void* TakeFrom(rocksdb::MemTableRep* memtable, size_t bytes) {
  constexpr size_t kAlign = alignof(Row);
  char* memory = nullptr;
  memtable->MemTableRep::Allocate(bytes + kAlign - 1, &memory);
  return memory + (-reinterpret_cast<uintptr_t>(memory) & (kAlign - 1));
}

// Has the kernel map the fresh pages of a memtable many at a time, because a fault for each page
// costs more than filling it with rows.
class PageMapper {
 public:
  // These bytes are written next, and then probably their neighbours.
  void Prepare(void* memory, size_t bytes) {
    const auto first = reinterpret_cast<uintptr_t>(memory);
    if (first >= begin_ && first + bytes <= end_) return;
    begin_ = first / kStepBytes * kStepBytes;
    end_ = (first + bytes + kStepBytes - 1) / kStepBytes * kStepBytes;
    // It changes no byte. Where it fails, as before Linux 5.14, the pages fault as usual.
    madvise(reinterpret_cast<void*>(begin_), end_ - begin_, MADV_POPULATE_WRITE);
  }

 private:
  static constexpr size_t kStepBytes = size_t{64} << 10;

  uintptr_t begin_ = 0;
  uintptr_t end_ = 0;
};

// The base class of memtables does two things for which RocksDB installs no headers: it takes
// memory from arenas, which are allocators, and looks into a LookupKey. This one is made for a
// moment to have that done.
class Borrowed final : public rocksdb::MemTableRep {
 public:
  explicit Borrowed(rocksdb::Arena* arena)
      : MemTableRep(reinterpret_cast<rocksdb::Allocator*>(arena)) {}
  // For its Get, which asks for one iterator and never deletes it.
  explicit Borrowed(Iterator* iterator) : MemTableRep(nullptr), iterator_(iterator) {}

  void Insert(rocksdb::KeyHandle /*handle*/) override {}
  bool Contains(const char* /*entry*/) const override { return false; }
  size_t ApproximateMemoryUsage() override { return 0; }
  Iterator* GetIterator(rocksdb::Arena* /*arena*/) override { return iterator_; }

 private:
  Iterator* const iterator_ = nullptr;
};

}  // namespace

class TokenMemtable final : public rocksdb::MemTableRep {
 public:
  TokenMemtable(TokenMemtables* maker, const KeyComparator& compare, rocksdb::Allocator* allocator)
      : MemTableRep(allocator), maker_(maker), compare_(compare), root_(NewWays(0)) {
    ends_.next = &ends_;
    ends_.previous = &ends_;
  }
  ~TokenMemtable() override {
    const std::lock_guard lock(maker_->mutex_);
    if (maker_->newest_ == this) maker_->newest_ = nullptr;
  }
  void Expect(std::span<const rocksdb::Slice> keys) const;

  rocksdb::KeyHandle Allocate(size_t bytes, char** entry) override {
    void* const memory = TakeFrom(this, sizeof(Row) + bytes);
    pages_.Prepare(memory, sizeof(Row) + bytes);
    Row* row = new (memory) Row;
    *entry = row->entry();
    return row;
  }

  void Insert(rocksdb::KeyHandle handle) override { InsertKey(handle); }
  bool InsertKey(rocksdb::KeyHandle handle) override;
  bool Contains(const char* entry) const override {
    const rocksdb::Slice key = compare_.decode_key(entry);
    const Row* row = Seek(key);
    return row != &ends_ && compare_(row->entry(), key) == 0;
  }
  // All of it comes from the allocator.
  size_t ApproximateMemoryUsage() override { return 0; }
  void Get(const rocksdb::LookupKey& key, void* arguments,
           bool (*callback)(void* arguments, const char* entry)) override;
  MemTableRep::Iterator* GetIterator(rocksdb::Arena* arena) override;

 private:
  class Iterator;

  // Where a token belongs: its way, and the first row from there on.
  struct Place {
    std::atomic<Way>* way;
    int level;
    Row* first;
  };

  Ways NewWays(int level) {
    void* memory = TakeFrom(this, WaysAt(level) * sizeof(std::atomic<Way>));
    return new (memory) std::atomic<Way>[WaysAt(level)]();
  }

  Place Find(uint64_t token) const;
  // The next way that may be in use. A search of a nearly empty root would otherwise try thousands.
  size_t WayAfter(int level, size_t way) const {
    if (++way % kWaysPerGroup != 0 || way == WaysAt(level)) return way;
    const uint64_t later = used_groups_.load(std::memory_order_acquire) >> (way / kWaysPerGroup);
    return way + kWaysPerGroup * static_cast<size_t>(std::countr_zero(later));
  }
  // The first row that does not come before the key; `ends_`: none.
  Row* Seek(const rocksdb::Slice& key) const {
    const uint64_t token = TokenOf(key);
    int steps = 0;
    return Walk(Find(token).first, token, key, &steps);
  }
  // From `row` on. `passed`, unless null, gets the stop that it has used, if any. After a few steps
  // it skips the versions of a key and the keys of a token, of which there may be any number.
  Row* Walk(Row* row, uint64_t token, const rocksdb::Slice& key, int* steps,
            const Stop** passed = nullptr) const {
    bool has_searched = false;
    while (ComesBefore(*row, token, key)) {
      // Rows of other tokens are mostly passed sooner than the stops are searched.
      const int steps_to_search = row->token == token ? kStepsMax : 3 * kStepsMax;
      if (++*steps >= steps_to_search && !std::exchange(has_searched, true)) {
        const Stop* const stop = FindStops(token, key, nullptr);
        if (stop != &first_stop_ && stop->token >= row->token) {
          row = stop->row;
          if (passed != nullptr) *passed = stop;
        }
      } else if (*steps > kStepsMax && ComesBefore(*row->oldest, token, key)) {
        row = row->oldest;
      }
      row = row->next.load(std::memory_order_acquire);
    }
    return row;
  }
  // Moves `recent_stop_` to the last stop before the key, and returns true, if that is a few steps
  // ahead. It usually is, because a batch writes chunks in order. For the writer only.
  bool AdvanceRecentStop(uint64_t token, const rocksdb::Slice& key);
  // The last stop before the key; on each lane, if `before` is not null.
  const Stop* FindStops(uint64_t token, const rocksdb::Slice& key, StopsBefore* before) const;
  void MakeStop(Row* row, StopsBefore* before);
  bool ComesBefore(const Row& row, uint64_t token, const rocksdb::Slice& key) const {
    if (&row == &ends_) return false;
    return row.token != token ? row.token < token : compare_(row.entry(), key) < 0;
  }
  bool ComesBefore(const Stop& stop, uint64_t token, const rocksdb::Slice& key) const {
    return stop.token != token ? stop.token < token : compare_(stop.row->entry(), key) < 0;
  }
  void MakeWays(const Place& place);

  TokenMemtables* const maker_;
  const KeyComparator& compare_;
  const Ways root_;
  std::atomic<uint64_t> used_groups_{0};
  // The list is a ring, and this is where it is open.
  mutable Row ends_{};
  mutable Stop first_stop_{};  // at no row
  const Stop* recent_stop_ = nullptr;
  uint32_t draws_ = 1;
  PageMapper pages_;
};

TokenMemtable::Place TokenMemtable::Find(uint64_t token) const {
  std::array<Ways, kLevels> path;
  const auto table_at = [&](int at) -> Ways& { return path[static_cast<size_t>(at)]; };
  int level = 0;
  path[0] = root_;
  for (;;) {
    std::atomic<Way>* way = &table_at(level)[IndexAt(level, token)];
    const Way to = way->load(std::memory_order_acquire);
    if (Ways table = to.table(); table != nullptr) {
      table_at(++level) = table;
      continue;
    }
    if (to) return {way, level, to.row()};
    Place place{way, level, &ends_};
    // Nothing is there, so what comes next is behind one of the next ways.
    for (; level >= 0; --level) {
      for (size_t i = WayAfter(level, IndexAt(level, token)); i < WaysAt(level);
           i = WayAfter(level, i)) {
        Way next = table_at(level)[i].load(std::memory_order_acquire);
        if (!next) continue;
        while (Ways table = next.table()) {
          do {
            next = table->load(std::memory_order_acquire);
            ++table;
          } while (!next);
        }
        place.first = next.row();
        return place;
      }
    }
    return place;
  }
}

bool TokenMemtable::InsertKey(rocksdb::KeyHandle handle) {
  Row* row = static_cast<Row*>(handle);
  const rocksdb::Slice key = compare_.decode_key(row->entry());
  row->token = TokenOf(key);

  const Place place = Find(row->token);
  int steps = 0;
  Row* const from = AdvanceRecentStop(row->token, key)
                        ? recent_stop_->row->next.load(std::memory_order_relaxed)
                        : place.first;
  Row* const next = Walk(from, row->token, key, &steps, &recent_stop_);
  const auto is_neighbour = [&](const Row* other) {
    return other != &ends_ && other->token == row->token;
  };
  const bool is_new_version =
      is_neighbour(next) && UserKeyOf(compare_.decode_key(next->entry())) == UserKeyOf(key);
  if (is_new_version && compare_(next->entry(), key) == 0) return false;
  row->oldest = is_new_version ? next->oldest : row;

  const uint64_t group = uint64_t{1} << (IndexAt(0, row->token) / kWaysPerGroup);
  used_groups_.store(used_groups_.load(std::memory_order_relaxed) | group,
                     std::memory_order_release);

  // Whoever reads meanwhile finds the list as it was or with this row.
  Row* previous = next->previous.load(std::memory_order_relaxed);
  row->next.store(next, std::memory_order_relaxed);
  row->previous.store(previous, std::memory_order_relaxed);
  previous->next.store(row, std::memory_order_release);
  next->previous.store(row, std::memory_order_release);
  if (next == place.first) place.way->store(Way(row), std::memory_order_release);

  if (steps > kStepsMax && place.first->token != row->token) MakeWays(place);
  if (is_new_version || (!is_neighbour(next) && !is_neighbour(previous))) return true;
  StopsBefore before;
  FindStops(row->token, key, &before);
  if (is_neighbour(previous) && before[0]->row != previous) MakeStop(previous, &before);
  if (is_neighbour(next)) MakeStop(row, &before);
  return true;
}

bool TokenMemtable::AdvanceRecentStop(uint64_t token, const rocksdb::Slice& key) {
  constexpr int kStopsPassedMax = 6;
  const Stop* stop = recent_stop_;
  if (stop == nullptr || stop->token != token || !ComesBefore(*stop, token, key)) return false;
  for (int passed = 0; passed < kStopsPassedMax; ++passed) {
    const Stop* const next = stop->next[0].load(std::memory_order_relaxed);
    if (next == nullptr || !ComesBefore(*next, token, key)) {
      recent_stop_ = stop;
      return true;
    }
    stop = next;
  }
  return false;
}

const Stop* TokenMemtable::FindStops(uint64_t token, const rocksdb::Slice& key,
                                     StopsBefore* before) const {
  Stop* at = &first_stop_;
  for (size_t lane = kLanes; lane-- > 0;) {
    const auto next = [&] { return at->next[lane].load(std::memory_order_acquire); };
    for (Stop* stop = next(); stop != nullptr && ComesBefore(*stop, token, key); stop = next()) {
      at = stop;
    }
    if (before != nullptr) (*before)[lane] = at;
  }
  return at;
}

// It lies behind all of `before`, which are what lies before its successor after that.
void TokenMemtable::MakeStop(Row* row, StopsBefore* before) {
  const auto is_on_next_lane = [&] {
    draws_ = draws_ * 1664525 + 1013904223;
    return (draws_ >> 16) % kStopsPerLane == 0;
  };
  Stop* const stop = new (TakeFrom(this, sizeof(Stop))) Stop;
  stop->row = row;
  stop->token = row->token;
  for (size_t lane = 0; lane < kLanes; ++lane) {
    if (lane > 0 && !is_on_next_lane()) break;
    std::atomic<Stop*>& link = (*before)[lane]->next[lane];
    stop->next[lane].store(link.load(std::memory_order_relaxed), std::memory_order_relaxed);
    link.store(stop, std::memory_order_release);
    (*before)[lane] = stop;
  }
}

// Instead of one way to all of the rows at a place.
void TokenMemtable::MakeWays(const Place& place) {
  const int level = place.level + 1;
  if (level == kLevels) return;
  Ways ways = NewWays(level);
  const uint64_t shared = place.first->token >> ShiftAt(place.level);
  for (Row* row = place.first; row != &ends_ && row->token >> ShiftAt(place.level) == shared;
       row = row->next.load(std::memory_order_relaxed)) {
    std::atomic<Way>& way = ways[IndexAt(level, row->token)];
    if (!way.load(std::memory_order_relaxed)) way.store(Way(row), std::memory_order_relaxed);
  }
  place.way->store(Way(ways), std::memory_order_release);
}

class TokenMemtable::Iterator final : public MemTableRep::Iterator {
 public:
  explicit Iterator(const TokenMemtable* table) : table_(table), row_(&table->ends_) {}

  bool Valid() const override { return row_ != &table_->ends_; }
  const char* key() const override { return row_->entry(); }
  void Next() override {
    row_ = row_->next.load(std::memory_order_acquire);
    // By the time that this row is used up the next one has come from memory.
    Prefetch(row_->next.load(std::memory_order_relaxed), kRowBytesUsual);
  }
  void Prev() override { row_ = row_->previous.load(std::memory_order_acquire); }
  void Seek(const rocksdb::Slice& key, const char* entry) override {
    row_ = table_->Seek(entry != nullptr ? table_->compare_.decode_key(entry) : key);
  }
  void SeekForPrev(const rocksdb::Slice& key, const char* entry) override {
    const rocksdb::Slice target = entry != nullptr ? table_->compare_.decode_key(entry) : key;
    row_ = table_->Seek(target);
    if (!Valid() || table_->compare_(row_->entry(), target) != 0) Prev();
  }
  void SeekToFirst() override {
    row_ = &table_->ends_;
    Next();
  }
  void SeekToLast() override {
    row_ = &table_->ends_;
    Prev();
  }

 private:
  const TokenMemtable* table_;
  const Row* row_;
};

rocksdb::MemTableRep::Iterator* TokenMemtable::GetIterator(rocksdb::Arena* arena) {
  if (arena == nullptr) return new Iterator(this);
  Borrowed memory(arena);
  return new (TakeFrom(&memory, sizeof(Iterator))) Iterator(this);
}

void TokenMemtable::Get(const rocksdb::LookupKey& key, void* arguments,
                        bool (*callback)(void* arguments, const char* entry)) {
  Iterator iterator(this);
  Borrowed(&iterator).Get(key, arguments, callback);
}

void TokenMemtable::Expect(std::span<const rocksdb::Slice> keys) const {
  constexpr size_t kAtOnce = 64;
  std::array<const Row*, kAtOnce> next;
  std::array<uint64_t, kAtOnce> tokens;
  // Each step is taken for all keys before the next, so that their waits for memory overlap.
  for (; !keys.empty(); keys = keys.subspan(std::min(kAtOnce, keys.size()))) {
    const size_t count = std::min(kAtOnce, keys.size());
    for (size_t i = 0; i < count; ++i) {
      tokens[i] = TokenOfUserKey(keys[i].data(), keys[i].size());
      __builtin_prefetch(root_ + IndexAt(0, tokens[i]));
    }
    for (size_t i = 0; i < count; ++i) {
      const Way way = root_[IndexAt(0, tokens[i])].load(std::memory_order_relaxed);
      if (way.table() != nullptr) __builtin_prefetch(way.table() + IndexAt(1, tokens[i]));
    }
    for (size_t i = 0; i < count; ++i) {
      next[i] = Find(tokens[i]).first;
      Prefetch(next[i], 2 * kCacheLineBytes);
    }
    for (int step = 0; step < kStepsMax; ++step) {
      for (size_t i = 0; i < count; ++i) {
        if (next[i] == &ends_ || next[i]->token >= tokens[i]) continue;
        next[i] = next[i]->next.load(std::memory_order_relaxed);
        Prefetch(next[i], 2 * kCacheLineBytes);
      }
    }
    for (size_t i = 0; i < count; ++i) {
      __builtin_prefetch(next[i]->previous.load(std::memory_order_relaxed));
    }
  }
}

void TokenMemtables::Expect(std::span<const rocksdb::Slice> keys) {
  const std::lock_guard lock(mutex_);
  if (newest_ != nullptr) newest_->Expect(keys);
}

rocksdb::MemTableRep* TokenMemtables::CreateMemTableRep(
    const rocksdb::MemTableRep::KeyComparator& compare, rocksdb::Allocator* allocator,
    const rocksdb::SliceTransform* /*prefixes*/, rocksdb::Logger* /*logger*/) {
  auto* memtable = new TokenMemtable(this, compare, allocator);
  const std::lock_guard lock(mutex_);
  newest_ = memtable;
  return memtable;
}

}  // namespace eddy::storage

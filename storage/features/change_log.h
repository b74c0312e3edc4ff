// Which keys this store has changed of late, whoever brought the change: a client, another replica,
// a hint or a repair. Only of the buckets that somebody follows, so that others cost nothing, and
// bounded by bytes: what is older is forgotten, and whoever asks for it hears so.
//
//   Note(record key) ─▶ the bucket's last changes ─▶ After(what is wanted, a place) ─▶ a page
//
// A place is good as long as the bucket is followed: a log that begins anew has another life. So
// has one that was saved at a clean stop, because a copy of the disk may be started too. It accepts
// the places of its last lives, as far as each had come when it was saved.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rows/row_key.h"
#include "base/time.h"

namespace eddy::storage {

// Of which keys of a bucket changes are wanted.
struct ChangesWanted {
  std::string bucket;
  std::string key = {};     // not empty: this one alone
  std::string prefix = {};  // that they begin with

  // Their rows too. Not by default, because a subscriber could mistake a row for its key.
  bool rows = false;

  bool Holds(std::string_view other) const {
    if (IsRowKey(other) && other != key) {
      if (!rows || IsIndexEntry(other)) return false;
      other = OwnerOfKey(other);
    }
    return key.empty() ? other.starts_with(prefix) : other == key;
  }
  bool IsOneRecord() const { return !key.empty() && !rows; }
  friend bool operator==(const ChangesWanted&, const ChangesWanted&) = default;
};

// Behind so many changes of a bucket.
struct ChangePlace {
  uint64_t life = 0;  // of the log; 0: of none
  uint64_t number = 0;

  friend bool operator==(const ChangePlace&, const ChangePlace&) = default;
};

class ChangeLog {
 public:
  struct Options {
    size_t bytes_max = size_t{4} << 20;  // of all buckets
    size_t buckets_max = 1024;
    // A bucket that nobody has asked about for so long is not followed any more.
    Duration idle_max = std::chrono::minutes(10);
  };
  // A page ends after so many keys, or bytes of them, or when it has looked at so many changes.
  static constexpr size_t kPageKeysMax = 1000;
  static constexpr size_t kPageBytesMax = size_t{256} << 10;
  static constexpr size_t kPageChangesMax = 64 * 1024;

  struct Page {
    std::vector<std::string> keys;  // each once
    ChangePlace next;
    bool lost = false;  // what came directly after the place is not known any more
    bool more = false;  // there is more already
  };

  // `draw`: random, another one for each life of the process.
  ChangeLog(const Options& options, uint64_t draw) : options_(options), draw_(draw) {}

  // A record of this store has changed. An encoded record key; a chunk counts as its collection.
  void Note(std::string_view record_key) {
    if (!buckets_.empty()) NoteFollowed(record_key);
  }
  // What came after that place; nullopt: after now. The bucket is followed from then on. Where too
  // many are, nullopt.
  std::optional<Page> After(const ChangesWanted& wanted, std::optional<ChangePlace> place,
                            MonotonicTime now);
  // Ends what nobody has asked about for long.
  void Tick(MonotonicTime now);

  // Empty if no bucket is followed.
  std::string Save() const;
  // Requires that the store has not changed since Save. Ignores malformed bytes.
  void Load(std::string_view saved);

  // Grows with each change that was noted.
  uint64_t noted() const { return noted_; }
  size_t bytes() const { return bytes_; }

 private:
  // Keys in a row, as base/bytes.h has them.
  struct Block {
    uint64_t before = 0;  // the number of the last change before it
    std::string keys;
  };
  struct Bucket {
    uint64_t life = 0;
    uint64_t last = 0;  // the number of the last change
    std::deque<Block> blocks;
    size_t bytes = 0;
    std::optional<MonotonicTime> asked_at;   // nullopt: it was loaded since the last Tick
    std::vector<ChangePlace> earlier_lives;  // each with its last number

    bool Knows(ChangePlace place) const;

    uint64_t Oldest() const { return blocks.empty() ? last : blocks.front().before; }
  };

  void NoteFollowed(std::string_view record_key);
  void DropOldest();
  uint64_t NewLife(std::string_view bucket);

  const Options options_;
  const uint64_t draw_;
  std::map<std::string, Bucket, std::less<>> buckets_;
  uint64_t opened_ = 0;
  uint64_t noted_ = 0;
  size_t bytes_ = 0;
};

}  // namespace eddy::storage

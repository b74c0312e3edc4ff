#include "storage/rocks/rocks_reclaim.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <utility>

#include <rocksdb/write_batch.h>

#include "storage/hint_key.h"
#include "storage/rocks/rocks_families.h"

namespace eddy::storage {

namespace {

constexpr size_t kBatchBytes = size_t{1} << 20;
constexpr size_t kTokenBytes = sizeof(uint64_t);

size_t TokenAt(Space space) { return space == Space::kHints ? kHintOwnerBytes : 0; }

uint64_t TokenOf(Space space, std::string_view key) {
  uint64_t token = 0;
  for (size_t i = 0; i < kTokenBytes; ++i) {
    const size_t at = TokenAt(space) + i;
    token = token << 8 | (at < key.size() ? static_cast<uint8_t>(key[at]) : 0u);
  }
  return token;
}

class Reclaimer {
 public:
  Reclaimer(rocksdb::DB* db, Space space, const KeyRange& keys, rocksdb::ColumnFamilyHandle* from,
            rocksdb::ColumnFamilyHandle* to, std::set<TokenRange>* lost)
      : db_(db),
        space_(space),
        keys_(keys),
        from_(from),
        to_(to),
        lost_(lost),
        position_(keys.first) {}

  Status Run() {
    for (;;) {
      bool readable = false;
      if (Status same = MakeSame(&readable); !same.has_value()) return same;
      if (readable) return Write();
      const std::string bad_from = position_;
      const bool more = Skip() && position_ <= keys_.last;
      const std::string end = more ? position_ : keys_.last + '\0';
      AddRanges(space_, {bad_from, more ? position_ : keys_.last}, lost_);
      if (Status asked = AskForEach(bad_from, end); !asked.has_value()) return asked;
      if (!more) return Write();
    }
  }

 private:
  std::unique_ptr<rocksdb::Iterator> NewIterator(rocksdb::ColumnFamilyHandle* family) const {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    // Or one that meets a bad first block of a table ends as if all were well (fixed in 8.7).
    options.ignore_range_deletions = true;
    return std::unique_ptr<rocksdb::Iterator>(db_->NewIterator(options, family));
  }

  // From position_ on, as far as `from` can be read; `*readable`: to the end of the range.
  Status MakeSame(bool* readable) {
    const auto theirs = NewIterator(from_);
    const auto ours = NewIterator(to_);
    theirs->Seek(position_);
    ours->Seek(position_);
    for (; theirs->Valid() && theirs->key().compare(keys_.last) <= 0; theirs->Next()) {
      for (; ours->Valid() && ours->key().compare(theirs->key()) < 0; ours->Next()) {
        if (Status removed = Remove(ours->key()); !removed.has_value()) return removed;
      }
      const bool here = ours->Valid() && ours->key() == theirs->key();
      if (!here || ours->value() != theirs->value()) {
        if (Status put = Put(theirs->key(), theirs->value()); !put.has_value()) return put;
      }
      position_ = theirs->key().ToString() + '\0';
      if (here) ours->Next();
    }
    *readable = theirs->status().ok();
    if (!*readable && !IsRot(theirs->status())) return ToStatus(theirs->status());
    for (; *readable && ours->Valid() && ours->key().compare(keys_.last) <= 0; ours->Next()) {
      if (Status removed = Remove(ours->key()); !removed.has_value()) return removed;
    }
    return ToStatus(ours->status());
  }

  // Where `from` cannot be read in order: each row of `to` by itself, which mostly concerns tables
  // that are sound.
  Status AskForEach(const std::string& first, const std::string& end) {
    const auto ours = NewIterator(to_);
    for (ours->Seek(first); ours->Valid() && ours->key().compare(end) < 0; ours->Next()) {
      std::string value;
      const rocksdb::Status found = db_->Get(rocksdb::ReadOptions(), from_, ours->key(), &value);
      if (!found.ok() && !found.IsNotFound() && !IsRot(found)) return ToStatus(found);
      Status done;
      if (!found.ok()) {
        done = Remove(ours->key());
      } else if (ours->value() != value) {
        done = Put(ours->key(), value);
      }
      if (!done.has_value()) return done;
    }
    return ToStatus(ours->status());
  }

  Status Put(const rocksdb::Slice& key, const rocksdb::Slice& value) {
    if (const auto put = batch_.Put(to_, key, value); !put.ok()) return ToStatus(put);
    return batch_.GetDataSize() < kBatchBytes ? Status() : Write();
  }
  Status Remove(const rocksdb::Slice& key) {
    if (const auto removed = batch_.Delete(to_, key); !removed.ok()) return ToStatus(removed);
    return batch_.GetDataSize() < kBatchBytes ? Status() : Write();
  }
  Status Write() {
    // Nothing is acknowledged by it, and all is flushed in the end.
    rocksdb::WriteOptions unlogged;
    unlogged.disableWAL = true;
    const Status written = ToStatus(db_->Write(unlogged, &batch_));
    batch_.Clear();
    return written;
  }

  bool IsReadable(const std::string& key) const {
    const auto row = NewIterator(from_);
    row->Seek(key);
    return row->status().ok();
  }

  // From a position that cannot be read to the next one that can, to within a token; false: there
  // is none.
  bool Skip() {
    const size_t token_at = TokenAt(space_);
    std::string head = position_.substr(0, token_at);
    head.resize(token_at, '\0');
    const auto key_at = [&](uint64_t token) {
      std::string key = head;
      for (size_t i = kTokenBytes; i-- > 0;) key += static_cast<char>(token >> (8 * i));
      return key;
    };
    const uint64_t bad_from = TokenOf(space_, position_);
    uint64_t bad = bad_from;
    std::optional<uint64_t> good;
    for (uint64_t step = 1; !good; step *= 2) {
      const uint64_t left = std::numeric_limits<uint64_t>::max() - bad_from;
      const uint64_t next = bad_from + std::min(step, left);
      if (next > bad && IsReadable(key_at(next))) good = next;
      if (!good) bad = next;
      if (step > left / 2) break;
    }
    if (!good) return SkipHead(std::move(head));
    while (*good - bad > 1) {
      const uint64_t middle = bad + (*good - bad) / 2;
      (IsReadable(key_at(middle)) ? *good : bad) = middle;
    }
    position_ = key_at(*good);
    return true;
  }

  // Behind everything with this head.
  bool SkipHead(std::string head) {
    for (size_t i = head.size(); i-- > 0;) {
      head[i] = static_cast<char>(static_cast<uint8_t>(head[i]) + 1);
      if (head[i] == '\0') continue;
      position_ = std::move(head);
      return true;
    }
    return false;
  }

  rocksdb::DB* const db_;
  const Space space_;
  const KeyRange keys_;
  rocksdb::ColumnFamilyHandle* const from_;
  rocksdb::ColumnFamilyHandle* const to_;
  std::set<TokenRange>* const lost_;
  std::string position_;
  rocksdb::WriteBatch batch_;
};

}  // namespace

std::vector<KeyRange> Disjoint(const std::vector<rocksdb::LiveFileMetaData>& tables) {
  std::vector<KeyRange> ranges;
  for (const rocksdb::LiveFileMetaData& table : tables) {
    ranges.push_back({table.smallestkey, table.largestkey});
  }
  std::ranges::sort(ranges, {}, &KeyRange::first);
  std::vector<KeyRange> disjoint;
  for (KeyRange& range : ranges) {
    if (disjoint.empty() || disjoint.back().last < range.first) {
      disjoint.push_back(std::move(range));
    } else {
      disjoint.back().last = std::max(disjoint.back().last, range.last);
    }
  }
  return disjoint;
}

void AddRanges(Space space, const KeyRange& keys, std::set<TokenRange>* ranges) {
  const uint32_t last = TokenRangeOf(TokenOf(space, keys.last));
  for (uint32_t range = TokenRangeOf(TokenOf(space, keys.first)); range <= last; ++range) {
    ranges->insert(static_cast<TokenRange>(range));
  }
}

Status Reclaim(rocksdb::DB* db, Space space, const KeyRange& keys,
               rocksdb::ColumnFamilyHandle* from, rocksdb::ColumnFamilyHandle* to,
               std::set<TokenRange>* lost) {
  return Reclaimer(db, space, keys, from, to, lost).Run();
}

}  // namespace eddy::storage

#include "storage/rocks/salvage/rocks_reclaim.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/write_batch.h>

#include "storage/hints/hint_key.h"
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

rocksdb::ReadOptions ReclaimReadOptions() {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  // Or an iterator that meets a bad first block of a table ends as if all were well (fixed in 8.7).
  options.ignore_range_deletions = true;
  return options;
}

// The first key from `position` on whose seek does not fail on the same block, or else the key that
// follows `last`. Blocks are told apart by their errors, which name the file and the offset: a
// search for any readable key could jump over the intact blocks between two bad ones.
std::string KeyBehindBadBlock(const std::function<std::unique_ptr<rocksdb::Iterator>()>& make_rows,
                              const std::string& position, const std::string& last) {
  const auto error_at = [&](const std::string& key) {
    const auto row = make_rows();
    row->Seek(key);
    const std::string text = row->status().ok() ? std::string() : row->status().ToString();
    // The checksums before the file's name may differ from read to read.
    const size_t place = text.find(" in ");
    return place == std::string::npos ? text : text.substr(place);
  };
  const std::string error = error_at(position);
  if (error.empty()) return position;
  const auto is_skipped = [&](const std::string& key) {
    return key <= position || (key <= last && error_at(key) == error);
  };
  // The greatest skipped key, by a binary search for each of its bytes.
  std::string greatest;
  while (is_skipped(greatest + '\0')) {
    unsigned byte = 0;
    for (unsigned bit = 0x80; bit != 0; bit >>= 1) {
      if (is_skipped(greatest + static_cast<char>(byte | bit))) byte |= bit;
    }
    greatest += static_cast<char>(byte);
  }
  return greatest + '\0';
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

  Status Run(const std::vector<rocksdb::LiveFileMetaData>& bad_tables) {
    while (position_ <= keys_.last) {
      bool readable = false;
      if (Status same = MakeSame(&readable); !same.has_value()) return same;
      if (readable) break;
      const std::string bad_from = position_;
      position_ = KeyBehindBadBlock([this] { return NewIterator(from_); }, bad_from, keys_.last);
      AddRanges(space_, {bad_from, std::min(position_, keys_.last)}, lost_);
      if (Status asked = AskForEach(bad_from, position_); !asked.has_value()) return asked;
      for (const rocksdb::LiveFileMetaData& table : bad_tables) {
        if (Status copied = CopyIntactRows(table, bad_from, position_); !copied) return copied;
      }
    }
    return Write();
  }

 private:
  std::unique_ptr<rocksdb::Iterator> NewIterator(rocksdb::ColumnFamilyHandle* family) const {
    return std::unique_ptr<rocksdb::Iterator>(db_->NewIterator(ReclaimReadOptions(), family));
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
      // If the bad table's filter matches, only the lost block could tell a false positive from a
      // row that it had replaced or deleted, so the row goes.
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

  // A bad block also stops the iterator of `from` for the intact blocks of the other bad tables.
  Status CopyIntactRows(const rocksdb::LiveFileMetaData& table, std::string next,
                        const std::string& end) {
    if (table.largestkey < next || table.smallestkey >= end) return {};
    const rocksdb::Options options = db_->GetOptions(from_);
    rocksdb::SstFileReader reader(options);
    if (const auto opened = reader.Open(table.db_path + table.name); !opened.ok()) {
      return IsRot(opened) ? Status() : ToStatus(opened);
    }
    const rocksdb::ReadOptions reading = ReclaimReadOptions();
    const auto make_rows = [&] {
      return std::unique_ptr<rocksdb::Iterator>(reader.NewIterator(reading));
    };
    for (; next < end; next = KeyBehindBadBlock(make_rows, next, end)) {
      const auto row = make_rows();
      for (row->Seek(next); row->Valid() && row->key().compare(end) < 0; row->Next()) {
        next = row->key().ToString() + '\0';
        std::string value;
        const rocksdb::Status found = db_->Get(rocksdb::ReadOptions(), from_, row->key(), &value);
        if (found.IsNotFound() || IsRot(found)) continue;
        if (!found.ok()) return ToStatus(found);
        if (Status put = Put(row->key(), value); !put.has_value()) return put;
      }
      if (!IsRot(row->status())) return ToStatus(row->status());
    }
    return {};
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
               const std::vector<rocksdb::LiveFileMetaData>& bad_tables,
               rocksdb::ColumnFamilyHandle* from, rocksdb::ColumnFamilyHandle* to,
               std::set<TokenRange>* lost) {
  return Reclaimer(db, space, keys, from, to, lost).Run(bad_tables);
}

}  // namespace eddy::storage

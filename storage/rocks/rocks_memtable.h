// What RocksDB has written and not yet flushed, for rows whose keys begin with a token
// (storage/records/key.h). Tokens are hashes, so their first bits say where a row is, and a search
// that takes them one bite after the other ends beside it after two or three steps, where a skip
// list takes some twenty comparisons, each of them a wait for memory.
//
//   root    [ .  .  .  .  .  .  . ]      4096 ways in, by the first 12 bits
//               │        └─────▶ [ .  .  .  . ]      where rows crowd: 16 more, by the next 4
//               ▼                      ▼     ▼
//   rows  ◀──▶ r ◀──▶ r ◀──▶ r ◀──▶ r ◀──▶ r ◀──▶      all of them, in order
//
// Holds rows with any keys, in RocksDB's order. Those that share all of their first 8 bytes follow
// each other with no way in between: the versions of one key, newest first, and the chunks of a
// large collection. Where they are many a skip list leads to them.
//
// Threads: as RocksDB demands of memtables, one that writes and any number that read meanwhile.
//
// RocksDB's hash memtables sort all rows before each scan, and anti-entropy scans constantly. The
// memtable keeps a small Bloom filter. Without one, writes would cost slightly less, but reads of
// absent keys more. The memtable's size differs from node to node, by up to three eighths, because
// all replicas of a key would otherwise flush together.
#pragma once

#include <memory>
#include <mutex>
#include <span>

#include <rocksdb/memtablerep.h>
#include <rocksdb/slice.h>

namespace eddy::storage {

class TokenMemtable;

// Makes the memtables of one column family, which one thread writes to.
class TokenMemtables final : public rocksdb::MemTableRepFactory {
 public:
  // Rows with these keys are written next, by the thread that calls. Each of them would wait for
  // its neighbours to come from memory; so they come all at once.
  void Expect(std::span<const rocksdb::Slice> keys);

  using MemTableRepFactory::CreateMemTableRep;
  const char* Name() const override { return "eddy.TokenMemtables"; }
  bool CanHandleDuplicatedKey() const override { return true; }
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& compare,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform* prefixes,
                                          rocksdb::Logger* logger) override;

 private:
  friend class TokenMemtable;

  // Held while it is looked at, so that it stays while it is.
  std::mutex mutex_;
  const TokenMemtable* newest_ = nullptr;  // which is written to; null: none
};

}  // namespace eddy::storage

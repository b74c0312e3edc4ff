// A second copy of each table of Space::kMeta, in the directory `meta-copy`: what a rotten record
// was, other replicas know; who this node is, nobody does. The tables are small and few.
#pragma once

#include <string>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include "storage/rocks/rocks_families.h"

namespace eddy::storage {

// Makes the copies that are missing, and removes those of tables that there are no more. What
// cannot be copied now is copied at the next start.
void KeepMetaCopies(const Families& families);

// Puts the copy of this table in its place; false: there is none.
bool RestoreMetaTable(const std::string& table);

// Has each new table copied, on the thread that has made it.
class MetaCopier final : public rocksdb::EventListener {
 public:
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
};

}  // namespace eddy::storage

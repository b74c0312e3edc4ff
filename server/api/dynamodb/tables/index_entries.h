// Writes and removes the entries of indexes. Each is written once and removed once, so both are
// plain joins at a majority, and may be repeated. Loop thread only.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "model/tables/item_command.h"
#include "server/api/dynamodb/tables/catalogue.h"

namespace eddy::server {

class IndexEntries {
 public:
  IndexEntries(TableContext* context, const Catalogue* catalogue)
      : context_(*context), catalogue_(*catalogue) {}

  // Ends when all are at a majority. No error is kUnknownOutcome, because entries show nothing.
  Task<Status> Write(TableRef table, std::string item_key, std::vector<tables::Entry> entries,
                     RequestScope scope);
  // Requires that the item does not name them, and never will. One that stays is only stale.
  void Remove(const insight::Table& table, const std::string& item_key,
              const std::vector<tables::Entry>& entries);
  // A read has found that the item does not name the entry. Removes it, if that is safe and this
  // node is not busy with too many others.
  void NoteStale(TableRef table, const tables::EntryKey& key, uint64_t index_id);

 private:
  Task<Status> Clean(TableRef table, std::string item_key, tables::Entry entry);

  TableContext& context_;
  const Catalogue& catalogue_;
  std::set<std::string> cleaning_;  // the keys of entries
};

}  // namespace eddy::server

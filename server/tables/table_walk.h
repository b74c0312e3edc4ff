// Periodic passes over the partitions whose first replica this node is. One deletes the items that
// have expired. The other reads the indexes, which removes the entries of failed writes.
// Each reads for at most 1 % of the time. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/tables/item_reader.h"
#include "server/tables/item_writer.h"

namespace eddy::server {

class TableWalk {
 public:
  TableWalk(TableContext* context, const Catalogue* catalogue, ItemReader* reader,
            ItemWriter* writer)
      : context_(*context), catalogue_(*catalogue), reader_(*reader), writer_(*writer) {}

  void Tick();
  void Stop();

 private:
  struct Pass {
    bool expires = false;  // items; otherwise it reads indexes
    std::optional<Task<Status>> task = {};
    MonotonicTime due_at = {};
    Duration owed = {};  // the pause that its reading has earned so far
  };

  Task<Status> Run(Pass* pass);
  Task<Status> Visit(Pass* pass, PageRequest request);
  // Returns how many it has deleted.
  Task<size_t> Expire(TableRef table, ItemPage page);

  TableContext& context_;
  const Catalogue& catalogue_;
  ItemReader& reader_;
  ItemWriter& writer_;
  Pass expiry_{.expires = true};
  Pass tidying_;
};

}  // namespace eddy::server

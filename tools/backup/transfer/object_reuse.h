// Whether a new backup may rest on an object that an earlier one has stored: the store must not
// have archived it, and must lock it for as long as a new one. Finding that out can take a request
// for each object, so the answers are remembered for up to a day. Any thread.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/time.h"
#include "tools/backup/place_memory.h"
#include "tools/backup/store/object_store.h"

namespace eddy::tools {

class ObjectReuse {
 public:
  // Borrows the store and the memory.
  ObjectReuse(ObjectStore* store, PlaceMemory* memory, std::function<WallTime()> now)
      : store_(*store), memory_(*memory), now_(std::move(now)) {}

  // Reads a byte of the object if its listing does not tell.
  [[nodiscard]] Result<bool> IsArchived(const StoredObject& object);
  // Renews the object's retention. If only an upload can do that, then in a round of `backup run` a
  // recent upload still counts, or else each round would upload everything.
  [[nodiscard]] Result<bool> MayReuse(const StoredObject& object, bool is_round);
  // Why an object could not be reused or protected; usually empty.
  std::string warning() const;

 private:
  void Warn(std::string text);

  ObjectStore& store_;
  PlaceMemory& memory_;
  const std::function<WallTime()> now_;
  mutable std::mutex mutex_;
  std::string warning_;
};

}  // namespace eddy::tools

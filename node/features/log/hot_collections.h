// Lets the commands on a large collection share one run for each vote of its database's log, so
// that its records are decoded and encoded once. After a run, the key stays held until the next
// entry is about to be sealed. The commands that queue meanwhile could not have been in an earlier
// entry, so their replies come no later. Part of the node, on its thread.
#pragma once

#include <map>
#include <string>

#include "base/time.h"
#include "node/features/commands/edit_queue.h"
#include "node/features/commands/key_reader.h"
#include "node/operation.h"
#include "node/services.h"

namespace eddy::node {

class HotCollections {
 public:
  // Borrows both.
  HotCollections(const Services& services, EditQueue* queue, KeyReader* reader)
      : node_(services), queue_(*queue), reader_(*reader) {}

  // A run has released this encoded key. Does nothing if others already wait for the key.
  void Hold(MonotonicTime now, const std::string& key);
  // For a program, which would block its other keys while it waits. The key need not be held.
  void Release(OpContext& context, const std::string& key);

  // Whether a key is held whose log has no vote in flight.
  bool HasDue() const;
  // Releases those keys, and those whose vote is so slow that commands could miss their deadlines.
  void ReleaseDue(OpContext& context);

 private:
  bool IsDue(const std::string& key) const;

  const Services node_;
  EditQueue& queue_;
  KeyReader& reader_;
  std::map<std::string, MonotonicTime> held_since_;
};

}  // namespace eddy::node

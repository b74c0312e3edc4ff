// Sets commands and programs aside while a two-phase transaction holds their key
// (storage/features/voted/intent.h). Executor::Resume queues them again. Part of the node, on its
// thread.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "node/features/commands/edit_queue.h"
#include "node/features/commands/key_reader.h"
#include "node/features/commands/run.h"

namespace eddy::node {

class LockWaits {
 public:
  // Something waits for a key that this transaction holds.
  struct Held {
    std::string key;
    std::string holder;
  };

  // Borrows both.
  LockWaits(EditQueue* queue, KeyReader* reader) : queue_(*queue), reader_(*reader) {}

  // True: the edit was set aside, or refused.
  bool WaitsForHolder(OpContext& context, const OpenedKey& opened, EditQueue::Edit* edit);
  // True: the run's turn was set aside. After the run's deadline, `opened` gets an error instead.
  bool WaitsForHolder(OpContext& context, OpenedKey* opened, const Run& run);
  // The keys for which a request has waited until its deadline.
  std::vector<std::string> LateKeys(const OpContext& context) const;

  bool has_held() const { return !held_.empty(); }
  std::vector<Held> TakeHeld() { return std::exchange(held_, {}); }

 private:
  EditQueue& queue_;
  KeyReader& reader_;
  std::vector<Held> held_;
};

}  // namespace eddy::node

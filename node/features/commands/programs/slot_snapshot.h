// Gives a program on several keys their state at one moment, although plain SETs bypass the leader
// and each key has a quorum read of its own. MGET could otherwise show a later SET of a pipeline
// without an earlier one. Part of the node, on its thread.
//
// This node's replica stores a batch whole, and the writes of a coordinator in their order. So once
// all keys are read, the program also gets what the replica has received in the meantime. Such a
// write may not have its quorum yet, and could vanish after it was shown. Its key is therefore read
// once more, which repairs the other replicas. The result of that read is ignored, because a busy
// key would never come to rest.
#pragma once

#include "node/features/commands/key_reader.h"
#include "node/features/commands/run.h"
#include "node/services.h"

namespace eddy::node {

class SlotSnapshot {
 public:
  // Borrows the reader.
  SlotSnapshot(const Services& services, KeyReader* reader) : node_(services), reader_(*reader) {}

  // Requires that the run holds all its keys. True: it has to wait for reads, which go to Confirm.
  bool Take(OpContext& context, Run& run) const;
  // True: that was the last of them.
  bool Confirm(Run& run, const OpenedKey& opened) const;

 private:
  // True: the replica had something that the key's read did not show.
  bool JoinOwnReplica(Run::Key* key) const;

  const Services node_;
  KeyReader& reader_;
};

}  // namespace eddy::node

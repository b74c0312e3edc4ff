// Commands that depend on what a key holds (types/command.h) run at its first owner that can be
// reached, one after the other. Each must find what was acknowledged before it, by whomever, so the
// key is first read from a quorum. One read serves all edits that had come when it began; those
// that come while it is under way wait for the next. A program on several keys
// (node/requests/program_op.h) waits in the queue of each, in the same order everywhere. Part of
// the node, on its thread.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "node/operation.h"

namespace eddy::node {

class EditQueue {
 public:
  struct Edit {
    Coordination coordination;
    std::string words;              // packed
    std::vector<Origin> more = {};  // who has sent the same request again
    uint64_t program = 0;           // not an edit, but this one's turn to have the key
    // Only if all that is there was seen; for linearizable buckets.
    std::optional<lattice::CausalContext> seen = {};
    // A look at a large collection, which waits for its turn as well (node/core_large.cc).
    std::optional<wire::GetAction> look = {};
    // Its read serves no other.
    bool alone = false;
    uint64_t dots = 0;  // that it takes at most; 0: not counted yet
  };
  // What a read serves: edits to run now, in their order, or a program.
  struct Turn {
    std::vector<Edit> edits;
    uint64_t program = 0;  // holds the key until Release
    bool last = false;     // nobody waits behind it
  };

  // What the read is for that is to begin now; null: the edit waits for one that is under way.
  const Coordination* Add(Edit&& edit);
  // The read has ended.
  Turn Take(const std::string& key);
  // What Take has given needs the key for longer, as a program does.
  void Hold(const std::string& key);
  // Whoever held the key has done with it. As Next.
  const Coordination* Release(const std::string& key);
  // After that: what the next read is for, which is to begin now; null: nobody waits.
  const Coordination* Next(const std::string& key) const;

  // What Take has given waits for a transaction that holds the key, and is added again after that.
  void SetAside(const std::string& key, Edit edit);
  std::vector<Edit> TakeBack(const std::string& key);
  const std::map<std::string, std::vector<Edit>>& aside() const { return aside_; }

  // Those that wait, for whatever.
  size_t size() const { return size_; }

 private:
  struct Waiting {
    std::vector<Edit> served;  // by the read that is under way
    std::vector<Edit> later;
    bool held = false;  // by a program
  };
  using WaitingKeys = std::unordered_map<std::string, Waiting>;  // lookup only

  // The next read serves who has waited for it.
  void Serve(WaitingKeys::iterator key);

  WaitingKeys waiting_;
  std::map<std::string, std::vector<Edit>> aside_;  // by key
  size_t size_ = 0;
};

}  // namespace eddy::node

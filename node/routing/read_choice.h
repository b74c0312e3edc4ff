// For each bucket with a target for staleness, the least r that meets it by what this node has seen
// (node/routing/staleness.h). It goes up at once, and down after some looks that agree. To the
// protocol it is as if the client had asked for that r. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "node/routing/bucket.h"
#include "node/routing/staleness.h"
#include "wire/client_message.h"

namespace eddy::node {

class ReadChoice {
 public:
  static constexpr Duration kLookEvery = std::chrono::seconds(1);
  static constexpr unsigned kLooksToLower = 3;
  // One of so many reads asks the bucket's own r: only these find a replica that is behind by
  // writes that others have coordinated.
  static constexpr uint64_t kCheckEvery = 16;

  struct Choice {
    uint8_t r = 0;
    std::string_view why;  // lives for ever
    bool lowered = false;
    unsigned looks = 0;  // in a row, that would have had less
    uint64_t reads = 0;
  };

  // `trouble`: why the past says nothing about the next read, for people; empty: it does.
  void Look(const BucketTable& buckets, const Staleness& seen, size_t members,
            std::string_view trouble);
  // Gives a read of a value its r, unless it names a quorum itself.
  void Apply(wire::ClientRequest* request);

  const std::map<std::string, Choice, std::less<>>& choices() const { return choices_; }

 private:
  std::map<std::string, Choice, std::less<>> choices_;
};

}  // namespace eddy::node

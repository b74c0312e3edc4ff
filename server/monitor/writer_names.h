// The name of the node behind each actor, so that people can read vector clocks. A dot outlives the
// membership of its writer, so the names are kept in a file beside the store. Only people use them:
// the file is not synced, and the node also starts without it. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "server/store/inspector.h"
#include "storage/identity.h"

namespace eddy::server {

using NameByActor = std::map<ActorId, std::string>;

// A node announces the lease of its actor and the generation of its disk with the same random
// number of its start, and the generation names the node. `members`: their names.
NameByActor NameWitnessedActors(const std::map<ActorId, storage::Lease>& witnessed,
                                const std::map<NodeId, std::string>& members);

class WriterNames {
 public:
  // Further actors stay without a name.
  static constexpr size_t kNamesMax = 4096;

  // What the names follow from.
  struct Sources {
    ActorId own_actor;
    std::string own_name;
    std::map<NodeId, std::string> members;
    size_t witnessed_count = 0;

    friend bool operator==(const Sources&, const Sources&) = default;
  };

  // With an empty `directory`, nothing is kept beyond the process.
  explicit WriterNames(const std::string& directory);

  // About once a second. After a change it reads the leases and writes the file, on that thread.
  void Refresh(Sources sources, Inspector* thread);

  const NameByActor& names() const { return names_; }

 private:
  const std::string path_;
  NameByActor names_;
  Sources seen_;                      // by the last call of Refresh
  std::optional<Sources> refreshed_;  // what `names_` has been, or is being, completed from
};

}  // namespace eddy::server

// Where an import takes keys from that are no JSON Lines: an RDB file, a running Redis, a running
// Riak. A source reads as if it could block, through a function that waits for it and lets what the
// import has on its way go on meanwhile. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "tools/backup/export/json_lines.h"

namespace eddy::tools {

// Until the descriptor is ready for `events` (poll(2)), as long as `patience` (zero: for ever). An
// error ends the reading: it has not become ready, or the import is to stop.
using Wait = std::function<Status(int fd, short events, Duration patience)>;

struct SourceOptions {
  Wait wait;
  std::function<WallTime()> now;  // of the cluster
  // All keys go into one bucket, so it does not matter whether Eddy has their database.
  bool into_one = false;
  bool standalone = false;  // database 0 is that of the standalone port
};

struct SourceKey {
  uint64_t number = 0;  // from 1, in the order in which they come
  Entry entry;          // without values, if it is refused
  std::optional<Error> refused = {};
  std::string unsupported_type = {};  // set if it is refused because Eddy lacks this type
};

// What a source holds or has to say besides its keys.
struct SourceExtras {
  std::vector<std::string> libraries = {};         // the code of Redis function libraries
  std::vector<std::string> unread_libraries = {};  // which could not be read, and why
  std::vector<std::string> left_out = {};          // data that is not imported
  std::vector<std::string> warnings = {};
};

class Source {
 public:
  virtual ~Source() = default;

  // To be called first. What can be known to be wrong before anything is stored is an error here.
  // `checked` hears now and then how many bytes of a file, or names of a server, were looked at.
  [[nodiscard]] virtual Status Check(const std::function<void(uint64_t done)>& /*checked*/) {
    return {};
  }
  // nullopt: there are no more. An error ends the reading; it names the source.
  [[nodiscard]] virtual Result<std::optional<SourceKey>> Next() = 0;

  // How far it is: of a file in bytes, else in keys.
  virtual uint64_t done() const = 0;
  virtual std::optional<uint64_t> total() const = 0;
  // Complete once Next has reached the end.
  virtual SourceExtras extras() const = 0;
};

}  // namespace eddy::tools

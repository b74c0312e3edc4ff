// Lists what the targets of a restore hold now, also while they refuse other clients. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/bucket_choice.h"
#include "base/status.h"
#include "client/client.h"
#include "tools/ctl/command.h"
#include "wire/hello.h"

namespace eddy::tools {

class LiveKeys {
 public:
  // Gets some keys, among which may be deleted ones, while the client is idle. An error ends the
  // listing.
  using Take = std::function<Status(const std::vector<std::string>& keys)>;

  // Borrows the first three. `run`: as in wire::ClientRequest.
  LiveKeys(const GlobalOptions& global, const wire::NodeStatus& status, client::Client* client,
           uint64_t run)
      : global_(global), status_(status), client_(*client), run_(run) {}

  // All chosen buckets that may have keys.
  [[nodiscard]] Result<std::set<std::string>> Buckets(const BucketChoice& choice) const;
  // Of a bucket, or of the bucket of a table's items, as a read quorum or `r` replicas have them.
  [[nodiscard]] Status List(const std::string& bucket, std::optional<uint8_t> r, const Take& take);

 private:
  Status ListItems(const std::string& bucket, const Take& take);

  const GlobalOptions& global_;
  const wire::NodeStatus& status_;
  client::Client& client_;
  const uint64_t run_;
};

}  // namespace eddy::tools

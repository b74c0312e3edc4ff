// Keys of a bucket that a program holds itself: it reads and writes them without any node in reach,
// and brings both sides level later. What was written on both becomes siblings, as between clients.
//
//   eddy::Replica notes({.path = "notes.db", .bucket = "notes", .prefix = "ann/"});
//   notes.Update("ann/shopping", [](const auto& lists) { return Add(Union(lists), "milk"); });
//   if (online) notes.Sync(client);
//
// eddy/eddy.h has the contract of each call. One thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "eddy/client.h"

namespace eddy {

struct ReplicaOptions {
  std::string path = {};  // empty: in memory
  std::string_view bucket;
  std::string_view prefix = {};
};

class Replica {
 public:
  // What is wrong with the file every reply says.
  explicit Replica(const ReplicaOptions& options)
      : replica_(eddy_replica_open(options.path.c_str(), ToText(options.bucket),
                                   ToText(options.prefix))) {}

  Reply Get(std::string_view key) { return Reply(eddy_replica_get(replica_.get(), ToText(key))); }
  Reply Put(std::string_view key, std::string_view value, std::string_view context = {}) {
    return Reply(eddy_replica_put(replica_.get(), ToText(key), ToText(value), ToText(context)));
  }
  Reply Delete(std::string_view key, std::string_view context = {}) {
    return Reply(eddy_replica_delete(replica_.get(), ToText(key), ToText(context)));
  }
  // As Client::Update: the key keeps the expiry that was read.
  Reply Update(std::string_view key, const Merge& merge) {
    Reply read = Get(key);
    if (!read) return read;
    const std::optional<std::string> merged = merge(read.values());
    if (!merged) return Delete(key, read.context());
    return Reply(eddy_replica_put_expiring(replica_.get(), ToText(key), ToText(*merged),
                                           ToText(read.context()),
                                           read.expires_at_ms().value_or(0)));
  }
  // As the reply's values, in the order of their bytes.
  Reply Keys(std::string_view after = {}, size_t most = SIZE_MAX) {
    return Reply(eddy_replica_keys(replica_.get(), ToText(after), most));
  }

  Reply Sync(Client& client) { return Reply(eddy_replica_sync(replica_.get(), client.handle())); }
  Reply Revert(std::string_view key) {
    return Reply(eddy_replica_revert(replica_.get(), ToText(key)));
  }

 private:
  internal::Owned<eddy_replica, eddy_replica_close> replica_;
};

}  // namespace eddy

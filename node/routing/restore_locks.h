// The buckets, tables and keys that unfinished restores keep from other clients
// (docs/internals/decisions/restores.md). The node that a client is connected to checks them, and
// replicas do not, so that the steps of a request that has begun can end. A value.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bucket_choice.h"
#include "base/status.h"
#include "wire/client_message.h"

namespace eddy::node {

struct RestoreLock {
  uint64_t run = 0;  // as in wire::ClientRequest
  BucketChoice buckets = {};
  // By the bucket of a table's items, whether the restore has created the table.
  std::map<std::string, bool, std::less<>> tables = {};
  std::set<std::pair<std::string, std::string>> keys = {};  // bucket and key
};

class RestoreLocks {
 public:
  RestoreLocks() = default;
  // One for each recorded restore, even if it locks nothing.
  explicit RestoreLocks(std::vector<RestoreLock> locks) : locks_(std::move(locks)) {}

  bool empty() const { return locks_.empty(); }
  bool HasRun(uint64_t run) const;
  bool HasNewRunSince(const RestoreLocks& before) const;

  // kBusy if the request uses something that another restore than its own has locked. kUnavailable
  // if its restore is not recorded here. Reads of items pass, because streams and backfills need
  // them: clients' reads go through CheckTable.
  [[nodiscard]] Status Check(const wire::ClientRequest& request) const;
  // For a client's request that uses these keys.
  [[nodiscard]] Status CheckKeys(std::string_view bucket,
                                 const std::vector<std::string>& keys) const;
  // These two take the bucket of a table's items.
  [[nodiscard]] Status CheckTable(std::string_view bucket) const { return CheckBucket(bucket, 0); }
  bool IsCreating(std::string_view bucket) const;

  // Those in the request's own bucket.
  static std::vector<std::string> KeysOf(const wire::ClientRequest& request);

 private:
  Status CheckBucket(std::string_view bucket, uint64_t run) const;
  Status CheckKey(std::string_view bucket, const std::string& key, uint64_t run) const;

  std::vector<RestoreLock> locks_;
};

}  // namespace eddy::node

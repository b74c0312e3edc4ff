// The buckets that hold the records of transactions
// (node/features/commands/transactions/transaction_op.h). A record names its transaction's keys,
// and decides about them. So a bucket with `regions` or more than three replicas has its records in
// a bucket with the same placement. Pure functions.
//
//   record: <time>-<boot>-<number>{<tag>}<suffix>      bucket: ~transactions<suffix>
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <fmt/core.h>

#include "base/hash.h"

namespace eddy::storage {

inline constexpr std::string_view kTransactionsBucket = "~transactions";

// For the records of this bucket's transactions.
inline std::string TransactionSuffixOf(std::string_view bucket) {
  return fmt::format("#{:016x}", Hash64(bucket));
}

inline bool HoldsTransactions(std::string_view bucket) {
  constexpr size_t kSuffixBytes = 17;
  if (!bucket.starts_with(kTransactionsBucket)) return false;
  bucket.remove_prefix(kTransactionsBucket.size());
  return bucket.empty() || (bucket.size() == kSuffixBytes && bucket.front() == '#');
}

inline std::string BucketOfTransaction(std::string_view record) {
  std::string bucket(kTransactionsBucket);
  const size_t tag_end = record.rfind('}');
  if (tag_end != std::string_view::npos) bucket += record.substr(tag_end + 1);
  return bucket;
}

}  // namespace eddy::storage

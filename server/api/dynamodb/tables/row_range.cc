#include "server/api/dynamodb/tables/row_range.h"

#include <algorithm>
#include <utility>

#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::server {

RowRange RowRange::OfTokens(std::string bucket, ring::TokenRange tokens) {
  // Behind the rows of all tables with the last token, because their buckets begin with a zero.
  std::string end = storage::FirstKeyOf(tokens.last.value) + "\xff\xff";
  return {std::move(bucket), storage::FirstKeyOf(tokens.first.value), std::move(end)};
}

RowRange RowRange::OfKeys(std::string bucket, const tables::KeyRange& keys, bool descends) {
  const uint64_t token = ring::TokenOf(bucket, keys.from).value;
  std::string from = storage::OrderedBoundOf(token, bucket, keys.from);
  std::string end = storage::OrderedBoundOf(token, bucket, keys.end);
  return {std::move(bucket), std::move(from), std::move(end), descends};
}

void RowRange::SkipKey(std::string_view prefix) {
  const uint64_t token = ring::TokenOf(bucket, prefix).value;
  if (descends) {
    end = std::min(end, storage::OrderedBoundOf(token, bucket, prefix));
  } else {
    from = std::max(from, storage::OrderedBoundOf(token, bucket, tables::KeyAfter(prefix)));
  }
}

RowRange RowRange::RestOfKey(std::string_view prefix) const {
  RowRange later = *this;
  later.SkipKey(prefix);
  return descends ? RowRange{bucket, std::max(from, later.end), end, descends}
                  : RowRange{bucket, from, std::min(end, later.from), descends};
}

void RowRange::SkipRow(std::string_view record_key) {
  if (descends) {
    end = record_key;
  } else {
    from.assign(record_key).push_back('\0');
  }
}

RowRange RowRange::TakePartition(unsigned partition_bits) {
  const ring::PartitionId partition =
      ring::PartitionOf({storage::TokenOfKey(from)}, partition_bits);
  const ring::TokenRange tokens = ring::TokensOf(partition, partition_bits);
  RowRange first = *this;
  if (storage::TokenOfKey(end) <= tokens.last.value) {
    from = end;
  } else {
    first.end = OfTokens({}, tokens).end;
    from = storage::FirstKeyAfter(tokens.last.value);
  }
  return first;
}

wire::ClientRequest RowRange::ListRequest(uint32_t rows_max) const {
  return {.bucket = bucket,
          .key = "*",
          .action =
              wire::ListAction{.limit = rows_max, .descends = descends, .from = from, .end = end}};
}

}  // namespace eddy::server

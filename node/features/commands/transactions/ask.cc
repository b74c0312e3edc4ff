#include "node/features/commands/transactions/ask.h"

#include <utility>
#include <vector>

#include "base/text/words.h"
#include "node/quorum/get_op.h"
#include "storage/features/transaction_buckets.h"

namespace eddy::node {

wire::ClientRequest EditOf(std::string_view bucket, std::string_view key, std::string words) {
  wire::ClientRequest request;
  request.bucket = bucket;
  request.key = key;
  request.action = wire::EditAction{.words = std::move(words)};
  return request;
}

wire::ClientRequest LookAt(std::string_view bucket, std::string_view key, bool at_once) {
  std::vector<std::string_view> words = {kLookCommand};
  if (at_once) words.push_back(kAtOnce);
  wire::ClientRequest request;
  request.bucket = bucket;
  request.key = key;
  request.action = wire::GetAction{.words = PackWords(words)};
  return request;
}

wire::ClientRequest EditOfRecord(std::string_view record, std::string_view command,
                                 std::string_view argument) {
  std::vector<std::string_view> words = {command};
  if (!argument.empty()) words.push_back(argument);
  return EditOf(storage::BucketOfTransaction(record), record, PackWords(words));
}

}  // namespace eddy::node

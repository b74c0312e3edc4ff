#include "node/routing/row_rules.h"

#include <algorithm>
#include <array>
#include <string>

#include <fmt/format.h>

#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/key_steps.h"
#include "wire/conditional_put.h"
#include "wire/releases.h"

namespace eddy::node {

namespace {

// A row has no chunks, so it cannot be a collection.
Status CheckCommandOnRow(std::string_view command) {
  constexpr auto kAllowed = std::to_array<std::string_view>(
      {"INCR", "INCRBY", "DECR", "DECRBY", "SET", "DEL", "EDDY.PUTIF", wire::kPutIfWithMetadata,
       wire::kPutWithMetadata, "EDDY.DELIF", types::kCheckCommand, "EDDY.SHOW"});
  if (std::ranges::any_of(kAllowed, [&](auto allowed) { return WordIs(command, allowed); })) {
    return {};
  }
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing done: a row holds a value or a counter, and takes INCRBY and "
                          "DECRBY but not {}; use a key without a sort key",
                          Quoted(command)));
}

Status CheckCommandsOnRows(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr || request.restore_run != 0) return {};
  const auto steps = types::UnpackSteps(edit->words);
  if (!steps) return IsRowKey(request.key) ? CheckCommandOnRow(FirstWord(edit->words)) : Status();
  for (const types::KeyStep& step : *steps) {
    if (!IsRowKey(step.key)) continue;
    if (Status ok = wire::CheckRequest({.bucket = step.bucket, .key = step.key}); !ok) return ok;
    if (Status ok = CheckCommandOnRow(step.words.front()); !ok) return ok;
  }
  return {};
}

std::unexpected<Error> NoSuchIndex(std::string_view bucket, std::string_view index) {
  return Fail(Code::kInvalidArgument,
              fmt::format("nothing done: bucket {} has no index {}; add it to the bucket's "
                          "property indexes with 'eddyctl bucket set'",
                          Quoted(bucket), Quoted(index)));
}

Status CheckWrittenTerms(const BucketProperties& bucket, const wire::ClientRequest& request) {
  const auto terms = lattice::Metadata(MetadataWrittenBy(request)).Shown().terms;
  if (terms.empty() || request.restore_run != 0) return {};
  if (OwnerOfKey(request.key).size() > kRowOwnerBytesMax) {
    return Fail(Code::kTooLarge, fmt::format("the key has {} bytes; a key with index terms may "
                                             "have {}",
                                             request.key.size(), kRowOwnerBytesMax));
  }
  for (const auto& term : terms) {
    if (!bucket.indexes.contains(term.index)) return NoSuchIndex(request.bucket, term.index);
  }
  return {};
}

Status CheckLookUp(const BucketProperties& bucket, const wire::ClientRequest& request,
                   const SortRange& terms) {
  const auto index = bucket.indexes.find(request.key);
  if (index == bucket.indexes.end()) return NoSuchIndex(request.bucket, request.key);
  if (index->second || (!terms.from.empty() && terms.end == terms.from + '\0')) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("the index {0} finds one exact term; a range needs an index that is "
                          "declared as {0}:ordered",
                          request.key));
}

Status CheckRangeInBucket(const BucketProperties& bucket, const wire::ClientRequest& request,
                          const wire::RangeAction& action, UseOfRows use) {
  using Kind = wire::RangeAction::Kind;
  if (Status ok = CheckKey(request.bucket, kRowPrefix); !ok) return ok;
  if (action.kind == Kind::kLookUp) {
    if (Status ok = CheckLookUp(bucket, request, action.range); !ok) return ok;
  }
  if (use == UseOfRows::kOfClient || action.kind >= Kind::kListRows) return {};
  return Fail(Code::kUnavailable, "nothing done: the bucket's properties have changed; try again");
}

}  // namespace

std::string_view MetadataWrittenBy(const wire::ClientRequest& request) {
  if (const auto* const put = std::get_if<wire::PutAction>(&request.action)) {
    return put->metadata.encoded();
  }
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) return {};
  const std::string_view command = FirstWord(edit->words);
  if (command != wire::kPutIfWithMetadata && command != wire::kPutWithMetadata) return {};
  const auto words = UnpackWords(edit->words);
  return words && words->size() > wire::kMetadataWord ? (*words)[wire::kMetadataWord] : "";
}

bool UsesRows(const wire::ClientRequest& request) {
  if (IsRowKey(request.key) || std::holds_alternative<wire::RangeAction>(request.action)) {
    return true;
  }
  if (const auto* const put = std::get_if<wire::PutAction>(&request.action)) {
    return !put->metadata.empty() && put->metadata.has_terms();
  }
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  // Only the Redis ports number their connections, and their commands name no rows or terms.
  if (edit == nullptr || request.connection != 0) return false;
  return FirstWord(edit->words) == types::kStepsCommand
             ? edit->words.contains(kRowPrefix)
             : lattice::Metadata(MetadataWrittenBy(request)).has_terms();
}

Status CheckUseOfRows(const BucketProperties& bucket, uint32_t common_format,
                      const wire::ClientRequest& request, UseOfRows use) {
  if (common_format < wire::kFormatOfRows) {
    return Fail(Code::kUnsupported,
                "nothing done: rows and indexes need the cluster's upgrade to be finished; see "
                "'eddyctl upgrade status'");
  }
  const auto* const range = std::get_if<wire::RangeAction>(&request.action);
  if (range != nullptr) return CheckRangeInBucket(bucket, request, *range, use);
  // The rows of a bucket that has become a cache can still be read and deleted.
  if (bucket.is_cache() && request.IsWrite() &&
      !std::holds_alternative<wire::DeleteAction>(request.action)) {
    return Fail(Code::kInvalidArgument,
                fmt::format("nothing done: bucket {} evicts keys, so it has no rows or indexes; "
                            "use another bucket",
                            Quoted(request.bucket)));
  }
  if (Status ok = CheckCommandsOnRows(request); !ok) return ok;
  return CheckWrittenTerms(bucket, request);
}

}  // namespace eddy::node

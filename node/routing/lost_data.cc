#include "node/routing/lost_data.h"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <fmt/core.h>

#include "base/ordered_bucket.h"
#include "node/routing/internal_commands.h"
#include "storage/records/key.h"
#include "wire/restore_request.h"

namespace eddy::node {

namespace {

bool NeedsLostKeys(const ring::BucketLoss& loss, const wire::ClientRequest& request) {
  if (wire::IsOfRestore(request)) return false;
  // The first step of a listing that has passed this check.
  const auto* const get = std::get_if<wire::GetAction>(&request.action);
  if (get != nullptr && !get->words.empty() && FirstWord(get->words) == kAwaitApplyCommand)
    return false;
  const auto* const list = std::get_if<wire::ListAction>(&request.action);
  if (list == nullptr) return loss.Contains(ring::TokenOf(request.bucket, request.key));
  // A listing without bounds skips empty partitions, so it would end as if it were complete.
  return list->end.empty() || loss.Contains({storage::TokenOfKey(list->from)});
}

}  // namespace

Status CheckNotLost(const ring::BucketLoss& loss, const wire::ClientRequest& request) {
  if (!loss.refuses || !NeedsLostKeys(loss, request)) return {};
  std::string_view name = request.bucket;
  if (const auto table = OrderedBucket::Parse(name)) {
    name = table->parent.empty() ? "of this table" : table->parent;
  }
  const std::string cause = loss.is_corruption      ? "to corruption of its only replica"
                            : !loss.region.empty()  ? "with region " + loss.region
                            : loss.keeps_replicas() ? "with a majority of its replicas"
                                                    : "with all its replicas";
  return Fail(
      Code::kInvalidArgument,
      fmt::format("nothing done: {}bucket {} was lost {}, and refuses requests until "
                  "it is restored or an operator accepts the loss: 'eddyctl doctor' says how",
                  loss.is_whole() ? "" : "a part of the ", name, cause));
}

void KeepPassingLoss(const BucketTable& buckets, wire::ClientRequest* read) {
  const ring::BucketLoss* const loss = buckets.LossOf(read->bucket);
  auto* const get = std::get_if<wire::GetAction>(&read->action);
  if (loss == nullptr || get == nullptr || CheckNotLost(*loss, *read)) return;
  std::vector<std::string_view> words = {wire::kRestoreRead};
  if (const auto own = UnpackWords(get->words)) words.insert(words.end(), own->begin(), own->end());
  get->words = PackWords(words);
}

}  // namespace eddy::node

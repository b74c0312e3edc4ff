#include "tools/ctl/backup/live_keys.h"

#include <algorithm>
#include <utility>

#include "base/database_properties.h"
#include "base/ordered_bucket.h"
#include "base/text/words.h"
#include "client/routing.h"
#include "server/insight/keys/key_walk.h"
#include "tools/backup/export/key_source.h"
#include "tools/ctl/admin_json.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

Result<std::set<std::string>> LiveKeys::Buckets(const BucketChoice& choice) const {
  if (!choice.is_inverted) return std::set<std::string>(choice.names.begin(), choice.names.end());
  std::set<std::string> buckets;
  // Their first keys may still be in their logs only.
  for (const std::string& database : ColocatedDatabases()) buckets.insert(database);
  KeysOfCluster keys(global_, CurrentMembers(status_), "");
  for (ListedKey key;; buckets.insert(key.bucket)) {
    const auto state = keys.Next(&key);
    if (!state) return std::unexpected(state.error());
    if (Interrupted()) return Fail(Code::kUnavailable, "interrupted");
    if (*state == KeySource::State::kEnd) break;
  }
  const auto down =
      std::ranges::count(CurrentMembers(status_), false, &wire::MemberStatus::reachable);
  if (std::ssize(keys.left_out()) > down) return Fail(Code::kUnavailable, keys.left_out().back());
  std::erase_if(buckets, [&](const std::string& bucket) { return !choice.Contains(bucket); });
  return buckets;
}

Status LiveKeys::List(const std::string& bucket, std::optional<uint8_t> r, const Take& take) {
  if (IsOrderedBucket(bucket)) return ListItems(bucket, take);
  const auto layout = client::LayoutOf(status_);
  if (!layout) return std::unexpected(layout.error());
  insight::KeyWalk walk(
      {.bucket = bucket, .with_rows = true},
      insight::KeyWalk::Partitions{.bits = layout->partition_bits(),
                                   .range = insight::CursorRange::OfBucket(bucket)});
  while (!walk.done()) {
    std::vector<wire::ClientRequest> requests = walk.Next();
    std::vector<wire::ClientReply> pages(requests.size());
    for (size_t i = 0; i < requests.size(); ++i) {
      requests[i].restore_run = run_;
      requests[i].quorum.r = r;
      client_.Submit(std::move(requests[i]),
                     [&pages, i](wire::ClientReply page) { pages[i] = std::move(page); });
    }
    client_.Drain();
    for (const wire::ClientReply& page : pages) {
      if (page.error) return std::unexpected(*page.error);
    }
    walk.Take(std::move(pages));
    std::vector<std::string> keys;
    for (insight::KeyWalk::Found& found : walk.TakeFound())
      keys.push_back(std::move(found.key.key));
    if (Status taken = take(keys); !taken) return taken;
  }
  return {};
}

Status LiveKeys::ListItems(const std::string& bucket, const Take& take) {
  wire::ClientRequest request{.bucket = bucket,
                              .key = "*",
                              .action = wire::ListAction{.limit = wire::kListLimitMax},
                              .restore_run = run_};
  while (!request.key.empty()) {
    const wire::ClientReply page = client_.Execute(request);
    if (page.error) return std::unexpected(*page.error);
    const auto words = UnpackWords(page.result);
    if (!words) return std::unexpected(kUnreadable);
    if (Status taken = take({words->begin() + 1, words->end()}); !taken) return taken;
    request.key = words->front();
    std::get<wire::ListAction>(request.action).cursor = 1;
  }
  return {};
}

}  // namespace eddy::tools

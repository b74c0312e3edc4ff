#include "tools/ctl/live_keys.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tools/ctl/interrupt.h"

namespace eddy::tools {

LivePass ReadLiveKeys(const GlobalOptions& global, client::Client* client, KeysOfCluster* keys,
                      const LiveChoice& choice, const Live& live) {
  constexpr size_t kWindow = 128;
  LivePass pass;
  for (bool more = true; more || client->in_flight() > 0;) {
    while (more && client->in_flight() < kWindow) {
      ListedKey key;
      const auto state = keys->Next(&key);
      if (!state) pass.error = state.error();
      more = state && *state != KeySource::State::kEnd && !Interrupted() &&
             !(choice.enough && choice.enough());
      if (!more) break;
      if (!key.key.starts_with(choice.prefix)) continue;
      wire::ClientRequest read{.bucket = key.bucket,
                               .key = key.key,
                               .deadline = global.timeout,
                               .action = wire::GetAction{.all_siblings = true, .values = false}};
      client->Submit(std::move(read), [&pass, &live, key](wire::ClientReply found) {
        if (found.error) {
          pass.error = std::move(found.error);
        } else if (!found.siblings.empty()) {
          ++pass.live;
          live(key, std::move(found));
        }
      });
    }
    if (client->in_flight() > 0) client->Poll(std::chrono::milliseconds(10));
  }
  if (!pass.error && !keys->left_out().empty()) {
    pass.error = Error{Code::kUnavailable, fmt::format("not all members listed their keys: {}",
                                                       fmt::join(keys->left_out(), "; "))};
  }
  return pass;
}

uint64_t ValueBytesOf(const wire::ClientReply& found) {
  uint64_t bytes = 0;
  for (const wire::ShownSibling& sibling : found.siblings) {
    bytes += sibling.left_out_bytes.value_or(sibling.value.size());
  }
  return bytes;
}

}  // namespace eddy::tools

#include "server/api/redis/control/sentinel_names.h"

#include <algorithm>

#include "base/text/words.h"

namespace eddy::server {

namespace {

constexpr std::string_view kDefaultMasterName = "mymaster";

}  // namespace

bool SentinelNames::Accept(Front* front, std::string_view name) {
  if (!configured_.empty()) return std::ranges::count(configured_, name) > 0;
  if (Learn(name)) Share(front);
  return true;
}

std::vector<std::string> SentinelNames::List() const {
  if (!configured_.empty()) return configured_;
  std::vector<std::string> names = {std::string(kDefaultMasterName)};
  names.insert(names.end(), learned_.begin(), learned_.end());
  return names;
}

void SentinelNames::Receive(std::string_view message) {
  const auto names = UnpackWords(message);
  if (!names) return;
  for (const std::string_view name : *names) Learn(name);
}

void SentinelNames::Tick(Front* front) {
  if (!learned_.empty() && front->now().monotonic >= next_share_) Share(front);
}

bool SentinelNames::Learn(std::string_view name) {
  // Clients split an announcement at spaces, so such a name could forge another master's address.
  const bool is_word =
      !name.empty() && std::ranges::all_of(name, [](unsigned char c) { return c > ' '; });
  if (!is_word || name.size() > kNameBytesMax || name == kDefaultMasterName) return false;
  const bool is_new = std::erase(learned_, name) == 0;
  if (learned_.size() == kLearnedMax) learned_.erase(learned_.begin());
  learned_.emplace_back(name);
  return is_new;
}

void SentinelNames::Share(Front* front) {
  next_share_ = front->now().monotonic + kShareEvery;
  const std::vector<std::string_view> names(learned_.begin(), learned_.end());
  front->Publish({.channel = std::string(kChannel), .message = PackWords(names), .sharded = true});
}

}  // namespace eddy::server

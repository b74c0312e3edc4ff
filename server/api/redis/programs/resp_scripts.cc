#include "server/api/redis/programs/resp_scripts.h"

#include "base/text/text.h"
#include "server/api/redis/lua/lua.h"

namespace eddy::server {

const std::string& RespScripts::Add(std::string_view source) {
  if (const auto known = by_source_.find(source); known != by_source_.end()) {
    scripts_.splice(scripts_.begin(), scripts_, known->second);
    return (*known->second)->sha1;
  }
  const RespCachedScript& added = *scripts_.emplace_front(
      std::make_shared<RespCachedScript>(RespCachedScript{LuaSha1(source), std::string(source)}));
  by_sha1_.emplace(added.sha1, scripts_.begin());
  by_source_.emplace(added.source, scripts_.begin());
  ++added_;
  bytes_ += kEntryBytes + source.size();
  while (bytes_ > kBytesMax && scripts_.size() > 1) {
    bytes_ -= kEntryBytes + scripts_.back()->source.size();
    by_sha1_.erase(scripts_.back()->sha1);
    by_source_.erase(scripts_.back()->source);
    scripts_.pop_back();
  }
  return added.sha1;
}

const std::string* RespScripts::Find(std::string_view sha1) {
  const Script script = Share(sha1);
  return script == nullptr ? nullptr : &script->source;
}

std::shared_ptr<const RespCachedScript> RespScripts::Share(std::string_view sha1) {
  const auto found = by_sha1_.find(LowerCase(sha1));
  if (found == by_sha1_.end()) return nullptr;
  scripts_.splice(scripts_.begin(), scripts_, found->second);
  return *found->second;
}

void RespScripts::Clear() {
  scripts_.clear();
  by_sha1_.clear();
  by_source_.clear();
  bytes_ = 0;
}

}  // namespace eddy::server

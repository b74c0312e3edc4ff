// The scripts that this node was sent, for EVALSHA. Those that were used longest ago go when there
// is no room, and all with the process: clients then send them again. Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

namespace eddy::server {

struct RespCachedScript {
  std::string sha1;
  std::string source;
};

class RespScripts {
 public:
  // SCRIPT LOAD publishes the source here, as a shard channel, so that every node caches it.
  static constexpr std::string_view kLoadChannel = "__eddy__:script-load";
  static constexpr size_t kBytesMax = size_t{16} << 20;
  // What a script takes besides its source: two copies of its SHA-1, and three container nodes.
  static constexpr size_t kEntryBytes = 384;

  // Its SHA-1 in digits, by which it is known from now on.
  const std::string& Add(std::string_view source);
  // Null: it is not known. In any case of the digits.
  const std::string* Find(std::string_view sha1);
  // Likewise, for a request that may need the script after the cache has dropped it.
  std::shared_ptr<const RespCachedScript> Share(std::string_view sha1);
  void Clear();
  size_t size() const { return scripts_.size(); }
  // Counts the calls of Add whose source was not known.
  uint64_t added() const { return added_; }

 private:
  using Script = std::shared_ptr<const RespCachedScript>;

  std::list<Script> scripts_;  // used last first
  std::map<std::string, std::list<Script>::iterator, std::less<>> by_sha1_;
  // EVAL brings its source each time, and a SHA-1 costs more than a short script does.
  std::unordered_map<std::string_view, std::list<Script>::iterator> by_source_;  // lookup only
  size_t bytes_ = 0;
  uint64_t added_ = 0;
};

}  // namespace eddy::server

// The scripts that this node was sent, for EVALSHA. Those that were used longest ago go when there
// is no room, and all with the process: clients then send them again. Loop thread only.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

namespace eddy::server {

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
  void Clear();
  size_t size() const { return scripts_.size(); }

 private:
  struct Script {
    std::string sha1;
    std::string source;
  };

  std::list<Script> scripts_;  // used last first
  std::map<std::string, std::list<Script>::iterator, std::less<>> by_sha1_;
  // EVAL brings its source each time, and a SHA-1 costs more than a short script does.
  std::unordered_map<std::string_view, std::list<Script>::iterator> by_source_;  // lookup only
  size_t bytes_ = 0;
};

}  // namespace eddy::server

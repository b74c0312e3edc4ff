// The replies to pipelines that count on shared keys. Each reply places its command among those of
// its key. These orders and those of the pipelines must form no cycle. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace eddy::sim {

class SequenceHistory {
 public:
  struct Command {
    std::string name;
    std::string key;
    int64_t count = 0;  // in its reply

    bool reads() const { return name == "GET" || name == "LLEN"; }
    std::string Text() const;
  };

  void Add(const std::vector<Command>& pipeline);
  // Empty, or names the first command that is in a cycle or behind one. Call it once, at the end.
  std::string Check();

 private:
  struct Done {
    std::string description;
    std::vector<size_t> followers = {};
    size_t predecessors = 0;
  };

  void Order(size_t earlier, size_t later);

  std::vector<Done> commands_;
  // By key, then by the count in the reply; the reads of a count follow its write.
  std::map<std::string, std::map<std::pair<int64_t, bool>, std::vector<size_t>>> places_;
};

}  // namespace eddy::sim

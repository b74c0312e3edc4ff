// Consumers of one group of a stream, who read its entries and acknowledge some. In the end every
// entry that a consumer was given is pending, unless somebody has tried to acknowledge it, and the
// group still delivers all others. While all is well, no entry is given twice, and an acknowledged
// one is not pending.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"

namespace eddy::sim {

class PendingJudge {
 public:
  // The words of the next command on the stream.
  std::vector<std::string> Draw(uint64_t ticket, std::string_view stream, Random* random);
  // A reply that is no error of the cluster. Other tickets are ignored.
  void Answered(uint64_t ticket, std::string_view result);
  // What is wrong with the whole stream, which is encoded; empty: nothing. `calm`: nothing broke.
  std::string Check(std::string_view record, bool calm) const;

 private:
  bool has_group_ = false;
  std::map<uint64_t, std::vector<std::string>> asked_;  // by ticket
  std::vector<std::string> delivered_;                  // ids
  std::set<std::string> tried_;                         // by XACK
  std::set<std::string> acknowledged_;
};

}  // namespace eddy::sim

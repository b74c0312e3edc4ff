// How a transaction runs commands on a large collection, whose chunks its coordinator does not
// have. The program runs on guessed replies, the key's leader tries the same commands without
// storing anything, and the program runs again on the leader's replies. That ends when the program
// needs no guess. Pure.
//
// After 16 trials the coordinator reads the whole collection instead, up to 64 MiB.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace eddy::node {

class KeyTrial {
 public:
  // `seed`: of the commands' random draws.
  explicit KeyTrial(uint64_t seed) : seed_(seed) {}

  // The program starts again.
  void Rewind() { commands_.clear(); }
  // The reply to the program's next command on the key: the leader's, or else `guess`.
  std::string Run(std::string_view packed_words, std::string guess);
  // Whether the program has got no guess since Rewind.
  bool IsExact() const { return commands_.empty() || IsKnown(commands_.size() - 1); }

  // All commands since Rewind, as one (types::kSeveral).
  std::string PackCommands() const { return Pack(false); }
  // Likewise those that may change the key; empty: there is none. Requires IsExact.
  std::string PackWrites() const { return Pack(true); }
  // Takes the leader's answer to PackCommands. False: it is no list of their replies.
  bool Learn(std::string_view answer);
  size_t rounds() const { return rounds_; }

 private:
  struct Command {
    std::string words;  // packed
    std::string reply = {};
    bool is_known = false;  // so were all before it
  };

  bool IsKnown(size_t place) const { return commands_[place].is_known; }
  std::string Pack(bool only_writes) const;

  uint64_t seed_;
  std::vector<Command> commands_;
  std::vector<Command> tried_;  // by the leader
  size_t rounds_ = 0;
};

}  // namespace eddy::node

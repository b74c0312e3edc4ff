// The description of a Redis command that COMMAND, access rules and the generated reference use.
// It is the common part of a table row: types::Command (model/types/run.h) adds the properties of
// a command on one key, and server::RespCommand adds the handler of any other command. The
// constructors have no default arguments, so a row that omits a property does not compile.
#pragma once

#include <cstdint>
#include <string_view>

namespace eddy::types {

// The positions of the keys among the words of a command. The command's name is at position 0.
struct KeyPlaces {
  constexpr KeyPlaces(int from, int to, int every, int count)
      : first(from), last(to), step(every), counted_at(count) {}

  int first;  // 0: there is no key at a fixed position
  int last;   // negative: counted from the end
  int step;
  int counted_at;  // the word that says how many keys follow it; 0: none
};
inline constexpr KeyPlaces kNoKeys{0, 0, 0, 0};
inline constexpr KeyPlaces kOneKey{1, 1, 1, 0};
inline constexpr KeyPlaces kKeySecond{2, 2, 1, 0};  // after a subcommand or a bucket
inline constexpr KeyPlaces kTwoKeys{1, 2, 1, 0};
inline constexpr KeyPlaces kAllKeys{1, -1, 1, 0};

struct CommandInfo {
  enum Flag : uint32_t {
    kNoFlags = 0,

    // Redis's flags, which COMMAND shows.
    kWrite = 1 << 0,
    kReadOnly = 1 << 1,
    kDenyOom = 1 << 2,  // may add data, so it is refused when the disk is full
    kAdmin = 1 << 3,
    kFast = 1 << 4,
    kLoading = 1 << 5,  // answered by a node that is still starting
    kStale = 1 << 6,
    kNoAuth = 1 << 7,  // allowed before the client has logged in
    kBlocks = 1 << 8,  // waits for its keys, except in a transaction or script

    // For access rules.
    kShows = 1 << 9,       // a write that returns stored data
    kCombines = 1 << 10,   // writes its first key with data from the others
    kHandsOn = 1 << 11,    // writes its last key with data from the first
    kMayStore = 1 << 12,   // reads its first key, and writes the key after STORE, if any
    kDangerous = 1 << 13,  // affects all keys, or the node's speed

    // For commands on one key.
    kStep = 1 << 14,        // made by types::Step
    kSeesKey = 1 << 15,     // the handler's words include the key
    kSharesView = 1 << 16,  // uses only elements, so an EditSeries need not reread the record
    kAdds = 1 << 17,        // may run without knowing the key (IsAddition in model/types/command.h)

    // Common combinations.
    kRead = kReadOnly | kFast,
    kStore = kWrite | kDenyOom,
    kDoor = kLoading | kStale,  // answered by the port itself, whatever the state of the node
  };

  constexpr CommandInfo(std::string_view command, int words, uint32_t flag_bits, KeyPlaces keys,
                        std::string_view in_group, std::string_view version, std::string_view text)
      : name(command),
        arity(words),
        flags(flag_bits),
        first_key(keys.first),
        last_key(keys.last),
        key_step(keys.step),
        keys_counted_at(keys.counted_at),
        group(in_group),
        since(version),
        summary(text) {}

  std::string_view name;  // in capitals; CLIENT|ID for a subcommand
  int arity;              // the number of words, including name and keys; negative: a minimum
  uint32_t flags;
  int first_key;
  int last_key;
  int key_step;
  int keys_counted_at;
  std::string_view group;
  std::string_view since;
  std::string_view summary;
};

}  // namespace eddy::types

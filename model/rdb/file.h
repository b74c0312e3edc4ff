// An RDB file, key by key, in constant memory but for the key's own value:
//
//   file = "REDIS" version(4 digits) part* 0xff checksum(8 bytes, since version 5; 0: none)
//
// Valkey 9 writes "VALKEY" and 3 digits. A part is a key with its value, what belongs to the next
// key, or something that is no key: which database follows, functions, what modules keep. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/rdb/input.h"
#include "model/rdb/value.h"
#include "model/record/record.h"

namespace eddy::rdb {

// Whether a file that begins so is one. Looks at kMagicBytes.
bool BeginsFile(std::string_view first_bytes);
// Whether it can still turn out to be one, of which less is known.
bool MayBeginFile(std::string_view first_bytes);
inline constexpr size_t kMagicBytes = 9;

// The name in a function library's first line, "#!lua name=mylib"; empty if there is none.
std::string_view LibraryName(std::string_view code);

struct Key {
  uint64_t database = 0;
  std::string name;
  WallTime expires_at = lattice::Sibling::kNever;
  Value value;  // may be refused, as a name that is too long is
};

class File {
 public:
  // Borrows the input, from its beginning.
  explicit File(Input* input) : input_(*input) {}

  // nullopt: that was all, and the checksum is right. kCorruption names the place and what is wrong
  // there; then nothing more can be read.
  [[nodiscard]] Result<std::optional<Key>> Next();

  // The following describe the part of the file that has been read.

  // What was skipped and is no key, such as a module's own data.
  const std::vector<std::string>& left_out() const { return left_out_; }
  // The source code of each function library.
  const std::vector<std::string>& libraries() const { return libraries_; }
  // Whether this is the base of an append-only directory, whose other files hold later writes.
  bool is_append_only_base() const { return is_append_only_base_; }
  // Whether Valkey saved it while receiving slots, so that their keys are unfinished copies.
  bool is_receiving_slots() const { return is_receiving_slots_; }

 private:
  void ReadMagic();
  // What stands before a key, or instead of one; false: `part` is the type of a value.
  bool ReadOther(uint8_t part, Key* key);
  void ReadLibrary();
  void ReadSlotImport();
  void ReadEnd();
  void LeaveOut(std::string what);

  Input& input_;
  bool begun_ = false;
  bool ended_ = false;
  uint64_t version_ = 0;
  Writer writer_ = Writer::kRedis;
  uint64_t database_ = 0;
  bool is_append_only_base_ = false;
  bool is_receiving_slots_ = false;
  std::vector<std::string> libraries_;
  uint64_t library_bytes_ = 0;
  std::vector<std::string> left_out_;
  std::set<std::string> named_;  // the same texts, because a file can name any number of them
};

}  // namespace eddy::rdb

// A key on which fuzz targets run commands of model/types/, checking after each one that its reply
// is well formed and that its record can be stored and read back.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "model/record/record.h"

namespace eddy::fuzz {

// Fails unless the record's encoding decodes to the same record.
void CheckStorable(const lattice::Record& record);

// For each type, a script that fills a key and uses it: one command a line.
std::span<const std::string_view> SampleScripts();

class TypedKey {
 public:
  static constexpr WallTime kNow{std::chrono::milliseconds(1'700'000'000'000)};

  explicit TypedKey(lattice::Record record = {});

  // Returns the text of the reply, which is empty for a number or a list.
  std::string Run(std::span<const std::string_view> words);
  // Runs each line whose first word is a command. Returns whether none gave an error.
  bool RunScript(std::string_view script);
  // Runs the sample script of the key's type, then copies the key with DUMP and RESTORE.
  void Exercise();

  const lattice::Record& record() const { return record_; }

 private:
  lattice::Record record_;
  ActorId actor_;  // has written nothing to the record that was given
  uint64_t counter_ = 0;
  uint64_t errors_ = 0;
};

}  // namespace eddy::fuzz

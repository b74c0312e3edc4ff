// What a restore or an import has done with the keys of its source, in the form that all of these
// commands report. One thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

namespace eddy::tools {

enum class KeyOutcome : uint8_t {
  kRestored,
  kEqual,      // the cluster had the source's value already
  kUnchecked,  // it is in the cluster, but could not be read for a comparison
  kNewer,      // the cluster keeps another value
  kDeleted,    // it stays deleted
  kFailed,
};

class KeyAccount {
 public:
  static constexpr size_t kExamplesMax = 5;

  // Calls `name` only if the key becomes an example.
  void Add(KeyOutcome outcome, const std::function<std::string()>& name = {});
  void SetCount(KeyOutcome outcome, uint64_t keys) { RowOf(outcome).count = keys; }
  // The command line that gives these keys the source's values.
  void SetCommand(KeyOutcome outcome, std::string line) {
    RowOf(outcome).command = std::move(line);
  }

  uint64_t count(KeyOutcome outcome) const { return RowOf(outcome).count; }
  // "'a'; 'b'; and 7 more"
  std::string Examples(KeyOutcome outcome) const;

  // Names the newer and the deleted keys, and their commands. Failures are shown as they happen.
  std::vector<std::string> Advice() const;
  // {"restored":{"count":1},...,"failed":{"count":1,"examples":["..."],"command":"..."}}
  nlohmann::ordered_json ToJson() const;

 private:
  struct Row {
    uint64_t count = 0;
    std::vector<std::string> examples;
    std::string command;
  };

  Row& RowOf(KeyOutcome outcome) { return rows_[std::to_underlying(outcome)]; }
  const Row& RowOf(KeyOutcome outcome) const { return rows_[std::to_underlying(outcome)]; }

  std::array<Row, std::to_underlying(KeyOutcome::kFailed) + 1> rows_;
};

}  // namespace eddy::tools

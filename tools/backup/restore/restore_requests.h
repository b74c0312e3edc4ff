// Makes the requests of a restore: reads what the cluster holds under a key, and sends records.
// It decides nothing. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/backup/restore/restore_work.h"
#include "wire/client_message.h"

namespace eddy::tools {

// How much of a value to read. kWhole reads only an outline of one that is too large, and
// kSummary reads that page by page.
enum class ReadDetail : uint8_t { kWhole, kSummary, kOutline };
// What a read has found.
struct FoundKey {
  lattice::CausalContext context;
  std::optional<lattice::Record> record = {};  // none: only an outline was read
  std::optional<ValueSummary> value = {};      // none: the key is absent
  bool is_large = false;                       // it may have chunks
  size_t siblings = 0;                         // that the reply shows
};

// For GetAction::words; `command` may be empty.
std::string WordsOfRead(const KeyWork& work, std::string_view command);

class RestoreRequests {
 public:
  using Done = std::move_only_function<void(wire::ClientReply)>;
  // Calls `done` exactly once, now or later.
  using Submit = std::function<void(wire::ClientRequest request, Done done)>;
  using TakeFound = std::move_only_function<void(const Result<FoundKey>&)>;

  // Borrows the options.
  RestoreRequests(const RestoreOptions* options, Submit submit)
      : options_(*options), submit_(std::move(submit)) {}

  void Ask(const KeyWork& work, decltype(wire::ClientRequest::action) action, Done done);
  void Read(const KeyWorkPointer& work, ReadDetail detail, TakeFound take);
  // One after the other, from the back; calls `then` also after an error.
  void SendParts(const KeyWorkPointer& work, std::string chunk, std::vector<std::string> parts,
                 RestoreStep then);

 private:
  // Adds the records from this one on (wire::kChunkPageActor) to `found.value`.
  void ReadPages(const KeyWorkPointer& work, uint64_t first, FoundKey found, TakeFound take);

  const RestoreOptions& options_;
  const Submit submit_;
};

}  // namespace eddy::tools

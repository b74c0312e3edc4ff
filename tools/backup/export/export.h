// An export: takes keys, reads many at a time, and gives the entries in the order in which the keys
// came. An entry has what a reader of the key sees, so that an import of it reads the same: of a
// bucket where the last writer wins the winner alone, with its time. Knows no socket, file or
// clock. One thread.
//
// A collection is measured before it is read, because a node would have to hold all of a large one
// in memory. The caller reads a large one in pages, with ReadLargeKey.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "tools/backup/bucket_settings.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/restore/byte_window.h"
#include "wire/client_message.h"

namespace eddy::tools {

struct ExportOptions {
  wire::QuorumOptions quorum;
  Duration deadline{};  // of each request; zero: the node's default
  size_t window = 128;  // keys on their way or waiting for an earlier one
  BucketSettings buckets = {};
  std::function<WallTime()> now = {};  // of the cluster; none: nothing has expired
};

struct ExportCounts {
  uint64_t exported = 0;
  uint64_t absent = 0;  // deleted, expired, or never there
  uint64_t failed = 0;
};

class Export {
 public:
  using Done = std::move_only_function<void(wire::ClientReply)>;
  // Calls `done` exactly once, now or later.
  using Submit = std::function<void(wire::ClientRequest request, Done done)>;
  using Found = std::function<void(const Entry& entry)>;
  using Failed = std::function<void(const ListedKey& key, const Error& error)>;

  // Everything that was submitted must be answered before the export goes.
  Export(ExportOptions options, Submit submit, Found found, Failed failed);

  bool Ready() const { return large_ == 0 && window_.HasRoom(guess_.bytes()); }
  // Requires Ready().
  void Take(ListedKey key);

  // Blocks until the request is answered.
  using Call = std::function<wire::ClientReply(wire::ClientRequest request)>;
  // Whether the export waits for ReadLargeKey. Nothing is in flight then.
  bool HasLargeKey() const { return asked_ == 0 && !slots_.empty() && slots_.front().is_large; }
  void ReadLargeKey(const Call& call);

  bool idle() const { return slots_.empty(); }
  const ExportCounts& counts() const { return counts_; }

 private:
  // What a request asks for. kValues is refused for a collection, at little cost.
  enum class Step : uint8_t { kValues, kSize, kRecord };

  struct Slot {
    ListedKey key;
    std::optional<wire::ClientReply> reply;
    uint64_t bytes = 0;  // for which there must be room
    int asked = 0;       // how often, in this step
    Step step = Step::kValues;
    bool is_large = false;  // `reply` is that of kSize
  };
  static constexpr int kAskedMax = 3;
  static constexpr uint64_t kWholeBytesMax = uint64_t{8} << 20;

  wire::ClientRequest RequestFor(const ListedKey& key, Step step) const;
  void Ask(uint64_t number);
  void Answered(uint64_t number, wire::ClientReply reply);

  // Gives what is complete at the front.
  void Flush();
  // Gives the key at the front, and removes it.
  void Finish(Result<std::vector<Entry::Value>> values);
  Result<std::vector<Entry::Value>> ValuesOf(const wire::ClientReply& reply) const;
  Entry EntryOf(const ListedKey& key, std::vector<Entry::Value> values) const;

  const ExportOptions options_;
  const Submit submit_;
  const Found found_;
  const Failed failed_;

  ByteWindow window_;
  SizeGuess guess_;
  std::deque<Slot> slots_;
  uint64_t first_ = 0;          // the number of slots_.front()
  size_t asked_ = 0;            // without an answer yet
  std::deque<uint64_t> again_;  // numbers of those that are asked once more, one after the other
  size_t large_ = 0;            // slots that are
  Step first_step_ = Step::kValues;  // kSize while the keys are collections
  ExportCounts counts_;
};

}  // namespace eddy::tools

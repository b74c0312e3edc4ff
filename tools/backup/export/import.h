// An import: takes lines of JSON (tools/backup/export/json_lines.h), or entries that were read
// elsewhere (tools/migrate/), many at a time, and stores each. Unless it is blind, that is a read
// and then a write with what the read has seen, so it replaces what is there, and importing the
// same again changes nothing. Those with the same key are stored one after the other, in their
// order. Values that say when they were written, and collections, come back as they were
// (tools/backup/restore/returned_record.h), for which a blind import reads, too; large collections
// are made anew by commands (tools/backup/export/load_commands.h). What has expired is left
// out, so that it never takes the place of anything. Knows no socket, file or clock: requests go
// out through a function, and what failed is told to another. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/status.h"
#include "tools/backup/bucket_settings.h"
#include "tools/backup/export/json_lines.h"
#include "tools/backup/export/key_claims.h"
#include "tools/backup/export/line_reader.h"
#include "tools/backup/restore/byte_window.h"
#include "wire/client_message.h"

namespace eddy::tools {

struct ImportOptions {
  std::string bucket_default = "default";  // of lines that name none
  std::string into;                        // the bucket of all lines; empty: as they say
  std::function<WallTime()> now = {};      // of the cluster; none: nothing has expired
  BucketSettings buckets = {};             // of the cluster
  wire::QuorumOptions quorum;
  Duration deadline{};  // of each request; zero: the node's default
  bool blind = false;
  // Reads the values that there are, and leaves alone what is as it should be.
  bool compares = false;
  bool dry_run = false;     // compares, and writes nothing: `stored` counts what would be
  Duration expiry_slack{};  // two expiries that are no further apart are the same
  size_t window = 128;      // lines on their way
  size_t part_bytes_max = wire::kRestoreRecordBytesMax;
  // After so many lines in a row that could not be stored for want of a cluster, no more are taken.
  uint64_t failures_in_row_max = 100;
};

struct ImportCounts {
  uint64_t stored = 0;
  uint64_t there = 0;    // of them, those that nothing was to be done for; where it compares
  uint64_t failed = 0;   // not stored
  uint64_t expired = 0;  // left out
  uint64_t unknown = 0;  // of a line that may or may not be stored, or of which a part is
  // Keys that `into` has stored over the same key of another bucket, and the first of them.
  uint64_t collisions = 0;
  std::string first_collision = {};
  // Keys whose metadata was dropped because their bucket keeps none, and the first such bucket.
  uint64_t without_metadata = 0;
  std::string bucket_without_metadata = {};
  // Terms that were dropped because their bucket lacks the index, by bucket and index.
  std::map<std::pair<std::string, std::string>, uint64_t> without_index = {};
};

class Import {
 public:
  using Done = std::move_only_function<void(wire::ClientReply)>;
  // Calls `done` exactly once, now or later.
  using Submit = std::function<void(wire::ClientRequest request, Done done)>;
  using Failed = std::function<void(const LineReader::Line& line, const Error& error)>;

  // Everything that was submitted must be answered before the import goes.
  Import(ImportOptions options, Submit submit, Failed failed);

  // Whether a line may be taken now: not while enough is on its way, the last line waits for an
  // earlier one of its key, or too many failed in a row.
  bool Ready() const;
  // Requires Ready(). A line that is malformed fails at once; one without text is skipped.
  void Take(LineReader::Line line);
  // `number`: its place among those that come, from 1. Who hears that it failed is told its line.
  void Take(uint64_t number, Entry entry);
  // One that cannot be taken counts as failed.
  void Refuse(uint64_t number, ListedKey key, const Error& error);

  bool idle() const { return keys_.empty() && !held_; }
  // The cluster does not answer, and no more lines are taken.
  bool gave_up() const { return failures_in_row_ >= options_.failures_in_row_max; }
  const ImportCounts& counts() const { return counts_; }
  // The first line that is not stored for sure; nothing when there is none.
  std::optional<uint64_t> first_failed_line() const { return first_failed_line_; }

 private:
  using Key = std::pair<std::string, std::string>;  // bucket, key

  // A line on its way.
  struct Work {
    LineReader::Line line;  // of an entry from elsewhere: without its text
    Entry entry;
    uint64_t bytes = 0;
    size_t written = 0;              // of the entry's values, or of the parts
    std::vector<std::string> parts;  // of a record that comes back as it was, or commands
    bool by_commands = false;
    bool is_cleared = false;  // this import has deleted the cluster's value
    std::string condition;    // of the parts (wire::RestoreCondition)
  };

  // Where the entry goes, and without what has expired.
  [[nodiscard]] Status Settle(Entry* entry) const;
  [[nodiscard]] Status SettleMetadata(Entry* entry);
  void Begin(LineReader::Line line, Entry entry);
  bool Holds(const std::vector<Entry::Value>& shown, const Entry& entry) const;
  // Whether there is nothing to be done, since the key is as it should be, or by choice.
  [[nodiscard]] Result<bool> IsDone(const Work& work, const wire::ClientReply& reply);
  void Start(std::unique_ptr<Work> work);
  void Read(std::unique_ptr<Work> work);
  // Deletes a large collection, whose chunks would become a part of a returned record.
  void Clear(std::unique_ptr<Work> work);
  // `found`: what a read has found, with the values if it compares.
  void Replace(std::unique_ptr<Work> work, wire::ClientReply found, bool compares);
  void WriteNext(std::unique_ptr<Work> work, std::string context);
  void Return(std::unique_ptr<Work> work, const wire::ClientReply& reply);
  void Load(std::unique_ptr<Work> work);
  void SendPart(std::unique_ptr<Work> work);
  void Finish(std::unique_ptr<Work> work, const std::optional<Error>& error);
  void FailWork(const Work& work, const Error& error);
  void Fail(const LineReader::Line& line, const Error& error);
  wire::ClientRequest RequestFor(const Work& work) const;

  const ImportOptions options_;
  const Submit submit_;
  const Failed failed_;

  std::set<Key> keys_;  // of the lines on their way
  KeyClaims claims_;    // with `into`: which bucket each key came from
  ByteWindow window_;
  std::unique_ptr<Work> held_;  // waits for an earlier line of its key
  ImportCounts counts_;
  uint64_t failures_in_row_ = 0;
  uint64_t stamps_ = 0;
  std::optional<uint64_t> first_failed_line_;
};

}  // namespace eddy::tools

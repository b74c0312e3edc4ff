// The files of one node's checkpoint on their way into a sink: which admin calls to make
// (server/admin/backup_keeper.h), and what becomes of the answers. A file that the sink already has
// is not fetched. Knows no socket or clock. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/stream_hash.h"
#include "tools/backup/backup_manifest.h"
#include "tools/backup/store/object_store.h"
#include "wire/admin.h"

namespace eddy::tools {

// Where one node's files go, one after the other.
class BackupSink {
 public:
  virtual ~BackupSink() = default;

  // Whether the node must be asked for the file's checksum. If so, Reuse is called next, and both
  // Reuse and Write find the checksum in `file`.
  virtual bool NeedsChecksum(const BackupFile& file) const = 0;
  // True: an earlier backup has the same file, which now belongs to this one too.
  [[nodiscard]] virtual Result<bool> Reuse(const BackupFile& file) = 0;
  [[nodiscard]] virtual Result<std::unique_ptr<ObjectWriter>> Write(const BackupFile& file) = 0;
};

struct BackupFetchOptions {
  std::string id;  // of the backup
  bool supersede = false;
  size_t window = 8;                   // calls under way
  std::set<std::string> damaged = {};  // files whose stored copies must not be reused
};

class BackupFetch {
 public:
  BackupFetch(BackupFetchOptions options, std::unique_ptr<BackupSink> sink);
  BackupFetch(const BackupFetch&) = delete;
  BackupFetch& operator=(const BackupFetch&) = delete;

  // Call it first if the checkpoint has been taken. If the node has lost that one, the fetch fails,
  // because a new one could not be rewound to the backup's tick.
  void RequireExisting() { requires_existing_ = true; }
  // The next call to make; nothing while enough are under way. The caller gives it an id.
  std::optional<wire::AdminRequest> Next();
  // The answer to the oldest call under way. An error ends the fetch.
  [[nodiscard]] Status Take(const wire::AdminReply& reply);

  // The error that ended the fetch came from the sink, not from the node.
  bool sink_failed() const { return sink_failed_; }
  // The checkpoint was asked for, so the node may hold it.
  bool begun() const { return begun_; }
  // Its files are known.
  bool listed() const { return listed_; }
  bool done() const { return listed_ && next_file_ == files_.size() && under_way_.empty(); }
  uint64_t bytes_total() const { return bytes_total_; }
  // Of which so many were asked for, and so many have arrived.
  uint64_t bytes_asked() const { return bytes_asked_; }
  uint64_t bytes_fetched() const { return bytes_fetched_; }
  // And so many were there already.
  uint64_t bytes_kept() const { return bytes_kept_; }
  uint64_t files_kept() const { return files_kept_; }
  // Once done.
  const std::vector<BackupFile>& files() const { return files_; }

 private:
  enum class Call : uint8_t { kBegin, kDigest, kRead };
  struct UnderWay {
    Call call;
    size_t file = 0;
    uint64_t offset = 0;
  };

  [[nodiscard]] Status TakeList(const std::string& result);
  [[nodiscard]] Status TakeDigest(size_t file, const std::string& result);
  [[nodiscard]] Status TakeBytes(const UnderWay& call, const std::string& bytes);
  // The next file to be fetched, and whether it may lie there already.
  void Choose();
  std::unexpected<Error> SinkFailed(Error error);

  const BackupFetchOptions options_;
  const std::unique_ptr<BackupSink> sink_;
  bool sink_failed_ = false;
  std::deque<UnderWay> under_way_;
  bool requires_existing_ = false;
  bool begun_ = false;
  bool listed_ = false;
  std::vector<BackupFile> files_;
  // What is asked next: of the file next_file_ the bytes from next_offset_ on; or, while
  // asks_digest_, its checksum; nothing while waits_digest_.
  size_t next_file_ = 0;
  uint64_t next_offset_ = 0;
  bool asks_digest_ = false;
  bool waits_digest_ = false;
  // The file whose bytes are being taken.
  std::unique_ptr<ObjectWriter> writer_;
  StreamHash hash_;

  uint64_t bytes_total_ = 0;
  uint64_t bytes_asked_ = 0;
  uint64_t bytes_fetched_ = 0;
  uint64_t bytes_kept_ = 0;
  uint64_t files_kept_ = 0;
};

}  // namespace eddy::tools

// Carries out the decision about each key of a restore, with the locks and leases that this needs,
// and limits the records that are on their way. A key is counted when the last of its records is
// done. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "tools/backup/restore/byte_window.h"
#include "tools/backup/restore/restore_requests.h"
#include "tools/backup/restore/restore_tally.h"

namespace eddy::tools {

class RestoreWriter {
 public:
  using Cleared = std::function<void()>;

  // Borrows all three.
  RestoreWriter(const RestoreOptions* options, RestoreRequests* requests, RestoreTally* tally)
      : options_(*options),
        requests_(*requests),
        tally_(*tally),
        window_(options->window, ByteWindow::kWrittenBytesMax) {}

  bool has_room() const { return window_.HasRoom(); }
  bool idle() const { return records_under_way_ == 0; }
  // Every record begins here. Returns its bytes in the window.
  uint64_t Open(KeyWork* work, const lattice::Record& record);
  // Requires that the key is decided.
  void SendChunk(const KeyWorkPointer& work, BackupRecord chunk);

  // The decisions, of which a key takes one.
  void Write(const KeyWorkPointer& work, std::optional<KeyOutcome> outcome);
  void Skip(const KeyWorkPointer& work, std::optional<KeyOutcome> outcome);
  void Refuse(const KeyWorkPointer& work, Error error);
  void Undelete(const KeyWorkPointer& work, const lattice::CausalContext& there);
  // Writes like a client. An empty item is an absent one.
  void PutItem(const KeyWorkPointer& work, std::string item, const lattice::Record& there);
  // Completes a key whose lease an interrupted restore has left.
  void Resume(const KeyWorkPointer& work);
  // The key's own record is done.
  void Decide(const KeyWorkPointer& work, ChunkDecision chunks);

  // These two either decide, or call back when the key has to be read again.
  void EndLease(const KeyWorkPointer& work, const lattice::CausalContext& there, RestoreStep then);
  // Deletes the cluster's value if its replicas accept writes.
  void Clear(const KeyWorkPointer& work, const Cleared& cleared);

 private:
  // Calls `then`, unless the key fails.
  void Hold(const KeyWorkPointer& work, RestoreStep then);
  // Does without the delete, where a log can exchange the values in one entry.
  void Replace(const KeyWorkPointer& work, const Cleared& cleared);
  void Delete(const KeyWorkPointer& work, const Cleared& cleared);
  void FailDelete(const KeyWorkPointer& work, Error error);
  // The key's own record as new writes, which replace all that `there` covers.
  lattice::Record RecordOver(const KeyWork& work, const lattice::CausalContext& there) const;
  void SendOwnRecord(const KeyWorkPointer& work);
  void RenewLease(const KeyWorkPointer& work, RestoreStep then);
  void Close(const KeyWorkPointer& work, uint64_t bytes);

  const RestoreOptions& options_;
  RestoreRequests& requests_;
  RestoreTally& tally_;

  ByteWindow window_;
  size_t records_under_way_ = 0;
  bool may_clear_ = true;  // until a cleared key fails
};

}  // namespace eddy::tools

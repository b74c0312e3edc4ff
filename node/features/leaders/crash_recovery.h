// A key leader that crashes may leave batches on its disk that no other replica has. If one of
// their commands was run again elsewhere, they must not count, so the starting node shows no record
// to anybody until it knows:
//
//   journal is empty ─────────────────────────────────────────────────────────────▶ done
//   ask the peers ── another replica of each key has not revoked that life ───────▶ done
//        └────────── a peer has revoked it ──▶ copy the journal's keys from the others ──▶ done
//
// A running node does the same for its stranded writes (node/features/leaders/batch_journal.h) when
// it is connected again. Such batches were never acknowledged, so nothing is lost. Each wait is
// bounded: a node that starts cut off from the other replicas keeps its batches, as any side of a
// partition does. Part of the node, on its thread.
//
// Records merge, so without this a resent INCR would count twice when its first leader returns. The
// leader could store a batch only after another replica has. That needs no rollback, but puts two
// syncs in a row on every command.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/services.h"
#include "storage/features/resend_rows.h"

namespace eddy::node {

class CrashRecovery {
 public:
  // `epoch`: of the layouts on the disk.
  CrashRecovery(const Services& services, const storage::ResendRows& rows, ring::Epoch epoch)
      : node_(services),
        rows_(rows.journal_rows),
        lives_(rows.journal_lives),
        keys_(rows.journal_keys),
        epoch_(epoch),
        active_(!rows_.empty()) {}

  bool active() const { return active_; }
  void PeerUp(const OpContext& context, PeerIndex peer);
  // The peer's answer to this node's lease, which says what it has revoked.
  void Receive(OpContext& context, PeerIndex from, const wire::LeaseAnswer& answer);
  void Tick(OpContext& context);

 private:
  struct Rollback {
    uint64_t op = 0;
    ring::Epoch epoch = 0;  // when it began
    std::string key;
  };

  std::vector<PeerIndex> OtherReplicasOf(const std::string& key) const;
  // True: no key is left.
  bool RollBack(OpContext& context);

  const Services node_;
  std::vector<std::string> rows_;
  std::set<uint64_t> lives_;
  std::set<std::string> keys_;  // that are not rolled back yet
  ring::Epoch epoch_;           // when this node last knew their replicas
  bool active_;
  std::set<PeerIndex> answered_;
  bool revoked_ = false;
  std::optional<MonotonicTime> deadline_;  // of the present wait
  std::vector<Rollback> rollbacks_;
};

}  // namespace eddy::node

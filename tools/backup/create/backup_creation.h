// The making of one backup. If a node fails on the way and the others suffice, it begins again
// without that node, and reuses what it has stored. It holds the lock of the place for as long as
// it lives. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/insight/settings/backup_record.h"
#include "tools/backup/backup_location.h"
#include "tools/backup/bucket_settings.h"
#include "tools/backup/create/backup_members.h"
#include "tools/backup/create/backup_transfer.h"
#include "tools/ctl/cluster_terms.h"
#include "tools/ctl/command.h"

namespace eddy::tools {

struct CreationOptions {
  BackupLocation location;
  std::vector<std::string> without;
  uint64_t rate_mib = 0;
  bool supersede = false;
  bool unverified = false;
  bool full = false;
  bool shows_progress = false;
  // Not 0 in a round of `backup run`. That leaves the reading of stored files to its verification,
  // and makes a backup as long as it covers any bucket.
  uint64_t every_seconds = 0;
};

class BackupCreation {
 public:
  // Borrows both.
  BackupCreation(const GlobalOptions& global, const CreationOptions& options)
      : global_(global), options_(options) {}

  // Chooses the members, and changes nothing.
  [[nodiscard]] Status AskCluster();
  // Requires AskCluster. Prints warnings, and reports a backup that counts to the cluster.
  [[nodiscard]] Status Make();

  // Whether the error of Make is about a node, rather than the place.
  bool node_failed() const { return node_failed_; }
  bool has_begun() const { return writer_ != nullptr; }
  const std::string& path() const { return path_; }
  const BackupManifest& manifest() const { return manifest_; }
  const std::vector<BackupSource>& sources() const { return sources_; }
  // In the rows that were read.
  const std::vector<BackupFlaw>& flaws() const { return flaws_; }
  uint64_t fetched_bytes() const { return fetched_bytes_; }
  // Whether it is the last good backup of at least one bucket.
  bool Counts() const;
  bool HasAllWrites() const;
  // About uncovered buckets and other clusters, in sentences. Make does not print them.
  std::vector<std::string> Warnings() const;

 private:
  Status DescribeCluster();
  Status ChooseMembers(const wire::NodeStatus& status);
  // Fails with `why` and the next step if the other members do not suffice.
  Status LeaveOut(const std::string& name, const Error& why);
  Status Begin();
  // By the time on which the members agree.
  WallTime ClusterNow() const;
  void ChooseId(const BackupList& list);
  Status MakeSources();
  // Before and after the cut, because a restore may end or begin in between.
  void NoteRestores();
  Status Cut();
  // After the cut. Fails if the members were chosen by an earlier layout.
  Status CheckLayout();
  Status Fetch();
  Status ReadRows();
  Status Finish();
  insight::BackupEvent DescribeBackup() const;
  void WarnOfGaps() const;
  // On the first backup of a cluster that has replaced another.
  void WarnOfEarlierCluster() const;

  const GlobalOptions& global_;
  const CreationOptions& options_;
  std::unique_ptr<BackupPlace> place_;
  wire::NodeStatus status_;  // by which the members were chosen
  std::unique_ptr<BackupMembers> members_;
  std::vector<std::string> absences_;  // why members were left out
  BucketSettings buckets_;
  NodeClock clock_;
  BackupNotes notes_;
  insight::BackupEvent event_;  // of the finished backup
  uint64_t fetched_bytes_ = 0;

  // Of the last attempt.
  std::unique_ptr<BackupWriter> writer_;
  BackupManifest manifest_;
  BackupMarks marks_;
  BackupList earlier_;  // Finish adds the new backup
  std::string path_;
  std::vector<BackupSource> sources_;
  std::vector<BackupFlaw> flaws_;
  bool node_failed_ = false;
  bool has_new_layout_ = false;
  std::string failed_node_;
};

}  // namespace eddy::tools

// What a backup says beyond its manifest: from which clusters its data descends, and which buckets
// it covers. It is a document of its own, because older versions refuse a manifest with unknown
// members. docs/reference/disk-formats.md has its grammar. Pure.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace eddy::tools {

inline constexpr const char* kNotesFileName = "notes.json";

// By the id of each cluster from which this one was restored, directly or not: the id of that
// cluster's newest backup at the time. A later backup shows that the ancestor has lived on.
using ClusterAncestors = std::map<std::string, std::string>;

// Keeps the later backup of each ancestor.
void JoinAncestors(const ClusterAncestors& other, ClusterAncestors* ancestors);

struct BucketCoverage {
  bool is_covered = false;  // the backup has every acknowledged write of the bucket and its tables
  bool shares_transactions = false;  // with all other such buckets

  friend bool operator==(const BucketCoverage&, const BucketCoverage&) = default;
};
// The empty name stands for all buckets without properties of their own.
using CoverageByBucket = std::map<std::string, BucketCoverage, std::less<>>;

struct BackupNotes {
  ClusterAncestors ancestors = {};
  CoverageByBucket buckets = {};  // empty: not known

  // The entry of `buckets` that applies to a bucket, which may be that of a table.
  std::string ListedNameOf(std::string_view bucket) const;

  std::string Encode() const;
  // Empty if the text is damaged or has a newer format. Without notes, a restore asks for the
  // cluster and counts the missing nodes itself, so that loses no data.
  static BackupNotes Decode(std::string_view text);

  friend bool operator==(const BackupNotes&, const BackupNotes&) = default;
};

}  // namespace eddy::tools

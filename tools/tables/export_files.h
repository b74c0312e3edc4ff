// The files of a table in DynamoDB's export format, in a directory or on S3. One thread.
//
//   manifest-summary.json   the table, the time, the format and the number of items
//   manifest-files.json     a line for each data file, with its name and its number of items
//   data/NAME.json.gz       a line {"Item": ...} for each item, in DynamoDB's JSON
//
// Incremental exports share one directory data/, which lies beside their own directories.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "tools/backup/export/json_reader.h"
#include "tools/backup/store/object_store.h"
#include "tools/ctl/verb.h"

namespace eddy::tools {

inline constexpr const char* kExportSummaryName = "manifest-summary.json";
inline constexpr const char* kExportManifestName = "manifest-files.json";

struct ExportLocation {
  std::string path;  // local, or s3://BUCKET/PREFIX
  std::string s3_endpoint;
};
// Declares the argument `name` and --s3-endpoint.
void AddExportLocation(Verb verb, const std::string& name, const std::string& about,
                       ExportLocation* location);
// `prefix` gets what the keys of its S3 objects begin with.
[[nodiscard]] Result<std::unique_ptr<ObjectStore>> OpenExportStore(const ExportLocation& location,
                                                                   std::string* prefix = nullptr);

// The data files that an import reads, in their order.
class ExportFiles {
 public:
  struct File {
    std::string name;
    uint64_t bytes = 0;
    std::optional<uint64_t> items = {};  // by the manifest
  };

  // `location` is one export, a directory that holds one, a directory of data files without a
  // manifest, one data file, or "-" for standard input.
  [[nodiscard]] static Result<ExportFiles> Find(const ExportLocation& location);

  const std::vector<File>& files() const { return files_; }
  std::string PathOf(const File& file) const;
  // Decompresses the file if it is compressed, whatever its name. The reader borrows this object.
  [[nodiscard]] Result<JsonReader> Read(const File& file, uint64_t first_line = 1);
  // Of all files, as they are stored.
  uint64_t bytes_read() const { return bytes_read_; }

 private:
  Status ChooseAmong(const std::vector<StoredObject>& objects, const std::string& path);
  // Continues in the directory data/ beside `folder`, and lists it.
  Result<std::vector<StoredObject>> OpenSharedData(const std::string& folder);
  Status FollowManifest(const StoredObject& manifest, const std::vector<StoredObject>& objects);

  ExportLocation root_;                 // that was searched
  std::unique_ptr<ObjectStore> store_;  // null: the one file is local, and may be a pipe
  std::vector<File> files_;
  uint64_t bytes_read_ = 0;
};

}  // namespace eddy::tools

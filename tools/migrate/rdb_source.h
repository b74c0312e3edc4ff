// The keys of an RDB file (model/rdb/). One that is damaged is refused before anything is stored,
// if it can be read twice; of a pipe the damage shows when it comes.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>

#include "base/status.h"
#include "model/rdb/file.h"
#include "tools/descriptor.h"
#include "tools/migrate/source.h"
#include "tools/migrate/source_file.h"

namespace eddy::tools {

// The bucket in which the door of Redis's protocol keeps a database.
std::string BucketOfDatabase(uint64_t number, bool standalone);
// Those that Eddy has.
inline constexpr uint64_t kDatabases = 16;

// One key of Redis's, as an entry; refused, if its database is none of Eddy's and that matters.
SourceKey FromRedis(uint64_t number, rdb::Key key, const SourceOptions& options);

class RdbSource final : public Source {
 public:
  RdbSource(SourceFile file, SourceOptions options);

  // Reads the file to its end, if it can be read again.
  Status Check(const std::function<void(uint64_t done)>& checked) override;
  Result<std::optional<SourceKey>> Next() override;
  uint64_t done() const override { return input_->position(); }
  std::optional<uint64_t> total() const override { return total_; }
  SourceExtras extras() const override;

 private:
  void Begin();
  Result<size_t> Read(char* into, size_t size);

  const Descriptor fd_;
  const std::string name_;
  const std::string begun_;
  const bool is_whole_log_;
  const SourceOptions options_;
  std::optional<off_t> again_from_;  // of a file: behind what had begun
  std::optional<uint64_t> total_;
  size_t taken_ = 0;  // of what had begun
  uint64_t keys_ = 0;
  std::unique_ptr<rdb::Input> input_;
  std::unique_ptr<rdb::File> file_;
};

}  // namespace eddy::tools

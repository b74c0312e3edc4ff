// table export: the items of a table in DynamoDB's export format (tools/tables/export_files.h).
#include <zlib.h>

#include <array>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <openssl/evp.h>

#include "base/check.h"
#include "base/text/base64.h"
#include "base/text/figures.h"
#include "tools/backup/backup_place.h"
#include "tools/ctl/interrupt.h"
#include "tools/ctl/progress.h"
#include "tools/tables/export_files.h"
#include "tools/tables/table_api.h"
#include "tools/tables/table_commands.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

struct TableExportOptions {
  std::string table;
  ExportLocation location;
};

std::string Gzipped(std::string* text) {
  constexpr int kMemoryLevel = 8;
  z_stream stream{};
  CHECK(deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, MAX_WBITS + 16, kMemoryLevel,
                     Z_DEFAULT_STRATEGY) == Z_OK);
  std::string packed(deflateBound(&stream, text->size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(text->data());
  stream.avail_in = static_cast<uInt>(text->size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  CHECK(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

// Holds one data file in memory, and writes the manifests last.
class ExportWriter {
 public:
  ExportWriter(ObjectStore* store, std::string prefix)
      : store_(*store), prefix_(std::move(prefix)) {}

  uint64_t items() const { return items_; }

  Status Add(std::string_view item) {
    // Amazon imports at most 50,000 files, which makes 1.6 TB.
    constexpr size_t kFileBytes = size_t{32} << 20;
    lines_.append(R"({"Item":)").append(item).append("}\n");
    ++items_;
    return lines_.size() < kFileBytes ? Status() : WriteDataFile();
  }

  Status Finish(const Json& table, WallTime began) {
    Status done = lines_.empty() && items_ > 0 ? Status() : WriteDataFile();
    const Json summary = {{"version", "2020-06-30"},
                          {"tableArn", table.value("TableArn", "")},
                          {"tableId", table.value("TableId", "")},
                          {"startTime", FormatWallTime(began)},
                          {"endTime", FormatWallTime(WallTimeNow())},
                          {"exportTime", FormatWallTime(began)},
                          {"manifestFilesS3Key", prefix_ + kExportManifestName},
                          {"itemCount", items_},
                          {"outputFormat", "DYNAMODB_JSON"}};
    if (done) done = Write(kExportManifestName, manifest_);
    if (done) done = Write(kExportSummaryName, summary.dump() + "\n");
    return done;
  }

  // Data files without a manifest could be taken for the whole table.
  void Discard() {
    for (const std::string& name : written_) store_.TryRemove(name);
  }

 private:
  Status WriteDataFile() {
    const std::string name = fmt::format("data/{:06}.json.gz", written_.size() + 1);
    const std::string packed = Gzipped(&lines_);
    lines_.clear();
    Json entry = {{"itemCount", items_ - std::exchange(items_written_, items_)}};
    std::array<unsigned char, EVP_MAX_MD_SIZE> md5{};
    if (unsigned bytes = 0;
        EVP_Digest(packed.data(), packed.size(), md5.data(), &bytes, EVP_md5(), nullptr) == 1) {
      entry["md5Checksum"] =
          EncodeBase64({reinterpret_cast<const char*>(md5.data()), bytes}, Base64::kStandard);
    }
    entry["dataFileS3Key"] = prefix_ + name;
    manifest_ += entry.dump() + "\n";
    return Write(name, packed);
  }

  Status Write(const std::string& name, std::string_view bytes) {
    written_.push_back(name);
    const auto writer = store_.Write(name, bytes.size());
    if (!writer) return std::unexpected(writer.error());
    if (Status appended = (*writer)->Append(bytes); !appended) return appended;
    return (*writer)->Commit();
  }

  ObjectStore& store_;
  const std::string prefix_;
  std::string lines_;
  std::string manifest_;
  std::vector<std::string> written_;
  uint64_t items_ = 0;
  uint64_t items_written_ = 0;
};

ExitCode ExportTable(const GlobalOptions& global, const TableExportOptions& options) {
  const Output& output = global.output;
  const std::string& path = options.location.path;
  auto api = TableApi::Open(global);
  const auto table = api ? api->Describe(options.table) : std::unexpected(api.error());
  if (!table) return output.Fail(table.error());
  std::string prefix;
  const auto store = OpenExportStore(options.location, &prefix);
  const auto present = store ? (*store)->List("") : std::unexpected(store.error());
  if (!present) return output.FailOutsideCluster(present.error());
  if (!present->empty()) {
    return output.FailOutsideCluster(
        {Code::kConflict, fmt::format("{} is not empty: name a new directory or prefix", path)});
  }
  CatchInterrupt();
  const WallTime began = WallTimeNow();
  ExportWriter writer(store->get(), prefix);
  Progress progress("items", output.err_is_terminal() && !output.quiet() && !output.json());
  Status written;
  const Status read = api->ForEachItem(
      "Scan", {{"TableName", options.table}, {"ConsistentRead", true}}, [&](std::string_view item) {
        written = Interrupted() ? Fail(Code::kUnavailable, "interrupted") : writer.Add(item);
        progress.Update(0, std::nullopt, writer.items());
        return written.has_value();
      });
  if (read && written) written = writer.Finish(*table, began);
  progress.Hide();
  std::error_code ignored;
  if ((*store)->local()) std::filesystem::remove((*store)->PathOf(".unfinished"), ignored);
  if (!read || !written) {
    writer.Discard();
    Error error = read ? written.error() : read.error();
    // The scan is well formed, so it was refused for the table's state, such as a loss.
    if (!read && error.code == Code::kInvalidArgument) error.code = Code::kConflict;
    error.text = "nothing was exported: " + error.text;
    const ExitCode code = Interrupted() ? ExitCode::kInterrupted : ExitCodeOf(error.code);
    return read ? output.FailOutsideCluster(error, code) : output.Fail(error, code);
  }
  if (output.json()) {
    output.Json({{"table", options.table}, {"path", path}, {"items", writer.items()}});
  } else {
    output.Line(fmt::format("{} item{} exported to {}", FormatCount(writer.items()),
                            writer.items() == 1 ? "" : "s", path));
  }
  return ExitCode::kOk;
}

}  // namespace

void AddTableExportCommand(Verb table) {
  const Verb verb = table.Add(
      "export",
      "Write a table's items in DynamoDB's export format. It is no snapshot: each item is read at "
      "some moment during the export");
  const auto options = std::make_shared<TableExportOptions>();
  verb.Take("TABLE", &options->table, "The table").Required();
  AddExportLocation(verb, "DIR", "A new directory, or s3://BUCKET/PREFIX", &options->location);
  verb.Does([options](const GlobalOptions& global) { return ExportTable(global, *options); });
}

}  // namespace eddy::tools

#include "tools/tables/export_files.h"

#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <map>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/text/text.h"
#include "tools/backup/backup_folder.h"
#include "tools/backup/store/directory_store.h"
#include "tools/backup/store/s3_store.h"
#include "tools/ctl/interrupt.h"
#include "tools/descriptor.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

// The output of a scan is one object with all items.
constexpr size_t kImportedObjectBytesMax = size_t{1} << 30;
constexpr size_t kExportReadBytes = size_t{4} << 20;

bool IsS3Url(std::string_view path) { return LowerCase(path).starts_with("s3:"); }

std::string FileNameOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// The bytes of a file, decompressed if they begin as gzip does.
class Gunzip {
 public:
  // Returns the next piece of the file; an empty one at its end.
  using Pieces = std::function<Result<std::string>()>;

  Gunzip(std::string path, Pieces pieces) : path_(std::move(path)), pieces_(std::move(pieces)) {
    CHECK(inflateInit2(&stream_, MAX_WBITS + 16) == Z_OK);
  }
  ~Gunzip() { inflateEnd(&stream_); }
  Gunzip(const Gunzip&) = delete;
  Gunzip& operator=(const Gunzip&) = delete;

  // As LineReader::Source.
  Result<size_t> Read(char* into, size_t bytes) {
    for (;;) {
      if (left_.empty()) {
        auto piece = pieces_();
        if (!piece) return std::unexpected(piece.error());
        left_ = piece_ = *std::move(piece);
        if (!compressed_) compressed_ = left_.starts_with('\x1f');
      }
      if (!*compressed_) {
        const size_t count = left_.copy(into, bytes);
        left_.remove_prefix(count);
        return count;
      }
      if (left_.empty() && at_boundary_) return 0;
      const bool is_last = left_.empty();
      const auto count = Inflate(into, bytes);
      if (!count || *count > 0) return count;
      if (is_last && !at_boundary_) return Damaged("it is truncated");
    }
  }

 private:
  Result<size_t> Inflate(char* into, size_t bytes) {
    stream_.next_in = reinterpret_cast<Bytef*>(piece_.data() + piece_.size() - left_.size());
    stream_.avail_in = static_cast<uInt>(left_.size());
    stream_.next_out = reinterpret_cast<Bytef*>(into);
    stream_.avail_out = static_cast<uInt>(bytes);
    const int result = inflate(&stream_, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR) {
      return Damaged("its compressed data is damaged");
    }
    left_.remove_prefix(left_.size() - stream_.avail_in);
    at_boundary_ = result == Z_STREAM_END;
    const size_t count = bytes - stream_.avail_out;
    if (at_boundary_) inflateReset(&stream_);  // files may have been concatenated
    return count;
  }

  std::unexpected<Error> Damaged(std::string_view how) const {
    return Fail(Code::kCorruption, fmt::format("cannot read {}: {}; copy it again", path_, how));
  }

  const std::string path_;
  const Pieces pieces_;
  z_stream stream_{};
  std::string piece_;
  std::string_view left_;  // the end of piece_
  std::optional<bool> compressed_;
  bool at_boundary_ = false;
};

Result<Gunzip::Pieces> PiecesOfFile(const std::string& path) {
  constexpr size_t kPieceBytes = size_t{64} << 10;
  const auto file = std::make_shared<Descriptor>(
      path == "-" ? dup(STDIN_FILENO) : open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file->get() < 0) return SystemError("open", path);
  return [file, path]() -> Result<std::string> {
    std::string piece(kPieceBytes, '\0');
    const ssize_t count = read(file->get(), piece.data(), piece.size());
    if (count < 0) return SystemError("read", path);
    piece.resize(static_cast<size_t>(count));
    return piece;
  };
}

bool IsDataFileName(const std::string& path) {
  const std::string name = LowerCase(FileNameOf(path));
  return !name.starts_with('.') && !name.starts_with("manifest-") &&
         (name.ends_with(".gz") || name.ends_with("json") || name.ends_with(".jsonl"));
}

}  // namespace

void AddExportLocation(Verb verb, const std::string& name, const std::string& about,
                       ExportLocation* location) {
  // An unset shell variable must not send a table to Amazon.
  const auto not_empty = [](const std::string& value) {
    return std::string(value.empty() ? "the value is empty" : "");
  };
  verb.Take(name, &location->path, about).Required().Check(not_empty);
  verb.Take("--s3-endpoint", &location->s3_endpoint,
            "S3 server [$AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL, or Amazon's]. Credentials come "
            "from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
      .Value("URL")
      .Check(not_empty);
}

Result<std::unique_ptr<ObjectStore>> OpenExportStore(const ExportLocation& location,
                                                     std::string* prefix) {
  if (!IsS3Url(location.path)) {
    if (location.s3_endpoint.empty() && !location.path.contains("://")) {
      return OpenDirectoryStore(location.path);
    }
    return Fail(Code::kInvalidArgument,
                "write a local path, or s3://BUCKET/PREFIX with --s3-endpoint for a server other "
                "than Amazon's");
  }
  auto config = MakeS3Config(location.path, location.s3_endpoint, [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  });
  if (!config) return std::unexpected(config.error());
  config->PrintWarnings();
  if (prefix != nullptr) *prefix = config->prefix;
  return OpenS3Store(*std::move(config), Interrupted);
}

Result<ExportFiles> ExportFiles::Find(const ExportLocation& location) {
  ExportLocation folder = location;
  const std::string name = FileNameOf(location.path);
  const bool is_s3 = IsS3Url(location.path);
  const bool is_manifest = name == kExportManifestName || name == kExportSummaryName;
  const bool is_s3_file =
      is_s3 && std::ranges::count(location.path, '/') > 2 && IsDataFileName(name);
  if (is_manifest || is_s3_file) folder.path.resize(folder.path.size() - name.size());
  if (folder.path.empty()) folder.path = ".";
  auto store = OpenExportStore(folder);
  if (!store) return std::unexpected(store.error());
  ExportFiles found;
  std::error_code error;
  if (!is_s3 && !std::filesystem::is_directory(folder.path, error)) {
    const uint64_t bytes = std::filesystem::file_size(location.path, error);
    found.files_.push_back({.name = location.path, .bytes = error ? 0 : bytes});
    return found;
  }
  found.root_ = folder;
  found.store_ = *std::move(store);
  auto objects = found.store_->List("");
  if (!objects) return std::unexpected(objects.error());
  if (is_s3_file) {
    std::erase_if(*objects, [&](const StoredObject& object) { return object.name != name; });
  }
  if (Status chosen = found.ChooseAmong(*objects, location.path); !chosen) {
    return std::unexpected(chosen.error());
  }
  return found;
}

Status ExportFiles::ChooseAmong(const std::vector<StoredObject>& objects, const std::string& path) {
  std::vector<StoredObject> manifests;
  for (const StoredObject& object : objects) {
    if (FileNameOf(object.name) == kExportManifestName) manifests.push_back(object);
  }
  if (manifests.size() > 1) {
    return Fail(Code::kInvalidArgument,
                fmt::format("{} holds {} exports: name one, such as {}", path, manifests.size(),
                            store_->PathOf(manifests.back().name)));
  }
  if (manifests.size() == 1) return FollowManifest(manifests.front(), objects);
  for (const StoredObject& object : objects) {
    if (IsDataFileName(object.name)) files_.push_back({.name = object.name, .bytes = object.bytes});
  }
  if (!files_.empty()) return {};
  return Fail(Code::kInvalidArgument,
              fmt::format("{} holds neither {} nor data files that end in .json or .json.gz", path,
                          kExportManifestName));
}

Result<std::vector<StoredObject>> ExportFiles::OpenSharedData(const std::string& folder) {
  ExportLocation shared = root_;
  shared.path += "/" + folder;
  if (IsS3Url(shared.path)) {
    constexpr size_t kSchemeBytes = std::string_view("s3://").size();
    const std::filesystem::path key = shared.path.substr(kSchemeBytes) + "../data";
    shared.path = "s3://" + key.lexically_normal().string();
  } else {
    shared.path += "../data";
  }
  auto store = OpenExportStore(shared);
  if (!store) return std::unexpected(store.error());
  store_ = *std::move(store);
  return store_->List("");
}

Status ExportFiles::FollowManifest(const StoredObject& manifest,
                                   const std::vector<StoredObject>& objects) {
  const std::string folder = manifest.name.substr(0, manifest.name.rfind('/') + 1);
  std::map<std::string, uint64_t> sizes;
  for (const StoredObject& object : objects) sizes[object.name] = object.bytes;
  bool is_shared = false;
  auto lines = Read({.name = manifest.name, .bytes = manifest.bytes});
  if (!lines) return std::unexpected(lines.error());
  for (JsonReader::Line line;;) {
    const auto state = lines->Next(&line);
    if (!state) return std::unexpected(state.error());
    if (*state == JsonReader::State::kEnd) break;
    const auto entry = ParseJsonInput(line.text, kArgumentJsonLimits).value_or(nullptr);
    if (!entry.contains("dataFileS3Key") || !entry.at("dataFileS3Key").is_string() ||
        !entry.contains("itemCount") || !entry.at("itemCount").is_number_unsigned()) {
      return Fail(Code::kInvalidArgument,
                  fmt::format("{}, line {}: expected an object with dataFileS3Key and itemCount",
                              store_->PathOf(manifest.name), line.number));
    }
    const std::string key = entry.at("dataFileS3Key").get<std::string>();
    const std::string listed = FileNameOf(key);
    is_shared = key.ends_with("AWSDynamoDB/data/" + listed);
    if (listed.contains(".ion")) {
      return Fail(Code::kUnsupported,
                  "the export is in Amazon Ion: export the table again as DynamoDB JSON");
    }
    files_.push_back({.name = listed, .items = entry.at("itemCount").get<uint64_t>()});
  }
  std::string data = folder + "data/";
  const auto is_data = [&](const StoredObject& object) { return object.name.starts_with(data); };
  if (is_shared && std::ranges::none_of(objects, is_data)) {
    const auto shared = OpenSharedData(folder);
    if (!shared) return std::unexpected(shared.error());
    data.clear();
    sizes.clear();
    for (const StoredObject& object : *shared) sizes[object.name] = object.bytes;
  }
  for (File& file : files_) {
    const std::string listed = data + file.name;
    // Browsers and people unpack what they download.
    file.name = sizes.contains(listed) ? listed : listed.substr(0, listed.rfind(".gz"));
    if (!sizes.contains(file.name)) {
      return Fail(Code::kInvalidArgument, fmt::format("nothing was imported: the manifest lists "
                                                      "{}, which is missing. Copy the whole export",
                                                      store_->PathOf(listed)));
    }
    file.bytes = sizes.at(file.name);
  }
  bytes_read_ = 0;
  return {};
}

std::string ExportFiles::PathOf(const File& file) const {
  if (store_ != nullptr) return store_->PathOf(file.name);
  return file.name == "-" ? "standard input" : file.name;
}

Result<JsonReader> ExportFiles::Read(const File& file, uint64_t first_line) {
  Result<Gunzip::Pieces> pieces = [this, file, at = uint64_t{0}]() mutable -> Result<std::string> {
    const size_t bytes = std::min<uint64_t>(kExportReadBytes, file.bytes - at);
    if (bytes == 0) return std::string();
    return store_->Read(file.name, std::exchange(at, at + bytes), bytes);
  };
  if (store_ == nullptr) pieces = PiecesOfFile(file.name);
  if (!pieces) return std::unexpected(pieces.error());
  const auto plain = std::make_shared<Gunzip>(PathOf(file), [this, next = *std::move(pieces)] {
    auto piece = next();
    bytes_read_ += piece ? piece->size() : 0;
    return piece;
  });
  const auto source = [plain](char* into, size_t bytes) { return plain->Read(into, bytes); };
  return JsonReader(LineReader(PathOf(file), source, kImportedObjectBytesMax),
                    kImportedObjectBytesMax, first_line, R"({"Item":{"id":{"S":"ann"}}})");
}

}  // namespace eddy::tools

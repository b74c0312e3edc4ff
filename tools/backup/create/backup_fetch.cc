#include "tools/backup/create/backup_fetch.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/check.h"
#include "base/ids.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

using Json = nlohmann::ordered_json;

std::unexpected<Error> Nonsense() {
  return Fail(Code::kCorruption, "this version of eddyctl cannot read the node's reply");
}

}  // namespace

BackupFetch::BackupFetch(BackupFetchOptions options, std::unique_ptr<BackupSink> sink)
    : options_(std::move(options)), sink_(std::move(sink)) {}

std::optional<wire::AdminRequest> BackupFetch::Next() {
  if (under_way_.size() >= options_.window) return std::nullopt;
  wire::AdminRequest request;
  Json arguments = {{"id", options_.id}};
  if (!begun_) {
    begun_ = true;
    under_way_.push_back({.call = Call::kBegin});
    request.call = "backup.begin";
    if (options_.supersede) arguments["supersede"] = true;
    if (requires_existing_) arguments["existing"] = true;
  } else if (!listed_ || waits_digest_ || next_file_ == files_.size()) {
    return std::nullopt;
  } else {
    const BackupFile& file = files_[next_file_];
    arguments["file"] = file.name;
    if (std::exchange(asks_digest_, false)) {
      waits_digest_ = true;
      under_way_.push_back({.call = Call::kDigest, .file = next_file_});
      request.call = "backup.digest";
    } else {
      arguments["offset"] = next_offset_;
      under_way_.push_back({.call = Call::kRead, .file = next_file_, .offset = next_offset_});
      request.call = "backup.read";
      bytes_asked_ += std::min<uint64_t>(file.bytes - next_offset_, wire::kAdminDataBytesMax);
      next_offset_ += wire::kAdminDataBytesMax;
      if (next_offset_ >= file.bytes) {
        ++next_file_;
        Choose();
      }
    }
  }
  request.arguments = arguments.dump();
  return request;
}

void BackupFetch::Choose() {
  next_offset_ = 0;
  asks_digest_ = next_file_ < files_.size() && sink_->NeedsChecksum(files_[next_file_]);
}

Status BackupFetch::Take(const wire::AdminReply& reply) {
  if (under_way_.empty()) return Nonsense();
  const UnderWay call = under_way_.front();
  under_way_.pop_front();
  if (reply.error) return std::unexpected(*reply.error);
  switch (call.call) {
    case Call::kBegin:
      return TakeList(reply.result);
    case Call::kDigest:
      return TakeDigest(call.file, reply.result);
    case Call::kRead:
      return TakeBytes(call, reply.data);
  }
  return Nonsense();
}

Status BackupFetch::TakeList(const std::string& result) {
  const Json object = ParseNodeAnswer(result);
  std::set<std::string> names;
  try {
    for (const Json& entry : object.at("files")) {
      BackupFile file{.name = entry.at("name").get<std::string>(),
                      .bytes = entry.at("bytes").get<uint64_t>(),
                      .xxh3 = {}};
      // It becomes a path here.
      if (!IsBackupName(file.name) || !names.insert(file.name).second) return Nonsense();
      bytes_total_ += file.bytes;
      files_.push_back(std::move(file));
    }
  } catch (const Json::exception&) {
    return Nonsense();
  }
  listed_ = true;
  Choose();
  return {};
}

Status BackupFetch::TakeDigest(size_t index, const std::string& result) {
  CHECK(std::exchange(waits_digest_, false));
  BackupFile& file = files_[index];
  const Json object = ParseNodeAnswer(result);
  Digest theirs;
  if (!object.is_object() || !object.contains("xxh3") || !object["xxh3"].is_string() ||
      !IdFromHex(object["xxh3"].get<std::string>(), &theirs.high, &theirs.low)) {
    return Nonsense();
  }
  file.xxh3 = theirs;
  if (options_.damaged.contains(file.name)) return {};
  const auto reused = sink_->Reuse(file);
  if (!reused) return SinkFailed(reused.error());
  if (!*reused) return {};
  bytes_kept_ += file.bytes;
  ++files_kept_;
  ++next_file_;
  Choose();
  return {};
}

Status BackupFetch::TakeBytes(const UnderWay& call, const std::string& bytes) {
  BackupFile& file = files_[call.file];
  const uint64_t expected = std::min<uint64_t>(file.bytes - call.offset, wire::kAdminDataBytesMax);
  if (bytes.size() != expected) return Nonsense();
  if (call.offset == 0) {
    auto writer = sink_->Write(file);
    if (!writer) return SinkFailed(writer.error());
    writer_ = std::move(*writer);
    hash_ = StreamHash();
  }
  if (Status appended = writer_->Append(bytes); !appended) return SinkFailed(appended.error());
  hash_.Add(bytes);
  bytes_fetched_ += bytes.size();
  if (call.offset + bytes.size() < file.bytes) return {};
  if (file.xxh3 != Digest() && file.xxh3 != hash_.digest()) {
    return Fail(
        Code::kCorruption,
        fmt::format("its file {} has changed between two reads: check its disk", file.name));
  }
  file.xxh3 = hash_.digest();
  const Status committed = std::exchange(writer_, nullptr)->Commit();
  return committed ? committed : SinkFailed(committed.error());
}

std::unexpected<Error> BackupFetch::SinkFailed(Error error) {
  sink_failed_ = true;
  return std::unexpected(std::move(error));
}

}  // namespace eddy::tools

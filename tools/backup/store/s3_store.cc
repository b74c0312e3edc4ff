#include "tools/backup/store/s3_store.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <pugixml.hpp>

#include "base/text/text.h"
#include "tools/backup/store/aws_login.h"
#include "tools/backup/store/s3_client.h"
#include "tools/backup/store/s3_object_lock.h"

namespace eddy::tools {

namespace {

using S3Query = std::map<std::string, std::string>;

std::unexpected<Error> NotAnS3Response(const S3Config& config, std::string_view expected) {
  return Fail(Code::kIo,
              fmt::format("{} sent an invalid {}: check that the endpoint is an S3 server",
                          config.bucket_url, expected));
}

// The element `root` of a response. It lives as long as `document`.
Result<pugi::xml_node> ParseS3Response(const S3Config& config, const Result<S3Response>& response,
                                       const char* root, pugi::xml_document* document) {
  if (!response) return std::unexpected(response.error());
  if (!document->load_buffer(response->body.data(), response->body.size()) ||
      !document->child(root)) {
    return NotAnS3Response(config, root);
  }
  return document->child(root);
}

// "2026-01-31T12:00:00.000Z", to the second.
std::optional<WallTime> ParseS3Time(const char* text) {
  std::tm fields = {};
  if (::strptime(text, "%Y-%m-%dT%H:%M:%S", &fields) == nullptr) return std::nullopt;
  return WallTime(std::chrono::seconds(::timegm(&fields)));
}

StoredObject::Tier TierOfStorageClass(const std::string& name) {
  if (name == "glacier" || name == "deep_archive") return StoredObject::Tier::kArchived;
  const bool is_readable =
      name.empty() || name == "standard" || name.ends_with("_ia") || name == "glacier_ir";
  // INTELLIGENT_TIERING may have archived the object, and only some stores serve ARCHIVE at once.
  return is_readable ? StoredObject::Tier::kReadable : StoredObject::Tier::kUnknown;
}

S3Request AbortUploadRequest(const std::string& key, const std::string& upload_id) {
  return {.method = "DELETE",
          .key = key,
          .query = {{"uploadId", upload_id}},
          .expected_errors = {"NoSuchUpload"}};
}

Status WithoutResponse(const Result<S3Response>& response) {
  if (!response) return std::unexpected(response.error());
  return {};
}

class S3Upload final : public ObjectUpload {
 public:
  S3Upload(S3Client* client, std::string key, size_t parts)
      : client_(*client), key_(std::move(key)), etags_(parts) {}

  ~S3Upload() override {
    if (upload_id_.empty()) return;
    S3Request abort = AbortUploadRequest(key_, upload_id_);
    abort.cleanup = true;
    (void)client_.Send(abort);
  }

  Status PutPart(size_t index, uint64_t offset, std::string_view bytes) override {
    if (etags_.size() == 1) {
      return WithoutResponse(
          client_.Send({.method = "PUT", .key = key_, .body = bytes, .creates_object = true}));
    }
    std::call_once(begins_, [this] { begun_ = BeginUpload(); });
    if (!begun_) return begun_;
    auto response = client_.Send(
        {.method = "PUT",
         .key = key_,
         .query = {{"partNumber", std::to_string(index + 1)}, {"uploadId", upload_id_}},
         .body = bytes});
    if (!response) return std::unexpected(response.error());
    etags_[index] = std::move(response->etag);
    if (index + 1 == etags_.size()) bytes_ = offset + bytes.size();
    return {};
  }

  Status Commit() override {
    if (etags_.size() == 1) return {};
    Status done = CompleteUpload();
    if (done) upload_id_.clear();
    return done;
  }

 private:
  Status BeginUpload() {
    pugi::xml_document document;
    const auto result = ParseS3Response(
        client_.config(),
        client_.Send(
            {.method = "POST", .key = key_, .query = {{"uploads", ""}}, .creates_object = true}),
        "InitiateMultipartUploadResult", &document);
    if (!result) return std::unexpected(result.error());
    upload_id_ = result->child_value("UploadId");
    return upload_id_.empty() ? NotAnS3Response(client_.config(), "UploadId") : Status();
  }

  std::string PartList() const {
    pugi::xml_document document;
    pugi::xml_node list = document.append_child("CompleteMultipartUpload");
    list.append_attribute("xmlns") = "http://s3.amazonaws.com/doc/2006-03-01/";
    for (size_t i = 0; i < etags_.size(); ++i) {
      pugi::xml_node part = list.append_child("Part");
      part.append_child("PartNumber").text() = std::to_string(i + 1).c_str();
      part.append_child("ETag").text() = etags_[i].c_str();
    }
    std::ostringstream text;
    document.save(text, "", pugi::format_raw);
    return text.str();
  }

  Status CompleteUpload() {
    const std::string parts = PartList();
    const auto response = client_.Send({.method = "POST",
                                        .key = key_,
                                        .query = {{"uploadId", upload_id_}},
                                        .body = parts,
                                        .expected_errors = {"NoSuchUpload"}});
    if (response && !response->error.empty()) {
      // An earlier attempt has completed the upload, unless somebody has aborted it.
      return WithoutResponse(client_.Send(
          {.method = "GET", .key = key_, .range = fmt::format("{0}-{0}", bytes_ - 1)}));
    }
    pugi::xml_document document;
    const auto result =
        ParseS3Response(client_.config(), response, "CompleteMultipartUploadResult", &document);
    return result ? Status() : std::unexpected(result.error());
  }

  S3Client& client_;
  const std::string key_;
  std::once_flag begins_;
  Status begun_;
  std::string upload_id_;           // not empty while a multipart upload is open
  std::vector<std::string> etags_;  // by part
  uint64_t bytes_ = 0;              // known once the last part is there
};

class S3Store final : public ObjectStore {
 public:
  S3Store(S3Config config, const std::function<bool()>& cancelled)
      : client_(std::move(config), cancelled,
                [this, cancelled] { return LogInToAws(client_.config(), cancelled); }) {}

  std::string PathOf(const std::string& name) const override {
    return fmt::format("s3://{}/{}", client_.config().bucket, KeyOf(name));
  }
  bool local() const override { return false; }

  Result<std::vector<StoredObject>> List(const std::string& folder) override {
    std::vector<StoredObject> objects;
    const bool by_version = client_.config().reads_deleted;
    const auto take = [&](pugi::xml_node page) -> Status {
      for (const pugi::xml_node entry : page.children(by_version ? "Version" : "Contents")) {
        const std::string_view key = entry.child_value("Key");
        const auto modified = ParseS3Time(entry.child_value("LastModified"));
        if (!key.starts_with(KeyOf(folder)) || !modified) {
          return NotAnS3Response(client_.config(), "listing");
        }
        const std::string name(key.substr(client_.config().prefix.size()));
        if (*modified > client_.config().as_of) continue;
        // The versions of a key are listed from the newest.
        if (!objects.empty() && objects.back().name == name) continue;
        if (by_version) {
          const std::lock_guard lock(versions_mutex_);
          versions_[name] = entry.child_value("VersionId");
        }
        objects.push_back(
            {.name = name,
             .bytes = entry.child("Size").text().as_ullong(),
             .modified = *modified,
             .tier = TierOfStorageClass(LowerCase(entry.child_value("StorageClass")))});
      }
      return {};
    };
    const Status listed =
        by_version
            ? ForEachPage(
                  {{"prefix", KeyOf(folder)}, {"versions", ""}}, "ListVersionsResult",
                  {{"key-marker", "NextKeyMarker"}, {"version-id-marker", "NextVersionIdMarker"}},
                  take)
            : ForEachPage({{"list-type", "2"}, {"prefix", KeyOf(folder)}}, "ListBucketResult",
                          {{"continuation-token", "NextContinuationToken"}}, take);
    if (!listed) return std::unexpected(listed.error());
    std::ranges::sort(objects, {}, &StoredObject::name);
    return objects;
  }

  std::vector<std::string> FirstNames() override {
    pugi::xml_document document;
    const auto page =
        ParseS3Response(client_.config(),
                        client_.Send({.method = "GET",
                                      .query = {{"list-type", "2"}, {"prefix", KeyOf("")}},
                                      .optional = true}),
                        "ListBucketResult", &document);
    std::vector<std::string> names;
    for (const pugi::xml_node entry : page.value_or(pugi::xml_node()).children("Contents")) {
      const std::string_view key = entry.child_value("Key");
      if (key.starts_with(KeyOf(""))) names.emplace_back(key.substr(KeyOf("").size()));
    }
    return names;
  }

  Result<std::string> Read(const std::string& name, uint64_t offset, size_t bytes) override {
    auto data = ReadSome(name, offset, bytes);
    while (data && data->size() < bytes) {
      auto more = ReadSome(name, offset + data->size(), bytes - data->size());
      if (!more) return more;
      *data += *more;
    }
    return data;
  }

  std::string warning() const override {
    if (!client_.ignores_encryption()) return {};
    return "the server has not confirmed --s3-sse, so it probably stores the backup without "
           "encryption: use --key-file";
  }

  Result<std::unique_ptr<ObjectUpload>> BeginUpload(const std::string& name,
                                                    size_t parts) override {
    return std::make_unique<S3Upload>(&client_, KeyOf(name), parts);
  }

  Result<RetentionRenewal> RenewRetention(const std::string& name) override {
    return lock_.Renew(KeyOf(name));
  }

  Status Remove(const std::string& name) override {
    return WithoutResponse(
        client_.Send({.method = "DELETE", .key = KeyOf(name), .expected_errors = {"NoSuchKey"}}));
  }

  void TryRemove(const std::string& name) override {
    (void)client_.Send({.method = "DELETE", .key = KeyOf(name), .cleanup = true});
  }

  Status RemoveUnfinished(const std::string& folder) override {
    std::vector<S3Request> aborts;
    Status done =
        ForEachPage({{"prefix", KeyOf(folder)}, {"uploads", ""}}, "ListMultipartUploadsResult",
                    {{"key-marker", "NextKeyMarker"}, {"upload-id-marker", "NextUploadIdMarker"}},
                    [&](pugi::xml_node page) {
                      for (const pugi::xml_node upload : page.children("Upload")) {
                        const std::string key = upload.child_value("Key");
                        const std::string id = upload.child_value("UploadId");
                        if (key.starts_with(KeyOf(folder)) && !id.empty()) {
                          aborts.push_back(AbortUploadRequest(key, id));
                        }
                      }
                      return Status();
                    });
    for (const S3Request& abort : aborts) {
      if (done) done = WithoutResponse(client_.Send(abort));
    }
    return done;
  }

 private:
  std::string KeyOf(const std::string& name) const { return client_.config().prefix + name; }

  // At least one byte. A server may answer with a part of the range (RFC 9110, 15.3.7).
  Result<std::string> ReadSome(const std::string& name, uint64_t offset, size_t bytes) {
    S3Request request{.method = "GET",
                      .key = KeyOf(name),
                      .range = fmt::format("{}-{}", offset, offset + bytes - 1),
                      .expected_errors = {"NoSuchKey", "InvalidRange", "InvalidObjectState"}};
    if (const std::lock_guard lock(versions_mutex_); versions_.contains(name))
      request.query["versionId"] = versions_.at(name);
    request.response_bytes_max += bytes;
    auto response = client_.Send(request);
    if (!response) return std::unexpected(response.error());
    if (response->error == "InvalidObjectState") {
      return Fail(Code::kConflict,
                  PathOf(name) +
                      " is archived: use a newer backup, or retrieve the objects with 'aws s3api "
                      "restore-object'. Exclude this prefix from the lifecycle rule");
    }
    if (response->error == "NoSuchKey")
      return Fail(Code::kCorruption, PathOf(name) + " is missing");
    if (!response->error.empty()) return Fail(Code::kCorruption, PathOf(name) + " is truncated");
    const size_t got = response->body.size();
    const bool is_named_part = got > 0 && response->content_range.starts_with(fmt::format(
                                              "bytes {}-{}/", offset, offset + got - 1));
    if (got > bytes) return NotAnS3Response(client_.config(), "byte range");
    if (got == bytes || is_named_part) return std::move(response->body);
    return Fail(Code::kUnavailable,
                fmt::format("the server sent only {} of {} bytes of {}: check the server and any "
                            "proxy in front of it",
                            got, bytes, PathOf(name)));
  }

  // `cursors` maps each query parameter that asks for the next page to the element with its value.
  Status ForEachPage(S3Query query, const char* root, const S3Query& cursors,
                     const std::function<Status(pugi::xml_node page)>& take) {
    // A server that repeats a cursor would keep us here for ever.
    for (std::set<S3Query> asked; asked.insert(query).second;) {
      pugi::xml_document document;
      const auto page = ParseS3Response(
          client_.config(), client_.Send({.method = "GET", .query = query}), root, &document);
      if (!page) return std::unexpected(page.error());
      if (Status taken = take(*page); !taken) return taken;
      if (!page->child("IsTruncated").text().as_bool()) return {};
      for (const auto& [parameter, element] : cursors) {
        query[parameter] = page->child_value(element.c_str());
      }
    }
    return NotAnS3Response(client_.config(), "listing, whose pages never end");
  }

  S3Client client_;
  S3ObjectLock lock_{&client_};
  std::mutex versions_mutex_;
  std::map<std::string, std::string> versions_;  // by name, with S3Config::reads_deleted
};

}  // namespace

std::unique_ptr<ObjectStore> OpenS3Store(S3Config config, const std::function<bool()>& cancelled) {
  return std::make_unique<S3Store>(std::move(config), cancelled);
}

}  // namespace eddy::tools

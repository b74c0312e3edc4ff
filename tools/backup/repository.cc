#include "tools/backup/repository.h"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ids.h"
#include "base/stream_hash.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

constexpr uint64_t kObjectReadBytes = uint64_t{8} << 20;

bool IsManifestObject(std::string_view name) {
  name.remove_prefix(std::string_view(kManifestsFolder).size());
  if (name.ends_with(kPartialSuffix)) name = name.substr(0, name.rfind('.'));
  return IsBackupId(name);
}

// Exactly objects/NODE/FILE.TAG, so that a repository below our prefix is not taken for garbage.
bool IsFileObject(std::string_view name) {
  uint64_t high = 0;
  uint64_t low = 0;
  return std::ranges::count(name, '/') == 2 &&
         IdFromHex(name.substr(name.rfind('.') + 1), &high, &low);
}

class EncryptingWriter final : public ObjectWriter {
 public:
  EncryptingWriter(std::unique_ptr<ObjectWriter> writer, Encryptor encryptor)
      : writer_(std::move(writer)), encryptor_(std::move(encryptor)) {}

  Status Append(std::string_view bytes) override { return writer_->Append(encryptor_.Add(bytes)); }

  Status Commit() override {
    const Status appended = writer_->Append(encryptor_.Finish());
    return appended ? writer_->Commit() : appended;
  }

 private:
  const std::unique_ptr<ObjectWriter> writer_;
  Encryptor encryptor_;
};

Result<std::string> DecryptWhole(Decryptor decryptor, std::string_view stored) {
  auto text = decryptor.Add(stored);
  if (!text) return text;
  auto rest = decryptor.Finish();
  return rest ? *text + *rest : rest;
}

}  // namespace

Result<std::vector<StoredObject>> Repository::ListManifests() {
  auto objects = store_->List(kManifestsFolder);
  if (objects) {
    std::erase_if(*objects, [](const StoredObject& each) { return !IsManifestObject(each.name); });
  }
  return objects;
}

Result<Result<BackupDocuments>> Repository::ReadDocuments(const StoredObject& object) {
  using Documents = Result<BackupDocuments>;
  if (object.bytes > kManifestBytesMax) {
    return Result<Documents>(std::in_place, Fail(Code::kCorruption, "its manifest is too large"));
  }
  std::string stored;
  const Status read = ReadStored(object.name, object.bytes, [&](std::string_view bytes) {
    stored += bytes;
    return Status();
  });
  if (read)
    return Result<Documents>(std::in_place, DecodeDocuments(object.name, std::move(stored)));
  if (read.error().code != Code::kCorruption && read.error().code != Code::kConflict)
    return std::unexpected(read.error());
  return Result<Documents>(std::in_place, std::unexpected(read.error()));
}

Result<BackupDocuments> Repository::DecodeDocuments(const std::string& name,
                                                    std::string stored) const {
  if (!key_ && LooksEncrypted(stored)) {
    return Fail(Code::kInvalidArgument, "it is encrypted: pass its key with --key-file");
  }
  // Accepting it would let anybody who can write to the store supply the data for a restore.
  if (key_ && stored.starts_with('{')) {
    return Fail(Code::kInvalidArgument,
                "it is not encrypted: omit --key-file, or keep encrypted backups in another place");
  }
  const auto text = key_ ? DecryptWhole(Decryptor(*key_, name), stored) : std::move(stored);
  if (!text) return std::unexpected(text.error());
  const auto damaged = [] { return Fail(Code::kCorruption, "its manifest is damaged"); };
  const auto object = ParseJsonInput(*text, DocumentJsonLimits(kManifestBytesMax));
  if (!object || !object->is_object()) return damaged();
  const auto format = object->find("eddy_repository");
  if (format == object->end() || !format->is_number_unsigned()) return damaged();
  if (format->get<uint64_t>() > kRepositoryFormat) {
    return Fail(Code::kWrongCluster, "it has a newer format: use the eddyctl of a newer version");
  }
  const auto files = object->find("documents");
  if (files == object->end() || !files->is_object()) return damaged();
  BackupDocuments documents;
  for (const auto& file : files->items()) {
    // The name becomes a path in a local copy.
    if (!IsBackupName(file.key()) || !file.value().is_string()) return damaged();
    documents[file.key()] = file.value().get<std::string>();
  }
  return documents;
}

Status Repository::WriteDocuments(const std::string& name, const BackupDocuments& documents) {
  const nlohmann::ordered_json object = {{"eddy_repository", kRepositoryFormat},
                                         {"documents", documents}};
  const std::string text =
      object.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
  const auto writer = Write(name, text.size());
  if (!writer) return std::unexpected(writer.error());
  const Status appended = (*writer)->Append(text);
  return appended ? (*writer)->Commit() : appended;
}

Result<ObjectIndex> Repository::ListFiles() {
  const auto objects = store_->List(kObjectsFolder);
  if (!objects) return std::unexpected(objects.error());
  ObjectIndex index;
  for (const StoredObject& object : *objects) {
    if (IsFileObject(object.name)) index.emplace(object.name, object);
  }
  return index;
}

std::string Repository::NameOf(const std::string& node, const BackupFile& file) const {
  const std::string stem = fmt::format("{}{}/{}.", kObjectsFolder, node, file.name);
  const std::string checksum = IdToHex(file.xxh3.high, file.xxh3.low);
  return stem + (key_ ? key_->NameTag(stem + checksum) : checksum);
}

bool Repository::Has(const ObjectIndex& index, const std::string& node,
                     const BackupFile& file) const {
  const auto found = index.find(NameOf(node, file));
  return found != index.end() && found->second.bytes == StoredBytes(file.bytes);
}

Result<bool> Repository::IsArchived(const StoredObject& object) {
  if (object.tier != StoredObject::Tier::kUnknown || object.bytes == 0)
    return object.tier == StoredObject::Tier::kArchived;
  const auto byte = store_->Read(object.name, 0, 1);
  if (!byte && byte.error().code != Code::kConflict) return std::unexpected(byte.error());
  return !byte.has_value();
}

Result<std::unique_ptr<ObjectWriter>> Repository::WriteFile(const std::string& node,
                                                            const BackupFile& file) {
  return Write(NameOf(node, file), file.bytes);
}

Status Repository::ReadFile(const std::string& node, const BackupFile& file,
                            const std::function<Status(std::string_view)>& take) {
  const std::string name = NameOf(node, file);
  StreamHash hash;
  const auto pass = [&](std::string_view bytes) {
    hash.Add(bytes);
    return take(bytes);
  };
  // The manifest has opened with this key, so an object that names another key is damaged.
  const auto pass_decrypted = [&](const Result<std::string>& plaintext) -> Status {
    return plaintext ? pass(*plaintext) : Fail(Code::kCorruption, plaintext.error().text);
  };
  Status read;
  if (key_) {
    Decryptor decryptor(*key_, name);
    read = ReadStored(name, StoredBytes(file.bytes),
                      [&](std::string_view bytes) { return pass_decrypted(decryptor.Add(bytes)); });
    if (read) read = pass_decrypted(decryptor.Finish());
  } else {
    read = ReadStored(name, file.bytes, pass);
  }
  if (read && hash.digest() != file.xxh3) return Fail(Code::kCorruption, "its checksum is wrong");
  return read;
}

Result<std::unique_ptr<ObjectWriter>> Repository::Write(const std::string& name, uint64_t bytes) {
  auto writer = store_->Write(name, StoredBytes(bytes));
  if (!writer || !key_) return writer;
  return std::make_unique<EncryptingWriter>(std::move(*writer), Encryptor(*key_, name));
}

Status Repository::ReadStored(const std::string& name, uint64_t bytes,
                              const std::function<Status(std::string_view)>& take) {
  for (uint64_t offset = 0; offset < bytes; offset += kObjectReadBytes) {
    const auto piece = store_->Read(name, offset, std::min(kObjectReadBytes, bytes - offset));
    if (!piece) return std::unexpected(piece.error());
    if (Status taken = take(*piece); !taken) return taken;
  }
  return {};
}

}  // namespace eddy::tools

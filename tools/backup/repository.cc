#include "tools/backup/repository.h"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/ids.h"
#include "base/stream_hash.h"
#include "tools/json_input.h"

namespace eddy::tools {

namespace {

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
  while (stored.size() < object.bytes) {
    const auto piece = store_->Read(object.name, stored.size(),
                                    std::min(kObjectReadBytes, object.bytes - stored.size()));
    if (!piece) {
      Error error = piece.error();
      if (!IsFaultOfObject(error)) return std::unexpected(error);
      if (error.code != Code::kConflict && error.code != Code::kUnavailable) error.code = Code::kIo;
      return Result<Documents>(std::in_place, std::unexpected(error));
    }
    stored += *piece;
  }
  return Result<Documents>(std::in_place, DecodeDocuments(object.name, std::move(stored)));
}

bool Repository::IsFaultOfObject(const Error& error) {
  // Each of these has used up its attempts. A store that is overloaded fails many.
  constexpr int kUnavailableReadsMax = 32;
  if (error.code == Code::kCorruption || error.code == Code::kConflict) return true;
  if (error.code == Code::kUnavailable && ++unavailable_reads_ > kUnavailableReadsMax) return false;
  return store_->List("leases/").has_value();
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
  const auto text = key_ ? DecryptWhole(*key_, name, stored) : std::move(stored);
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
  const auto writer = store_->Write(name, text.size(), {.key = key_ ? &*key_ : nullptr});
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

Result<std::unique_ptr<ObjectWriter>> Repository::WriteFile(const std::string& node,
                                                            const BackupFile& file,
                                                            TransferPool* pool) {
  return store_->Write(NameOf(node, file), file.bytes,
                       {.key = key_ ? &*key_ : nullptr, .pool = pool});
}

bool Repository::IsSound(const std::string& node, const BackupFile& file) {
  RepositoryFile reader(this, node, file);
  StreamHash hash;
  for (uint64_t offset = 0; offset == 0 || offset < file.bytes; offset += kObjectReadBytes) {
    const auto piece = reader.Read(offset, std::min(kObjectReadBytes, file.bytes - offset));
    if (!piece) return false;
    hash.Add(*piece);
  }
  return hash.digest() == file.xxh3;
}

Result<std::string> RepositoryFile::Read(uint64_t offset, uint64_t bytes) {
  ObjectStore& store = repository_.store();
  if (!repository_.key()) return bytes == 0 ? std::string() : store.Read(name_, offset, bytes);
  const uint64_t begin = EncryptedOffset(offset);
  auto sealed = store.Read(name_, begin, EncryptedBytes(offset + bytes) - begin);
  if (!sealed) return sealed;
  const auto decryptor = OpenDecryptor(offset == 0 ? *sealed : std::string_view());
  if (!decryptor) return std::unexpected(decryptor.error());
  return decryptor->Unseal(offset, *sealed, offset + bytes == bytes_);
}

Result<Decryptor> RepositoryFile::OpenDecryptor(std::string_view start) {
  const std::lock_guard lock(mutex_);
  if (start.empty() && decryptor_) return *decryptor_;
  const Result<std::string> header = start.empty()
                                         ? repository_.store().Read(name_, 0, kEncryptedHeaderBytes)
                                         : std::string(start.substr(0, kEncryptedHeaderBytes));
  if (!header) return std::unexpected(header.error());
  auto opened = Decryptor::Open(*repository_.key(), name_, *header);
  // The manifest has opened with this key, so an object that names another key is damaged.
  if (!opened) return Fail(Code::kCorruption, opened.error().text);
  decryptor_ = *opened;
  return opened;
}

}  // namespace eddy::tools

#include "node/features/commands/reads/read_run.h"

#include <utility>

#include "base/bytes.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "storage/features/voted/voted.h"
#include "storage/records/lifetime.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

ReadRunBuilder::ReadRunBuilder() {
  constexpr size_t kUsualBytes = 512;
  words_.reserve(kUsualBytes);
  AppendBytes(&words_, kReadRunCommand);
}

void ReadRunBuilder::Add(const wire::ClientRequest& read) {
  Add(std::get<wire::GetAction>(read.action).words, {&read.key, 1});
}

void ReadRunBuilder::Add(std::string_view command, std::span<const std::string> keys) {
  size_t bytes = 0;
  for (const std::string& key : keys) bytes += VarintBytes(key.size()) + key.size();
  const size_t total = VarintBytes(command.size()) + command.size() + VarintBytes(bytes) + bytes;
  AppendAtMost(&words_, total, [&](ByteWriter* writer) {
    writer->Bytes(command);
    writer->Varint(bytes);
    for (const std::string& key : keys) writer->Bytes(key);
  });
}

wire::ClientRequest ReadRunBuilder::Finish(std::string bucket) && {
  ByteReader reader(words_);
  reader.Bytes();  // the name
  reader.Bytes();  // the first command
  std::string first_key(FirstWord(reader.Bytes()));
  return {.bucket = std::move(bucket),
          .key = std::move(first_key),
          .action = wire::GetAction{.words = std::move(words_)}};
}

std::vector<KeyOfReadRun> KeysOfReadRun(std::string_view words) {
  constexpr size_t kUsualKeys = 16;
  std::vector<KeyOfReadRun> all;
  all.reserve(kUsualKeys);
  ByteReader reader(words);
  reader.Bytes();
  while (!reader.AtEnd()) {
    const std::string_view command = reader.Bytes();
    const size_t first = all.size();
    for (ByteReader keys(reader.Bytes()); all.size() == first || !keys.AtEnd();) {
      all.push_back({command, keys.Bytes()});
      if (!keys.ok() || all.size() > kReadRunKeysMax) return {};
      ++all[first].keys_of_read;
    }
  }
  return all;
}

std::vector<KeyOfReadRun> KeysOfReadRun(const wire::ClientRequest& request) {
  return KeysOfReadRun(std::get<wire::GetAction>(request.action).words);
}

bool AppendResultOfRead(std::string_view command, std::string_view record, WallTime now,
                        uint64_t random, std::string* result) {
  if (storage::IsVoted(record) || storage::HasChunks(record)) return false;
  if ((command.empty() || FirstWord(command) == "MGET") && !storage::HasFields(record)) {
    // A plain string needs no decoding. Among several, the bucket's properties would choose.
    const bool is_visible = storage::LifetimeOf(record, /*is_chunk=*/false).visible_until > now;
    const auto value = record.empty() ? std::nullopt : storage::OnlyValueIn(record);
    if (!value && !record.empty() && storage::SiblingsIn(record) > 0) return false;
    types::ReplyWriter(result).BulkOrNull(is_visible ? value : std::nullopt);
    return true;
  }
  const auto words = command.empty() ? std::vector<std::string_view>{"GET"} : UnpackWords(command);
  if (!words || types::MannerOf(words->front()) != types::Manner::kLooks) return false;
  const auto decoded = storage::DecodeRecord(record);
  if (!decoded) return false;
  types::Elements key(*decoded, now);
  // A reply can be far larger than its record, as HRANDFIELD repeats elements.
  const std::string shown = types::RunOn(*words, &key, random, nullptr, kReadRunBytesMax);
  static const std::string kTooLarge = types::ErrorReply(types::ReplyTooLarge(kReadRunBytesMax));
  if (shown == kTooLarge) return false;
  result->append(shown);
  return true;
}

}  // namespace eddy::node

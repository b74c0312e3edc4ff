#include "wire/session_token.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/base64.h"
#include "model/record/seen.h"

namespace eddy::wire {

namespace {

constexpr uint8_t kSessionFormat = 1;
constexpr size_t kSessionFrameBytes = 1 + sizeof(uint64_t);
constexpr size_t kSessionKeyBytes = sizeof(uint64_t) + 2;  // beside what was seen

uint64_t SessionHash(std::string_view bucket, std::string_view key) {
  return Hash64(key, Hash64(bucket));
}

}  // namespace

std::string SessionToken::SeenOf(std::string_view bucket, std::string_view key) const {
  const auto known =
      std::ranges::find(keys_, SessionHash(bucket, key), &std::pair<uint64_t, std::string>::first);
  return known == keys_.end() ? lattice::Seen().Encode() : known->second;
}

void SessionToken::Note(std::string_view bucket, std::string_view key, std::string seen) {
  if (seen.empty()) return;
  const uint64_t hash = SessionHash(bucket, key);
  std::erase_if(keys_, [&](const auto& known) { return known.first == hash; });
  keys_.emplace(keys_.begin(), hash, std::move(seen));
  size_t bytes = kSessionFrameBytes;
  const auto beyond = std::ranges::find_if(keys_, [&](const auto& known) {
    bytes += kSessionKeyBytes + known.second.size();
    return bytes > kBytesMax;
  });
  keys_.erase(beyond, keys_.end());
}

std::string SessionToken::ToText() const {
  std::string token;
  AppendU8(&token, kSessionFormat);
  for (const auto& [hash, seen] : keys_) {
    AppendU64(&token, hash);
    AppendBytes(&token, seen);
  }
  AppendU64(&token, Hash64(token));
  return EncodeBase64(token, Base64::kUrl);
}

Result<SessionToken> SessionToken::FromText(std::string_view text) {
  const auto damaged = [] {
    return Fail(Code::kInvalidArgument,
                "the session is damaged, or of a newer version: pass the whole of what the last "
                "reply gave, or begin another one");
  };
  const auto token = DecodeBase64(text, Base64::kUrl);
  if (!token || token->size() < kSessionFrameBytes || token->size() > kBytesMax) return damaged();
  const std::string_view checked(token->data(), token->size() - sizeof(uint64_t));
  if (ByteReader(std::string_view(*token).substr(checked.size())).U64() != Hash64(checked)) {
    return damaged();
  }
  ByteReader reader(checked);
  if (reader.U8() != kSessionFormat) return damaged();
  SessionToken session;
  while (reader.ok() && !reader.AtEnd()) {
    const uint64_t hash = reader.U64();
    session.keys_.emplace_back(hash, reader.Bytes());
  }
  if (!reader.ok()) return damaged();
  return session;
}

}  // namespace eddy::wire

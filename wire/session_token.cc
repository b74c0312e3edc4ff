#include "wire/session_token.h"

#include <algorithm>
#include <array>
#include <span>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/base64.h"
#include "model/record/forgotten_key.h"
#include "model/record/seen.h"

namespace eddy::wire {

namespace {

constexpr uint8_t kSessionFormat = 1;
constexpr size_t kSessionFrameBytes = 1 + sizeof(uint64_t);
constexpr size_t kSessionKeyBytes = sizeof(uint64_t) + 2;  // beside what was seen
// Version 0.5 gave out tokens of this size.
constexpr size_t kSessionBytesAccepted = 4096;
constexpr uint64_t kSummaryHash = 0;
// After 200 forgotten keys, it takes 2 % of the other keys for forgotten too.
constexpr size_t kFilterBytes = 256;

using SessionEntry = std::pair<uint64_t, std::string>;

uint64_t SessionHash(std::string_view bucket, std::string_view key) {
  return Hash64(key, Hash64(bucket));
}

std::array<size_t, 3> FilterBitsOf(uint64_t hash) {
  constexpr size_t kBits = 8 * kFilterBytes;
  return {hash % kBits, hash / kBits % kBits, hash / kBits / kBits % kBits};
}

struct SessionSummary {
  uint8_t holders = UINT8_MAX;
  std::string filter;  // empty, or kFilterBytes

  static SessionSummary In(std::span<const SessionEntry> entries) {
    SessionSummary summary;
    const auto found = std::ranges::find(entries, kSummaryHash, &SessionEntry::first);
    if (found != entries.end() && !found->second.empty()) {
      summary.holders = static_cast<uint8_t>(found->second.front());
      if (found->second.size() == 1 + kFilterBytes) summary.filter = found->second.substr(1);
    }
    // An older version has noted keys, and has not counted their replicas.
    if (found != entries.begin()) summary.holders = std::min<uint8_t>(summary.holders, 1);
    return summary;
  }

  void Forget(uint64_t hash) {
    filter.resize(kFilterBytes);
    for (const size_t bit : FilterBitsOf(hash)) {
      filter[bit / 8] = static_cast<char>(filter[bit / 8] | (1 << (bit % 8)));
    }
  }

  bool MayHaveForgotten(uint64_t hash) const {
    return !filter.empty() && std::ranges::all_of(FilterBitsOf(hash), [&](size_t bit) {
      return (filter[bit / 8] & (1 << (bit % 8))) != 0;
    });
  }
};

}  // namespace

std::string SessionToken::SeenOf(std::string_view bucket, std::string_view key) const {
  const uint64_t hash = SessionHash(bucket, key);
  const auto known = std::ranges::find(keys_, hash, &SessionEntry::first);
  if (known != keys_.end()) return known->second;
  const auto summary = SessionSummary::In(keys_);
  if (!summary.MayHaveForgotten(hash)) return lattice::Seen().Encode();
  return lattice::SeenOfForgottenKey(summary.holders).Encode();
}

void SessionToken::Note(std::string_view bucket, std::string_view key, std::string seen,
                        uint8_t primaries) {
  if (seen.empty()) return;
  const std::string nothing = lattice::Seen().Encode();
  auto summary = SessionSummary::In(keys_);
  if (seen != nothing) summary.holders = std::min(summary.holders, primaries);
  const uint64_t hash = SessionHash(bucket, key);
  std::erase_if(keys_, [&](const SessionEntry& entry) {
    return entry.first == hash || entry.first == kSummaryHash;
  });
  keys_.emplace(keys_.begin(), hash, std::move(seen));
  std::vector<SessionEntry> kept = {{kSummaryHash, ""}};
  size_t bytes = kSessionFrameBytes + kSessionKeyBytes + 1 + kFilterBytes;
  for (SessionEntry& entry : keys_) {
    if (const size_t more = kSessionKeyBytes + entry.second.size(); bytes + more <= kBytesMax) {
      bytes += more;
      kept.push_back(std::move(entry));
    } else if (entry.second != nothing) {
      summary.Forget(entry.first);
    }
  }
  kept.front().second = static_cast<char>(summary.holders) + summary.filter;
  keys_ = std::move(kept);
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
  if (!token || token->size() < kSessionFrameBytes || token->size() > kSessionBytesAccepted) {
    return damaged();
  }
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

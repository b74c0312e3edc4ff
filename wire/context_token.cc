#include "wire/context_token.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/base64.h"
#include "wire/bodies/revision_mark.h"

namespace eddy::wire {

namespace {

constexpr uint8_t kVersion = 1;
constexpr size_t kChecksumBytes = 8;
// So that a token of one or two actors takes one allocation.
constexpr size_t kBytesUsual = 63;
// The counter of a BlindReadMark is this plus the expiry in milliseconds, if there is one.
constexpr uint64_t kBlindReadCounter = 16;

uint64_t Checksum(std::string_view bytes, std::string_view bucket, std::string_view key) {
  return Hash64(bytes, Hash64(key, Hash64(bucket)));
}

bool IsOfWrites(const lattice::Interval& interval) { return interval.actor != kNoValueMark.actor; }

}  // namespace

std::string EncodeContextToken(const lattice::CausalContext& context, std::string_view bucket,
                               std::string_view key) {
  std::string token;
  if (context.empty()) return token;
  token.reserve(kBytesUsual);
  AppendU8(&token, kVersion);
  context.AppendTo(&token);
  AppendU64(&token, Checksum(token, bucket, key));
  return token;
}

Result<lattice::CausalContext> DecodeContextToken(std::string_view token, std::string_view bucket,
                                                  std::string_view key) {
  auto context = DecodeMarkedContextToken(token, bucket, key);
  if (!context || std::ranges::all_of(context->intervals(), IsOfWrites)) return context;
  lattice::CausalContext writes;
  for (const lattice::Interval& interval : context->intervals()) {
    if (IsOfWrites(interval)) writes.Add(interval);
  }
  return writes;
}

Result<lattice::CausalContext> DecodeMarkedContextToken(std::string_view token,
                                                        std::string_view bucket,
                                                        std::string_view key) {
  if (token.empty()) return lattice::CausalContext{};
  if (token.size() > kContextTokenBytesMax) {
    return Fail(Code::kInvalidArgument,
                "the context is longer than any that Eddy gives out; pass the context of a read "
                "of this key");
  }
  const auto damaged = [] {
    return Fail(Code::kInvalidArgument,
                "the context is damaged or belongs to another key; read the key again and pass the "
                "context of that reply");
  };
  if (token.size() <= kChecksumBytes) return damaged();
  const std::string_view checked = token.substr(0, token.size() - kChecksumBytes);
  if (ByteReader(token.substr(checked.size())).U64() != Checksum(checked, bucket, key)) {
    return damaged();
  }
  ByteReader reader(checked);
  if (reader.U8() != kVersion) {
    return Fail(Code::kInvalidArgument,
                "the context has a form that this version does not know; read the key again and "
                "pass the context of that reply");
  }
  auto context = lattice::CausalContext::ReadFrom(&reader);
  if (!context || !reader.AtEnd() || context->empty()) return damaged();
  return context;
}

lattice::Interval BlindReadMark(WallTime shown) {
  const int64_t ms = shown == WallTime::max() ? 0 : shown.time_since_epoch().count();
  const uint64_t counter = kBlindReadCounter + static_cast<uint64_t>(ms);
  return {.actor = kNoValueMark.actor, .after = counter - 1, .last = counter};
}

std::optional<WallTime> BlindReadIn(std::string_view token) {
  ByteReader reader(token);
  if (reader.U8() != kVersion) return std::nullopt;
  const auto context = lattice::CausalContext::ReadFrom(&reader);
  const uint64_t counter = context ? context->LastOf(kNoValueMark.actor).last : 0;
  if (counter < kBlindReadCounter || counter >= kRevisionMarkMin) return std::nullopt;
  const auto ms = static_cast<int64_t>(counter - kBlindReadCounter);
  return ms == 0 ? WallTime::max() : WallTime(std::chrono::milliseconds(ms));
}

bool HasSeenWrites(std::string_view token) {
  ByteReader reader(token);
  if (reader.U8() != kVersion) return !token.empty();
  const auto context = lattice::CausalContext::ReadFrom(&reader);
  return !context || std::ranges::any_of(context->intervals(), IsOfWrites);
}

std::string ContextTokenToText(std::string_view token) { return EncodeBase64(token, Base64::kUrl); }

Result<std::string> ContextTokenFromText(std::string_view text) {
  auto token = DecodeBase64(text, Base64::kUrl);
  if (!token) {
    return Fail(Code::kInvalidArgument,
                "the context is not base64url as Eddy writes it; copy the whole of it");
  }
  return *std::move(token);
}

}  // namespace eddy::wire

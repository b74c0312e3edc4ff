// Context and session tokens, change-feed positions, key-list cursors and dots.
//
// Every decoder reads the input as it is, and with the checksum and the base64 that it expects.
// Whatever one accepts encodes to something that decodes to the same value.
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/random.h"
#include "base/text/base64.h"
#include "model/record/seen.h"
#include "model/vector_clock/dot.h"
#include "server/api/changes/change_position.h"
#include "storage/records/key.h"
#include "tests/fuzz/target.h"
#include "tests/wire/messages.h"
#include "wire/context_token.h"
#include "wire/session_token.h"

namespace eddy::fuzz {

namespace {

constexpr std::string_view kTokenBucket = "bucket";
constexpr std::string_view kTokenKey = "key";

std::string SealedToken(std::string_view body, uint64_t checksum) {
  std::string token(body);
  AppendU64(&token, checksum);
  return EncodeBase64(token, Base64::kUrl);
}

std::string UnsealedToken(std::string_view text) {
  const std::string token = *DecodeBase64(text, Base64::kUrl);
  return token.substr(0, token.size() - sizeof(uint64_t));
}

bool IsContextToken(std::string_view text) {
  const auto token = wire::ContextTokenFromText(text);
  if (!token) return false;
  const auto context = wire::DecodeContextToken(*token, kTokenBucket, kTokenKey);
  if (context) CHECK(wire::EncodeContextToken(*context, kTokenBucket, kTokenKey) == *token);
  return context.has_value();
}

bool IsSessionToken(std::string_view text) {
  auto session = wire::SessionToken::FromText(text);
  if (!session) return false;
  CHECK(DecodeBase64(session->ToText(), Base64::kUrl) == DecodeBase64(text, Base64::kUrl));
  session->Note(kTokenBucket, kTokenKey, "seen");
  const auto next = wire::SessionToken::FromText(session->ToText());
  CHECK(next && next->SeenOf(kTokenBucket, kTokenKey) == "seen");
  return true;
}

bool IsChangePosition(std::string_view text) {
  const auto position = server::ChangePositionFromText(text, kTokenBucket);
  if (!position) return false;
  const std::string written = server::ChangePositionToText(*position, kTokenBucket);
  CHECK(server::ChangePositionFromText(written, kTokenBucket) == position);
  return true;
}

bool IsSeen(std::string_view bytes) {
  const auto seen = lattice::Seen::Decode(bytes);
  if (seen) CHECK(seen->Encode() == bytes || seen->Encode().empty());
  return seen.has_value();
}

bool IsKeyCursor(std::string_view bytes) {
  const auto key = storage::DecodeKey(bytes);
  if (key) CHECK(storage::EncodeKey(*key) == bytes);
  return key.has_value();
}

bool IsDotText(std::string_view text) {
  const auto dot = lattice::DotFromText(text);
  if (dot) CHECK(lattice::DotFromText(lattice::DotToText(*dot)) == dot);
  return dot.has_value();
}

bool RunTokens(std::string_view input) {
  const uint64_t of_bucket = Hash64(kTokenBucket);
  bool accepted = false;
  for (const auto decodes :
       {IsContextToken, IsSessionToken, IsChangePosition, IsSeen, IsKeyCursor, IsDotText}) {
    accepted |= decodes(input);
  }
  accepted |= IsContextToken(SealedToken(input, Hash64(input, Hash64(kTokenKey, of_bucket))));
  accepted |= IsSessionToken(SealedToken(input, Hash64(input)));
  accepted |= IsChangePosition(SealedToken(input, Hash64(input, of_bucket)));
  return accepted;
}

Inputs TokenSeeds() {
  Random random(1);
  Inputs seeds = {storage::EncodeKey({.token = 7, .bucket = kTokenBucket, .key = kTokenKey}),
                  storage::EncodeKey({.token = 7, .bucket = "b", .key = "k", .chunk = "c"}),
                  lattice::DotToText({random.NextId<ActorId>(), 3})};
  wire::SessionToken session;
  server::ChangePosition position;
  for (uint64_t round = 0; round < 4; ++round) {
    lattice::CausalContext context = wire::MakeContext(&random);
    context.Add({random.NextId<ActorId>(), 0, 1});
    seeds.push_back(lattice::Seen{.context = context, .there = context}.Encode());
    session.Note(kTokenBucket, std::to_string(round), seeds.back());
    position.members[random.NextId<NodeId>()] = {.place = {random.Next(), round}};
    if (round > 1) position.listed = random.Next();
    for (const std::string& text :
         {wire::ContextTokenToText(wire::EncodeContextToken(context, kTokenBucket, kTokenKey)),
          session.ToText(), server::ChangePositionToText(position, kTokenBucket)}) {
      seeds.push_back(text);
      seeds.push_back(UnsealedToken(text));
    }
  }
  return seeds;
}

}  // namespace

Target TokensTarget() { return {.name = "tokens", .run = RunTokens, .seeds = TokenSeeds}; }

}  // namespace eddy::fuzz

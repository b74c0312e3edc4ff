#include "server/api/changes/change_position.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/text/base64.h"

namespace eddy::server {

namespace {

constexpr uint8_t kPositionVersion = 1;
constexpr size_t kPositionMembersMax = 10'000;

uint64_t PositionChecksum(std::string_view bytes, std::string_view bucket) {
  return Hash64(bytes, Hash64(bucket));
}

}  // namespace

std::string ChangePositionToText(const ChangePosition& position, std::string_view bucket) {
  std::string bytes;
  AppendU8(&bytes, kPositionVersion);
  const bool resumes = position.listed && !position.resume.empty();
  AppendU8(&bytes, resumes ? 2 : position.listed ? 1 : 0);
  if (position.listed) AppendVarint(&bytes, *position.listed);
  if (resumes) AppendBytes(&bytes, position.resume);
  AppendVarint(&bytes, position.members.size());
  for (const auto& [id, member] : position.members) {
    AppendBigEndian64(&bytes, id.high);
    AppendBigEndian64(&bytes, id.low);
    AppendU64(&bytes, member.place.life);
    AppendVarint(&bytes, member.place.number);
    AppendU8(&bytes, member.forgot ? 1 : 0);
  }
  AppendU64(&bytes, PositionChecksum(bytes, bucket));
  return EncodeBase64(bytes, Base64::kUrl);
}

Result<ChangePosition> ChangePositionFromText(std::string_view text, std::string_view bucket) {
  const auto wrong = [] {
    return Fail(Code::kInvalidArgument,
                "this is not a position in that bucket's change feed: pass the id of an event, 0 "
                "to list all keys first, or none for changes from now on");
  };
  if (text == kFromTheBeginning) return ChangePosition{.members = {}, .listed = 0};
  const auto bytes = DecodeBase64(text, Base64::kUrl);
  if (!bytes || bytes->size() <= sizeof(uint64_t)) return wrong();
  const std::string_view checked(bytes->data(), bytes->size() - sizeof(uint64_t));
  ByteReader checksum(std::string_view(*bytes).substr(checked.size()));
  if (checksum.U64() != PositionChecksum(checked, bucket)) return wrong();
  ByteReader reader(checked);
  if (reader.U8() != kPositionVersion) return wrong();
  ChangePosition position;
  const uint8_t lists = reader.U8();
  if (lists >= 1) position.listed = reader.Varint();
  if (lists >= 2) position.resume = reader.Bytes();
  if (lists >= 2 && !CheckKey(bucket, position.resume)) return wrong();
  const uint64_t count = reader.Varint();
  if (count > kPositionMembersMax) return wrong();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    NodeId id;
    id.high = reader.BigEndian64();
    id.low = reader.BigEndian64();
    ChangePosition::Member& member = position.members[id];
    member.place.life = reader.U64();
    member.place.number = reader.Varint();
    member.forgot = reader.U8() != 0;
  }
  if (!reader.AtEnd()) return wrong();
  return position;
}

}  // namespace eddy::server

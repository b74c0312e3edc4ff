#include "storage/features/voted/intent.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <vector>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/elements.h"
#include "model/types/verdict.h"
#include "storage/features/voted/chunk_log.h"
#include "storage/features/voted/voted.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

// By HoldWords::Mode.
constexpr std::array<std::string_view, 3> kHolds = {"EDDY.HOLD", "EDDY.HOLDCHUNKS", "EDDY.TRIAL"};
constexpr std::string_view kVote = "EDDY.VOTE";
constexpr std::string_view kSettle = "EDDY.SETTLE";
constexpr std::string_view kCommitted = "1";

}  // namespace

std::string PackVote(const VoteWords& vote) {
  return PackWords(std::vector<std::string_view>{kVote, vote.base, vote.outcomes, vote.words});
}

std::string PackHold(const HoldWords& hold) {
  const std::string_view name = kHolds[static_cast<size_t>(hold.mode)];
  const std::string now = std::to_string(hold.now.time_since_epoch().count());
  std::vector<std::string_view> words{name, hold.transaction, hold.version, now, hold.words};
  std::string commands;
  for (const HoldWords::Command& command : hold.commands) {
    AppendU64(&commands, command.id.client);
    AppendVarint(&commands, command.id.sequence);
    AppendVarint(&commands, command.done_below);
    AppendVarint(&commands, command.repeated ? 1 : 0);
    AppendBytes(&commands, command.reply);
  }
  if (!commands.empty()) words.emplace_back(commands);
  return PackWords(words);
}

std::string PackSettle(const SettleWords& settle) {
  return PackWords(std::vector<std::string_view>{kSettle, settle.transaction,
                                                 settle.committed ? kCommitted : "0"});
}

std::optional<VoteWords> VoteIn(std::span<const std::string_view> words) {
  if (words.size() != 4 || words[0] != kVote) return std::nullopt;
  return VoteWords{words[1], words[2], words[3]};
}

std::optional<HoldWords> HoldIn(std::span<const std::string_view> words) {
  if (words.size() != 5 && words.size() != 6) return std::nullopt;
  const auto name = std::ranges::find(kHolds, words[0]);
  if (name == kHolds.end()) return std::nullopt;
  int64_t now = 0;
  const auto [end, error] =
      std::from_chars(words[3].data(), words[3].data() + words[3].size(), now);
  auto inner = UnpackWords(words[4]);
  const bool sound = error == std::errc() && end == words[3].data() + words[3].size() && inner &&
                     types::MannerOf(*inner) != types::Manner::kUnknown &&
                     types::MannerOf(*inner) != types::Manner::kLooks;
  if (!sound) return std::nullopt;
  HoldWords hold{words[1], words[2], WallTime(std::chrono::milliseconds(now)), words[4],
                 static_cast<HoldWords::Mode>(name - kHolds.begin())};
  hold.unpacked = *std::move(inner);
  if (words.size() == 5) return hold;
  ByteReader reader(words[5]);
  while (reader.ok() && !reader.AtEnd()) {
    hold.commands.push_back({.id = {reader.U64(), reader.Varint()},
                             .done_below = reader.Varint(),
                             .repeated = reader.Varint() != 0,
                             .reply = reader.Bytes()});
  }
  if (!reader.ok()) return std::nullopt;
  return hold;
}

std::optional<SettleWords> SettleIn(std::span<const std::string_view> words) {
  if (words.size() != 3 || words[0] != kSettle) return std::nullopt;
  return SettleWords{words[1], words[2] == kCommitted};
}

uint64_t DotsForEdit(std::span<const std::string_view> words) {
  if (const auto vote = VoteIn(words))
    return std::max<uint64_t>(DotsForEdit(*UnpackWords(vote->words)), 1);
  if (const auto hold = HoldIn(words)) return types::DotsFor(hold->unpacked) + 1;
  return types::DotsFor(words);
}

std::string VersionAt(std::string_view record) {
  const std::string_view version = ChunksVersionIn(record);
  return version.empty() ? DigestOfVotedRecord(record) : std::string(version);
}

std::string DigestOfVotedRecord(std::string_view record) {
  const auto voted = DecodeVoted(record);
  const Digest digest = Hash128(voted ? voted->record : record);
  return fmt::format("{:016x}{:016x}", digest.high, digest.low);
}

std::string_view HolderIn(std::string_view encoded) {
  if (!IsVoted(encoded) || static_cast<uint8_t>(encoded.front()) == kVotedFormat) return {};
  const auto voted = DecodeVoted(encoded);
  return voted ? voted->holder : std::string_view();
}

bool SaysCommitted(std::string_view encoded) {
  const auto record = DecodeRecord(encoded);
  return record && types::VerdictIn(types::Elements(*record, WallTime::min()).text()).committed();
}

std::vector<std::string> CommittedKeysIn(std::string_view encoded) {
  std::vector<std::string> keys;
  const auto record = DecodeRecord(encoded);
  if (!record) return keys;
  const std::string text(types::Elements(*record, WallTime::min()).text());
  if (const auto words = UnpackWords(types::VerdictIn(text).keys)) {
    for (const std::string_view word : *words) keys.emplace_back(word);
  }
  return keys;
}

}  // namespace eddy::storage

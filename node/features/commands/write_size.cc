#include "node/features/commands/write_size.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/structures/number.h"
#include "node/features/commands/programs/program.h"

namespace eddy::node {

size_t ValueBytesOf(const wire::ClientRequest& request) {
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) return put->value.size();
  if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) return edit->words.size();
  const auto* restore = std::get_if<wire::RestoreAction>(&request.action);
  return restore == nullptr ? 0 : restore->record.size();
}

size_t PaddedBytesOf(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) return 0;
  const std::string_view name = FirstWord(edit->words);
  if (!WordIs(name, "SETRANGE") && !WordIs(name, "SETBIT") && !WordIs(name, "BITFIELD")) return 0;
  const auto words = UnpackWords(edit->words);
  if (!words || words->size() < 3) return 0;
  const auto offset = [](std::string_view word, uint64_t per_byte) {
    const auto number =
        static_cast<uint64_t>(std::max<int64_t>(types::ParseInteger(word).value_or(0), 0));
    return std::min<size_t>(number / per_byte, kValueBytesMax);
  };
  if (WordIs(name, "SETRANGE")) return offset((*words)[1], 1);
  if (WordIs(name, "SETBIT")) return offset((*words)[1], 8);
  size_t bytes = 0;
  for (size_t at = 1; at + 2 < words->size(); ++at) {
    if (!WordIs((*words)[at], "SET") && !WordIs((*words)[at], "INCRBY")) continue;
    // "#N" counts fields, which have 8 bytes at most.
    const std::string_view word = (*words)[at + 2];
    bytes =
        std::max(bytes, word.starts_with('#') ? 8 * offset(word.substr(1), 1) : offset(word, 8));
  }
  return std::min(bytes, kValueBytesMax);
}

bool MayGrow(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) {
    return request.IsWrite() && !std::holds_alternative<wire::DeleteAction>(request.action);
  }
  const auto words = UnpackWords(edit->words);
  if (!words) return false;
  if (words->front() != kProgramCommand) return types::MannerOf(*words) == types::Manner::kGrows;
  if (words->size() < 2 || !(*words)[1].ends_with(kNoGrowthMark)) return true;
  const auto lists = UnpackWords((*words)[1]);
  return !lists || lists->back() != PackWords({&kNoGrowthMark, 1});
}

bool RunsProgram(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  return edit != nullptr && FirstWord(edit->words) == kProgramCommand;
}

std::string PackReservation(uint32_t bytes) {
  const std::string number = std::to_string(bytes);
  return PackWords(std::array<std::string_view, 2>{kReserveMark, number});
}

std::optional<uint32_t> UnpackReservation(std::string_view list) {
  ByteReader words(list);
  if (words.Bytes() != kReserveMark) return std::nullopt;
  const int64_t bytes = types::ParseInteger(words.Bytes()).value_or(0);
  return static_cast<uint32_t>(std::clamp<int64_t>(bytes, 0, UINT32_MAX));
}

bool ForbidGrowth(wire::ClientRequest* request) {
  if (!RunsProgram(*request)) return false;
  std::string& packed = std::get<wire::EditAction>(request->action).words;
  auto words = UnpackWords(packed);
  if (!words || words->size() < 2) return false;
  std::string program((*words)[1]);
  AppendBytes(&program, PackWords({&kNoGrowthMark, 1}));
  (*words)[1] = program;
  packed = PackWords(*words);
  return true;
}

}  // namespace eddy::node

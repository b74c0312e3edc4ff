#include "server/memory/write_cost.h"

#include <algorithm>
#include <span>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/text.h"
#include "base/words.h"
#include "model/types/command.h"
#include "model/types/number.h"
#include "node/program.h"
#include "ring/token.h"
#include "storage/voted/intent.h"

namespace eddy::server {

namespace {

// Smaller values add up to little even as siblings, of which a key has few.
constexpr size_t kGrowingPutBytesMin = 256;

// The length to which SETRANGE, SETBIT or BITFIELD may pad a string.
size_t PaddedBytesOf(std::string_view packed) {
  const auto words = UnpackWords(packed);
  if (!words || words->size() < 3) return 0;
  const auto offset = [](std::string_view word, uint64_t per_byte) {
    const auto number =
        static_cast<uint64_t>(std::max<int64_t>(types::ParseInteger(word).value_or(0), 0));
    return std::min<size_t>(number / per_byte, kValueBytesMax);
  };
  if (WordIs(words->front(), "SETRANGE")) return offset((*words)[1], 1);
  if (WordIs(words->front(), "SETBIT")) return offset((*words)[1], 8);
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

}  // namespace

size_t ValueBytesOf(const wire::ClientRequest& request) {
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) return put->value.size();
  if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) return edit->words.size();
  const auto* restore = std::get_if<wire::RestoreAction>(&request.action);
  return restore == nullptr ? 0 : restore->record.size();
}

bool IsTransactionStep(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  const auto words = edit == nullptr ? std::nullopt : UnpackWords(edit->words);
  return words && (storage::HoldIn(*words) || storage::SettleIn(*words));
}

bool MayGrow(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) return !std::holds_alternative<wire::DeleteAction>(request.action);
  const auto words = UnpackWords(edit->words);
  return words && (words->front() == node::kProgramCommand ||
                   types::MannerOf(*words) == types::Manner::kGrows);
}

size_t WriteCosts::StoredBytesOf(std::string_view bucket, std::string_view key) const {
  return sizes_.empty() ? 0 : sizes_.BytesOf(ring::TokenOf(bucket, key).value);
}

size_t WriteCosts::StoredBytesOfProgram(const wire::ClientRequest& request,
                                        std::string_view words) const {
  const auto unpacked = sizes_.empty() ? std::nullopt : UnpackWords(words);
  if (!unpacked || unpacked->size() < 2) return 0;
  size_t bytes = 0;
  for (const std::string_view key : std::span(*unpacked).subspan(2)) {
    bytes += StoredBytesOf(request.bucket, key);
  }
  return bytes;
}

void WriteCosts::AddGrowth(const wire::ClientRequest& request, Cost* cost) const {
  cost->growth_entry = static_cast<uint16_t>(Hash64(request.key) % growing_.size());
  cost->growth_bytes = static_cast<uint32_t>(cost->value_bytes);
  cost->record_bytes += growing_[cost->growth_entry];
}

WriteCosts::Cost WriteCosts::Of(const wire::ClientRequest& request) const {
  Cost cost{.value_bytes = ValueBytesOf(request),
            .record_bytes = StoredBytesOf(request.bucket, request.key)};
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) {
    if (cost.value_bytes >= kGrowingPutBytesMin) AddGrowth(request, &cost);
    return cost;
  }
  const std::string_view name = ByteReader(edit->words).Bytes();
  if (name == node::kProgramCommand) {
    cost.record_bytes = StoredBytesOfProgram(request, edit->words);
  } else if (WordIs(name, "APPEND")) {
    AddGrowth(request, &cost);
  } else if (WordIs(name, "SETRANGE") || WordIs(name, "SETBIT") || WordIs(name, "BITFIELD")) {
    cost.record_bytes = std::max(cost.record_bytes, PaddedBytesOf(edit->words));
  }
  // For a record that is too small to be listed.
  cost.record_bytes = std::max(cost.record_bytes, storage::RecordSizes::kListedBytesMin / 8);
  return cost;
}

}  // namespace eddy::server

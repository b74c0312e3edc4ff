#include "server/memory/write_cost.h"

#include <algorithm>
#include <span>
#include <variant>
#include <vector>

#include "base/hash.h"
#include "base/text/text.h"
#include "base/text/words.h"
#include "node/features/commands/programs/program.h"
#include "node/features/commands/write_size.h"
#include "ring/token.h"
#include "storage/features/voted/intent.h"

namespace eddy::server {

namespace {

// Smaller values add up to little even as siblings, of which a key has few.
constexpr size_t kGrowingPutBytesMin = 256;

}  // namespace

bool IsTransactionStep(const wire::ClientRequest& request) {
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  const auto words = edit == nullptr ? std::nullopt : UnpackWords(edit->words);
  return words && (storage::HoldIn(*words) || storage::SettleIn(*words));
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
  Cost cost{.value_bytes = node::ValueBytesOf(request),
            .record_bytes = StoredBytesOf(request.bucket, request.key)};
  const auto* const edit = std::get_if<wire::EditAction>(&request.action);
  if (edit == nullptr) {
    if (cost.value_bytes >= kGrowingPutBytesMin) AddGrowth(request, &cost);
    return cost;
  }
  const std::string_view name = FirstWord(edit->words);
  if (name == node::kProgramCommand) {
    cost.record_bytes = StoredBytesOfProgram(request, edit->words);
  } else if (WordIs(name, "APPEND")) {
    AddGrowth(request, &cost);
  } else {
    cost.record_bytes = std::max(cost.record_bytes, node::PaddedBytesOf(request));
  }
  // For a record that is too small to be listed.
  cost.record_bytes = std::max(cost.record_bytes, storage::RecordSizes::kListedBytesMin / 8);
  return cost;
}

}  // namespace eddy::server

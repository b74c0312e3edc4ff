#include "server/api/redis/connection/slot_batch.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "node/features/commands/write_size.h"
#include "server/api/redis/programs/resp_program.h"

namespace eddy::server {

namespace {

bool IsPlainSetOrGet(const wire::ClientRequest* request) {
  const auto* const get = std::get_if<wire::GetAction>(&request->action);
  return get != nullptr ? get->words.empty()
                        : std::holds_alternative<wire::PutAction>(request->action);
}

}  // namespace

bool SlotBatch::Add(const wire::ClientRequest& request) {
  const size_t bytes = request.key.size() + node::ValueBytesOf(request);
  // A cache charges a batch for its size, and a short command can add much more.
  const bool pads = limits_.is_cache && node::PaddedBytesOf(request) > bytes;
  bytes_ += bytes + limits_.bytes_of_command;
  if (pads || requests_.size() >= limits_.parts_max || bytes_ > limits_.bytes_max) return false;
  requests_.push_back(&request);
  return true;
}

wire::ClientRequest SlotBatch::Request() const {
  RespProgram program;
  program.database = database_;
  std::vector<std::string_view> keys;
  bool needs_room = !limits_.is_cache;
  for (const wire::ClientRequest* const part : requests_) {
    program.parts.push_back(RespBatchPartOf(*part));
    keys.emplace_back(part->key);
    needs_room = needs_room || node::MayGrow(*part);
  }
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  wire::ClientRequest request = RespRequestOfViews(program, keys);
  if (!needs_room) node::ForbidGrowth(&request);
  request.is_plain_batch = std::ranges::all_of(requests_, IsPlainSetOrGet);
  return request;
}

}  // namespace eddy::server

#include "server/api/redis/commands/stream_failures.h"

#include "base/hash.h"

namespace eddy::server {

uint64_t StreamFailures::HashOf(const Reader& reader) {
  return Hash64(reader.consumer, Hash64(reader.group, Hash64(reader.stream, reader.database)));
}

void StreamFailures::Add(const Reader& reader, const wire::ClientReply& failure) {
  if (failures_.size() == kFailuresMax) failures_.erase(failures_.begin());
  Kind& kind = failures_.try_emplace(HashOf(reader), Kind::kRefused).first->second;
  if (failure.error && failure.error->code == Code::kUnknownOutcome) kind = Kind::kUnknownOutcome;
}

std::optional<StreamFailures::Kind> StreamFailures::Take(const Reader& reader) {
  if (failures_.empty()) return std::nullopt;
  const auto failure = failures_.extract(HashOf(reader));
  if (failure.empty()) return std::nullopt;
  return failure.mapped();
}

}  // namespace eddy::server

#include "tests/simulator/bugs/read_run_bugs.h"

#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "model/types/reply.h"
#include "node/features/commands/reads/read_run.h"
#include "ring/token.h"
#include "storage/records/key.h"

namespace eddy::sim {

void PlantInReadRun(PlantedBug bug, const wire::ClientRequest& request,
                    const node::LocalReader& read_replica, WallTime now,
                    server::Front::Done* done) {
  const bool skips_vote = bug == PlantedBug::kRunSkipsVote;
  if ((!skips_vote && bug != PlantedBug::kRunHidesUnread) || !node::IsReadRun(request)) return;
  std::vector<std::string> results;
  for (const auto& [command, key, keys_of_read] : node::KeysOfReadRun(request)) {
    if (keys_of_read > 0) results.emplace_back();
    if (keys_of_read > 1) types::ReplyWriter(&results.back()).Array(keys_of_read);
    const std::string encoded =
        storage::EncodeKey({ring::TokenOf(request.bucket, key).value, request.bucket, key});
    const std::string record = skips_vote ? read_replica(encoded, storage::Tier::kDisk) : "";
    if (!node::AppendResultOfRead(command, record, now, 0, &results.back())) return;
  }
  *done = [skips_vote, results, told = std::move(*done)](wire::ClientReply&& reply) mutable {
    ByteReader real(reply.result);
    std::string planted;
    for (const std::string& result : results) {
      const std::string_view read = real.Bytes();
      AppendBytes(&planted, skips_vote || read.empty() ? result : read);
    }
    reply.result = std::move(planted);
    told(std::move(reply));
  };
}

}  // namespace eddy::sim

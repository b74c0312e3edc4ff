// WAIT and WAITAOF. If the acknowledgements of a client's writes do not show enough replicas, the
// node counts them (node/features/leaders/copy_count.h). The replicas of another region count once
// the lag says that the writes have arrived there (node/features/regions/region_lag.h). Loop thread
// only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/time.h"
#include "server/api/front.h"
#include "server/api/redis/connection/resp_pipeline.h"

namespace eddy::server {

struct RespClient;

class ReplicaWaits {
 public:
  // The steps answer with the number of replicas that have the client's earlier writes, when there
  // are so many, when no replica lacks them, or after the timeout. A timeout of zero never ends.
  RespPipeline::Steps StepsOfWait(Front* front, RespClient* client, int64_t wanted,
                                  Duration timeout);
  void Remove(RespClient* client) { waits_.erase(client); }
  void Tick(Front* front);

 private:
  struct Wait {
    RespClient* client = nullptr;
    std::string bucket;
    int64_t wanted = 0;
    MonotonicTime since;
    MonotonicTime until;
    RespPipeline::Finish finish;
    MonotonicTime counts_at = {};  // the maximum while a count is under way
    bool has_last_count = false;   // another one would not be greater
  };
  // Of the requests of one count, which has one for each bucket.
  struct Count {
    size_t awaited = 0;
    uint8_t copies = UINT8_MAX;
    bool is_complete = true;
    bool is_possible = true;
  };

  // Ends the wait, or begins a count that is due.
  void Review(Front* front, const std::shared_ptr<Wait>& wait);
  void BeginCount(Front* front, const std::shared_ptr<Wait>& wait);
  // nullopt: it goes on waiting.
  static std::optional<int64_t> AnswerOf(Front* front, const Wait& wait);

  std::map<RespClient*, std::shared_ptr<Wait>> waits_;
};

}  // namespace eddy::server

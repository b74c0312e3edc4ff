// WAIT in a cluster with regions. The replicas of the client's region have a write when it is
// acknowledged; those of another region count once the lag says that the write has arrived there
// (node/features/regions/region_lag.h). Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/time.h"
#include "server/api/front.h"
#include "server/api/redis/connection/resp_pipeline.h"

namespace eddy::server {

struct RespClient;

class ReplicaWaits {
 public:
  // Answers when so many replicas have the client's earlier writes, when all regions have them, or
  // after the timeout. A timeout of zero never ends.
  void Begin(Front* front, RespClient* client, int64_t wanted, Duration timeout);
  // The same as steps, which answer with the number.
  RespPipeline::Steps StepsOfWait(Front* front, RespClient* client, int64_t wanted,
                                  Duration timeout);
  void Remove(RespClient* client) { waits_.erase(client); }
  void Tick(Front* front);

 private:
  struct Wait {
    std::string bucket;
    int64_t wanted = 0;
    int64_t nearby = 0;
    MonotonicTime since;
    MonotonicTime until;
    RespPipeline::Finish finish;
  };

  // nullopt: it goes on waiting.
  static std::optional<int64_t> AnswerOf(Front* front, const Wait& wait);

  std::map<RespClient*, Wait> waits_;
};

}  // namespace eddy::server

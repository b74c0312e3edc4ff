// The injected bugs of streams (tests/simulator/bugs/planted_bug.h), at one process: in the
// requests that server/api/dynamodb/tables/ makes of its node, and in what it learns of its store's
// marks.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "model/tables/item_command.h"
#include "server/api/front.h"
#include "storage/engine.h"
#include "storage/features/event_marks.h"
#include "tests/simulator/bugs/planted_bug.h"

namespace eddy::sim {

class StreamBugs {
 public:
  using Done = server::Front::Done;
  // Gives a request to the node, past the bugs.
  using Submit = std::function<void(wire::ClientRequest, Done)>;

  // Borrows the engine.
  StreamBugs(PlantedBug bug, storage::Engine* engine) : bug_(bug), engine_(*engine) {}

  // Movers make their reads within a tick of the tables, and clients do not.
  void SetTicking(bool is_ticking) { is_ticking_ = is_ticking; }
  // False: the request does not go to the node now.
  bool PlantInRequest(wire::ClientRequest* request, Done* done, const Submit& submit);
  // Whether the service is to learn of these events.
  bool ShowsEvents(const storage::WaitingEvents* events, bool is_leader) const;
  Result<storage::MarkPage> ListMarks(std::string_view from, size_t marks_max) const;

 private:
  bool PlantInRead(const wire::ClientRequest& request, Done* done);
  bool PlantInBatch(wire::ClientRequest* request, std::string_view encoded, Done* done,
                    const Submit& submit);
  bool PlantInCommand(wire::ClientRequest* request, tables::ItemCommand command, Done* done,
                      const Submit& submit);

  const PlantedBug bug_;
  storage::Engine& engine_;
  bool is_ticking_ = false;
  bool answers_batch_ = false;  // the callback of a stored batch is running
  uint64_t stream_ = 0;         // of the last write
};

}  // namespace eddy::sim

// Records what happens to this node and what it sees of the other members: in the event log, for
// `eddyctl history`, and in the log. Loop thread only.
#pragma once

#include <string>
#include <string_view>

#include "node/cluster/cluster.h"
#include "server/monitor/event_log.h"
#include "server/runtime/process_context.h"
#include "server/store/inspector.h"

namespace eddy::server {

class NodeEvents {
 public:
  explicit NodeEvents(const ProcessContext& context) : context_(context) {}

  // Reads the events of earlier runs. Both write the file before they return.
  void NoteStart(bool crashed);
  void NoteStop();
  // An event of this node. The next WriteOn stores it.
  void Note(std::string kind, std::string text);
  void NoteFlush(std::string_view command, std::string_view by);
  // `member` is the name of the member that gossip or a peer reports on. An outage makes two
  // events, its start and its end, however often gossip repeats itself.
  void NoteSighting(const std::string& member, const gossip::Event& sighting);
  void NoteClockOff(const std::string& member, const cluster::ClockOff& off);

  // Writes the file on that thread, if there are new events.
  void WriteOn(Inspector* thread);

  const EventLog& log() const { return log_; }

 private:
  void NoteOf(const std::string& member, std::string kind, std::string text);

  const ProcessContext context_;
  EventLog log_;
};

}  // namespace eddy::server

// The last events that this node has noted (server/insight/events.h), in a file beside its store:
// so they are kept when the store takes nothing. The file is not synced, and what is damaged in it
// is left out. Loop thread only.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "server/insight/events.h"

namespace eddy::server {

class EventLog {
 public:
  static constexpr size_t kEventsMax = 200;
  // Clients cause events of this kind, which must not displace all others.
  static constexpr std::string_view kFlush = "flush";
  static constexpr int kFlushesMax = 20;

  // Reads what is there. Without this call nothing is kept beyond the process.
  void Open(const std::string& directory);
  void Note(insight::Event event);
  const std::deque<insight::Event>& events() const { return events_; }  // oldest first
  // Of the last event about this node; empty: there is none.
  std::string_view LastKindOf(std::string_view node) const;

  bool unwritten() const { return unwritten_; }
  // What writes the file as it is now, on any thread. Where that fails, the next one makes up for
  // it.
  std::function<void()> TakeWrite();

 private:
  std::string path_;
  std::deque<insight::Event> events_;
  bool unwritten_ = false;
};

}  // namespace eddy::server

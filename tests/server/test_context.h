// A ProcessContext without a loop, whose log a test can read.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/monitor/node_events.h"
#include "server/runtime/process_context.h"

namespace eddy::server {

class RecordedLog final : public LogSink {
 public:
  void Log(LogLevel level, std::string_view text) override {
    lines_.push_back(std::string(LogLevelName(level)) + ": " + std::string(text));
  }
  // Those since the last call, as "warning: text".
  std::vector<std::string> Take() { return std::exchange(lines_, {}); }

 private:
  std::vector<std::string> lines_;
};

struct TestContext {
  TestContext() { config.name = "n1"; }

  // As "n2 dead", oldest first.
  std::vector<std::string> EventKinds() const {
    std::vector<std::string> kinds;
    for (const insight::Event& event : events.log().events()) {
      kinds.push_back(event.node + " " + event.kind);
    }
    return kinds;
  }

  Config config;
  TurnClock clock;
  RecordedLog log;
  LimitedLog limited_log{&log};
  ProcessContext context{
      .config = config, .loop = nullptr, .clock = clock, .log = log, .limited_log = limited_log};
  NodeEvents events{context};
};

}  // namespace eddy::server

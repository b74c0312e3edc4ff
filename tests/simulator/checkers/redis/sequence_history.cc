#include "tests/simulator/checkers/redis/sequence_history.h"

#include <fmt/core.h>

namespace eddy::sim {

std::string SequenceHistory::Command::Text() const {
  return fmt::format("{} {} = {}", name, key, count);
}

void SequenceHistory::Add(const std::vector<Command>& pipeline) {
  const size_t first = commands_.size();
  for (const Command& command : pipeline) {
    const size_t done = commands_.size();
    commands_.push_back({command.Text()});
    places_[command.key][{command.count, command.reads()}].push_back(done);
    if (done > first) Order(done - 1, done);
  }
}

void SequenceHistory::Order(size_t earlier, size_t later) {
  commands_[earlier].followers.push_back(later);
  ++commands_[later].predecessors;
}

std::string SequenceHistory::Check() {
  for (const auto& [key, places] : places_) {
    const std::vector<size_t>* before = nullptr;
    for (const auto& [place, commands] : places) {
      for (const size_t earlier : before != nullptr ? *before : std::vector<size_t>()) {
        for (const size_t later : commands) Order(earlier, later);
      }
      before = &commands;
    }
  }
  std::vector<size_t> free;
  for (size_t i = 0; i < commands_.size(); ++i) {
    if (commands_[i].predecessors == 0) free.push_back(i);
  }
  for (size_t next = 0; next < free.size(); ++next) {
    for (const size_t follower : commands_[free[next]].followers) {
      if (--commands_[follower].predecessors == 0) free.push_back(follower);
    }
  }
  for (const Done& done : commands_) {
    if (done.predecessors > 0) return "no order of all pipelines explains " + done.description;
  }
  return {};
}

}  // namespace eddy::sim

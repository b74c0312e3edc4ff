#include "server/tables/turnstiles.h"

#include <utility>

namespace eddy::server {

Turnstiles::Turn::~Turn() {
  const std::shared_ptr<Lines> lines = lines_.lock();
  if (lines == nullptr || lines->context->is_closed()) return;
  lines->ended.push_back(std::move(name_));
  // A task may end its turn at once. A loop keeps a long line of those from using up the stack.
  if (lines->ended.size() > 1) return;
  for (; !lines->ended.empty(); lines->ended.pop_front()) {
    const auto line = lines->waiting.find(lines->ended.front());
    if (line->second.empty()) {
      lines->waiting.erase(line);
      continue;
    }
    const std::function<void(Turn)> next = std::move(line->second.front());
    line->second.pop_front();
    next(Turn(lines, line->first));
  }
}

Future<Turnstiles::Turn> Turnstiles::Enter(const std::string& name) {
  Future<Turn> turn;
  const auto [line, is_free] = lines_->waiting.try_emplace(name);
  if (is_free) {
    turn.Callback()(Turn(lines_, name));
  } else {
    line->second.emplace_back(turn.Callback());
  }
  return turn;
}

}  // namespace eddy::server

#include "server/api/redis/resp_times.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include <fmt/format.h>

#include "base/text/text.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_secrets.h"

namespace eddy::server {

namespace {

// A sketch is in this process's own bytes: how many words there are; then of each how long it is,
// and its beginning.
using Length = uint32_t;

char* AppendLength(size_t length, char* to) {
  const auto kept = static_cast<Length>(length);
  std::memcpy(to, &kept, sizeof(kept));
  return to + sizeof(kept);
}

size_t TakeLength(std::string_view* sketch) {
  Length length = 0;
  std::memcpy(&length, sketch->data(), sizeof(length));
  sketch->remove_prefix(sizeof(length));
  return length;
}

}  // namespace

std::vector<std::string> RespTimes::SlowCommand::Words() const {
  std::string_view rest = sketch;
  const size_t count = TakeLength(&rest);
  std::vector<std::string> words;
  while (!rest.empty()) {
    const size_t size = TakeLength(&rest);
    std::string& word = words.emplace_back(rest.substr(0, std::min(size, kWordBytesMax)));
    rest.remove_prefix(word.size());
    if (size > word.size()) word += fmt::format("... ({} more bytes)", size - word.size());
  }
  if (count > words.size()) {
    words.push_back(fmt::format("... ({} more arguments)", count - words.size()));
  }
  return words;
}

void RespTimes::Sketch(const RespCommand& command, std::span<const std::string_view> words,
                       std::string* out) {
  // The last place is for how many more there are.
  const size_t shown = words.size() > kWordsMax ? kWordsMax - 1 : words.size();
  const size_t secrets = RespSecretsFrom(&command, words);
  size_t bytes_max = sizeof(Length) * (1 + shown);
  for (const std::string_view word : words.first(shown)) {
    bytes_max += std::clamp(word.size(), kRespRedacted.size(), kWordBytesMax);
  }
  out->resize_and_overwrite(bytes_max, [&](char* begin, size_t /*bytes_max*/) {
    char* at = AppendLength(words.size(), begin);
    for (size_t i = 0; i < shown; ++i) {
      const std::string_view word = i < secrets ? words[i] : kRespRedacted;
      const size_t kept = std::min(word.size(), kWordBytesMax);
      at = AppendLength(word.size(), at);
      std::memcpy(at, word.data(), kept);
      at += kept;
    }
    return static_cast<size_t>(at - begin);
  });
}

void RespTimes::SetLimits(const SlowLimits& limits) {
  limits_ = limits;
  while (slow_.size() > limits_.entries_max) slow_.pop_back();
}

void RespTimes::NoteEvent(const RespCommand& command, int64_t ms, WallTime at) {
  const bool is_fast = (command.flags & RespCommand::kFast) != 0;
  Events& events = events_[is_fast ? "fast-command" : "command"];
  const int64_t second = at.time_since_epoch().count() / 1000;
  events.worst_ms = std::max(events.worst_ms, ms);
  if (!events.samples.empty() && events.samples.back().first == second) {
    events.samples.back().second = std::max(events.samples.back().second, ms);
  } else {
    events.samples.emplace_back(second, ms);
  }
  if (events.samples.size() > kSamplesMax) events.samples.pop_front();
}

bool RespTimes::Count(const RespCommand& command, Duration took) {
  const auto place = static_cast<size_t>(&command - RespCommands().data());
  if (figures_.empty()) figures_.resize(RespCommands().size());
  if (figures_[place] == nullptr) figures_[place] = std::make_unique<Figures>();
  const auto us = static_cast<uint64_t>(std::max<int64_t>(took.count(), 0));
  ++figures_[place]->calls;
  figures_[place]->total_us += us;
  ++figures_[place]->by_power[std::min<size_t>(static_cast<size_t>(std::bit_width(us)), 63)];
  return limits_.IsSlow(took) || IsEvent(took);
}

void RespTimes::Note(const RespCommand& command, Duration took, WallTime at,
                     std::string_view sketch, const RespClient& client) {
  if (IsEvent(took)) NoteEvent(command, took.count() / 1000, at);
  if (!limits_.IsSlow(took)) return;
  // Under overload every command is slow: then it takes the buffers of the oldest.
  const bool full = !slow_.empty() && slow_.size() >= limits_.entries_max;
  SlowCommand& noted = slow_.emplace_front(full ? std::move(slow_.back()) : SlowCommand());
  noted.id = slow_total_++;
  noted.at = at;
  noted.took = took;
  noted.sketch = sketch;
  noted.peer_address = client.peer_address;
  noted.client_name = client.name;
  if (slow_.size() > limits_.entries_max) slow_.pop_back();
}

const RespTimes::Figures* RespTimes::FiguresOf(const RespCommand& command) const {
  return figures_.empty() ? nullptr
                          : figures_[static_cast<size_t>(&command - RespCommands().data())].get();
}

}  // namespace eddy::server

#include "server/metrics/key_samples.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <variant>

#include "base/text/words.h"
#include "node/features/commands/reads/read_run.h"

namespace eddy::server {

namespace {

// Somebody asks how large a key is, as `eddyctl top --keys` does: that is no load of its own.
bool AsksForSize(const wire::ClientRequest& request) {
  const auto* const get = std::get_if<wire::GetAction>(&request.action);
  return get != nullptr && FirstWord(get->words) == "MEMORY|USAGE";
}

}  // namespace

uint64_t KeySamples::Take(const wire::ClientRequest& request, MonotonicTime now) {
  if (AsksForSize(request)) return kNone;
  // The key of a listing is a placeholder.
  if (std::holds_alternative<wire::ListAction>(request.action)) return kNone;
  if (count_ == 0) first_at_ = second_ = now;
  const auto add = [&](std::string_view key, size_t keys) {
    samples_.push_back({.at = now,
                        .bucket = request.bucket,
                        .key = std::string(key.substr(0, kKeyShown)),
                        .key_bytes = key.size(),
                        .bytes = 0,
                        .stands_for = every_ * static_cast<uint32_t>(keys),
                        .write = request.IsWrite()});
    if (samples_.size() > kSamplesMax) samples_.pop_front();
    stood_for_ += every_;
    ++taken_;
    ++count_;
  };
  const bool is_run = node::IsReadRun(request);
  if (is_run) {
    // Fewer samples of a long run would make their keys look hot.
    const auto run = node::KeysOfReadRun(request);
    const size_t step = 1 + run.size() / kPerSecond;
    for (size_t at = random_.Below(step); at < run.size(); at += step) add(run[at].key, step);
  } else {
    add(request.key, 1);
  }
  // So many more than there should be: this second is busier than the last one.
  if (taken_ > 2 * kPerSecond) {
    taken_ = kPerSecond;
    every_ = std::min(every_ * 2, kEveryMax);
  }
  DrawNext();
  // The size of a run's reply says nothing about one key.
  return is_run ? kNone : count_;
}

void KeySamples::Ended(uint64_t sample, uint64_t bytes) {
  const uint64_t age = count_ - sample;
  if (age < samples_.size()) samples_[samples_.size() - 1 - age].bytes = bytes;
}

void KeySamples::Tick(MonotonicTime now) {
  constexpr Duration kSecond = std::chrono::seconds(1);
  if (count_ == 0 || now - second_ < kSecond) return;
  const auto seconds = static_cast<uint64_t>((now - second_) / kSecond);
  const uint64_t wanted = stood_for_ / seconds / kPerSecond;
  // Where none was taken, fewer have come than it would take.
  every_ =
      static_cast<uint32_t>(std::clamp<uint64_t>(taken_ == 0 ? every_ / 2 : wanted, 1, kEveryMax));
  taken_ = 0;
  stood_for_ = 0;
  second_ = now;
  if (left_ >= 2 * int64_t{every_}) DrawNext();
}

KeyLoads KeySamples::Loads(MonotonicTime now, size_t most) const {
  KeyLoads loads;
  if (count_ == 0) return loads;
  const bool full = samples_.size() == kSamplesMax;
  const MonotonicTime since = std::max(now - kWindow, full ? samples_.front().at : first_at_);
  loads.over = now - since;
  std::map<std::tuple<std::string_view, std::string_view, size_t>, KeyLoad> by_key;
  for (const Sample& sample : samples_) {
    if (sample.at < since) continue;
    KeyLoad& load = by_key[{sample.bucket, sample.key, sample.key_bytes}];
    (sample.write ? load.writes : load.reads) += sample.stands_for;
    load.bytes = std::max(load.bytes, sample.bytes);
    loads.requests += sample.stands_for;
  }
  for (auto& [name, load] : by_key) {
    std::tie(load.bucket, load.key, load.key_bytes) = name;
    loads.keys.push_back(std::move(load));
  }
  const auto requests = [](const KeyLoad& load) { return load.reads + load.writes; };
  std::ranges::stable_sort(loads.keys, std::ranges::greater(), requests);
  if (loads.keys.size() <= most) return loads;
  const auto rest = loads.keys.begin() + static_cast<ptrdiff_t>(most);
  std::stable_sort(rest, loads.keys.end(),
                   [](const KeyLoad& a, const KeyLoad& b) { return a.bytes > b.bytes; });
  loads.keys.resize(std::min(loads.keys.size(), 2 * most));
  return loads;
}

}  // namespace eddy::server

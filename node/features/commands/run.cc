#include "node/features/commands/run.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include <fmt/core.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "ring/token.h"
#include "storage/records/key.h"
#include "storage/records/record_codec.h"

namespace eddy::node {

namespace {

Error KeysTooLarge(size_t bytes_max) {
  return {Code::kTooLarge,
          fmt::format("its keys hold more than the {} MiB that a node reads for one transaction or "
                      "script (half of memory_limit): use fewer keys at a time, or raise the limit",
                      bytes_max >> 20)};
}

}  // namespace

uint64_t Run::term() const {
  const uint64_t first = keys_.front().opened.term;
  const auto agrees = [&](const Key& key) { return key.opened.term == first; };
  return std::ranges::all_of(keys_, agrees) ? first : 0;
}

bool Run::OnlyLooks() const {
  return std::ranges::all_of(requests,
                             [](const Request& request) { return request.edit.look.has_value(); });
}

bool Run::IsSliced() const {
  return std::ranges::any_of(keys_, [](const Key& key) {
    return key.large && key.large->chunked &&
           (key.large->chunked->is_sliced() || key.large->chunked->is_bulk());
  });
}

std::vector<CommandReply> Run::RepliesToRecord() const {
  std::vector<CommandReply> replies;
  const bool is_whole = stage == Stage::kWriting;
  for (const Request& request : requests) {
    const wire::CommandId& command = request.edit.coordination.origin.command;
    if (!command || !request.reply || request.reply->error) continue;
    replies.push_back({command, std::nullopt, request.edit.coordination.origin.since});
    if (is_whole) replies.back().reply = request.reply->result;
  }
  return replies;
}

std::string Run::Encode(std::string_view client_key) const {
  const ring::Token token = ring::TokenOf(coordination_.bucket, client_key);
  return storage::EncodeKey({token.value, coordination_.bucket, client_key});
}

size_t Run::PlaceOf(std::string_view client_key, uint64_t hash) const {
  return places_.Find(hash, [&](size_t place) { return keys_[place].client_key == client_key; });
}

Status Run::AddKey(std::string_view client_key) {
  if (Status ok = CheckKey(coordination_.bucket, client_key); !ok) return ok;
  const uint64_t hash = Hash64(client_key);
  if (PlaceOf(client_key, hash) != HashIndex::kAbsent) return {};
  std::string key = Encode(client_key);
  if (keys_.size() >= keys_max()) {
    return Fail(Code::kTooLarge,
                fmt::format("a transaction or script has {} keys at most", keys_max()));
  }
  if (ring::SlotOf(ring::Token{storage::TokenOfKey(key)}) !=
      ring::SlotOf(ring::Token{storage::TokenOfKey(coordination_.key)})) {
    return Fail(Code::kInvalidArgument, std::string(kCrossSlot), Reason::kCrossSlot);
  }
  places_.Add(hash, keys_.size());
  keys_.push_back({.client_key = std::string(client_key), .key = std::move(key)});
  return {};
}

void Run::TakeRequestsOf(Run* other) {
  coordination_.deadline = std::min(coordination_.deadline, other->coordination_.deadline);
  std::ranges::move(other->requests, std::back_inserter(requests));
  for (Key& key : other->keys_) {
    const uint64_t hash = Hash64(key.client_key);
    if (PlaceOf(key.client_key, hash) != HashIndex::kAbsent) continue;
    places_.Add(hash, keys_.size());
    keys_.push_back(std::move(key));
  }
}

Run::Key& Run::KeyOf(std::string_view encoded) {
  const auto decoded = storage::DecodeKey(encoded);
  CHECK(decoded.has_value());
  return KeyNamed(decoded->key);
}

Run::Key& Run::KeyNamed(std::string_view client_key) {
  const size_t place = PlaceOf(client_key, Hash64(client_key));
  CHECK(place != HashIndex::kAbsent);
  return keys_[place];
}

Coordination Run::For(const Key& key) const {
  Coordination one = coordination_;
  one.op = 0;
  one.origin = {.to = ToRun{coordination_.op},
                .since = coordination_.origin.since,
                .inherits_timeout = coordination_.origin.HasTimeout()};
  one.client_key = key.client_key;
  one.key = key.key;
  return one;
}

bool Run::Opened(OpenedKey&& opened) {
  // Keys that are in memory are opened in their order.
  const bool is_next = held_ < keys_.size() && keys_[held_].key == opened.key;
  Key& key = is_next ? keys_[held_] : KeyOf(opened.key);
  key.held = true;
  snapshot = Snapshot::kNone;
  held_bytes_ += opened.record.size();
  if (held_bytes_ > record_bytes_max && held_ > 0) {
    std::string().swap(opened.record);
    opened.error = KeysTooLarge(record_bytes_max);
  }
  if (opened.error && !error_) error_ = opened.error;
  key.opened = std::move(opened);
  return ++held_ == keys_.size();
}

bool Run::IsGuessRight() const {
  return outcome.is_guess && std::ranges::all_of(keys_, [](const Key& key) {
           return !key.guessed || *key.guessed == storage::RecordDigest(key.opened.record);
         });
}

void Run::LetGo() {
  outcome.is_guess = false;
  held_ = held_bytes_ = 0;
  reads.reached = {};
  for (Key& key : keys_) {
    key.held = false;
    key.opened = {};
    key.large.reset();
  }
}

}  // namespace eddy::node

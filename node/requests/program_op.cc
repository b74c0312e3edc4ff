#include "node/requests/program_op.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/limits.h"
#include "ring/token.h"
#include "storage/key.h"

namespace eddy::node {

Status ProgramOp::AddKey(std::string_view client_key) {
  if (Status ok = CheckKey(coordination_.bucket, client_key); !ok) return ok;
  const ring::Token token = ring::TokenOf(coordination_.bucket, client_key);
  std::string key = storage::EncodeKey({token.value, coordination_.bucket, client_key});
  if (places_.contains(key)) return {};
  if (keys_.size() >= kKeysMax) {
    return Fail(Code::kTooLarge,
                fmt::format("a transaction or script has {} keys at most", kKeysMax));
  }
  if (ring::SlotOf(token) != ring::SlotOf(ring::Token{storage::TokenOfKey(coordination_.key)})) {
    return Fail(Code::kInvalidArgument, std::string(kCrossSlot));
  }
  places_.emplace(key, keys_.size());
  keys_.push_back({.client_key = std::string(client_key), .key = std::move(key)});
  return {};
}

void ProgramOp::AddOrigin(const Origin& origin) {
  for (LargeCommand& command : commands_) {
    if (command.edit.coordination.origin.request == origin.request) {
      return command.edit.more.push_back(origin);
    }
  }
  origins_.push_back(origin);
}

ProgramOp::Key* ProgramOp::KeyOf(std::string_view encoded) {
  const auto own = places_.find(storage::KeyWithoutChunk(encoded));
  return own == places_.end() ? nullptr : &keys_[own->second];
}

ProgramOp::Key* ProgramOp::Find(std::string_view client_key) {
  const auto key = std::ranges::find(keys_, client_key, &Key::client_key);
  return key == keys_.end() ? nullptr : &*key;
}

bool ProgramOp::Changes() const {
  return commands_.empty() || std::ranges::any_of(commands_, [](const LargeCommand& command) {
           return !command.edit.look.has_value();
         });
}

Coordination ProgramOp::For(const Key& key) const {
  Coordination one = coordination_;
  one.op = 0;
  one.origin = {.since = coordination_.origin.since, .program = coordination_.op};
  one.client_key = key.client_key;
  one.key = key.key;
  return one;
}

const types::ChunkedKey::Reached& ProgramOp::NoteReached() {
  for (const Key& key : keys_) {
    if (!key.large) continue;
    large_.reached.chunks += key.large->chunked->reached().chunks;
    large_.reached.bytes += key.large->chunked->reached().bytes;
  }
  return large_.reached;
}

void ProgramOp::LetGo() {
  held_ = 0;
  large_.reached = {};
  for (Key& key : keys_) {
    key.held = false;
    key.opened = {};
    key.large.reset();
  }
}

bool ProgramOp::Opened(OpenedKey&& opened) {
  Key& key = keys_[places_.at(opened.key)];
  key.held = true;
  if (opened.error && !error_) error_ = opened.error;
  key.opened = std::move(opened);
  return ++held_ == keys_.size();
}

void ProgramOp::Began(size_t parts, std::string reply) {
  parts_ = open_ = parts;
  reply_ = std::move(reply);
}

bool ProgramOp::Ended(const wire::ClientReply& part, wire::ClientReply* reply) {
  if (part.error) {
    ++failed_;
    if (!worst_ || part.error->code == Code::kUnknownOutcome) worst_ = part.error;
  } else if (!weakest_ || part.answered < weakest_->answered) {
    weakest_ = part;
  }
  if (--open_ > 0) return false;
  if (weakest_) {
    reply->needed = weakest_->needed;
    reply->answered = weakest_->answered;
    reply->primaries = weakest_->primaries;
  }
  if (failed_ == 0) {
    reply->result = std::move(reply_);
  } else {
    reply->error = std::move(worst_);
    if (failed_ < parts_) {
      reply->error = Error{Code::kUnknownOutcome,
                           fmt::format("{} of its {} keys are written, and not the others: {}",
                                       parts_ - failed_, parts_, reply->error->text)};
    }
  }
  return true;
}

}  // namespace eddy::node

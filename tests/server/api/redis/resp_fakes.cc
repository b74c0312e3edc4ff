#include "tests/server/api/redis/resp_fakes.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text/words.h"
#include "model/types/command.h"
#include "model/types/reply.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_clients.h"
#include "wire/context_token.h"

namespace eddy::server {

ring::Layout FakeLayout(size_t count, unsigned partition_bits) {
  ring::LayoutParts parts;
  parts.partition_bits = partition_bits;
  for (size_t number = 1; number <= count; ++number) {
    parts.members.push_back({.id = NodeId{.high = number, .low = 7},
                             .name = fmt::format("n{}", number),
                             .zone = "",
                             .weight = 100,
                             .doors = {.host = fmt::format("127.0.0.{}", number)}});
  }
  for (uint32_t partition = 0; partition < ring::PartitionCount(partition_bits); ++partition) {
    parts.owners.push_back(ring::MemberIndex{static_cast<uint16_t>(partition % count)});
  }
  auto layout = ring::Layout::Make(std::move(parts));
  CHECK(layout.has_value());
  return *std::move(layout);
}

void FakeFront::Submit(wire::ClientRequest&& request, Done done) {
  requests_.push_back(request);
  if (holds) return held.push_back(std::move(done));
  pending_.push_back({std::move(request), std::move(done), std::nullopt});
  if (!scripted_.empty()) {
    pending_.back().reply = std::move(scripted_.front());
    scripted_.pop_front();
  }
  pending_max_ = std::max(pending_max_, pending_.size());
}

uint64_t FakeFront::Block(wire::ClientRequest request, Duration wait_max, Done done) {
  const uint64_t ticket = ++blocked_count_;
  blocked_.emplace(ticket, Blocked{std::move(request), wait_max, std::move(done)});
  return ticket;
}

wire::NodeStatus FakeFront::Status() {
  wire::NodeStatus status;
  status.cluster = "test";
  status.software = "eddyd 0.1.0";
  status.node = layout_.members()[0].id;
  status.name = layout_.members()[0].name;
  status.ready = ready_;
  status.layout_version = layout_.version();
  status.partitions = layout_.partition_count();
  status.keys_estimate = held_.size();
  for (size_t index = 0; index < layout_.members().size(); ++index) {
    const ring::Member& member = layout_.members()[index];
    status.members.push_back({.id = member.id,
                              .name = member.name,
                              .zone = member.zone,
                              .weight = member.weight,
                              .doors = member.doors,
                              .reachable = !unreachable_.contains(index)});
    status.members.back().doors.standalone = standalone_port;
  }
  return status;
}

Front::Leaders FakeFront::LeadersOf(std::string_view) {
  Leaders leaders{.members = {}, .is_certain = is_quorum_certain};
  if (!has_quorum) return leaders;
  for (const size_t index : leader_order) leaders.members.push_back(layout_.members()[index].id);
  return leaders;
}

void FakeFront::set_reachable(size_t member, bool reachable) {
  if (reachable) {
    unreachable_.erase(member);
  } else {
    unreachable_.insert(member);
  }
}

void FakeFront::Advance(std::chrono::milliseconds time) {
  now_.wall += time;
  now_.monotonic += time;
}

bool FakeFront::IsBlocked(size_t index) const {
  const Pending& one = pending_[index];
  if (one.reply || !one.request.IsWrite()) return false;
  return std::any_of(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(index),
                     [&](const Pending& earlier) {
                       return !earlier.reply && earlier.request.IsWrite() &&
                              earlier.request.bucket == one.request.bucket &&
                              earlier.request.key == one.request.key;
                     });
}

bool FakeFront::Step() {
  if (pending_.empty()) return false;
  size_t index = random_.Below(pending_.size());
  while (IsBlocked(index)) --index;  // the first write of a key never is
  Pending& chosen = pending_[index];
  if (!chosen.reply) {
    chosen.reply = Perform(chosen.request);
    return true;
  }
  Pending done = std::move(chosen);
  pending_.erase(pending_.begin() + static_cast<std::ptrdiff_t>(index));
  done.done(*std::move(done.reply));
  return true;
}

std::string FakeFront::PerformProgram(const std::string& bucket, std::string_view program) {
  types::EditTerms terms{
      .author = {.actor = {.high = 1, .low = 1}, .history = {}},
      .timestamp = {static_cast<uint64_t>(now_.wall.time_since_epoch().count()) << 16},
      .now = now_.wall};
  terms.marks_removals = true;
  types::Overlay keys({}, terms, dots_);
  keys.GuessWith([&](std::string_view key) { return held_[{bucket, std::string(key)}]; });
  keys.ReviewWith([this](std::string_view key, std::string_view words, std::string reply) {
    steps_.emplace_back(key, words);
    return reply;
  });
  RespClients clients;
  node::ProgramOutput output = RunRespProgram(
      {this, &clients, nullptr}, {.program = program, .keys = &keys, .now = now_.wall});
  for (const auto& [key, edit] : keys.Changes()) {
    lattice::Record& record = held_[{bucket, std::string(key)}];
    terms.first_counter = dots_ + 1;
    dots_ += terms.dots = edit.spends_dot ? 1 : edit.added.size();
    lattice::Excerpt changed(std::move(record));
    const std::string words = types::PackChunkEdit(edit);
    types::EditChunk(*UnpackWords(words), terms, &changed);
    record = std::move(changed.ReadAll());
  }
  return std::move(output.reply);
}

wire::ClientReply FakeFront::Perform(const wire::ClientRequest& request) {
  wire::ClientReply reply{.needed = 2, .answered = 2};
  if (const auto* list = std::get_if<wire::ListAction>(&request.action)) {
    if (list->step != wire::ListAction::Step::kPage) return reply;
    if (list->count) return {.error = Error{Code::kUnavailable, "this front keeps no counts"}};
    std::vector<std::string_view> keys;
    for (const auto& [place, held] : held_) {
      if (place.first == request.bucket) keys.push_back(place.second);
    }
    types::ReplyWriter writer(&reply.result);
    writer.Array(keys.size() + 1);
    writer.Integer(0);
    for (const std::string_view key : keys) writer.Bulk(key);
    return reply;
  }
  if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) {
    const auto words = *UnpackWords(edit->words);
    if (words[0] == node::kProgramCommand) {
      reply.result = PerformProgram(request.bucket, words[1]);
      return reply;
    }
  }
  lattice::Record& record = held_[{request.bucket, request.key}];
  const lattice::Author author{.actor = {.high = 1, .low = 1}, .history = {}};
  const Timestamp written{static_cast<uint64_t>(now_.wall.time_since_epoch().count()) << 16};
  if (const auto* put = std::get_if<wire::PutAction>(&request.action)) {
    record.Put(record.context(),
               {.dot = {author.actor, ++dots_},
                .timestamp = written,
                .expires_at = put->expires_at,
                .value = put->value},
               {});
  } else if (const auto* edit = std::get_if<wire::EditAction>(&request.action)) {
    const auto words = *UnpackWords(edit->words);
    const types::EditTerms terms{.author = author,
                                 .first_counter = dots_ + 1,
                                 .dots = types::DotsFor(words),
                                 .timestamp = written,
                                 .now = now_.wall,
                                 .marks_removals = true};
    dots_ += terms.dots;
    reply.result = types::Edit(words, terms, &record);
  } else if (const auto* get = std::get_if<wire::GetAction>(&request.action)) {
    if (!get->words.empty()) {
      reply.result = types::Look(*UnpackWords(get->words), record, now_.wall, dots_);
      return reply;
    }
    const types::Elements key(record, now_.wall);
    if (key.type() == types::Type::kString) {
      reply.siblings.push_back({.dot = record.siblings().back().dot,
                                .timestamp = written,
                                .expires_at = key.expires_at(),
                                .value = std::string(key.text())});
    }
  } else {
    record.Delete(record.context());
  }
  // What a reader has seen, or a writer made, for those who look at it.
  reply.context = wire::EncodeContextToken(record.context(), request.bucket, request.key);
  return reply;
}

std::string RespArray(const std::vector<std::string>& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

}  // namespace eddy::server

#include "server/api/redis/programs/resp_wait.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "node/routing/bucket.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_put_back.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

static void NoteWriteOfWait(const RespClient& client, const wire::ClientReply& reply) {
  const RespPipeline::Handle pipeline = client.pipeline->handle();
  pipeline.NoteRequest(node::BucketTable::RedisBucket(client.database), std::nullopt);
  pipeline.NoteWrite(reply);
}

namespace {

// The command as it is for the one of its `count` keys that has this index; packed.
std::string ForOneKey(std::span<const std::string_view> words, size_t count, size_t index) {
  const RespCommand& command = *FindRespCommand(words);
  std::vector<std::string_view> one;
  if (command.NamesStreams()) {
    const auto options = words.first(words.size() - 2 * count);
    one.assign(options.begin(), options.end());
    one.insert(one.end(), {words[options.size() + index], words[options.size() + count + index]});
  } else if (command.keys_counted_at > 0) {
    one = {words[0], words[1], "1", words[3 + index]};
    for (const std::string_view option : words.subspan(3 + count)) one.push_back(option);
  } else {
    one = {words[0], words[1 + index], words.back()};
  }
  return PackWords(one);
}

// Each is an array or a map of one stream.
std::string JoinedStreams(const std::multimap<size_t, std::string>& streams) {
  std::string joined = fmt::format("{}{}\r\n", streams.begin()->second[0], streams.size());
  for (const auto& [source, stream] : streams) joined.append(stream, stream.find('\n') + 1);
  return joined;
}

}  // namespace

RespWait::RespWait(RespClient* client, Front* front, RespProgram program,
                   std::vector<std::string> keys, Duration wait_max, RespPipeline::Finish finish)
    : client_(client),
      front_(*front),
      program_(std::move(program)),
      keys_(std::move(keys)),
      until_(wait_max == Duration{}
                 ? std::nullopt
                 : std::optional<MonotonicTime>(front->now().monotonic + wait_max)),
      finish_(std::move(finish)) {}

void RespWait::Begin(StreamFollowUp follow_up) {
  follow_up_ = std::move(follow_up);
  client_->waits = shared_from_this();
  // It may have waited behind earlier commands.
  if (auto late = front_.RefuseIfLate()) return End({.error = std::move(late)});
  if (!RespLieTogether(program_.database, keys_)) return GoApart();
  sources_.push_back({.wait = RespRequestOf(program_, keys_)});
  Proceed();
}

bool RespWait::IsBlocked() const {
  return std::ranges::all_of(sources_, [&](const Source& source) {
    return source.ticket && front_.HasWaited(*source.ticket);
  });
}

void RespWait::GoApart() {
  const auto words = *UnpackWords(program_.commands[0]);
  const RespCommand& command = *FindRespCommand(words);
  is_apart_ = true;
  of_streams_ = command.NamesStreams();
  // It takes nothing away, and only the one that has waited knows what "$" meant.
  waits_answer_ = command.name == "XREAD";
  const auto request = [&](std::string packed, const std::string& key, bool peeks) {
    RespProgram part = program_;
    part.commands[0] = std::move(packed);
    part.peeks = peeks;
    return RespRequestOf(part, {key});
  };
  sources_.clear();
  if (RespMovesAnElement(command)) {
    const std::string_view pop[] = {"BLPOP", keys_[0], "0"};
    sources_.push_back({.wait = request(PackWords(pop), keys_[0], true),
                        .take = RespRequestOf(program_, keys_),
                        .is_due = true});
    return Proceed();
  }
  for (size_t i = 0; i < keys_.size(); ++i) {
    const std::string one = ForOneKey(words, keys_.size(), i);
    sources_.push_back({.wait = request(one, keys_[i], true),
                        .take = request(one, keys_[i], false),
                        .is_due = true});
  }
  CheckStreams();
  Proceed();
}

// As in Redis, a wrong key, group or ID fails XREADGROUP before it takes any entry. A check may
// read a stale replica, so a stream that fails it is only taken from first.
void RespWait::CheckStreams() {
  std::vector<wire::ClientRequest> checks = std::exchange(follow_up_.checks, {});
  checks_open_ = checks.size();
  for (size_t i = 0; i < checks.size(); ++i) {
    front_.Submit(std::move(checks[i]),
                  [self = shared_from_this(), i](const wire::ClientReply& reply) {
                    const auto value = types::ReplyReader(reply.result).Next();
                    if (value && value->kind == types::ReplyKind::kError)
                      self->follow_up_.first = i;
                    --self->checks_open_;
                    self->Proceed();
                  });
  }
}

void RespWait::Proceed() {
  if (client_ == nullptr || takes_ || checks_open_ > 0) return;
  auto due =
      static_cast<size_t>(std::ranges::find_if(sources_, &Source::is_due) - sources_.begin());
  if (is_apart_) due = std::exchange(follow_up_.first, std::nullopt).value_or(due);
  if (due < sources_.size() && !ending_ && !is_unblocked_) {
    sources_[due].is_due = false;
    takes_ = true;
    return front_.Submit(wire::ClientRequest(sources_[due].take),
                         [self = shared_from_this(), due](wire::ClientReply reply) {
                           self->Taken(due, std::move(reply));
                         });
  }
  if (!streams_.empty()) return End({.result = JoinedStreams(streams_)});
  if (ending_) return End(*ending_);
  const Duration left = until_ ? *until_ - front_.now().monotonic : Duration{};
  if (is_apart_ && (is_unblocked_ || (until_ && left <= Duration{}))) {
    return End({.waiting = wire::Waiting::kOver});
  }
  for (size_t i = 0; i < sources_.size(); ++i) {
    if (sources_[i].ticket) continue;
    sources_[i].ticket =
        front_.Block(sources_[i].wait, until_ ? std::max(left, Duration(1)) : Duration{},
                     [self = shared_from_this(), i](wire::ClientReply reply) {
                       self->Woken(i, std::move(reply));
                     });
  }
}

void RespWait::Woken(size_t source, wire::ClientReply reply) {
  sources_[source].ticket.reset();
  // With keys apart, the wait has only peeked.
  if (!is_apart_) PutBackIfGone(reply);
  if (client_ == nullptr) return;
  // In a linearizable bucket each key has an order of its own, also beside another one.
  if (!is_apart_ && keys_.size() > 1 && reply.error && reply.error->code == Code::kUnsupported) {
    return GoApart();
  }
  if (waits_answer_ || reply.error || reply.waiting == wire::Waiting::kOver) {
    ending_ = std::move(reply);
  } else {
    sources_[source].is_due = true;
  }
  Proceed();
}

void RespWait::Taken(size_t source, wire::ClientReply reply) {
  takes_ = false;
  if (!reply.error && RespIsNull(reply.result)) return Proceed();
  PutBackIfGone(reply);
  if (client_ != nullptr) NoteWriteOfWait(*client_, reply);
  if (of_streams_ && !reply.error && !reply.result.starts_with('-')) {
    streams_.emplace(source, std::move(reply.result));
  } else {
    if (!streams_.empty() && follow_up_.on_unreported) follow_up_.on_unreported(source, reply);
    ending_ = std::move(reply);
  }
  Proceed();
}

void RespWait::PutBackIfGone(const wire::ClientReply& reply) {
  // A connection that has ended lasts until the end of the loop's turn, or until its client closes.
  if (reply.result.empty() || (client_ != nullptr && !client_->pipeline->HasLostClient())) return;
  const RespPop pop{program_.database, program_.commands.front()};
  if (!RespPutBack(&front_, pop, reply.result) || client_ == nullptr) return;
  RespPipeline* const pipeline = client_->pipeline;
  GiveUp();
  pipeline->Close();
}

void RespWait::End(const wire::ClientReply& reply) {
  RespClient* const client = std::exchange(client_, nullptr);
  client->waits.reset();
  CancelWaits();
  const bool over = reply.waiting == wire::Waiting::kOver;
  // This node is stopping: clients go elsewhere when a connection ends.
  if (over && reply.error) return client->pipeline->Close();
  if (!over && !is_apart_) NoteWriteOfWait(*client, reply);
  const bool starting =
      reply.error && reply.error->code == Code::kUnavailable && IsStarting(front_.Status());
  if (reply.error && RespIsTemporary(*reply.error)) {
    client->pipeline->handle().NoteFailure(RespErrorText(reply, starting));
  }
  finish_([&](RespWriter* writer) {
    if (reply.error && reply.error->reason == Reason::kCrossSlot) {
      return writer->Error(kRespCrossSlot);
    }
    if (reply.error) return writer->Error(RespErrorText(reply, starting));
    if (!over) return writer->Raw(reply.result);
    if (error_.empty()) return writer->NoArray();
    writer->Error(error_);
  });
}

void RespWait::Unblock(std::string error) {
  is_unblocked_ = true;
  error_ = std::move(error);
  CancelWaits();
}

void RespWait::CheckRights(Authority* authority) {
  std::string denied = RespDenialOfWait(authority, *client_, program_);
  if (!denied.empty()) Unblock(std::move(denied));
}

void RespWait::GiveUp() {
  client_ = nullptr;
  CancelWaits();
}

void RespWait::CancelWaits() {
  for (Source& source : sources_) {
    if (source.ticket) front_.Unblock(*std::exchange(source.ticket, std::nullopt));
  }
}

}  // namespace eddy::server

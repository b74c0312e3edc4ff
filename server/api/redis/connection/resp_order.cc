#include "server/api/redis/connection/resp_order.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "base/bytes.h"
#include "base/text/short_less.h"
#include "base/text/words.h"
#include "node/features/commands/write_size.h"
#include "node/routing/bucket.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/resp_error.h"
#include "storage/features/voted/outcomes.h"

namespace eddy::server {

namespace {

// What a connection reserves in a cache after its first batch that has stopped early.
constexpr size_t kFirstReservedBytes = size_t{64} << 10;

// False: nothing was done, and the cause may be one of the parts, or their number.
bool FailsEveryPart(const Error& error, size_t parts) {
  const bool may_be_of_part =
      error.code == Code::kBusy || error.code == Code::kIo || error.code == Code::kCorruption;
  if (error.reason == Reason::kDiskFull) return false;
  return RespIsTemporary(error) && (!may_be_of_part || parts == 1);
}

// Libraries assume that these succeed, and would send later commands to the wrong database, for
// example. So they run even behind a failure.
bool SetsUpConnection(const RespCommand& command) {
  static constexpr auto kNames =
      std::to_array<std::string_view>({"AUTH", "HELLO", "RESET", "SELECT", "UNWATCH"});
  return std::ranges::count(kNames, command.name) > 0 || command.name.starts_with("CLIENT|") ||
         command.name.ends_with("SUBSCRIBE");
}

}  // namespace

bool RespOrder::MayFollow(const RespCommand& command) const {
  if (command.first_key != 0 || command.keys_counted_at != 0 || command.NamesStreams()) return true;
  // Each of these takes its place here, or depends on no key.
  static constexpr auto kFollowers = std::to_array<std::string_view>(
      {"CLIENT|CACHING", "CLIENT|GETNAME", "CLIENT|ID", "CLIENT|REPLY", "CLIENT|SETINFO",
       "CLIENT|SETNAME", "DISCARD", "ECHO", "EXEC", "MULTI", "PING", "PUBLISH", "SCRIPT|EXISTS",
       "SCRIPT|LOAD", "SPUBLISH", "UNWATCH", "WAIT"});
  if (std::ranges::binary_search(kFollowers, command.name)) return true;
  // Behind a command that blocks, their replies would be outdated.
  const auto may_block = [](const Command& each) {
    return each.program && each.program->may_block;
  };
  return (command.name == "TIME" || command.name.starts_with("PUBSUB|")) && !steps_at_ &&
         std::ranges::none_of(commands_, may_block);
}

void RespOrder::Add(Command&& command, uint32_t database, const RespBatchLimits* limits) {
  database_ = database;
  limits_ = limits;
  commands_.emplace_back(std::move(command)).overlaps = !is_idle();
}

// --- Sending

bool RespOrder::Advance() {
  // Steps can end at once, and the loop below then continues.
  if (std::exchange(is_advancing_, true)) return false;
  bool has_refused = false;
  while (sent_ < commands_.size() && !rewinds_ && !steps_at_) {
    if (!Refuses(commands_[sent_].place)) {
      if (!SendNext()) break;
      continue;
    }
    if (sent_ > 0) break;
    ++sent_;
    SettleFirst(Refusal());
    has_refused = true;
  }
  is_advancing_ = false;
  return has_refused;
}

bool RespOrder::SendNext() {
  Command& next = commands_[sent_];
  if (requests_ > 0) {
    if (commands_.front().writes || next.writes || sent_ >= reads_max_ || !host_.MaySend(sent_))
      return false;
    if (SendRun()) return true;
    if (next.is_plain_read()) SendRequest();
    return next.is_plain_read();
  }
  const auto has_no_successor = [](const Batch& batch) {
    return batch.reply || !batch.may_be_followed;
  };
  if (batches_.size() >= limits_->in_flight_max ||
      std::ranges::any_of(batches_, has_no_successor) || !host_.MaySend(0)) {
    return false;
  }
  if (const size_t count = CountForBatch(); count > 0) {
    SendBatch(count);
    return true;
  }
  if (!batches_.empty()) return false;
  if (SendRun()) return true;
  if (next.program == nullptr) {
    SendRequest();
    return true;
  }
  if (!host_.IsFirst(next.place)) return false;
  steps_at_ = next.place;
  const std::unique_ptr<RespOrderedProgram> program = std::move(next.program);
  commands_.pop_front();
  host_.RunSteps(*steps_at_, program.get());
  return true;
}

size_t RespOrder::CountForBatch() const {
  size_t count = 0;
  size_t bytes = 0;
  size_t reply_bytes = 0;
  bool only_reads = true;
  for (const Command& each : std::views::drop(commands_, static_cast<std::ptrdiff_t>(sent_))) {
    if (!each.may_batch || Refuses(each.place)) break;
    only_reads &= each.is_plain_read() || (each.may_join_run && pacer_.KeysMax(each.place) > 1);
    bytes += each.bytes;
    reply_bytes += ExpectedReplyBytes(each);
    if (++count >= std::min(parts_max_, limits_->parts_max) || bytes >= limits_->bytes_max ||
        bytes + reply_bytes >= RespBatchLimits::kBytesMax) {
      break;
    }
  }
  if (only_reads) return 0;
  if (count > 1) return count;
  // A request costs less than a batch, but nothing can follow it before its reply.
  const Command& only = commands_[sent_];
  if (only.program != nullptr) return only.writes && !only.program->prefers_steps ? 1 : 0;
  const bool has_company =
      only.overlaps || !batches_.empty() || (bytes >= limits_->bytes_max && commands_.size() > 1);
  return has_company || limits_->takes_all_writes ? 1 : 0;
}

size_t RespOrder::ExpectedReplyBytes(const Command& command) const {
  return command.is_plain_read() ? pacer_.usual_bytes() : usual_reply_bytes_;
}

std::optional<uint32_t> RespOrder::ReservationFor(size_t count) const {
  if (!limits_->is_cache) return std::nullopt;
  size_t padded_bytes = 0;
  bool has_programs = false;
  for (size_t i = sent_; i < sent_ + count; ++i) {
    const Command& command = commands_[i];
    padded_bytes = std::max(padded_bytes, command.padded_bytes);
    has_programs |= command.program != nullptr && command.program->may_grow;
  }
  // The node estimates what a single script adds, and eviction corrects that.
  if (padded_bytes == 0 && (!has_programs || (count == 1 && limits_->evicts))) return std::nullopt;
  return static_cast<uint32_t>(std::max(padded_bytes, reserved_bytes_));
}

bool RespOrder::SendRun() {
  const auto first = commands_.begin() + static_cast<std::ptrdiff_t>(sent_);
  const size_t keys_max = pacer_.KeysMax(first->place);
  auto end = first;
  size_t keys = 0;
  for (; keys_max > 1 && end != commands_.end() && end->may_join_run && !Refuses(end->place);
       ++end) {
    const size_t more = end->program == nullptr ? 1 : end->program->keys.size();
    if (keys > 0 && keys + more > keys_max) break;
    keys += more;
  }
  if (keys < 2) return false;
  static const std::string kMGet = PackWords(std::array<std::string_view, 1>{"MGET"});
  node::ReadRunBuilder run;
  for (const Command& each : std::ranges::subrange(first, end)) {
    each.program == nullptr ? run.Add(each.request) : run.Add(kMGet, each.program->keys);
  }
  first->run = static_cast<size_t>(end - first);
  sent_ += first->run;
  ++requests_;
  host_.Send(first->place, std::move(run).Finish(node::BucketTable::RedisBucket(database_)));
  return true;
}

void RespOrder::SendRequest() {
  Command& command = commands_[sent_++];
  command.run = 0;
  // The first request cannot overtake another one, so it is never repeated.
  if (requests_++ == 0) return host_.Send(command.place, std::move(command.request));
  host_.Send(command.place, wire::ClientRequest(command.request));
}

void RespOrder::SendBatch(size_t count) {
  RespProgram program;
  program.database = database_;
  program.parts.reserve(count);
  program.reserved_bytes = ReservationFor(count);
  std::vector<std::string_view> keys;
  keys.reserve(count + 1);
  if (!batches_.empty()) {
    program.after = batches_.back().id;
    // At the leader, programs with the same first key wait in one queue.
    keys.emplace_back(batches_.back().first_key);
  }
  Batch batch{.id = host_.NewBatchId(), .place = commands_[sent_].place, .commands = count};
  batch.reserves = program.reserved_bytes.has_value();
  bool needs_room = !limits_->is_cache;
  size_t reply_bytes = 0;
  for (; count > 0; --count) {
    const Command& command = commands_[sent_++];
    batch.writes |= command.writes;
    reply_bytes += ExpectedReplyBytes(command);
    if (command.program == nullptr) {
      program.parts.push_back(RespBatchPartOf(command.request));
      keys.emplace_back(command.request.key);
      needs_room = needs_room || node::MayGrow(command.request);
      continue;
    }
    program.parts.push_back(command.program->part);
    for (const std::string& key : command.program->keys) {
      if (key != kRespAnyKey) keys.emplace_back(key);
    }
    needs_room |= command.program->may_grow;
  }
  if (keys.empty()) keys.emplace_back(kRespAnyKey);
  std::sort(keys.begin() + 1, keys.end(), ShortLess());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  batch.first_key = keys.front();
  if (batch.writes) program.id = batch.id;
  // The leader need not record a batch of reads or a long reply, and then refuses the successor.
  batch.may_be_followed = batch.writes && reply_bytes <= storage::Outcomes::kCommandReplyBytesMax;
  wire::ClientRequest request = RespRequestOfViews(program, keys);
  if (!needs_room) node::ForbidGrowth(&request);
  host_.Send(batches_.emplace_back(std::move(batch)).place, std::move(request));
}

// --- Replies

void RespOrder::OnReply(uint64_t place, wire::ClientReply&& reply) {
  if (requests_ > 0) {
    EndRequest(place, std::move(reply));
  } else {
    std::ranges::find(batches_, place, &Batch::place)->reply = std::move(reply);
  }
  while (!batches_.empty() && batches_.front().reply) {
    Batch batch = std::move(batches_.front());
    batches_.erase(batches_.begin());
    // Whatever its reply says, it cannot have run if its predecessor has not run to its end.
    if (!rewinds_) EndBatch(batch, *std::move(batch.reply));
  }
  if (!is_idle()) return;
  sent_ = 0;
  rewinds_ = false;
}

void RespOrder::EndRequest(uint64_t place, wire::ClientReply&& reply) {
  --requests_;
  if (place == commands_.front().place && !Refuses(place)) {
    const size_t run = commands_.front().run;
    reads_max_ = std::min(reads_max_ + 1 + run, kReadsMax);
    return run > 0 ? EndRun(std::move(reply)) : SettleFirst(std::move(reply));
  }
  if (std::exchange(rewinds_, true)) return;
  reads_max_ = std::max<size_t>(sent_ / 4, 1);
  // A run does not wait at the leader for an earlier read of a cold key.
  pacer_.NoteFailure(commands_[sent_ - 1].place);
}

void RespOrder::EndRun(wire::ClientReply&& reply) {
  size_t left = commands_.front().run;
  if (reply.error && FailsEveryPart(*reply.error, left)) {
    rewinds_ = true;
    return SettleFirst(std::move(reply));
  }
  for (ByteReader results(reply.result); left > 0 && !reply.error; --left) {
    const std::string_view result = results.Bytes();
    if (result.empty()) break;
    SettleFirst({.result = std::string(result)}, SentAs::kPartOfRun);
  }
  if (left == 0) return pacer_.NoteSuccess();
  rewinds_ = true;
  pacer_.NoteFailure(commands_[sent_ - 1].place);
}

void RespOrder::EndBatch(const Batch& batch, wire::ClientReply&& reply) {
  size_t count = batch.commands;
  const std::vector<std::string_view> results = RespRepliesInBatch(reply.result);
  const bool is_behind_failure = Refuses(commands_.front().place);
  if (is_behind_failure && !results.empty()) {
    reply.error = Error{Code::kUnknownOutcome, "it follows a command whose outcome is unknown"};
  }
  if (reply.error && reply.error->code == Code::kUnknownOutcome) {
    // Its reads too, because "nothing done" would promise that the writes behind them have not run.
    for (; batch.writes && count > 0; --count) SettleFirst({.error = reply.error});
    if (batch.writes) return;
    reply.error = Error{Code::kTimeout, "the read was not confirmed in time; try again"};
  }
  const size_t done = reply.error ? 0 : std::min(results.size(), count);
  rewinds_ = done < count;
  if (is_behind_failure || reply.result == kRespTooEarly) return;
  if (reply.error && FailsEveryPart(*reply.error, count)) return SettleFirst(std::move(reply));
  for (size_t i = 0; i < done; ++i) {
    SettleFirst({.answered = reply.answered, .result = std::string(results[i])},
                SentAs::kPartOfBatch);
  }
  if (done > 0) parts_max_ = 2 * (rewinds_ ? done : std::min(parts_max_, limits_->parts_max));
  if (done > 0 && batch.reserves) {
    const size_t wanted = rewinds_ ? std::max(4 * reserved_bytes_, kFirstReservedBytes)
                                   : reserved_bytes_ - reserved_bytes_ / 8;
    reserved_bytes_ = std::min(wanted, limits_->reserved_bytes_max());
  }
  if (!rewinds_) return;
  if (Command& next = commands_.front(); next.program != nullptr && next.program->may_block) {
    next.may_batch = false;
  } else if (done == 0) {
    Unbatch(count);
  }
}

void RespOrder::Unbatch(size_t count) {
  const auto commands = std::views::take(commands_, static_cast<std::ptrdiff_t>(count));
  const auto is_program = [](const Command& command) { return command.program != nullptr; };
  // Mostly a program is the cause, so the commands between the programs try again together.
  const bool has_programs = std::ranges::any_of(commands, is_program);
  for (Command& command : commands) command.may_batch = has_programs && !is_program(command);
}

void RespOrder::SettleFirst(wire::ClientReply&& reply, SentAs sent_as) {
  const size_t bytes =
      reply.siblings.empty() ? reply.result.size() : reply.siblings.front().value.size();
  if (commands_.front().is_plain_read()) {
    pacer_.NoteReply(bytes);
  } else {
    usual_reply_bytes_ = (7 * usual_reply_bytes_ + bytes) / 8;
  }
  host_.Settle(commands_.front(), std::move(reply), sent_as);
  commands_.pop_front();
  --sent_;
}

// --- Failures

void RespOrder::Fail(uint64_t place, std::string_view error) {
  if (!failure_ || place < failure_->place) failure_ = Failure{place, std::string(error)};
}

wire::ClientReply RespOrder::Refusal() const {
  return {.error = Error{Code::kBusy,
                         "nothing done, because an earlier command of the pipeline failed with: " +
                             failure_->error}};
}

std::string RespOrder::ErrorInPlaceOf(const RespCommand& command, std::string_view reply) const {
  if (reply.starts_with('-') || (SetsUpConnection(command) && reply != "+QUEUED\r\n")) return {};
  // "Nothing done" would promise that the writes behind it have not run.
  if (failure_->error.starts_with("EDDYUNKNOWN ")) return failure_->error;
  return RespErrorText(Refusal(), false);
}

void RespOrder::NoteAnswered(const Input& input) {
  if (input.parsed == input.arrived) return failure_.reset();
  if (failure_) failure_->input_end = std::min(failure_->input_end, input.arrived);
}

}  // namespace eddy::server

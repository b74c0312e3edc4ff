#include "server/api/redis/connection/resp_pipeline.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/prefetch.h"
#include "base/text/text.h"
#include "model/types/reply.h"
#include "node/features/commands/write_size.h"
#include "server/api/redis/resp_clients.h"
#include "server/api/redis/resp_error.h"
#include "server/api/redis/resp_reply.h"
#include "server/api/redis/resp_statistics.h"
#include "server/api/redis/resp_times.h"

namespace eddy::server {

namespace {

// What a place that was emptied may keep, so that the steady state allocates nothing and yet no
// connection hoards what one large reply took.
constexpr size_t kKeptBytesMax = 1024;
// Of what is pushed to a client.
constexpr size_t kUnsentMax = 32 * 1024 * 1024;
// A larger array of values is sent as they arrive.
constexpr size_t kGatheredBytesMax = 4 * 1024 * 1024;

size_t BytesOf(const wire::ClientRequest& request) {
  const auto* put = std::get_if<wire::PutAction>(&request.action);
  const auto* edit = std::get_if<wire::EditAction>(&request.action);
  return request.key.size() + (put == nullptr ? 0 : put->value.size()) +
         (edit == nullptr ? 0 : edit->words.size());
}

bool MayWrite(const RespCommand* command) {
  return command != nullptr && (command->flags & RespCommand::kReadOnly) == 0;
}

bool WaitsOnPurpose(const RespCommand& command, std::span<const std::string_view> words) {
  if (command.NamesStreams()) {
    return std::ranges::any_of(words, [](std::string_view word) { return WordIs(word, "BLOCK"); });
  }
  return (command.flags & RespCommand::kBlocks) != 0 || command.name.starts_with("WAIT");
}

}  // namespace

RespPipeline::RespPipeline(Front* front, Outlet* outlet, const RespPipelineLimits& limits)
    : front_(front),
      outlet_(outlet),
      input_age_(outlet->input_age()),
      limits_(limits),
      anchor_(std::make_shared<RespPipeline*>(this)),
      places_(1),
      lanes_(this, {.submitted_max = limits.operations_max, .kept_max = limits.commands_max}) {}

RespPipeline::~RespPipeline() { *anchor_ = nullptr; }

bool RespPipeline::HasRoom() const {
  return !ending_ && !closed_ && !is_alone_ && !(awaits_replies_ && Awaits()) &&
         end_place_ - first_place_ < limits_.commands_max && lanes_.size() < limits_.commands_max &&
         held_bytes_ < limits_.held_bytes_max && !(Awaits() && outlet_->crowded());
}

void RespPipeline::Rest() {
  if (Awaits() || lanes_.size() > 0) return;
  std::vector<Place>(1).swap(places_);
  lanes_.FreeMemory();
  if (!has_failed()) order_.reset();
}

// --- Commands

RespPipeline::Place& RespPipeline::PushPlace() {
  if (end_place_ - first_place_ == places_.size()) {
    std::vector<Place> larger(2 * places_.size());
    for (uint64_t number = first_place_; number < end_place_; ++number) {
      larger[number & (larger.size() - 1)] = std::move(PlaceAt(number));
    }
    places_ = std::move(larger);
  }
  Place& place = PlaceAt(end_place_++);
  // With many connections, a pipeline's memory has left the processor's cache since its last use.
  __builtin_prefetch(place.sketch.data());
  PrefetchObject(PlaceAt(end_place_));
  place.version = version_;
  place.silent = silent_;
  place.reply_of = command_;
  if (MayWrite(command_)) places_with_writes_ = end_place_;
  if (input_age_ != nullptr) place.arrival = input_age_->arrival();
  return place;
}

RespWriter RespPipeline::Answer() {
  if (first_place_ != end_place_ || closed_ || silent_ || has_failed()) {
    Place& place = PushPlace();
    place.is_local = true;
    return RespWriter(&place.bytes, version_);
  }
  answered_from_ = outlet_->out()->size();
  return RespWriter(outlet_->out(), version_);
}

void RespPipeline::EndCommand() {
  if (silent_ || has_failed()) Flush();
  is_in_command_ = false;
  const auto start = std::exchange(answered_from_, std::nullopt);
  if (!start || statistics_ == nullptr || closed_ || *start >= outlet_->out()->size()) return;
  statistics_->CountReply(command_, std::string_view(*outlet_->out()).substr(*start));
}

void RespPipeline::Fill(uint64_t number, const Write& write) {
  if (closed_) return;
  Place& place = PlaceAt(number);
  RespWriter writer(&place.bytes, place.version);
  write(&writer);
  place.held_bytes += place.bytes.size();
  held_bytes_ += place.bytes.size();
  if (--place.open == 0) Complete(&place);
  if (Flush()) outlet_->Wake();
  if (has_log()) SubmitReady();
}

RespPipeline::Finish RespPipeline::AnswerLater() {
  PushPlace().open = 1;
  return [anchor = anchor_, number = end_place_ - 1](const Write& write) {
    if (RespPipeline* pipeline = *anchor) pipeline->Fill(number, write);
  };
}

void RespPipeline::RunAlone(Steps run) {
  if (has_log()) {
    is_alone_ = true;
    alone_place_ = end_place_;
    return RunInOrder({.steps = std::move(run)}, /*writes=*/true);
  }
  Gather(std::move(run));
  EndGathering();
}

void RespPipeline::Gather(Steps run) {
  gathers_ = true;
  alone_ = std::move(run);
  alone_place_ = end_place_;
  PushSteps();
}

void RespPipeline::PushSteps() {
  Place& place = PushPlace();
  place.open = 1;
  place.has_steps = true;
}

void RespPipeline::EndGathering() {
  gathers_ = false;
  is_alone_ = true;
  if (first_place_ == alone_place_) BeginAlone();
}

void RespPipeline::BeginAlone() {
  const InputAge::Scope scope(input_age_, PlaceAt(alone_place_).arrival);
  PlaceAt(alone_place_).since = front_->now().monotonic;  // waiting for others is not slow
  auto run = std::exchange(alone_, nullptr);
  const std::optional<RespSlot> slot = PlaceAt(alone_place_).slot;
  if (const auto refusal = slot ? failed_slots_.RefusalOf(*slot, alone_place_) : std::nullopt) {
    run = [text = RespErrorText({.error = refusal}, false)](Finish finish) {
      finish([&](RespWriter* writer) { writer->Error(text); });
    };
  }
  run([anchor = anchor_, number = alone_place_](const Write& write) {
    RespPipeline* const pipeline = *anchor;
    if (pipeline == nullptr) return;
    pipeline->is_alone_ = false;
    pipeline->Fill(number, write);
  });
}

void RespPipeline::RunInSlot(uint16_t slot, Steps run) {
  const bool is_free = slots_.empty() ? !Awaits() : std::ranges::count(slots_, slot) == 0;
  if (!is_free || slots_.size() >= limits_.operations_max) return RunAlone(std::move(run));
  slots_.push_back(slot);
  PushSteps();
  run([anchor = anchor_, number = end_place_ - 1, slot](const Write& write) {
    RespPipeline* const pipeline = *anchor;
    if (pipeline == nullptr) return;
    std::erase(pipeline->slots_, slot);
    pipeline->Fill(number, write);
  });
}

bool RespPipeline::MayPush(size_t unread_bytes) {
  if (!closed_ && unread_bytes > kUnsentMax) {
    closed_ = true;
    outlet_->Evict("does not read the messages that it has subscribed to");
  }
  return !closed_;
}

uint64_t RespPipeline::PlacesBeforePush() {
  if (!pushed_.empty()) return pushed_.rbegin()->first;
  return streams() ? first_place_ + 1 : 0;
}

void RespPipeline::Push(const std::shared_ptr<SharedOutput>& message) {
  if (PlacesBeforePush() > 0) return Push([&](RespWriter* writer) { writer->Raw(message->bytes); });
  if (!MayPush(outlet_->unsent_bytes())) return;
  outlet_->AppendShared(message);
  outlet_->Wake();
}

void RespPipeline::Push(const Write& write) { PushBehind(0, write); }

void RespPipeline::PushBehind(uint64_t places, const Write& write) {
  places = std::max(places, PlacesBeforePush());
  if (places <= first_place_ || closed_) {
    if (!MayPush(outlet_->unsent_bytes())) return;
    RespWriter writer(outlet_->out(), version_);
    write(&writer);
    return outlet_->Wake();
  }
  std::string& bytes = pushed_[places];
  if (!MayPush(bytes.size())) return;
  RespWriter writer(&bytes, version_);
  write(&writer);
}

void RespPipeline::Run(wire::ClientRequest&& request, RespRender render) {
  Open(RespGather::kOne, 1, render);
  Add(std::move(request));
}

void RespPipeline::Open(RespGather gather, size_t operations, RespRender render) {
  CHECK(operations > 0);
  Place& place = PushPlace();
  place.gather = gather;
  place.render = render;
  place.operations = 0;
  place.open = static_cast<uint32_t>(operations);
  if (gather == RespGather::kValues) place.results.resize(operations);
}

bool RespPipeline::MayJoinRun(const wire::ClientRequest& request) const {
  constexpr size_t kReadBytesMax = 1024;
  return allows_runs_ && std::holds_alternative<wire::GetAction>(request.action) &&
         BytesOf(request) + std::get<wire::GetAction>(request.action).words.size() <=
             kReadBytesMax &&
         command_->group != "eddy";
}

void RespPipeline::Add(wire::ClientRequest&& request) {
  const uint64_t number = end_place_ - 1;
  Place& place = PlaceAt(number);
  const size_t bytes = BytesOf(request);
  place.held_bytes += bytes;
  held_bytes_ += bytes;

  const uint32_t part = place.operations++;
  const bool may_join_run = MayJoinRun(request);
  if (!has_log()) {
    const bool may_batch =
        slot_batching_ != nullptr && place.gather == RespGather::kOne && command_->group != "eddy";
    return BeginOperation(number, part, std::move(request),
                          {.may_join_run = may_join_run,
                           .database = may_batch ? client_->database : 0,
                           .batch = may_batch ? slot_batching_ : nullptr});
  }
  CHECK(part == 0);
  const size_t padded = batching_->is_cache ? node::PaddedBytesOf(request) : 0;
  const bool pads = padded > bytes;
  // A lock needs a round of its own, and a cache has to be charged for what a short command adds.
  const bool may_batch = MayBatch(bytes) && command_->group != "eddy" &&
                         (!pads || padded <= batching_->reserved_bytes_max());
  request.connection = client_->id;
  order().Add({.place = number,
               .bytes = bytes + batching_->bytes_of_command,
               .padded_bytes = pads ? padded : 0,
               .writes = request.IsWrite(),
               .may_batch = may_batch,
               .may_join_run = may_join_run,
               .request = std::move(request)},
              client_->database, batching_);
}

RespPipeline::Steps RespPipeline::StepsOfParts(RespGather gather, size_t count, MakePart make) {
  return [anchor = anchor_, number = end_place_, gather, count,
          make = std::move(make)](Finish finish) mutable {
    RespPipeline* const pipeline = *anchor;
    if (pipeline == nullptr || pipeline->closed_) return;
    Place& place = pipeline->PlaceAt(number);
    place.gather = gather;
    place.operations = static_cast<uint32_t>(count);
    place.open += place.operations;
    if (gather == RespGather::kValues) place.results.resize(count);
    pipeline->parts_ = std::make_unique<Parts>(
        Parts{number, place.operations, std::move(make), std::move(finish)});
    pipeline->BeginParts();
  };
}

void RespPipeline::BeginParts() {
  Parts& parts = *parts_;
  for (; parts.next < parts.count; ++parts.next) {
    if (PlaceAt(parts.place).failed > 0) {
      // The rest could take hours to time out.
      TakeReply(parts.place, parts.next, false, {.error = Error{Code::kBusy, "nothing done"}});
    } else if (lanes_.size() < limits_.commands_max) {
      BeginOperation(parts.place, parts.next, parts.make(parts.next));
    } else {
      return;
    }
  }
  const std::unique_ptr<Parts> ended = std::move(parts_);
  ended->finish([](RespWriter* /*writer*/) {});
}

void RespPipeline::AnswerAndClose(std::string bytes) {
  ending_ = true;
  Place& place = PushPlace();
  place.bytes = std::move(bytes);
  place.closes = true;
  Flush();
}

void RespPipeline::Close() {
  closed_ = true;
  outlet_->CloseAfterFlush();
}

void RespPipeline::Handle::NoteRequest(std::string_view bucket,
                                       std::optional<std::string_view> key) const {
  if (anchor_ != nullptr && *anchor_ != nullptr && !only_reads_) {
    (*anchor_)->writes_.NoteRequest(bucket, key);
  }
}

void RespPipeline::Handle::NoteWrite(const wire::ClientReply& reply) const {
  if (anchor_ != nullptr && *anchor_ != nullptr && !only_reads_) {
    (*anchor_)->writes_.NoteReply(reply);
  }
}

void RespPipeline::Handle::NoteFailure(std::string_view error) const {
  if (anchor_ == nullptr || *anchor_ == nullptr) return;
  RespPipeline& pipeline = **anchor_;
  RespOrder* const order = pipeline.order_.get();
  if (order != nullptr && order->steps_at()) return order->Fail(*order->steps_at(), error);
  const bool runs_alone = pipeline.is_alone_ && !pipeline.alone_;
  const uint64_t place = runs_alone ? pipeline.alone_place_ : place_;
  if (place < pipeline.first_place_ || place >= pipeline.end_place_) return;
  if (const auto slot = pipeline.PlaceAt(place).slot)
    pipeline.failed_slots_.Add(*slot, place, error);
}

// --- Commands for a replicated log

RespOrder& RespPipeline::order() {
  if (order_ == nullptr) order_ = std::make_unique<RespOrder>(static_cast<RespOrder::Host*>(this));
  return *order_;
}

void RespPipeline::RunInOrder(RespOrderedProgram program, bool writes) {
  const size_t bytes = program.part.size() + program.keys.size() * RespBatchLimits::kBytesOfKey;
  Place& place = PushPlace();
  place.open = 1;
  place.held_bytes = 2 * bytes;  // its steps have a copy
  held_bytes_ += place.held_bytes;
  const bool may_batch = !program.part.empty();
  const bool may_join_run = allows_runs_ && program.keys.size() > 1 &&
                            program.keys.size() <= node::kReadRunKeysMax &&
                            command_->name == "MGET";
  order().Add({.place = end_place_ - 1,
               .bytes = bytes,
               .writes = writes,
               .may_batch = may_batch,
               .may_join_run = may_join_run,
               .program = std::make_unique<RespOrderedProgram>(std::move(program))},
              client_->database, batching_);
}

void RespPipeline::Refuse(std::string_view error) {
  if (has_log()) order().Fail(end_place_, error);
  RespWriter(&PushPlace().bytes, version_).Error(error);
  Flush();
}

void RespPipeline::RefuseQueued(std::string_view why) {
  if (order_ != nullptr && !order_->empty()) handle().NoteFailure(why);
}

bool RespPipeline::MaySend(size_t reads) {
  return !closed_ && lanes_.size() == 0 && reads < limits_.operations_max &&
         outlet_->MayStart(reads);
}

void RespPipeline::Send(uint64_t place, wire::ClientRequest&& request) {
  const InputAge::Scope scope(input_age_, PlaceAt(place).arrival);
  if (node::IsReadRun(request)) request.connection = client_->id;
  if (request.IsWrite()) writes_.NoteRequest(request.bucket, request.key);
  front_->Submit(std::move(request), [anchor = anchor_, place](wire::ClientReply&& reply) {
    RespPipeline* const pipeline = *anchor;
    if (pipeline == nullptr || pipeline->closed_) return;
    pipeline->order_->OnReply(place, std::move(reply));
    pipeline->Continue();
  });
}

uint64_t RespPipeline::NewBatchId() {
  std::string name;
  AppendBigEndian64(&name, client_->id);
  AppendBigEndian64(&name, ++batches_sent_);
  // The time tells it from those of an earlier process, which numbered its clients alike.
  return Hash64(name, static_cast<uint64_t>(front_->now().wall.time_since_epoch().count())) | 1;
}

void RespPipeline::RunSteps(uint64_t place, RespOrderedProgram* program) {
  const InputAge::Scope scope(input_age_, PlaceAt(place).arrival);
  PlaceAt(place).since = front_->now().monotonic;  // waiting for others is not slow
  program->steps([anchor = anchor_, place](const Write& write) {
    RespPipeline* const pipeline = *anchor;
    if (pipeline == nullptr) return;
    pipeline->order_->EndSteps();
    if (place == pipeline->alone_place_) pipeline->is_alone_ = false;
    pipeline->Fill(place, write);
  });
}

void RespPipeline::Settle(const RespOrder::Command& command, wire::ClientReply&& reply,
                          RespOrder::SentAs sent_as) {
  using enum RespOrder::SentAs;
  Place& place = PlaceAt(command.place);
  if (command.program != nullptr) {
    if (command.place == alone_place_) is_alone_ = false;
    if (sent_as == kPartOfRun) {
      const std::string values = std::exchange(reply.result, {});
      reply.result.reserve(2 * values.size());
      RespWriter writer(&reply.result, place.version);
      RespWriteReply(values, &writer);
    }
    if (command.program->on_reply) command.program->on_reply(&reply.result);
    place.held_bytes += reply.result.size();
    held_bytes_ += reply.result.size();
    place.bytes = std::exchange(reply.result, {});
  } else {
    if (sent_as != kRequest) place.TakeResultOfPart();
    if (sent_as != kPartOfBatch && !command.writes) outlet_->NoteReply(RespBytesOfReply(reply));
  }
  TakeReply(command.place, 0, command.writes, std::move(reply));
}

// --- Operations

void RespPipeline::BeginOperation(uint64_t place, uint32_t part, wire::ClientRequest&& request,
                                  const RespLanes::Company& company) {
  const RespSlot slot = RespSlotOf(request.bucket, request.key);
  request.connection = client_ == nullptr ? 0 : client_->id;
  if (client_ != nullptr && request.IsWrite()) writes_.NoteRequest(request.bucket, request.key);
  lanes_.Add({place, part}, slot, std::move(request), company);
}

void RespPipeline::SubmitReady() {
  if (parts_ != nullptr && !closed_) BeginParts();
  while (!closed_ && lanes_.SubmitNext()) continue;
  if (order_ != nullptr && !order_->empty() && order_->Advance() && Flush()) outlet_->Wake();
}

void RespPipeline::Submit(uint64_t place, wire::ClientRequest&& request, RespLanes::Queue sent) {
  const InputAge::Scope scope(input_age_, PlaceAt(place).arrival);
  front_->Submit(std::move(request), [anchor = anchor_, sent](wire::ClientReply&& reply) {
    RespPipeline* const pipeline = *anchor;
    if (pipeline == nullptr || pipeline->closed_) return;
    pipeline->lanes_.OnReply(sent, std::move(reply));
    pipeline->Continue();
  });
}

void RespPipeline::SettlePart(RespLanes::Part part, wire::ClientReply&& reply,
                              RespLanes::SentAs sent_as) {
  PrefetchObject(PlaceAt(part.place));
  using enum RespLanes::SentAs;
  const bool writes = sent_as == kWrite || sent_as == kWriteInGroup;
  if (!writes) outlet_->NoteReply(RespBytesOfReply(reply));
  if (sent_as == kReadInGroup || sent_as == kWriteInGroup) PlaceAt(part.place).TakeResultOfPart();
  TakeReply(part.place, part.number, writes, std::move(reply));
}

void RespPipeline::Continue() {
  const bool open = Flush();
  SubmitReady();
  outlet_->Hold(memory_bytes());
  if (open) outlet_->Wake();
}

void RespPipeline::TakeReply(uint64_t number, uint32_t part, bool writes,
                             wire::ClientReply&& reply) {
  Place* const place = &PlaceAt(number);
  --place->open;
  place->writes |= writes;
  if (writes) writes_.NoteReply(reply);
  if (place->open == 0) Complete(place);
  if (place->gather == RespGather::kValues && place->held_bytes > limits_.held_bytes_max) {
    reply.error =
        Error{Code::kTooLarge, "too many values wait for an earlier one; read fewer keys at once"};
  }
  size_t bytes = 0;
  if (reply.error) {
    Fail(place, reply);
    if (has_log() && RespIsTemporary(*reply.error)) order().Fail(number, place->error);
    if (place->streamed) types::ReplyWriter(&place->results[part]).Error(place->error);
  } else if (place->gather == RespGather::kValues && place->failed > 0 && !place->streamed) {
    // The reply is the error.
  } else if (place->gather == RespGather::kCount) {
    if (const auto value = types::ReplyReader(reply.result).Next()) place->count += value->number;
  } else if (place->render != nullptr) {
    bytes = RespBytesOfReply(reply);
    place->reply = std::move(reply);
  } else {
    bytes = reply.result.size();
    (place->results.empty() ? place->reply.result : place->results[part]) = std::move(reply.result);
  }
  place->held_bytes += bytes;
  held_bytes_ += bytes;
}

void RespPipeline::Fail(Place* place, const wire::ClientReply& reply) {
  ++place->failed;
  const bool unknown = reply.error->code == Code::kUnknownOutcome;
  if (!place->error.empty() && (place->unknown || !unknown)) return;
  place->unknown = unknown;
  const bool starting = reply.error->code == Code::kUnavailable && IsStarting(front_->Status());
  place->error = RespErrorText(reply, starting);
}

void RespPipeline::TakeTime(const RespCommand& command, std::span<const std::string_view> words,
                            uint64_t places) {
  if (times_ == nullptr) return;
  const MonotonicTime since = front_->now().monotonic;
  const bool is_open =
      end_place_ > std::max(places, first_place_) && PlaceAt(end_place_ - 1).open > 0;
  // As in Redis, the time for which a client chooses to wait does not count.
  const bool may_wait = is_alone_ || (command.flags & RespCommand::kBlocks) != 0;
  if (!is_open || (may_wait && WaitsOnPurpose(command, words))) {
    const Duration took = front_->moment() - since;
    if (!times_->Count(command, took)) return;
    std::string sketch;
    RespTimes::Sketch(command, words, &sketch);
    return times_->Note(command, took, front_->now().wall, sketch, *client_);
  }
  Place& place = PlaceAt(end_place_ - 1);
  place.command = &command;
  place.since = since;
  RespTimes::Sketch(command, words, &place.sketch);
}

void RespPipeline::NotePop(RespPop pop, uint64_t places) {
  if (end_place_ <= std::max(places, first_place_) || silent_) return;
  PlaceAt(end_place_ - 1).pop = std::make_unique<RespPop>(std::move(pop));
}

void RespPipeline::Complete(Place* place) {
  if (place->command == nullptr) return;
  const RespCommand& command = *std::exchange(place->command, nullptr);
  const Duration took = front_->moment() - place->since;
  if (times_->Count(command, took)) {
    times_->Note(command, took, front_->now().wall, place->sketch, *client_);
  }
}

// --- Replies

void RespPipeline::RenderError(const Place& place, RespWriter* writer) {
  if (place.operations <= 1) return writer->Error(place.error);
  const bool has_written = place.writes && place.failed < place.operations;
  writer->Error(fmt::format("{}; this affected {} of {} keys, the others are done",
                            has_written ? RespHalfDoneText(place.error) : place.error, place.failed,
                            place.operations));
}

void RespPipeline::StreamValues(Place* place) {
  RespWriter writer(outlet_->out(), place->version);
  if (!place->streamed) {
    writer.Array(place->results.size());
    place->streamed = 0;
  }
  for (size_t& next = *place->streamed;
       next < place->results.size() && !place->results[next].empty(); ++next) {
    const std::string result = std::move(place->results[next]);
    RespWriteReply(result, &writer);
    const size_t bytes = std::min(result.size(), place->held_bytes);
    place->held_bytes -= bytes;
    held_bytes_ -= bytes;
  }
}

void RespPipeline::Render(Place* place) {
  if (place->streamed) return StreamValues(place);
  RespWriter writer(outlet_->out(), place->version);
  if (place->is_local && place->reply_of != nullptr && has_failed() &&
      order_->Refuses(first_place_ - 1)) {
    const std::string error = order_->ErrorInPlaceOf(*place->reply_of, place->bytes);
    if (!error.empty()) return writer.Error(error);
  }
  if (place->failed > 0) return RenderError(*place, &writer);
  if (place->render != nullptr) return place->render(place->reply, &writer);
  switch (place->gather) {
    case RespGather::kOne:
      outlet_->out()->append(place->bytes);
      if (place->operations > 0) RespWriteReply(place->reply.result, &writer);
      break;
    case RespGather::kValues:
      writer.Array(place->results.size());
      for (const std::string& result : place->results) RespWriteReply(result, &writer);
      break;
    case RespGather::kCount:
      writer.Integer(place->count);
      break;
    case RespGather::kAll:
      writer.Simple("OK");
      break;
  }
}

bool RespPipeline::MayWriteFollow() {
  if (has_failed()) return false;
  for (uint64_t number = first_place_; number < places_with_writes_; ++number) {
    const Place& place = PlaceAt(number);
    const bool is_refused = place.failed > 0 && place.failed == place.operations && !place.unknown;
    if (!is_refused && MayWrite(place.reply_of)) return true;
  }
  return is_in_command_ ? has_successor_ : outlet_->UnreadBytes() > 0;
}

bool RespPipeline::ErrorAwaitsWrites(const Place& first) const {
  return first.failed > 0 && lanes_.size() > 0 && places_with_writes_ > first_place_ + 1 &&
         RespInvitesRetry("-" + first.error);
}

void RespPipeline::EndWaiting() {
  // A client that hangs up sooner has not timed out. It wants no reply, or still reads.
  constexpr Duration kLateAfter = std::chrono::milliseconds(250);
  may_have_timed_out_ |= front_->now().monotonic >= *waits_since_ + kLateAfter;
  waits_since_.reset();
}

void RespPipeline::PutBackIfAbandoned(const Place& place, size_t start) {
  if (!may_have_timed_out_ || !outlet_->HasHungUp()) return;
  std::string& out = *outlet_->out();
  if (!RespPutBack(front_, *place.pop, std::string_view(out).substr(start))) return;
  out.resize(start);
  RespWriter(&out, place.version)
      .Error("ERR nothing popped: the client hung up before the reply; keep the connection open");
}

void RespPipeline::Review(Place* place, size_t start) {
  std::string& out = *outlet_->out();
  const std::string_view reply = std::string_view(out).substr(start);
  if (reply.empty()) return;
  const bool is_error = reply.front() == '-';
  const bool is_lost = is_error && closes_on_unknown_ && RespEndsStandaloneConnection(reply);
  if (is_error && !is_lost && RespInvitesRetry(reply) && MayWriteFollow())
    RespForbidRetry(&out, start);
  if (is_error) RespUnquoteScriptReply(&out, start);
  if (statistics_ != nullptr) {
    statistics_->CountReply(place->reply_of, std::string_view(out).substr(start));
  }
  // Nothing else tells a client without replies that its commands have stopped.
  if (is_lost || (place->silent && has_failed() && order_->Refuses(first_place_)))
    place->closes = true;
  if (is_lost || place->silent) out.resize(start);
}

bool RespPipeline::Flush() {
  while (!closed_ && first_place_ < end_place_ && PlaceAt(first_place_).open == 0 &&
         !ErrorAwaitsWrites(PlaceAt(first_place_))) {
    if (waits_since_) EndWaiting();
    Place& place = PlaceAt(first_place_++);
    const size_t start = outlet_->out()->size();
    Render(&place);
    if (place.pop != nullptr) PutBackIfAbandoned(place, start);
    Review(&place, start);
    if (!pushed_.empty() && pushed_.begin()->first == first_place_) {
      outlet_->out()->append(pushed_.extract(pushed_.begin()).mapped());
    }
    const bool closes = place.closes;
    held_bytes_ -= place.held_bytes;
    std::string bytes = std::move(place.bytes);
    std::string sketch = std::move(place.sketch);
    // Cheaper than to assign a new one, text by text.
    std::destroy_at(&place);
    std::construct_at(&place);
    if (bytes.capacity() > place.bytes.capacity() && bytes.capacity() <= kKeptBytesMax) {
      bytes.clear();
      place.bytes = std::move(bytes);
    }
    if (sketch.capacity() <= kKeptBytesMax) place.sketch = std::move(sketch);
    if (closes) Close();
  }
  if (!closed_ && Awaits()) {
    if (!waits_since_) waits_since_ = front_->now().monotonic;
    Place& first = PlaceAt(first_place_);
    const bool is_large = first.gather == RespGather::kValues && first.failed == 0 &&
                          first.held_bytes > kGatheredBytesMax;
    if (is_large || first.streamed) StreamValues(&first);
  }
  if (alone_ && is_alone_ && !closed_ && first_place_ == alone_place_) BeginAlone();
  return !closed_;
}

}  // namespace eddy::server

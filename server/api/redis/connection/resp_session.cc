#include "server/api/redis/connection/resp_session.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/text/words.h"
#include "node/routing/bucket.h"
#include "server/api/redis/programs/resp_blocking.h"
#include "server/api/redis/programs/resp_program.h"
#include "server/api/redis/programs/resp_put_back.h"
#include "server/api/redis/programs/resp_transaction.h"
#include "server/api/redis/programs/resp_wait.h"
#include "server/api/redis/resp_access.h"
#include "server/api/redis/resp_call.h"
#include "server/api/redis/resp_command.h"
#include "server/api/redis/resp_error.h"

namespace eddy::server {

namespace {

// What a browser, or a script that was tricked, sends first to a door that it takes for HTTP.
// Lines like these come before a body which an attacker may have filled with commands.
bool IsHttp(std::string_view word) { return WordIs(word, "POST") || WordIs(word, "HOST:"); }

bool IsScript(const RespCommand* command) { return command != nullptr && RespIsScript(*command); }

// What a client sends to learn about the master and to hear of changes.
bool IsForSentinel(const RespCommand& command) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"AUTH", "HELLO", "INFO", "PING", "PSUBSCRIBE", "PUNSUBSCRIBE", "QUIT", "RESET", "ROLE",
       "SUBSCRIBE", "UNSUBSCRIBE"});
  return command.name.starts_with("SENTINEL") || std::ranges::count(kNames, command.name) > 0;
}

bool IsOnSentinelPort(const RespCommand& command) {
  return IsForSentinel(command) || command.name.starts_with("CLIENT") ||
         command.name.starts_with("COMMAND");
}

// A command that concerns only its own connection does no harm when it is late or follows a
// failure, and the commands after it may depend on it, as on SELECT.
bool MayRunLate(const RespCommand& command) {
  if ((command.flags & RespCommand::kDoor) != RespCommand::kDoor) return false;
  if ((command.flags & RespCommand::kAdmin) != 0) return IsForSentinel(command);
  return !command.name.ends_with("PUBLISH") && command.name != "SCRIPT|FLUSH";
}

// Only a bounded number of its keys are in flight.
bool RunsInParts(const RespCommand& command) {
  static constexpr auto kNames =
      std::to_array<std::string_view>({"DEL", "EXISTS", "MGET", "TOUCH", "UNLINK"});
  return std::ranges::count(kNames, command.name) > 0;
}

class RespSession final : public Session {
 public:
  RespSession(Front* front, Outlet* outlet, RespOptions options)
      : front_(front),
        outlet_(outlet),
        options_(std::move(options)),
        clients_(options_.clients == nullptr ? &alone_ : options_.clients),
        parser_(options_.parser),
        pipeline_(front, outlet, options_.pipeline),
        turn_(&clients_->turns(), [outlet] { outlet->Wake(); }),
        state_share_(options_.state_memory) {
    client_.peer_address = options_.peer_address;
    client_.local_address = options_.local_address;
    client_.connected_at = client_.active_at = front->now().monotonic;
    client_.port = options_.port;
    client_.database = RespDatabaseAt(options_.port, 0);
    client_.pipeline = &pipeline_;
    client_.outlet = outlet;
    clients_->Add(&client_);
    pipeline_.TellTimes(&clients_->times(), &client_);
    pipeline_.TellReplies(&clients_->statistics());
    if (options_.port == RespPort::kStandalone) pipeline_.CloseOnUnknownOutcome();
  }

  ~RespSession() override {
    RespGiveUpWait(&client_);
    clients_->Remove(&client_);
  }

  size_t Consume(std::string_view input) override {
    if (!known_) {
      known_ = true;
      if (options_.authority != nullptr) {
        client_.user = options_.authority->UserOf(outlet_->certified_name());
      }
    }
    const MonotonicTime now = front_->now().monotonic;
    size_t taken = 0;
    is_held_ = lacks_input_ = false;
    while (pipeline_.HasRoom()) {
      if (outlet_->out()->size() >= options_.output_bytes_max) {
        outlet_->Wake();
        break;
      }
      const auto size = parser_.Next(input.substr(taken));
      if (!size) {
        End("ERR " + size.error().text);
        break;
      }
      lacks_input_ = *size == 0;
      if (lacks_input_) break;
      if (pipeline_.has_failed() && pipeline_.order().IsStillArriving(parsed_bytes_ + *size)) {
        pipeline_.AnswerAndClose({});
        break;
      }
      const std::span<const std::string_view> words = parser_.arguments();
      const RespCommand* const command = words.empty() ? nullptr : FindRespCommand(words);
      is_held_ =
          clients_->pause().active() && command != nullptr && clients_->pause().Holds(*command);
      if (is_held_) break;
      const bool has_log = IsForLog(command);
      if (pipeline_.Awaits() && !MayFollow(command, words, has_log)) {
        pipeline_.AwaitReplies();
        break;
      }
      if (pipeline_.gathers() &&
          !(pipeline_.GatheredIsLast() && !pipeline_.silent() && IsScript(command))) {
        pipeline_.EndGathering();
        continue;
      }
      const ClientTurns::Command work{.bytes = *size,
                                      .words = words.size(),
                                      .unanswered = pipeline_.unanswered(),
                                      .bytes_behind = input.size() - taken - *size};
      if (!MayRunInTurn(now, command, work)) break;
      taken += *size;
      parsed_bytes_ += *size;
      if (words.empty()) continue;
      if (!failed_slots().empty()) failed_slots().NoteParsed(parsed_bytes_);
      pipeline_.BeginCommand(command, has_log ? clients_->BatchingOf(client_.database) : nullptr,
                             taken < input.size());
      Run(command, words);
    }
    if (pipeline_.gathers()) pipeline_.EndGathering();
    pipeline_.SubmitReady();
    outlet_->Hold(pipeline_.memory_bytes());
    left_bytes_ = input.size() - taken;
    if (!failed_slots().empty()) NoteErrorsLeft(left_bytes_);
    if (awaiting()) pipeline_.NoteWaiting(now);
    if (left_bytes_ == 0 && awaiting()) turn_.NoteWaiting(now, pipeline_.unanswered());
    ReviewTurn();
    return taken;
  }

  size_t MessageBytes(std::string_view /*left*/) const override { return parser_.known_bytes(); }
  bool paused() const override {
    if (is_held_) return true;
    // Most clients send nothing before its reply, and to stop reading costs two system calls.
    if (pipeline_.is_alone() && left_bytes_ == 0) return false;
    return !pipeline_.HasRoom() && !(waits() && left_bytes_ < kLeftBytesMax);
  }
  bool awaiting() const override { return (pipeline_.Awaits() || is_held_) && !waits(); }
  bool waits() const override { return client_.waits != nullptr || client_.waits_for_replicas; }
  // The rest of an RDB file is of use to nobody.
  bool outlasts_client() const override { return client_.on_resume == nullptr; }
  void BeforeSend() override {
    // An UNSUBSCRIBE may have taken effect.
    if (state_share_.bytes() > 0) state_share_.Set(StateBytes());
    const uint64_t answered = pipeline_.places() - pipeline_.unanswered();
    turn_.NoteReplies(answered - std::exchange(answered_, answered), outlet_->unsent_bytes());
    ReviewTurn();
    if (!failed_slots().empty() && !pipeline_.closed()) NoteErrorsLeft(outlet_->UnreadBytes());
    if (!pipeline_.has_failed() || pipeline_.Awaits() || pipeline_.closed()) return;
    const size_t unread = outlet_->UnreadBytes();
    pipeline_.order().NoteAnswered({.parsed = parsed_bytes_, .arrived = parsed_bytes_ + unread});
    // The input ends inside a command, or inside a transaction whose MULTI has got an error.
    const bool lacks_exec = client_.transaction != nullptr && client_.transaction->open;
    const bool is_arriving = unread == 0 ? lacks_exec : lacks_input_ && unread == left_bytes_;
    if (is_arriving) pipeline_.AnswerAndClose({});
  }
  void Resume() override {
    pipeline_.SubmitReady();
    if (client_.on_resume != nullptr) client_.on_resume();
  }
  void Rest() override {
    pipeline_.Rest();
    outlet_->Hold(pipeline_.memory_bytes());
  }

 private:
  FailedSlots& failed_slots() { return pipeline_.failed_slots(); }

  void NoteErrorsLeft(size_t unread_bytes) {
    failed_slots().NoteAnswered(pipeline_.places() - pipeline_.unanswered(),
                                parsed_bytes_ + unread_bytes);
  }

  RespSlot SlotOfCommand(const RespCommand& command,
                         std::span<const std::string_view> words) const {
    const std::string bucket = node::BucketTable::RedisBucket(client_.database);
    std::optional<RespSlot> slot;
    const auto add = [&](std::string_view key) {
      const RespSlot own = RespSlotOf(bucket, key);
      slot = slot.value_or(own) == own ? own : RespSlot::kAll;
    };
    if (bucket.starts_with(ring::kTogetherPrefix)) return RespSlotOf(bucket, {});
    for (const RespKey& key : RespKeysOf(command, words)) add(key.key);
    if (command.name == "EXEC" && client_.transaction != nullptr) {
      for (const std::string& key : client_.transaction->keys) add(key);
    }
    return slot.value_or(RespSlot::kAll);
  }

  bool MayRunInTurn(MonotonicTime now, const RespCommand* command, ClientTurns::Command work) {
    if (command == nullptr || pipeline_.has_failed()) return true;
    if (const RespTransaction* const transaction = client_.transaction.get()) {
      if (RespIsQueued(client_, *command)) return true;
      work.bytes += transaction->bytes;
      work.queued = transaction->commands.size();
    }
    if (turn_.MayRun(now, work)) return true;
    is_held_ = !pipeline_.Awaits();
    pipeline_.AwaitReplies();
    return false;
  }

  void ReviewTurn() {
    if (!turn_.has_used_turn()) return;
    const bool is_blocked = client_.waits != nullptr && client_.waits->IsBlocked();
    if (is_blocked || !pipeline_.Awaits()) turn_.EndTurn(front_->moment());
  }

  // EDDY.GET, EDDY.PUT and EDDY.DEL name a bucket of their own.
  bool IsForLog(const RespCommand* command) const {
    return clients_->logged_databases[client_.database] &&
           !(command != nullptr && command->first_key == 2 && command->group == "eddy");
  }

  // Whether the command may be parsed before the earlier ones are answered.
  bool MayFollow(const RespCommand* command, std::span<const std::string_view> words,
                 bool has_log) {
    if (has_log != pipeline_.has_log()) return false;
    // A waiting subscription decides what other commands answer, and no message may precede its
    // confirmation.
    const bool is_subscription = command != nullptr && command->name.ends_with("SUBSCRIBE");
    const bool has_subscription = clients_->subscriptions().IsWaiting(client_);
    if (is_subscription || has_subscription) return is_subscription && has_subscription;
    if (!has_log) {
      // Gathered scripts and the waits of a tracking client could not be refused once they are
      // parsed, and they would wait for the earlier commands anyway.
      if (IsScript(command)) return pipeline_.has_slots() || pipeline_.gathers();
      const bool is_tracked_wait =
          command != nullptr &&
          ((command->flags & RespCommand::kBlocks) != 0 || command->NamesStreams()) &&
          clients_->tracking().ModeOf(client_) != nullptr;
      return !pipeline_.has_slots() && !is_tracked_wait;
    }
    return command == nullptr || pipeline_.order().MayFollow(*command) ||
           RespIsQueued(client_, *command) ||
           (command->name == "SELECT" && RespSelectsOwnDatabase(client_, words.back()));
  }

  // Empty: neither an earlier failure nor a stall of this node keeps a command from running.
  std::string TemporaryRefusal(const RespCommand& command,
                               std::span<const std::string_view> words) {
    if (pipeline_.has_failed()) return RespErrorText(pipeline_.order().Refusal(), false);
    std::optional<Error> refusal;
    if (!failed_slots().empty()) {
      refusal = failed_slots().RefusalOf(SlotOfCommand(command, words), pipeline_.places());
    }
    if (!refusal) {
      refusal = front_->RefuseIfLate();
      if (refusal && !pipeline_.has_log()) {
        failed_slots().Add(SlotOfCommand(command, words), pipeline_.places(), refusal->text);
      }
    }
    return refusal ? RespErrorText({.error = refusal}, false) : std::string();
  }

  void Run(const RespCommand* command, std::span<const std::string_view> words) {
    client_.active_at = front_->now().monotonic;
    clients_->CountCommand();
    pipeline_.AllowReadRuns(clients_->sends_read_runs);
    if (!pipeline_.has_log()) {
      pipeline_.AllowSlotBatches(pipeline_.is_pipelined() ? clients_->BatchingOf(client_.database)
                                                          : nullptr);
    }
    pipeline_.set_silent(std::exchange(client_.skips_reply, false) || client_.replies_off);
    command == nullptr ? RunUnknown(words) : RunKnown(command, words);
    pipeline_.EndCommand();
  }

  void RunKnown(const RespCommand* command, std::span<const std::string_view> words) {
    client_.last_command = command->name;
    client_.left_sentinel = client_.left_sentinel || !IsForSentinel(*command);
    const RespCall call{*command, words, *front_, pipeline_, client_, *clients_, options_};
    const auto reject = [&] {
      RespSpoil(&client_);
      clients_->statistics().CountRejection(*command);
    };
    if (client_.port == RespPort::kSentinel && !IsOnSentinelPort(*command)) {
      reject();
      return call.Error(fmt::format("ERR unknown command '{}': this port is only a Sentinel",
                                    command->LowerName()));
    }
    if (!command->TakesArguments(words.size())) {
      reject();
      return call.WrongArity();
    }
    // Each key is an operation. The node would refuse some, and leave the command half done.
    constexpr size_t kCommandKeysMax = 65'536;
    const bool runs_in_parts =
        words.size() > kCommandKeysMax && RunsInParts(*command) && !RespIsQueued(client_, *command);
    if (words.size() > kCommandKeysMax && !runs_in_parts &&
        RespKeysOf(*command, words).size() > kCommandKeysMax) {
      reject();
      return call.Error(
          fmt::format("ERR a command takes up to {} keys; send several", kCommandKeysMax));
    }
    // A client that has not logged in is `default` as soon as that needs no password.
    if (client_.user.empty()) client_.user = options_.authority->UserOf({});
    const std::string denied =
        RespDenial(options_.authority, RespAskerOf(client_), *command, words);
    const bool runs_now =
        denied.empty() && !MayRunLate(*command) && !RespIsQueued(client_, *command);
    const std::string refusal = runs_now ? TemporaryRefusal(*command, words) : std::string();
    if (!denied.empty() || !refusal.empty()) {
      // As in Redis, a refused EXEC ends the transaction.
      if (command->name == "EXEC") client_.transaction.reset();
      reject();
      if (refusal.empty()) return call.Error(denied);
      if (command->name == "WATCH") RespNoteRefusedWatch(&client_);
      return pipeline_.Refuse(refusal);
    }
    if (client_.port == RespPort::kStandalone && command->group == "cluster") {
      reject();
      // Clients probe with CLUSTER commands, and compare the error with this text.
      return call.Error("ERR This instance has cluster support disabled");
    }
    if (IsListening() && !MayListener(*command)) {
      return call.Error(
          fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / "
                      "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
                      "context",
                      command->LowerName()));
    }
    if (!HasMemoryFor(*command, words)) {
      RespDropQueued(&client_);
      if (command->name == "WATCH") RespNoteRefusedWatch(&client_);
      state_share_.Set(StateBytes());
      return call.Error(
          "OOM the transactions and subscriptions of this node's clients have reached their "
          "memory limit; send smaller ones, or raise memory_limit");
    }
    if (!clients_->monitors().empty()) {
      clients_->monitors().Show(client_, *command, words, front_->now().wall);
    }
    if (!RespQueue(call)) {
      const uint64_t places = pipeline_.places();
      // EXEC ends the transaction that has its keys.
      const auto slot_of_exec =
          client_.transaction != nullptr && command->name == "EXEC" && !pipeline_.has_log()
              ? std::optional(SlotOfCommand(*command, words))
              : std::nullopt;
      if (clients_->tracking().empty() || !RespRunOwnWrite(call)) command->handler(call);
      if (runs_now && pipeline_.HasOpenSteps(places)) {
        pipeline_.SetSlotOfSteps(slot_of_exec ? *slot_of_exec : SlotOfCommand(*command, words));
      }
      pipeline_.TakeTime(*command, words, places);
      if (RespIsPop(*command)) pipeline_.NotePop({client_.database, PackWords(words)}, places);
    }
    if (!clients_->tracking().empty()) clients_->tracking().Note(call);
    state_share_.Set(StateBytes());
  }

  size_t StateBytes() const {
    return RespTransactionBytes(client_) + clients_->channels().BytesOf(&client_) +
           clients_->subscriptions().BytesOf(client_);
  }

  // At the limit only connections that hold much are refused, and all of them at twice the limit.
  bool HasMemoryFor(const RespCommand& command, std::span<const std::string_view> words) const {
    constexpr size_t kSmallStateBytes = 64 * 1024;
    const MemoryAccount* const account = options_.state_memory;
    if (account == nullptr || !account->full()) return true;
    const bool subscribes =
        command.name.ends_with("SUBSCRIBE") && !command.name.ends_with("UNSUBSCRIBE");
    if (!subscribes && command.name != "WATCH" && !RespIsQueued(client_, command)) return true;
    size_t bytes = state_share_.bytes();
    for (const std::string_view word : words) bytes += word.size();
    return bytes < kSmallStateBytes && account->bytes() < 2 * account->bytes_max();
  }

  // A client of RESP2 could not tell replies from messages.
  bool IsListening() {
    const RespChannels& channels = clients_->channels();
    return pipeline_.version() == RespVersion::k2 && channels.CountOf(&client_) > 0;
  }
  static bool MayListener(const RespCommand& command) {
    return command.name.ends_with("SUBSCRIBE") || command.name == "PING" ||
           command.name == "QUIT" || command.name == "RESET";
  }

  void RunUnknown(std::span<const std::string_view> words) {
    if (IsHttp(words[0])) {
      return End("ERR this port speaks RESP, not HTTP; HTTP has a port of its own");
    }
    RespSpoil(&client_);
    pipeline_.Answer().Error(RespUnknownCommandText(words));
  }

  void End(std::string_view error) {
    std::string last;
    RespWriter(&last, pipeline_.version()).Error(error);
    pipeline_.AnswerAndClose(std::move(last));
  }

  // That a client may send while it waits for a key, before it is read from no more.
  static constexpr size_t kLeftBytesMax = 64 * 1024;

  Front* const front_;
  bool known_ = false;  // whether it was seen who the client is
  Outlet* const outlet_;
  const RespOptions options_;
  RespClients alone_;
  RespClients* const clients_;
  RespClient client_;
  RespParser parser_;
  RespPipeline pipeline_;
  ClientTurns::Connection turn_;
  uint64_t answered_ = 0;  // places whose replies turn_ has heard of
  bool is_held_ = false;   // the next command, by CLIENT PAUSE or until its turn
  MemoryShare state_share_;
  size_t left_bytes_ = 0;     // of the input, by the last Consume
  bool lacks_input_ = false;  // they hold no whole command
  uint64_t parsed_bytes_ = 0;
};

}  // namespace

std::unique_ptr<Session> MakeRespSession(Front* front, Outlet* outlet, RespOptions options) {
  return std::make_unique<RespSession>(front, outlet, std::move(options));
}

}  // namespace eddy::server

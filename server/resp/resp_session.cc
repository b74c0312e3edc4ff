#include "server/resp/resp_session.h"

#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "server/resp/resp_access.h"
#include "server/resp/resp_blocking.h"
#include "server/resp/resp_call.h"
#include "server/resp/resp_command.h"
#include "server/resp/resp_transaction.h"

namespace eddy::server {

namespace {

// What a browser, or a script that was tricked, sends first to a door that it takes for HTTP.
// Lines like these come before a body which an attacker may have filled with commands.
bool IsHttp(std::string_view word) { return WordIs(word, "POST") || WordIs(word, "HOST:"); }

bool IsScript(std::span<const std::string_view> words) {
  const RespCommand* const command = words.empty() ? nullptr : FindRespCommand(words);
  return command != nullptr && RespIsScript(*command);
}

class RespSession final : public Session {
 public:
  RespSession(Front* front, Outlet* outlet, RespOptions options)
      : front_(front),
        outlet_(outlet),
        options_(std::move(options)),
        clients_(options_.clients == nullptr ? &alone_ : options_.clients),
        parser_(options_.parser),
        pipeline_(front, outlet, options_.pipeline) {
    client_.peer_address = options_.peer_address;
    client_.local_address = options_.local_address;
    client_.connected_at = client_.active_at = front->now().monotonic;
    client_.pipeline = &pipeline_;
    clients_->Add(&client_);
    pipeline_.TellTimes(&clients_->times(), &client_);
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
    size_t taken = 0;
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
      if (*size == 0) break;
      if (pipeline_.has_slots() && !IsScript(parser_.arguments())) {
        pipeline_.AwaitSlots();
        break;
      }
      if (pipeline_.gathers() && !(pipeline_.GatheredIsLast() && IsScript(parser_.arguments()))) {
        pipeline_.EndGathering();
        continue;
      }
      taken += *size;
      if (!parser_.arguments().empty()) Run(parser_.arguments());
    }
    if (pipeline_.gathers()) pipeline_.EndGathering();
    outlet_->Hold(pipeline_.memory_bytes());
    left_bytes_ = input.size() - taken;
    return taken;
  }

  size_t MessageBytes(std::string_view /*left*/) const override { return parser_.known_bytes(); }
  bool paused() const override {
    // Most clients send nothing before its reply, and to stop reading costs two system calls.
    if (pipeline_.is_alone() && left_bytes_ == 0) return false;
    return !pipeline_.HasRoom() && !(waits() && left_bytes_ < kLeftBytesMax);
  }
  bool awaiting() const override { return pipeline_.Awaits() && !waits(); }
  bool waits() const override { return client_.waits != nullptr; }
  void Resume() override { pipeline_.SubmitReady(); }
  void Rest() override {
    pipeline_.Rest();
    outlet_->Hold(pipeline_.memory_bytes());
  }

 private:
  void Run(std::span<const std::string_view> words) {
    client_.active_at = front_->now().monotonic;
    clients_->CountCommand();
    const RespCommand* command = FindRespCommand(words);
    if (command == nullptr) return RunUnknown(words);
    client_.last_command = command->name;
    const RespCall call{*command, words, *front_, pipeline_, client_, *clients_, options_};
    const auto refuse = [&](std::string_view error) {
      RespSpoil(&client_);
      call.Error(error);
    };
    if (!command->TakesArguments(words.size())) {
      RespSpoil(&client_);
      return call.WrongArity();
    }
    // A client that has not logged in is `default` as soon as that needs no password.
    if (client_.user.empty()) client_.user = options_.authority->UserOf({});
    const std::string denied =
        RespDenial(options_.authority, RespAskerOf(client_), *command, words);
    if (!denied.empty()) {
      // As in Redis, a refused EXEC ends the transaction.
      if (command->name == "EXEC") client_.transaction.reset();
      return refuse(denied);
    }
    if (IsListening() && !MayListener(*command)) {
      return call.Error(
          fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / "
                      "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
                      "context",
                      command->LowerName()));
    }
    if (!clients_->monitors().empty()) {
      clients_->monitors().Show(client_, *command, words, front_->now().wall);
    }
    if (!RespQueue(call)) {
      const uint64_t places = pipeline_.places();
      command->handler(call);
      pipeline_.TakeTime(*command, words, places);
    }
    if (!clients_->tracking().empty()) clients_->tracking().Note(call);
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
  size_t left_bytes_ = 0;  // of the input, by the last Consume
};

}  // namespace

std::unique_ptr<Session> MakeRespSession(Front* front, Outlet* outlet, RespOptions options) {
  return std::make_unique<RespSession>(front, outlet, std::move(options));
}

}  // namespace eddy::server

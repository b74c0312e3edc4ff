#include "client/library/client.h"

#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "base/check.h"
#include "eddy/eddy.h"

namespace eddy::library {

namespace {

// Of requests that have no answer yet; one that is larger goes alone.
constexpr size_t kInFlightBytesMax = 64 * 1024 * 1024;
// Redis has some hundreds; others are asked for anew each time.
constexpr size_t kCommandsMax = 1024;
// To wait for an answer; the client asks for it all the same, and then says that it is late.
constexpr Duration kLeast = std::chrono::milliseconds(1);

client::ClientOptions WithoutWindow(client::ClientOptions made) {
  // Calls are counted before they get there.
  made.window = made.window_bytes = std::numeric_limits<size_t>::max();
  return made;
}

size_t BytesOf(const eddy_request& request) {
  const auto* const put = std::get_if<wire::PutAction>(&request.request.action);
  return request.request.key.size() + request.words.size() +
         (put == nullptr ? 0 : put->value.size());
}

WallTime ExpiryIn(std::chrono::milliseconds ttl) {
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  // For ever, if there is no such moment.
  return ttl < WallTime::max().time_since_epoch() - now ? WallTime(now + ttl) : WallTime::max();
}

}  // namespace

}  // namespace eddy::library

using eddy::Code;
using eddy::Error;
using eddy::library::MakeCommandReply;
using eddy::library::MakeConditionalReply;
using eddy::library::MakeReply;

eddy_client::eddy_client(eddy_options options)
    : in_flight_max_(options.in_flight_max), wrong_(options.wrong), options_(options.client) {
  if (!wrong_ && options.tls) {
    auto loaded = eddy::tls::Context::Load(options.tls_files, eddy::tls::Trust::kServer);
    if (loaded) {
      tls_ = *std::move(loaded);
    } else {
      wrong_ = loaded.error();
    }
  }
  options_.tls = tls_.get();
  StartThread();
}

eddy_client::eddy_client(const eddy_client* inherited)
    : in_flight_max_(inherited->in_flight_max_),
      wrong_(inherited->wrong_),
      options_(inherited->options_) {
  StartThread();
}

void eddy_client::StartThread() {
  wakes_ = ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (wakes_ < 0)
    wrong_ = Error{Code::kIo, "the process has no file descriptor left: raise ulimit -n"};
  client_.emplace(eddy::library::WithoutWindow(options_));
  // Signals are the program's affair, and a thread inherits which ones it takes.
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = std::thread([this] { Run(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

eddy_client::~eddy_client() {
  if (wakes_ >= 0) ::close(wakes_);
}

eddy_client* eddy_client::Latest() {
  eddy_client* latest = this;
  while (eddy_client* const next = latest->successor_.load()) latest = next;
  return latest;
}

eddy_client& eddy_client::OfThisProcess() {
  eddy_client* const latest = Latest();
  if (latest->process_ == ::getpid()) return *latest;
  auto* const made = new eddy_client(latest);
  eddy_client* other = nullptr;
  if (latest->successor_.compare_exchange_strong(other, made)) return *made;
  // Another thread of this process was quicker.
  Close(made);
  return *other;
}

void eddy_client::Close(eddy_client* client) {
  // A client of an earlier process is left as it is: its thread may have been changing it.
  client = client->Latest();
  if (client->process_ != ::getpid()) return;
  {
    const std::lock_guard lock(client->mutex_);
    client->closing_ = true;
  }
  if (client->IsOwnThread()) {
    client->deletes_itself_ = true;
    return;
  }
  client->Wake();
  client->thread_.join();
  delete client;
}

void eddy_client::Wake() {
  // Full is as good as written.
  if (wakes_ >= 0) (void)::eventfd_write(wakes_, 1);
}

// ---- Any thread

void eddy_client::Submit(std::unique_ptr<eddy_request> request, Done done) {
  if (request->session) {
    done = [done = std::move(done), session = *std::move(request->session),
            bucket = request->request.bucket,
            key = request->request.key](std::unique_ptr<eddy_reply> reply) mutable {
      session.Note(bucket, key, reply->reply.seen, reply->reply.primaries);
      reply->session = session.ToText();
      done(std::move(reply));
    };
  }
  Call call{.request = std::move(request), .done = std::move(done)};
  call.bytes = eddy::library::BytesOf(*call.request);
  const eddy::Duration asked = call.request->request.deadline;
  std::unique_lock lock(mutex_);
  const auto has_room = [&] {
    return in_flight_ == 0 || (in_flight_ < in_flight_max_ &&
                               in_flight_bytes_ + call.bytes <= eddy::library::kInFlightBytesMax);
  };
  if (!IsOwnThread()) changed_.wait(lock, has_room);
  call.deadline = eddy::client::TimeIn(asked == eddy::Duration::zero() ? options_.timeout : asked);
  ++in_flight_;
  in_flight_bytes_ += call.bytes;
  waiting_.push_back(std::move(call));
  // With the lock: the callback may close the client, and nothing here may touch it after that.
  if (waiting_.size() == 1) Wake();
}

std::unique_ptr<eddy_reply> eddy_client::Execute(std::unique_ptr<eddy_request> request) {
  if (IsOwnThread()) {
    return MakeReply(
        {Code::kInvalidArgument, "a callback would wait for itself: submit the request instead"});
  }
  std::unique_ptr<eddy_reply> answer;
  std::mutex mutex;
  std::condition_variable answered;
  Submit(std::move(request), [&](std::unique_ptr<eddy_reply> reply) {
    const std::lock_guard lock(mutex);
    answer = std::move(reply);
    answered.notify_one();
  });
  std::unique_lock lock(mutex);
  answered.wait(lock, [&] { return answer != nullptr; });
  return answer;
}

eddy::Result<eddy::client::ClientOptions> eddy_client::Access() const {
  if (wrong_) return std::unexpected(*wrong_);
  return options_;
}

void eddy_client::Drain() {
  if (IsOwnThread()) return;
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return in_flight_ == 0; });
}

// ---- Its own thread

void eddy_client::Run() {
  std::vector<Call> calls;
  while (TakeWaiting(&calls)) {
    for (Call& call : calls) Start(std::move(call));
    calls.clear();
    client_->Poll(std::chrono::hours(1), wakes_);
  }
  client_.reset();
  if (deletes_itself_) {
    thread_.detach();
    delete this;
  }
}

bool eddy_client::TakeWaiting(std::vector<Call>* calls) {
  // Before the look: what comes after it wakes again.
  eventfd_t woken;
  if (wakes_ >= 0) (void)::eventfd_read(wakes_, &woken);
  const std::lock_guard lock(mutex_);
  calls->swap(waiting_);
  return !(closing_ && in_flight_ == 0);
}

void eddy_client::Finish(Call& call, std::unique_ptr<eddy_reply> reply) {
  call.done(std::move(reply));
  // A child that was forked in the callback would go on to read its parent's answers.
  CHECK(process_ == ::getpid());
  bool last;
  {
    const std::lock_guard lock(mutex_);
    --in_flight_;
    in_flight_bytes_ -= call.bytes;
    last = closing_ && in_flight_ == 0;
  }
  changed_.notify_all();
  // Nobody else would end the wait that comes next.
  if (last) Wake();
}

void eddy_client::Start(Call call) {
  eddy_request& request = *call.request;
  const auto& wrong = wrong_ ? wrong_ : request.wrong;
  if (wrong) return Finish(call, MakeReply(*wrong));
  if (!request.command.empty()) return StartCommand(std::move(call));
  auto* const put = std::get_if<eddy::wire::PutAction>(&request.request.action);
  if (put != nullptr && request.ttl) {
    // A node counts the duration from its own clock. One of version 0.6 takes the time instead.
    put->expires_at = eddy::library::ExpiryIn(*request.ttl);
    if (put->expires_at != eddy::WallTime::max()) put->ttl = *request.ttl;
  }
  if (eddy::lattice::Metadata metadata(request.metadata); !metadata.empty()) {
    const eddy::Status ok = put != nullptr
                                ? metadata.Check()
                                : eddy::Fail(Code::kInvalidArgument, "only a put has metadata");
    if (!ok) return Finish(call, MakeReply(ok.error()));
    put->metadata = std::move(metadata);
  }
  const auto* const page = std::get_if<eddy::wire::RangeAction>(&request.request.action);
  if (page != nullptr && page->IsWrite() && page->range.IsUnbounded() &&
      !request.deletes_all_rows) {
    return Finish(call,
                  MakeReply({Code::kInvalidArgument,
                             "nothing deleted: give a bound, or ask for all rows of the key"}));
  }
  const bool conditional = request.version.has_value();
  if (conditional) request.request.action = eddy::library::ConditionalAction(request);
  const bool once = std::holds_alternative<eddy::wire::EditAction>(request.request.action);
  eddy::wire::ClientRequest sent = std::move(request.request);
  client_->Submit(
      std::move(sent),
      [this, call = std::move(call), conditional, is_page = page != nullptr](auto reply) mutable {
        Finish(call, conditional ? MakeConditionalReply(std::move(reply))
                     : is_page   ? eddy::library::MakePageReply(std::move(reply))
                                 : MakeReply(std::move(reply)));
      },
      once);
}

void eddy_client::StartCommand(Call call) {
  eddy_request& request = *call.request;
  const auto left =
      std::chrono::duration_cast<eddy::Duration>(call.deadline - std::chrono::steady_clock::now());
  eddy::wire::ClientRequest sent{.bucket = request.request.bucket,
                                 .key = request.request.key,
                                 .quorum = request.request.quorum,
                                 .deadline = std::max<eddy::Duration>(left, eddy::library::kLeast),
                                 .seen = request.request.seen};
  const bool changes = changing_.contains(request.command);
  if (changes) {
    sent.action = eddy::wire::EditAction{.words = std::move(request.words)};
  } else {
    sent.action = eddy::wire::GetAction{.words = request.words};
  }
  const bool once = !request.may_repeat;
  auto answered = [this, call = std::move(call), changes](auto reply) mutable {
    const std::string& command = call.request->command;
    if (reply.error && reply.error->code == Code::kUnsupported) {
      if (!changes) {
        if (changing_.size() >= eddy::library::kCommandsMax) changing_.clear();
        changing_.insert(command);
        return StartCommand(std::move(call));
      }
      // Nobody here knows it yet: it may be a look all the same.
      changing_.erase(command);
    }
    Finish(call, MakeCommandReply(std::move(reply)));
  };
  client_->Submit(std::move(sent), std::move(answered), once);
}

// ---- What programs call

const char* eddy_version() {
  static_assert(std::string_view(EDDY_VERSION) == EDDY_PROJECT_VERSION,
                "eddy/eddy.h has the version of the project");
  return EDDY_VERSION;
}

const char* eddy_code_name(int code) {
  return code == EDDY_OK ? "ok" : eddy::CodeName(static_cast<Code>(code)).data();
}

eddy_client* eddy_open(const char* nodes, const eddy_options* options) {
  eddy_options made = options == nullptr ? eddy_options{} : *options;
  const eddy::Status set = eddy::library::SetNodes(nodes == nullptr ? "" : nodes, &made);
  if (!set && !made.wrong) made.wrong = set.error();
  return new eddy_client(std::move(made));
}

void eddy_close(eddy_client* client) {
  if (client != nullptr) eddy_client::Close(client);
}

void eddy_drain(eddy_client* client) { client->OfThisProcess().Drain(); }

eddy_reply* eddy_execute(eddy_client* client, eddy_request* request) {
  return client->OfThisProcess().Execute(std::unique_ptr<eddy_request>(request)).release();
}

void eddy_submit(eddy_client* client, eddy_request* request,
                 void (*done)(void* argument, eddy_reply* reply), void* argument) {
  client->OfThisProcess().Submit(std::unique_ptr<eddy_request>(request),
                                 [done, argument](auto reply) { done(argument, reply.release()); });
}

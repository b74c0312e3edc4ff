#include "tools/backup/create/backup_transfer.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/connection.h"
#include "tools/ctl/cluster_access.h"
#include "tools/ctl/session.h"

namespace eddy::tools {

namespace {

using Clock = std::chrono::steady_clock;

// A node may write all its memory to disk before it has a checkpoint; later it only reads.
constexpr auto kBeginMax = std::chrono::minutes(10);
constexpr auto kSilenceMax = std::chrono::seconds(60);
constexpr int kPollMs = 50;
// Well below the time after which a node drops a client that does not read its replies.
constexpr auto kUnreadMax = std::chrono::seconds(2);

// One node's connection, and what is asked over it.
class Channel {
 public:
  Channel(const GlobalOptions& global, BackupSource* source) : global_(global), source_(*source) {}

  [[nodiscard]] Status Connect() {
    auto connection = global_.access->Connect(global_, source_.address);
    if (!connection) return std::unexpected(connection.error());
    connection_ = std::move(*connection);
    source_.software = connection_->hello().software;
    return {};
  }

  // Asks what may be asked: `*allowed` is how many bytes still may be.
  [[nodiscard]] Status Ask(int64_t* allowed) {
    while (*allowed > 0) {
      const uint64_t before = source_.fetch->bytes_asked();
      std::optional<wire::AdminRequest> request = source_.fetch->Next();
      if (!request) return {};
      *allowed -= static_cast<int64_t>(source_.fetch->bytes_asked() - before);
      request->id = {.client = 1, .sequence = ++asked_};
      under_way_.push_back(*request);
      silence_ = {};
      if (Status sent = connection_->SendAdminRequest(*request); !sent)
        return Reconnect(sent.error());
    }
    return {};
  }

  // `waited` is the time spent in poll since the last call. Time spent storing files does not count
  // as silence, or a slow destination would look like a dead node.
  [[nodiscard]] Status Advance(Clock::duration waited) {
    silence_ += waited;
    NoteUnreadTime();
    connection_->Advance();
    for (;;) {
      auto reply = connection_->Next();
      if (!reply) return Reconnect(reply.error());
      if (!*reply) break;
      const auto* answer = std::get_if<wire::AdminReply>(&**reply);
      if (answer == nullptr || under_way_.empty() || answer->id != under_way_.front().id) {
        return Fail(Code::kCorruption, "sent an unexpected reply");
      }
      under_way_.pop_front();
      silence_ = {};
      if (Status taken = source_.fetch->Take(*answer); !taken) return taken;
    }
    const auto limit = source_.fetch->listed() ? Clock::duration(kSilenceMax) : kBeginMax;
    if (!under_way_.empty() && silence_ > limit) {
      return Fail(Code::kUnavailable, "has stopped answering");
    }
    return {};
  }

  bool done() const { return source_.fetch->done(); }
  pollfd Polled() const {
    return {.fd = connection_->fd(), .events = connection_->events(), .revents = 0};
  }
  Error Named(Error error) const {
    if (source_.fetch->sink_failed()) return error;
    source_.has_failed = true;
    return {error.code, fmt::format("node {}: {}", source_.name, error.text)};
  }

 private:
  void NoteUnreadTime() {
    const Clock::time_point now = Clock::now();
    left_unread_ = left_unread_ || now - std::exchange(read_at_, now) > kUnreadMax;
  }

  // While a slow destination blocks this thread, the node may drop the connection. It keeps the
  // checkpoint, and every call can be repeated. Any other loss ends the backup.
  [[nodiscard]] Status Reconnect(Error lost) {
    NoteUnreadTime();
    if (!left_unread_ || lost.code != Code::kUnavailable) return std::unexpected(std::move(lost));
    Status done = Connect();
    for (const wire::AdminRequest& request : under_way_) {
      if (done) done = connection_->SendAdminRequest(request);
    }
    left_unread_ = false;
    read_at_ = Clock::now();
    silence_ = {};
    return done;
  }

  const GlobalOptions& global_;
  BackupSource& source_;
  std::unique_ptr<client::Connection> connection_;
  std::deque<wire::AdminRequest> under_way_;
  uint64_t asked_ = 0;
  Clock::duration silence_{};
  Clock::time_point read_at_ = Clock::now();
  bool left_unread_ = false;  // this connection, for longer than kUnreadMax
};

// How many bytes may be asked for by now.
int64_t Allowed(uint64_t rate, Clock::duration elapsed, const std::vector<BackupSource>& sources) {
  if (rate == 0) return INT64_MAX;
  uint64_t asked = 0;
  for (const BackupSource& source : sources) asked += source.fetch->bytes_asked();
  const double bytes = static_cast<double>(rate) * std::chrono::duration<double>(elapsed).count();
  return static_cast<int64_t>(bytes) - static_cast<int64_t>(asked) + 1;
}

}  // namespace

Status TransferBackup(const GlobalOptions& global, uint64_t rate,
                      const std::function<Status()>& progress, std::vector<BackupSource>* sources) {
  std::vector<Channel> channels;
  for (BackupSource& source : *sources) channels.emplace_back(global, &source);
  for (Channel& channel : channels) {
    if (Status connected = channel.Connect(); !connected) {
      return std::unexpected(channel.Named(connected.error()));
    }
  }
  const Clock::time_point began = Clock::now();
  Clock::duration waited{};
  for (;;) {
    int64_t allowed = Allowed(rate, Clock::now() - began, *sources);
    std::vector<pollfd> polled;
    for (Channel& channel : channels) {
      if (channel.done()) continue;
      Status went = channel.Advance(waited);
      if (went) went = channel.Ask(&allowed);
      if (!went) return std::unexpected(channel.Named(went.error()));
      if (!channel.done()) polled.push_back(channel.Polled());
    }
    if (Status going = progress(); !going) return going;
    if (polled.empty()) return {};
    const Clock::time_point before = Clock::now();
    poll(polled.data(), polled.size(), kPollMs);
    waited = Clock::now() - before;
  }
}

void ReleaseBackup(const GlobalOptions& global, const std::string& id,
                   const std::vector<BackupSource>& sources) {
  std::vector<client::Address> holders;
  // Also those that were asked for no file: their checkpoints are taken first (backup_cut.h).
  for (const BackupSource& source : sources) holders.push_back(source.address);
  const nlohmann::ordered_json arguments = {{"id", id}};
  (void)AskAdminOfAll(global, holders, "backup.release", arguments.dump());
}

}  // namespace eddy::tools

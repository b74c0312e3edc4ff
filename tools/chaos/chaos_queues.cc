#include "tools/chaos/chaos_queues.h"

#include <poll.h>

#include <chrono>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "tools/chaos/chaos_machines.h"
#include "tools/migrate/redis_client.h"

namespace eddy::tools {

namespace {

using QueueKind = ChaosQueueCommand::Kind;

constexpr std::array<std::string_view, 2> kJobLists = {"ready", "taken"};
constexpr uint64_t kQueueThinkMillisecondsMax = 100;
// Locks are never released. Instead, the clients race for a new one in each such period.
constexpr Duration kLockPeriod = std::chrono::milliseconds(250);
constexpr int kRedisPatienceMilliseconds = 5'000;
// A large job is its name and this many spaces, because a log records large replies differently.
constexpr size_t kLargeJobPadding = 40'000;

std::string NameOfJob(const std::string& job) { return job.substr(0, job.find(' ')); }

Status AwaitRedis(int fd, short events, Duration /*patience*/) {
  pollfd wanted{.fd = fd, .events = events, .revents = 0};
  if (poll(&wanted, 1, kRedisPatienceMilliseconds) == 1) return {};
  return Fail(Code::kTimeout, "no reply");
}

// One client, which moves to another node when its connection breaks.
class QueueClient {
 public:
  QueueClient(const ChaosWorkloadOptions& options, bool linearizable, uint64_t number)
      : options_(options),
        linearizable_(linearizable),
        number_(number),
        random_(options.seed ^ (number + 1) << 32) {}

  ChaosQueueCommand Step() {
    std::this_thread::sleep_for(
        std::chrono::milliseconds(random_.Below(kQueueThinkMillisecondsMax)));
    if (random_.Chance(1, 50)) connection_.reset();
    const uint64_t list = random_.Below(kJobLists.size());
    const std::string_view from = kJobLists[list];
    const std::string_view to = kJobLists[1 - list];
    const std::string job = fmt::format("job-{}-{}", number_, ++steps_);
    const std::string lock = fmt::format("lock-{}", Since(options_.began) / kLockPeriod);
    const std::string padding(linearizable_ && steps_ % 8 == 0 ? kLargeJobPadding : 0, ' ');
    switch (random_.Below(linearizable_ ? 8 : 6)) {
      case 0:
      case 1:
        return Send(QueueKind::kPush, job, {"RPUSH", from, job + padding});
      case 2:
        return Send(QueueKind::kPop, {}, {"LPOP", from});
      case 3:
        return Send(QueueKind::kPop, {}, {"BRPOP", from, "0.2"});
      case 4:
        return Send(QueueKind::kMove, {}, {"LMOVE", from, to, "LEFT", "RIGHT"});
      case 5:
        return Send(QueueKind::kMove, {}, {"BLMOVE", from, to, "LEFT", "RIGHT", "0.2"});
      default:
        return Send(QueueKind::kLock, lock, {"SET", lock, job, "NX"});
    }
  }

  Result<RedisReply> Read(std::string_view list) {
    if (Status connected = Connect(); !connected) return std::unexpected(connected.error());
    auto jobs = connection_->Ask({"LRANGE", list, "0", "-1"});
    if (!jobs) connection_.reset();
    return jobs;
  }

 private:
  Status Connect() {
    if (connection_ != nullptr && connection_->IsUsable()) return {};
    const client::Address& node = options_.nodes[random_.Below(options_.nodes.size())];
    // One client of each database.
    const bool is_standalone = options_.has_standalone_port && number_ < 2;
    auto opened = OpenChaosRedis(node, linearizable_ ? 2 : 1, is_standalone);
    if (!opened) return std::unexpected(opened.error());
    connection_ = *std::move(opened);
    return {};
  }

  ChaosQueueCommand Send(QueueKind kind, std::string name,
                         std::initializer_list<std::string_view> words) {
    using enum ChaosOperation::Outcome;
    ChaosQueueCommand command{
        .kind = kind, .linearizable = linearizable_, .outcome = kNotDone, .name = std::move(name)};
    if (!Connect()) return command;
    connection_->Send(words);
    const Result<RedisReply> reply = connection_->TakeAny();
    if (!reply) {
      connection_.reset();
      command.outcome = kUnknown;
    } else if (reply->kind == RedisReply::Kind::kError) {
      const bool retriable = reply->text.starts_with("TRYAGAIN") ||
                             reply->text.starts_with("CLUSTERDOWN") ||
                             reply->text.starts_with("LOADING");
      command.outcome = retriable ? kNotDone : kUnknown;
    } else if (reply->kind != RedisReply::Kind::kNothing) {
      command.outcome = kDone;
      if (kind == QueueKind::kPop) {
        command.name = NameOfJob((reply->elements.empty() ? *reply : reply->elements.back()).text);
      }
    }
    return command;
  }

  const ChaosWorkloadOptions options_;
  const bool linearizable_;
  const uint64_t number_;
  Random random_;
  std::shared_ptr<RedisClient> connection_;
  uint64_t steps_ = 0;
};

}  // namespace

Result<std::shared_ptr<RedisClient>> OpenChaosRedis(const client::Address& node, uint64_t database,
                                                    bool is_standalone) {
  const uint16_t port = is_standalone ? kChaosStandalonePort : kChaosRedisPort;
  auto opened = RedisClient::Open({node.host, port}, {.wait = AwaitRedis});
  if (!opened) return opened;
  if (Status selected = (*opened)->Select(database); !selected)
    return std::unexpected(selected.error());
  return opened;
}

ChaosQueues::ChaosQueues(const ChaosWorkloadOptions& options) {
  for (size_t i = 0; i < kClients; ++i) {
    threads_.emplace_back([this, options, i](const std::stop_token& stop) {
      QueueClient client(options, i % 2 == 0, i);
      while (!stop.stop_requested()) sent_[i].push_back(client.Step());
    });
  }
}

std::vector<ChaosQueueCommand> ChaosQueues::Stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();
  std::vector<ChaosQueueCommand> all;
  for (const auto& sent : sent_) all.insert(all.end(), sent.begin(), sent.end());
  return all;
}

Result<std::vector<ChaosQueueCommand>> ChaosQueues::ReadAll(const ChaosWorkloadOptions& options) {
  // A read may first have to finish a transaction that a dead node has left.
  constexpr int kAttemptsMax = 10;
  std::vector<ChaosQueueCommand> left;
  for (const bool linearizable : {false, true}) {
    QueueClient client(options, linearizable, kClients);
    for (const std::string_view list : kJobLists) {
      Result<RedisReply> jobs = client.Read(list);
      for (int attempt = 1; !jobs && attempt < kAttemptsMax; ++attempt) jobs = client.Read(list);
      if (!jobs) return std::unexpected(jobs.error());
      for (const RedisReply& job : jobs->elements) {
        left.push_back(
            {.kind = QueueKind::kLeft, .linearizable = linearizable, .name = NameOfJob(job.text)});
      }
    }
  }
  return left;
}

}  // namespace eddy::tools

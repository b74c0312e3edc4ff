#include "tools/chaos/chaos_probes.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/numbered_value.h"
#include "base/text/words.h"
#include "tools/chaos/chaos_machines.h"
#include "tools/chaos/chaos_queues.h"
#include "tools/chaos/chaos_transactions.h"
#include "tools/migrate/redis_client.h"
#include "tools/tables/table_api.h"

namespace eddy::tools {

namespace {

class ChaosProbeClient {
 public:
  ChaosProbeClient(ChaosWorkloadOptions options, ChaosLoad load, size_t node)
      : options_(std::move(options)), load_(load), node_(node) {
    global_.timeout = std::chrono::seconds(1);
  }

  ChaosProbe Step() {
    ChaosProbe probe{.load = load_, .node = node_, .began = Since(options_.began)};
    const std::string key = fmt::format("probe-{}-{}", node_, ++steps_ % kKeys);
    probe.succeeded = Write(key, &probe);
    probe.ended = Since(options_.began);
    return probe;
  }

 private:
  static constexpr size_t kKeys = 16;
  // The keys of three clients do not fit into the cache.
  static constexpr size_t kCachedBytes = 3'000;

  bool Write(const std::string& key, ChaosProbe* probe) {
    switch (load_) {
      case ChaosLoad::kSiblings:
        return WriteNatively(
            {.bucket = "chaos", .key = key, .action = wire::PutAction{.value = "probe"}});
      case ChaosLoad::kSpreadKeys:
        return Ask(0, {"SET", key, "value"}).has_value();
      case ChaosLoad::kTransactions:
        return Count(key);
      case ChaosLoad::kQueues:
        return Ask(2, {"INCR", key}).has_value();
      case ChaosLoad::kCache:
        return UseCache(key, probe);
      case ChaosLoad::kTable:
        return PutItem(key);
      case ChaosLoad::kCarts:
        break;  // ChaosCarts has probes of its own
    }
    return false;
  }

  bool WriteNatively(wire::ClientRequest request) {
    if (!native_) {
      client::ClientOptions access = ClientOptionsOf(options_);
      access.nodes = {options_.nodes[node_]};
      access.ring_aware = false;
      native_.emplace(std::move(access));
    }
    return !native_->Execute(std::move(request)).error;
  }

  bool Count(const std::string& key) {
    const std::string_view words[] = {"INCR"};
    return WriteNatively({.bucket = ChaosTransactions::kBucket,
                          .key = key,
                          .action = wire::EditAction{PackWords(words)}});
  }

  Result<RedisReply> Ask(uint64_t database, std::initializer_list<std::string_view> words) {
    if (redis_ == nullptr || !redis_->IsUsable()) {
      auto opened = OpenChaosRedis(options_.nodes[node_], database);
      if (!opened) return std::unexpected(opened.error());
      redis_ = *std::move(opened);
    }
    auto reply = redis_->Ask(words);
    if (!reply) redis_.reset();
    return reply;
  }

  // A write with an unknown outcome may arrive at any time, so only acknowledged ones can be stale.
  bool UseCache(const std::string& key, ChaosProbe* probe) {
    std::vector<uint64_t>& acknowledged = acknowledged_[steps_ % kKeys];
    const Result<RedisReply> found = Ask(3, {"GET", key});
    if (!found) return false;
    const uint64_t step = OperationOfValue(found->text).value_or(0);
    probe->stale = std::ranges::binary_search(acknowledged, step) && step != acknowledged.back();
    if (!Ask(3, {"SET", key, MakeValue(steps_, kCachedBytes)})) return false;
    acknowledged.push_back(steps_);
    return true;
  }

  bool PutItem(const std::string& key) {
    const client::Address address{.host = options_.nodes[node_].host, .port = kChaosHttpPort};
    if (!tables_) tables_.emplace(global_, std::vector<client::Address>{address}, size_t{0});
    tables_->Send("PutItem", fmt::format(R"({{"TableName":"chaos","Item":{{"p":{{"S":"{0}"}},)"
                                         R"("s":{{"N":"0"}},"g":{{"S":"{0}"}}}}}})",
                                         key));
    return tables_->Take().has_value();
  }

  const ChaosWorkloadOptions options_;
  const ChaosLoad load_;
  const size_t node_;
  GlobalOptions global_;
  std::optional<client::Client> native_;
  std::shared_ptr<RedisClient> redis_;
  std::optional<TableApi> tables_;
  uint64_t steps_ = 0;
  std::array<std::vector<uint64_t>, kKeys> acknowledged_;  // steps, by key of the cache
};

}  // namespace

ChaosProbes::ChaosProbes(const ChaosWorkloadOptions& options, std::span<const ChaosLoad> loads) {
  static constexpr auto kPauseBetweenProbes = std::chrono::milliseconds(400);
  for (const ChaosLoad load : loads) {
    for (size_t node = 0; node < options.nodes.size(); ++node) {
      std::vector<ChaosProbe>* const sent = &sent_.emplace_back();
      threads_.emplace_back([options, load, node, sent](const std::stop_token& stop) {
        ChaosProbeClient prober(options, load, node);
        while (!stop.stop_requested()) {
          sent->push_back(prober.Step());
          std::this_thread::sleep_for(kPauseBetweenProbes);
        }
      });
    }
  }
}

std::vector<ChaosProbe> ChaosProbes::Stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();
  std::vector<ChaosProbe> all;
  for (const auto& sent : sent_) all.insert(all.end(), sent.begin(), sent.end());
  return all;
}

}  // namespace eddy::tools

#include "tools/chaos/chaos_tables.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "tools/chaos/chaos_machines.h"
#include "tools/tables/json_parts.h"
#include "tools/tables/table_api.h"

namespace eddy::tools {

namespace {

std::vector<client::Address> AtHttpPorts(std::vector<client::Address> nodes) {
  for (client::Address& node : nodes) node.port = kChaosHttpPort;
  return nodes;
}

}  // namespace

class ChaosTables::Client {
 public:
  Client(const ChaosWorkloadOptions& options, uint64_t number)
      : number_(number), random_(options.seed ^ (number + 1) << 40) {
    global_.timeout = std::chrono::seconds(1);
    nodes_ = AtHttpPorts(options.nodes);
  }

  void Step() {
    constexpr uint64_t kThinkMillisecondsMax = 100;
    std::this_thread::sleep_for(std::chrono::milliseconds(random_.Below(kThinkMillisecondsMax)));
    if (!api_ || random_.Chance(1, 20)) api_.emplace(global_, nodes_, random_.Below(nodes_.size()));
    if (!pending_ && random_.Chance(1, 2)) {
      (void)Check(random_.Below(kGroups + 1));
      return;
    }
    if (!pending_) pending_ = {random_.Below(kItems), random_.Below(kGroups + 1)};
    (void)Write();
  }

  void Finish(const std::vector<client::Address>& nodes, ChaosTableChecks* checks) {
    global_.timeout = std::chrono::seconds(5);
    api_.emplace(global_, AtHttpPorts(nodes), number_);
    Status read = pending_ ? Write() : Status();
    for (uint64_t group = 0; read && group <= kGroups; ++group) read = Check(group);
    if (!read) checks->unread = read.error().text;
    checks->requests += requests_;
    if (wrong_) checks->wrong.push_back(*wrong_);
  }

 private:
  static constexpr size_t kItems = 8;
  static constexpr uint64_t kGroups = 3;

  struct Item {
    uint64_t version = 0;  // 0: it does not exist yet
    uint64_t group = 0;    // its key in the index; 0: it has none
  };
  struct Change {
    size_t item = 0;
    uint64_t group = 0;
  };

  std::string ItemText(size_t number, const Item& item) const {
    const std::string group =
        item.group == 0 ? "" : fmt::format(R"("g":{{"S":"{}-{}"}},)", number_, item.group);
    return fmt::format(R"({{{}"p":{{"S":"{}"}},"s":{{"N":"{}"}},"v":{{"N":"{}"}}}})", group,
                       number_, number, item.version);
  }

  // The condition keeps an attempt that a paused node has held back from undoing later writes.
  Status Write() {
    Item& item = items_[pending_->item];
    const Item next{.version = item.version + 1, .group = pending_->group};
    api_->Send("PutItem",
               fmt::format(R"({{"TableName":"chaos","Item":{},)"
                           R"("ConditionExpression":"attribute_not_exists(v) OR v = :v",)"
                           R"("ExpressionAttributeValues":{{":v":{{"N":"{}"}}}}}})",
                           ItemText(pending_->item, next), item.version));
    const auto answer = api_->Take();
    // The condition fails if an earlier attempt has succeeded. Otherwise the next query objects.
    if (!answer && answer.error().code != Code::kConflict) return std::unexpected(answer.error());
    item = next;
    pending_.reset();
    ++requests_;
    return {};
  }

  // Group 0 stands for all of this client's items, read from the table.
  Status Check(uint64_t group) {
    nlohmann::ordered_json request = {{"TableName", "chaos"},
                                      {"KeyConditionExpression", group == 0 ? "p = :k" : "g = :k"},
                                      {"Limit", kItems / 2}};
    request["ExpressionAttributeValues"][":k"]["S"] =
        group == 0 ? std::to_string(number_) : fmt::format("{}-{}", number_, group);
    if (group != 0) request["IndexName"] = "groups";
    std::vector<std::string> found;
    const Status read = api_->ForEachItem("Query", request, [&](std::string_view item) {
      found.push_back(PlainItem(item));
      return true;
    });
    if (!read) return read;
    ++requests_;
    std::vector<std::string> expected;
    for (size_t i = 0; i < kItems; ++i) {
      if (items_[i].version == 0 || (group != 0 && items_[i].group != group)) continue;
      expected.push_back(PlainItem(ItemText(i, items_[i])));
    }
    if (found == expected || wrong_) return {};
    wrong_ = {.of_index = group != 0,
              .text = fmt::format("a query showed [{}] instead of [{}]", fmt::join(found, ", "),
                                  fmt::join(expected, ", "))};
    return {};
  }

  const uint64_t number_;
  Random random_;
  GlobalOptions global_;
  std::vector<client::Address> nodes_;
  std::optional<TableApi> api_;
  std::array<Item, kItems> items_{};
  std::optional<Change> pending_;  // its outcome is not known yet
  uint64_t requests_ = 0;
  std::optional<ChaosTableChecks::WrongQuery> wrong_;  // the first one
};

Status ChaosTables::CreateTable(const std::vector<client::Address>& nodes) {
  const GlobalOptions global;
  TableApi api(global, AtHttpPorts(nodes), 0);
  api.Send("CreateTable", R"({"TableName":"chaos","BillingMode":"PAY_PER_REQUEST",
    "AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"},
      {"AttributeName":"s","AttributeType":"N"},{"AttributeName":"g","AttributeType":"S"}],
    "KeySchema":[{"AttributeName":"p","KeyType":"HASH"},{"AttributeName":"s","KeyType":"RANGE"}],
    "GlobalSecondaryIndexes":[{"IndexName":"groups","Projection":{"ProjectionType":"ALL"},
      "KeySchema":[{"AttributeName":"g","KeyType":"HASH"},
        {"AttributeName":"s","KeyType":"RANGE"}]}]})");
  const auto created = api.Take();
  return created ? Status() : std::unexpected(created.error());
}

ChaosTables::ChaosTables(const ChaosWorkloadOptions& options) {
  constexpr uint64_t kClients = 3;
  for (uint64_t number = 0; number < kClients; ++number) {
    Client* const client = clients_.emplace_back(std::make_unique<Client>(options, number)).get();
    threads_.emplace_back([client](const std::stop_token& stop) {
      while (!stop.stop_requested()) client->Step();
    });
  }
}

ChaosTables::~ChaosTables() = default;

void ChaosTables::Stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();
}

ChaosTableChecks ChaosTables::Finish(const std::vector<client::Address>& nodes) {
  ChaosTableChecks checks;
  for (const auto& client : clients_) client->Finish(nodes, &checks);
  return checks;
}

}  // namespace eddy::tools

#include "tools/chaos/chaos_carts.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/words.h"
#include "model/types/reply.h"
#include "tools/chaos/chaos_machines.h"

namespace eddy::tools {

namespace {

constexpr auto kPauseOfShoppers = std::chrono::milliseconds(400);
constexpr uint64_t kCartsOfEachKind = 16;
constexpr std::string_view kSetCartPrefix = "set-";

bool IsSetCart(std::string_view key) { return key.starts_with(kSetCartPrefix); }
std::string BucketOfCart(std::string_view key) { return IsSetCart(key) ? "redis" : "chaos"; }

client::ClientOptions AccessToNode(const ChaosWorkloadOptions& options, size_t node) {
  client::ClientOptions access = ClientOptionsOf(options);
  access.nodes = {options.nodes[node]};
  access.ring_aware = false;
  return access;
}

// Of a set's members, or of the comma-separated values of a bucket with siblings.
std::set<std::string> ItemsInCart(const wire::ClientReply& read) {
  std::set<std::string> items;
  for (types::ReplyReader members(read.result); const auto member = members.Next();) {
    if (member->kind == types::ReplyKind::kBulk) items.emplace(member->text);
  }
  for (const wire::ShownSibling& sibling : read.siblings) {
    for (const auto item : std::views::split(sibling.value, ',')) {
      items.emplace(item.begin(), item.end());
    }
  }
  return items;
}

bool AddToCart(client::Client* client, const std::string& key, const std::string& item) {
  wire::ClientRequest request{.bucket = BucketOfCart(key), .key = key};
  if (IsSetCart(key)) {
    request.action = wire::EditAction{PackWords(std::array<std::string_view, 2>{"SADD", item})};
    return !client->Execute(std::move(request)).error;
  }
  request.action = wire::GetAction{.for_update = true};
  wire::ClientReply read = client->Execute(request);
  if (read.error) return false;
  std::set<std::string> items = ItemsInCart(read);
  items.insert(item);
  request.action = wire::PutAction{.value = fmt::format("{}", fmt::join(items, ",")),
                                   .context = std::move(read.context)};
  return !client->Execute(std::move(request)).error;
}

void AddItems(const std::stop_token& stop, const ChaosWorkloadOptions& options, size_t node,
              ChaosHistory* notes) {
  client::Client client(AccessToNode(options, node));
  for (uint64_t step = 0; !stop.stop_requested(); ++step) {
    const std::string key =
        fmt::format("{}cart{}", step % 2 == 0 ? kSetCartPrefix : "", step / 2 % kCartsOfEachKind);
    const std::string item = fmt::format("{}.{}", node + 1, step);
    ChaosProbe probe{.load = ChaosLoad::kCarts, .node = node, .began = Since(options.began)};
    probe.succeeded = AddToCart(&client, key, item);
    probe.ended = Since(options.began);
    notes->probes.push_back(probe);
    if (probe.succeeded) notes->cart_promises.push_back({key, item, probe.began, probe.ended});
    std::this_thread::sleep_for(kPauseOfShoppers);
  }
}

void DeleteKeys(const std::stop_token& stop, const ChaosWorkloadOptions& options, size_t node,
                ChaosHistory* notes) {
  // Quorums overlap only within a region.
  const size_t group = options.regions > 1 ? kChaosRegionNodes : options.nodes.size();
  client::ClientOptions once = AccessToNode(options, node / group * group + (node + 1) % group);
  // A failed attempt of a retried put could arrive after the delete.
  once.attempts_max = 1;
  client::Client writer(std::move(once));
  client::Client deleter(AccessToNode(options, node));
  for (uint64_t step = 0; !stop.stop_requested(); ++step) {
    const std::string key = fmt::format("deleted{}.{}", node + 1, step);
    const Duration began = Since(options.began);
    wire::ClientRequest request{.bucket = BucketOfCart(key),
                                .key = key,
                                .quorum = {.sloppy = false},
                                .action = wire::PutAction{.value = "apples"}};
    const wire::ClientReply written = writer.Execute(request);
    request.action = wire::DeleteAction{};
    if (!written.error && !deleter.Execute(std::move(request)).error) {
      notes->cart_promises.push_back({key, {}, began, Since(options.began)});
    }
    std::this_thread::sleep_for(kPauseOfShoppers);
  }
}

}  // namespace

ChaosCarts::ChaosCarts(const ChaosWorkloadOptions& options) {
  for (size_t node = 0; node < options.nodes.size(); ++node) {
    threads_.emplace_back(AddItems, options, node, &notes_.emplace_back());
    threads_.emplace_back(DeleteKeys, options, node, &notes_.emplace_back());
  }
}

void ChaosCarts::Stop(ChaosHistory* history) {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();
  for (ChaosHistory& notes : notes_) {
    std::ranges::move(notes.probes, std::back_inserter(history->probes));
    std::ranges::move(notes.cart_promises, std::back_inserter(history->cart_promises));
  }
}

Status ChaosCarts::Verify(const ChaosWorkloadOptions& options,
                          std::vector<ChaosCartPromise>* promises) {
  client::Client client(ClientOptionsOf(options));
  std::map<std::string, std::set<std::string>> items_by_key;
  for (ChaosCartPromise& promise : *promises) {
    const auto [items, is_new] = items_by_key.try_emplace(promise.key);
    if (is_new) {
      wire::GetAction get;
      if (IsSetCart(promise.key))
        get.words = PackWords(std::array<std::string_view, 1>{"SMEMBERS"});
      const wire::ClientReply read = client.Execute(
          {.bucket = BucketOfCart(promise.key), .key = promise.key, .action = std::move(get)});
      if (read.error) return std::unexpected(*read.error);
      items->second = ItemsInCart(read);
    }
    promise.holds =
        promise.item.empty() ? items->second.empty() : items->second.contains(promise.item);
  }
  return {};
}

}  // namespace eddy::tools

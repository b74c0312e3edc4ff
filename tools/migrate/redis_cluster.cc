#include "tools/migrate/redis_cluster.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "model/types/structures/number.h"

namespace eddy::tools {

namespace {

// Removes the text up to and including the separator, and returns it without the separator.
std::string_view TakeRedisField(std::string_view* text, char separator) {
  const std::string_view field = text->substr(0, text->find(separator));
  text->remove_prefix(std::min(field.size() + 1, text->size()));
  return field;
}

std::optional<uint16_t> RedisNumberUpTo(std::string_view text, size_t most) {
  const auto number = types::ParseInteger(text);
  if (!number || *number < 0 || std::cmp_greater(*number, most)) return std::nullopt;
  return static_cast<uint16_t>(*number);
}

// HOST:PORT, where an IPv6 host has no brackets and an empty host is that of the node asked.
std::optional<client::Address> ParseRedisEndpoint(std::string_view text,
                                                  const client::Address& asked) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const auto port = RedisNumberUpTo(text.substr(colon + 1), std::numeric_limits<uint16_t>::max());
  if (!port) return std::nullopt;
  return client::Address{.host = colon == 0 ? asked.host : std::string(text.substr(0, colon)),
                         .port = *port};
}

// "7", "0-5460", "[7->-ID]" for a slot that leaves, or "[7-<-ID]" for one that arrives.
bool AddRedisSlots(std::string_view word, RedisNode* node) {
  const bool is_moving = word.starts_with('[') && word.ends_with(']');
  if (is_moving) word = word.substr(1, word.size() - 2);
  const size_t most = node->owned.size() - 1;
  const auto first = RedisNumberUpTo(TakeRedisField(&word, '-'), most);
  if (!first) return false;
  if (is_moving) {
    if (TakeRedisField(&word, '-') == ">") {
      node->migrating[*first] = word;
    } else {
      node->importing.set(*first);
    }
    return true;
  }
  const auto last = word.empty() ? first : RedisNumberUpTo(word, most);
  if (!last || *last < *first) return false;
  node->owned |= ~RedisSlots() >> (most - *last + *first) << *first;
  return true;
}

// ID IP:PORT@BUS[,HOSTNAME[,...]] FLAGS MASTER PING PONG EPOCH LINK SLOTS...
std::optional<RedisNode> ParseRedisNode(std::string_view line, const client::Address& asked,
                                        bool by_name) {
  RedisNode node{.id = std::string(TakeRedisField(&line, ' '))};
  std::string_view endpoints = TakeRedisField(&line, ' ');
  std::string_view ports = TakeRedisField(&endpoints, ',');
  const auto address = ParseRedisEndpoint(TakeRedisField(&ports, '@'), asked);
  if (!address) return std::nullopt;
  node.is_self = TakeRedisField(&line, ' ').contains("myself");
  node.address = node.is_self ? asked : *address;
  const std::string_view host_name = TakeRedisField(&endpoints, ',');
  if (by_name && !node.is_self && !host_name.empty()) node.address.host = host_name;
  for (int skipped = 0; skipped < 3; ++skipped) TakeRedisField(&line, ' ');
  node.epoch = TakeRedisField(&line, ' ');
  TakeRedisField(&line, ' ');
  while (!line.empty()) {
    if (!AddRedisSlots(TakeRedisField(&line, ' '), &node)) return std::nullopt;
  }
  return node;
}

}  // namespace

Result<std::vector<RedisNode>> ParseRedisNodes(std::string_view text, const client::Address& asked,
                                               bool by_name) {
  const auto unreadable = [&] {
    return Fail(Code::kUnsupported,
                fmt::format("{}: cannot read its reply to CLUSTER NODES", client::ToString(asked)));
  };
  std::vector<RedisNode> nodes;
  while (!text.empty()) {
    std::string_view line = TakeRedisField(&text, '\n');
    if (line.ends_with('\r')) line.remove_suffix(1);
    auto node = ParseRedisNode(line, asked, by_name);
    if (!node) return unreadable();
    nodes.push_back(*std::move(node));
  }
  if (std::ranges::count(nodes, true, &RedisNode::is_self) != 1) return unreadable();
  return nodes;
}

std::optional<RedisRedirect> ParseRedisRedirect(std::string_view error,
                                                const client::Address& asked) {
  const std::string_view kind = TakeRedisField(&error, ' ');
  if (kind != "MOVED" && kind != "ASK") return std::nullopt;
  TakeRedisField(&error, ' ');  // the slot
  auto address = ParseRedisEndpoint(error, asked);
  if (!address) return std::nullopt;
  return RedisRedirect{.address = *std::move(address), .needs_asking = kind == "ASK"};
}

}  // namespace eddy::tools

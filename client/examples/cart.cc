// A shopping cart that takes every change, whichever node dies: the example of the Dynamo paper,
// without its flaw that removed items come back.
//
//   cart NODES add ann apples
//   cart NODES remove ann apples
//   cart NODES show ann
//
// A cart is a set of lines, "+ ID ITEM" for what was added and "- ID" for what was removed. Carts
// that were changed at the same time are merged by taking all lines of both, so nothing is lost,
// and adding the same line twice does no harm.
#include <chrono>
#include <cstdio>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <thread>

#include <eddy/client.h>

namespace {

using Cart = std::set<std::string, std::less<>>;

constexpr std::string_view kBucket = "carts";

Cart Merge(const eddy::Values& carts) {
  Cart merged;
  for (std::string_view cart : carts) {
    while (!cart.empty()) {
      const size_t end = cart.find('\n');
      merged.emplace(cart.substr(0, end));
      cart.remove_prefix(end == cart.npos ? cart.size() : end + 1);
    }
  }
  return merged;
}

std::string ToText(const Cart& cart) {
  std::string text;
  for (const std::string& line : cart) text += line + "\n";
  return text;
}

// What is in the cart, by the id of its line.
std::map<std::string, std::string> ItemsOf(const Cart& cart) {
  std::map<std::string, std::string> items;
  for (const std::string& line : cart) {
    const size_t end = line.find(' ', 2);
    const std::string id = line.substr(2, end - 2);
    if (line.starts_with("+") && !cart.contains("- " + id)) items[id] = line.substr(end + 1);
  }
  return items;
}

// Until the cluster has taken it: the same change again changes nothing.
eddy::Reply Change(eddy::Client& client, const std::string& user,
                   const std::function<void(Cart&)>& change) {
  for (int attempt = 1;; ++attempt) {
    eddy::Reply reply = client.Update(kBucket, user, [&](const eddy::Values& carts) {
      Cart cart = Merge(carts);
      change(cart);
      return ToText(cart);
    });
    const bool again = reply.code() == eddy::ErrorCode::kUnknownOutcome ||
                       reply.code() == eddy::ErrorCode::kUnavailable ||
                       reply.code() == eddy::ErrorCode::kBusy ||
                       reply.code() == eddy::ErrorCode::kTimeout;
    if (!again || attempt == 5) return reply;
    std::this_thread::sleep_for(std::chrono::milliseconds(100 * attempt));
  }
}

int Complain(const eddy::Reply& reply) {
  std::fprintf(stderr, "cart: %s\n", reply.error().c_str());
  return 1;
}

}  // namespace

int main(int count, char** words) {
  const std::string verb = count > 3 ? words[2] : "";
  const bool changes = count == 5 && (verb == "add" || verb == "remove");
  if (!changes && !(count == 4 && verb == "show")) {
    std::fprintf(stderr, "usage: cart NODES add|remove USER ITEM, or cart NODES show USER\n");
    return 2;
  }
  eddy::Client client(words[1]);
  const std::string user = words[3];
  if (changes) {
    const std::string item = words[4];
    std::random_device random;
    const std::string id = std::to_string(random()) + std::to_string(random());
    const eddy::Reply done = Change(client, user, [&](Cart& cart) {
      if (verb == "add") {
        cart.insert("+ " + id + " " + item);
        return;
      }
      for (const auto& [line, name] : ItemsOf(cart)) {
        if (name == item) cart.insert("- " + line);
      }
    });
    return done ? 0 : Complain(done);
  }
  const eddy::Reply read = client.Get(kBucket, user);
  if (!read) return Complain(read);
  std::map<std::string, int> numbers;
  for (const auto& [id, item] : ItemsOf(Merge(read.values()))) ++numbers[item];
  for (const auto& [item, number] : numbers) std::printf("%d %s\n", number, item.c_str());
  return 0;
}

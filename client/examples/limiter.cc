// A rate limiter that all servers of a service share: so many requests a second for each user.
//
//   limiter NODES USER LIMIT REQUESTS
//
// sends that many requests at once, each in a coroutine, and says how many were let in. Counting is
// Redis's INCR, one key for each user and second. Where no answer comes in time the request is let
// in: a limiter that fails must not take the service with it.
#include <atomic>
#include <chrono>
#include <coroutine>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <string>
#include <string_view>

#include <eddy/client.h>

namespace {

using std::chrono::milliseconds;

constexpr std::string_view kBucket = "redis";
constexpr eddy::Quorum kSoon = {.timeout = milliseconds(250)};

// A coroutine that nobody waits for: eddy::Client::Drain waits for its requests.
struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

struct Tally {
  std::atomic<int> let_in = 0;
  std::atomic<int> refused = 0;
  std::atomic<int> unanswered = 0;  // and let in
};

std::string KeyOf(const std::string& user) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto second = std::chrono::duration_cast<std::chrono::seconds>(now).count();
  return "rate:" + user + ":" + std::to_string(second);
}

Detached Ask(eddy::Client& client, std::string key, int limit, Tally& tally) {
  const eddy::Command increment{.bucket = kBucket, .key = key, .words = {"INCR"}, .quorum = kSoon};
  const eddy::Reply count = co_await client.Await(increment);
  if (!count) {
    ++tally.unanswered;
    co_return;
  }
  ++(count.item().integer() <= limit ? tally.let_in : tally.refused);
  if (count.item().integer() > 1) co_return;
  const eddy::Command expire{.bucket = kBucket, .key = key, .words = {"EXPIRE", "10"}};
  co_await client.Await(expire);
}

}  // namespace

int main(int count, char** words) {
  if (count != 5) {
    std::fprintf(stderr, "usage: limiter NODES USER LIMIT REQUESTS\n");
    return 2;
  }
  eddy::Client client(words[1]);
  const std::string key = KeyOf(words[2]);
  Tally tally;
  for (int i = 0; i < std::atoi(words[4]); ++i) Ask(client, key, std::atoi(words[3]), tally);
  client.Drain();
  std::printf("%d let in, %d refused, %d let in without an answer\n", tally.let_in.load(),
              tally.refused.load(), tally.unanswered.load());
  return 0;
}

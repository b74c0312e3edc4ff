#include "eddy/client.h"

#include <atomic>
#include <coroutine>
#include <exception>
#include <future>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/text/words.h"
#include "client/address.h"
#include "model/types/reply.h"
#include "tests/client/fake_node.h"
#include "wire/client_message.h"

namespace eddy {
namespace {

using client::DoneReply;
using client::ErrorReply;
using client::Exchange;
using client::FakeNode;
using client::FakeNodeOptions;

// Deadlines that nothing reaches where all is well.
const Options kPatient = {{"timeout_ms", "30000"}, {"attempt_timeout_ms", "20000"}};

std::string At(const FakeNode& node) { return client::ToString(node.address()); }

FakeNodeOptions Answering(std::function<wire::ClientReply(const wire::ClientRequest&)> answer) {
  return {.handler = [answer](const wire::ClientRequest& request, Exchange* exchange) {
    exchange->Reply(answer(request));
  }};
}

wire::ShownSibling Sibling(uint64_t counter, uint64_t time, std::string value) {
  return {.dot = {.actor = {1, 1}, .counter = counter}, .timestamp = {time}, .value = value};
}

TEST(Library, UpdatesWhatIsThereByTheFunctionOfTheCaller) {
  FakeNode node(Answering([](const wire::ClientRequest& request) {
    wire::ClientReply reply{.id = request.id, .context = "seen"};
    if (!request.IsWrite()) {
      reply.siblings = {Sibling(1, 30, "pears"), Sibling(2, 10, "apples"), Sibling(3, 20, "pears")};
    }
    return reply;
  }));
  Client client(At(node), kPatient);
  const Reply done = client.Update("carts", "ann", [](const Values& carts) {
    // By their times, and of equal ones one.
    EXPECT_EQ(carts, (Values{"apples", "pears"}));
    return "apples,pears";
  });
  ASSERT_TRUE(done) << done.error();
  EXPECT_EQ(std::get<wire::PutAction>(node.requests().at(1).action),
            (wire::PutAction{.value = "apples,pears", .context = "seen"}));

  ASSERT_TRUE(client.Update("carts", "ann", [](const Values&) { return std::nullopt; }));
  EXPECT_EQ(std::get<wire::DeleteAction>(node.requests().at(3).action).context, "seen");
}

TEST(Library, SendsAPutWithAllThatItSays) {
  FakeNode node;
  Client client(At(node), kPatient);
  const auto before = std::chrono::system_clock::now().time_since_epoch();
  ASSERT_TRUE(client.Do(Put{.bucket = "b",
                            .key = std::string_view("k\0y", 3),
                            .value = "v",
                            .ttl = std::chrono::hours(1),
                            .quorum = {.replicas = 3, .owners = 2, .sloppy = false}}));
  const wire::ClientRequest request = node.requests().at(0);
  EXPECT_EQ(request.key, std::string("k\0y", 3));
  EXPECT_EQ(request.quorum, (wire::QuorumOptions{.w = 3, .pw = 2, .sloppy = false}));
  const auto expires = std::get<wire::PutAction>(request.action).expires_at.time_since_epoch();
  EXPECT_GE(expires, std::chrono::floor<std::chrono::milliseconds>(before) + std::chrono::hours(1));
  EXPECT_LE(expires, before + std::chrono::hours(2));
}

TEST(Library, LearnsFromTheNodesWhichCommandsChangeAKey) {
  FakeNode node(Answering([](const wire::ClientRequest& request) {
    if (!request.IsWrite()) return ErrorReply(request, Code::kUnsupported, "it changes the key");
    wire::ClientReply reply{.id = request.id};
    types::ReplyWriter writer(&reply.result);
    writer.Map(1);
    writer.Bulk("apples");
    writer.Integer(2);
    return reply;
  }));
  Client client(At(node), kPatient);
  for (int i = 0; i < 2; ++i) {
    const Reply reply = client.Run("redis", "cart", {"HINCRBY", "apples", "2"});
    ASSERT_TRUE(reply) << reply.error();
    ASSERT_EQ(reply.item().size(), 2u);
    EXPECT_EQ(reply.item()[0].text(), "apples");
    EXPECT_EQ(reply.item()[1].integer(), 2);
    EXPECT_TRUE(reply.item()[2].is_nothing());
  }
  // One look, and then two changes.
  EXPECT_EQ(node.requests().size(), 3u);
}

TEST(Library, WritesOnlyForTheVersionThatWasRead) {
  const auto answer_with = [](const wire::ClientRequest& request, bool written, std::string text) {
    wire::ClientReply reply{.id = request.id};
    types::ReplyWriter writer(&reply.result);
    written ? writer.Status(text) : writer.Bulk(text);
    return reply;
  };
  FakeNode node(Answering([&](const wire::ClientRequest& request) {
    if (!request.IsWrite()) return DoneReply(request);
    return answer_with(request, request.key == "free", "next");
  }));
  Client client(At(node), kPatient);
  const Reply read = client.Get("b", "k");
  EXPECT_EQ(read.version().size(), 16u);
  const Reply refused =
      client.Do(Put{.bucket = "b", .key = "k", .value = "v", .if_version = read.version()});
  EXPECT_EQ(refused.code(), ErrorCode::kConflict);
  EXPECT_EQ(refused.version(), "next");
  const Reply done = client.Do(Put{.bucket = "b", .key = "free", .value = "v", .if_version = ""});
  ASSERT_TRUE(done) << done.error();
  EXPECT_EQ(done.version(), "next");

  const auto words = [&](size_t request) {
    return std::get<wire::EditAction>(node.requests().at(request).action).words;
  };
  const std::string wanted = "=" + std::string(read.version());
  EXPECT_EQ(words(1), PackWords(std::vector<std::string_view>{"EDDY.PUTIF", "v", "", wanted}));
  EXPECT_EQ(words(2), PackWords(std::vector<std::string_view>{"EDDY.PUTIF", "v", "", "!*"}));
}

TEST(Library, SaysInEachReplyWhatIsWrongWithTheOptions) {
  const auto error_of = [](const std::string& nodes, const Options& options) {
    Client client(nodes, options);
    const Reply reply = client.Get("b", "k");
    EXPECT_EQ(reply.code(), ErrorCode::kInvalidArgument);
    return reply.error();
  };
  EXPECT_NE(error_of("127.0.0.1", {{"time", "1"}}).find("there are attempt_timeout_ms,"),
            std::string::npos);
  EXPECT_NE(error_of("127.0.0.1", {{"timeout_ms", "5s"}}).find("a whole number"),
            std::string::npos);
  EXPECT_NE(error_of("", {}).find("HOST:PORT"), std::string::npos);
  EXPECT_NE(error_of("127.0.0.1", {{"tls_ca", "/nowhere.crt"}}).find("/nowhere.crt"),
            std::string::npos);
}

TEST(Library, CallsBackWhoMaySubmitMoreButNotWait) {
  FakeNode node;
  Client client(At(node), kPatient);
  std::promise<ErrorCode> waited;
  std::promise<bool> submitted;
  client.Do(Get{.bucket = "b", .key = "k"}, [&](const Reply& reply) {
    EXPECT_EQ(reply.value(), "k");
    waited.set_value(client.Get("b", "k").code());
    client.Do(Get{.bucket = "b", .key = "more"},
              [&](const Reply& more) { submitted.set_value(more.value() == "more"); });
  });
  EXPECT_EQ(waited.get_future().get(), ErrorCode::kInvalidArgument);
  EXPECT_TRUE(submitted.get_future().get());
}

TEST(Library, AnswersAllBeforeItGoes) {
  FakeNode node;
  std::atomic<int> answered = 0;
  {
    Client client(At(node), {{"in_flight_max", "2"}});
    std::vector<std::thread> threads;
    for (int thread = 0; thread < 4; ++thread) {
      threads.emplace_back([&] {
        for (int i = 0; i < 50; ++i) {
          client.Do(Put{.bucket = "b", .key = "k", .value = "v"},
                    [&](const Reply& reply) { answered += reply ? 1 : 0; });
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  }
  EXPECT_EQ(answered, 200);
}

TEST(Library, MayGoFromWithinACallback) {
  FakeNode node;
  auto client = std::make_unique<Client>(At(node), kPatient);
  Client& last = *client;
  std::promise<void> gone;
  last.Do(Get{.bucket = "b", .key = "k"}, [&](const Reply&) {
    client.reset();
    gone.set_value();
  });
  gone.get_future().get();
}

struct Detached {
  struct promise_type {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
};

Detached ReadTwo(Client& client, std::string* read) {
  for (const char* key : {"one", "two"}) {
    const Reply reply = co_await client.Await(Get{.bucket = "b", .key = key});
    *read += reply.value().value_or("?");
  }
}

TEST(Library, ResumesCoroutines) {
  FakeNode node;
  Client client(At(node), kPatient);
  std::string read;
  ReadTwo(client, &read);
  client.Drain();
  EXPECT_EQ(read, "onetwo");
}

}  // namespace
}  // namespace eddy

// The HTTP door without a socket: every path, every split, and what is no HTTP.
#include "server/api/http/http_door.h"

#include <algorithm>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/text/words.h"
#include "model/record/seen.h"
#include "model/types/reply.h"
#include "ring/token.h"
#include "server/api/http/http_admin.h"
#include "tests/server/fake_front.h"
#include "tests/storage/temp_dir.h"
#include "wire/context_token.h"
#include "wire/session_token.h"

namespace eddy::server {
namespace {

using testing::AnyOf;
using testing::HasSubstr;
using testing::StartsWith;

class Client final : public Outlet {
 public:
  explicit Client(Front* front, HttpOptions options = {})
      : door_(front, options), session_(door_.MakeSession(this)) {}
  std::string* out() override { return &sent; }
  void AppendShared(const std::shared_ptr<SharedOutput>& message) override {
    sent += message->bytes;
    shared = message;
  }
  void CloseAfterFlush() override { closed = true; }
  void Wake() override { Feed(""); }

  void Feed(std::string_view bytes) {
    input_.append(bytes);
    if (!closed && !session_->paused()) input_.erase(0, session_->Consume(input_));
  }
  // What was sent since the last call.
  std::string Sent() { return std::exchange(sent, {}); }
  bool waits() const { return session_->awaiting(); }
  void Leave() { session_.reset(); }

  std::string sent;
  std::shared_ptr<SharedOutput> shared;  // the last one
  bool closed = false;

 private:
  HttpDoor door_;
  std::string input_;
  std::unique_ptr<Session> session_;
};

std::string Get(std::string_view path) {
  return "GET " + std::string(path) + " HTTP/1.1\r\nHost: n1\r\n\r\n";
}

wire::NodeStatus ExampleStatus() {
  wire::NodeStatus status{.cluster = "te\"st", .software = "eddyd 1", .name = "n1", .ready = true};
  status.members.push_back({.id = {1, 2}, .name = "n2", .zone = "z2", .reachable = true});
  status.counters.push_back({.name = "gets", .value = 7});
  status.owners = {0, 0};
  return status;
}

TEST(HttpDoor, AnswersEveryPathAndKeepsTheConnection) {
  FakeFront front;
  Client client(&front);
  for (const char* path : {"/livez", "/readyz", "/metrics", "/admin/v1/status", "/livez?now"}) {
    client.sent.clear();
    client.Feed(Get(path));
    EXPECT_THAT(client.sent, StartsWith("HTTP/1.1 200 OK\r\n")) << path;
    EXPECT_FALSE(client.closed);
  }
}

TEST(HttpDoor, SaysWhyItIsNotReady) {
  FakeFront front;
  front.ready = false;
  Client client(&front);
  client.Feed(Get("/readyz"));
  EXPECT_THAT(client.sent, StartsWith("HTTP/1.1 503 Service Unavailable\r\n"));
  EXPECT_THAT(client.sent, HasSubstr("waiting for the test"));
  client.sent.clear();
  client.Feed(Get("/livez"));
  EXPECT_THAT(client.sent, StartsWith("HTTP/1.1 200 OK\r\n"));
}

TEST(HttpDoor, SaysTheSameWhereverTheBytesAreSplit) {
  FakeFront front;
  const std::string bytes = Get("/livez") + Get("/readyz") + Get("/nowhere");
  std::string expected;
  for (size_t split = 0; split <= bytes.size(); ++split) {
    Client client(&front);
    client.Feed(std::string_view(bytes).substr(0, split));
    client.Feed(std::string_view(bytes).substr(split));
    if (split == 0) expected = client.sent;
    ASSERT_EQ(client.sent, expected) << split;
  }
  EXPECT_THAT(expected, HasSubstr("404 Not Found"));
}

TEST(HttpDoor, GivesHeadTheSameWithoutTheBody) {
  FakeFront front;
  Client get(&front);
  get.Feed(Get("/livez"));
  Client head(&front);
  head.Feed("HEAD /livez HTTP/1.1\r\nHost: n1\r\n\r\n");
  EXPECT_EQ(head.sent + "live\n", get.sent);
}

TEST(HttpDoor, ChangesNothingAndSaysSo) {
  FakeFront front;
  Client client(&front);
  client.Feed("POST /livez HTTP/1.1\r\nHost: n1\r\nContent-Length: 3\r\n\r\nabc");
  EXPECT_THAT(client.sent, StartsWith("HTTP/1.1 405 "));
}

TEST(HttpDoor, ClosesWhenTheClientAsksForIt) {
  FakeFront front;
  Client client(&front);
  client.Feed("GET /livez HTTP/1.1\r\nHost: n1\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(client.sent, HasSubstr("Connection: close"));
  EXPECT_TRUE(client.closed);
}

TEST(HttpDoor, EndsWhatIsNoHttp) {
  FakeFront front;
  for (const std::string& bytes :
       {std::string("*1\r\n$4\r\nPING\r\n"), std::string(64, '\0'), std::string("GET\r\n\r\n")}) {
    Client client(&front);
    client.Feed(bytes);
    EXPECT_THAT(client.sent, StartsWith("HTTP/1.1 400 Bad Request\r\n"));
    EXPECT_TRUE(client.closed);
  }
}

TEST(HttpDoor, EndsHeadersAndBodiesWithoutEnd) {
  FakeFront front;
  for (const std::string& begin :
       {std::string("GET /livez HTTP/1.1\r\n"),
        std::string("GET /livez HTTP/1.1\r\nContent-Length: 99999999\r\n\r\n")}) {
    Client client(&front);
    client.Feed(begin);
    size_t fed = 0;
    while (!client.closed && fed < 10 * kHttpHeadBytesMax) {
      const std::string line = "X-Header: " + std::string(4000, 'v') + "\r\n";
      client.Feed(line);
      fed += line.size();
    }
    EXPECT_TRUE(client.closed);
    EXPECT_LE(fed, kHttpHeadBytesMax + 5000);
    EXPECT_THAT(client.sent, AnyOf(StartsWith("HTTP/1.1 431 "), StartsWith("HTTP/1.1 413 ")));
  }
}

TEST(HttpDoor, RepliesHaveADate) {
  FakeFront front;
  Client client(&front);
  front.wall = WallTime(std::chrono::milliseconds(784'111'777'999));
  client.Feed(Get("/livez"));
  EXPECT_THAT(client.Sent(), HasSubstr("\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n"));
  front.wall += std::chrono::milliseconds(1);
  client.Feed(Get("/livez"));
  EXPECT_THAT(client.Sent(), HasSubstr("\r\nDate: Sun, 06 Nov 1994 08:49:38 GMT\r\n"));
}

TEST(HttpDoor, ATargetMayNameSchemeAndHostAsForAProxy) {
  FakeFront front;
  Client client(&front);
  for (const char* target :
       {"http://n1:7480/livez", "HTTP://[::1]:7480/livez?now", "http://n1/livez"}) {
    client.Feed(Get(target));
    EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 200 OK\r\n")) << target;
  }
  for (const char* target : {"http://n1:7480", "http://n1?x=/livez"}) {
    client.Feed(Get(target));
    EXPECT_TRUE(client.Sent().contains("text/html")) << target << " is the page at /";
  }
  client.Feed(Get("http://n1/kv/b/k?r=1"));
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_EQ(front.waiting.front().first.key, "k");
  EXPECT_EQ(front.waiting.front().first.quorum.r, 1);
}

TEST(HttpDoor, WhatIsCodedInAWayThatItCannotUndoIsRefusedAndNotStored) {
  FakeFront front;
  for (const char* codings : {"gzip, chunked", "chunked, chunked", "deflate", "x,\tchunked"}) {
    Client client(&front);
    client.Feed(
        fmt::format("PUT /kv/b/k HTTP/1.1\r\nHost: n1\r\nTransfer-Encoding: {}\r\n\r\n"
                    "2\r\nab\r\n0\r\n\r\n",
                    codings));
    // llhttp itself refuses a repeated "chunked" as malformed.
    const bool is_malformed = std::string_view(codings).starts_with("chunked") &&
                              client.sent.starts_with("HTTP/1.1 400 ");
    EXPECT_TRUE(is_malformed || client.sent.starts_with("HTTP/1.1 501 ")) << client.sent;
    EXPECT_TRUE(client.closed);
    EXPECT_TRUE(front.waiting.empty()) << codings;
  }
  Client client(&front);
  client.Feed("PUT /kv/b/k HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n");
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_EQ(std::get<wire::PutAction>(front.waiting.front().first.action).value, "ab");
}

// --- names

TEST(HttpHosts, KnowsAddressesAndTheMachinesOwnNames) {
  TempDir directory;
  std::ofstream(directory / "hosts") << "# shop.example\n127.0.0.1 Eddy.Lan eddy # cart.example\n";
  const HttpHosts hosts({"n1", "Node.example"}, directory / "hosts");
  for (const char* ours :
       {"localhost", "LOCALHOST:7480", "eddy.localhost", "127.0.0.1", "127.0.0.9:7480", "[::1]",
        "[::1]:7480", "10.0.0.1:80", "n1:7480", "node.example", "node.example.:7480", "eddy.lan",
        "EDDY:7480", "service:7480"}) {
    EXPECT_TRUE(hosts.Knows(ours)) << ours;
  }
  for (const char* foreign :
       {"page.example", "page.example:7480", "localhost.page.example", "127.0.0.1.page.example",
        "shop.example", "cart.example", "n1.example", "not.localhost.example", "[page.example]",
        "example."}) {
    EXPECT_FALSE(hosts.Knows(foreign)) << foreign;
  }
}

TEST(HttpDoor, ADoorForItsOwnMachineIsNotReadOrWrittenThroughAWebPagesName) {
  FakeFront front;
  Client client(&front, {.hosts = HttpHosts({"n1"}, "/nowhere")});
  const auto put = [](std::string_view host) {
    return fmt::format("PUT /kv/b/k HTTP/1.1\r\n{}Content-Length: 1\r\n\r\nv", host);
  };
  for (const std::string& bytes :
       {put("Host: page.example:7480\r\n"), Get("http://page.example/"),
        std::string("GET /admin/v1/status HTTP/1.1\r\nHost: page.example\r\n\r\n"),
        std::string("POST /admin/v1/log.level HTTP/1.1\r\nHost: page.example\r\nContent-Type: "
                    "application/json\r\nContent-Length: 2\r\n\r\n{}")}) {
    client.Feed(bytes);
    const std::string reply = client.Sent();
    EXPECT_THAT(reply, StartsWith("HTTP/1.1 421 Misdirected Request\r\n")) << bytes;
    EXPECT_THAT(reply, HasSubstr("http_names")) << "what to do";
    EXPECT_TRUE(front.waiting.empty());
  }
  // Old clients name no host, and a page cannot leave it out.
  for (const char* host : {"", "Host: localhost:7480\r\n", "Host: n1\r\n"}) {
    client.Feed(put(host));
    ASSERT_EQ(front.waiting.size(), 1u) << host;
    front.Answer("");
  }
}

std::string Order(std::string_view headers) {
  return fmt::format(
      "POST /admin/v1/cluster.clear HTTP/1.1\r\n{}Content-Type: application/json\r\n"
      "Content-Length: 2\r\n\r\n{{}}",
      headers);
}

TEST(HttpDoor, ABrowserGivesNoOrdersForThePagesOfOthers) {
  FakeFront front;
  Client client(&front, {.hosts_of_orders = HttpHosts({"n1.example"}, "/nowhere")});
  const auto status_of = [&](std::string_view headers) {
    client.Feed(Order(headers));
    return client.Sent().substr(9, 3);
  };
  EXPECT_EQ(status_of("Host: n1.example\r\n"), "200") << "a program";
  EXPECT_EQ(status_of("Host: lb.example\r\n"), "200") << "a program, by any name";
  EXPECT_EQ(status_of("Host: n1.example\r\nOrigin: http://n1.example\r\n"), "200");
  EXPECT_EQ(status_of("Host: n1.example\r\nOrigin: http://page.example\r\n"), "403");
  EXPECT_EQ(status_of("Host: n1.example\r\nOrigin: null\r\n"), "403");
  EXPECT_EQ(status_of("Host: n1.example\r\nOrigin: http://n1.example\r\n"
                      "Sec-Fetch-Site: cross-site\r\n"),
            "403");
  // Behind a proxy that gives the door another name, the browser still knows.
  EXPECT_EQ(status_of("Host: 10.0.0.1:7480\r\nOrigin: https://eddy.example\r\n"
                      "Sec-Fetch-Site: same-origin\r\n"),
            "200");
  // Whoever owns the name can have it point here.
  const std::string stranger = "Host: page.example\r\nOrigin: http://page.example\r\n";
  EXPECT_EQ(status_of(stranger), "421");
  EXPECT_EQ(status_of(stranger + "Authorization: Bearer x\r\n"), "200") << "no browser adds that";
}

TEST(HttpDoor, ThePageRunsItsOwnScriptAlone) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/"));
  const std::string reply = client.Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(reply, HasSubstr("Content-Type: text/html; charset=utf-8\r\n"));
  EXPECT_THAT(reply, HasSubstr("default-src 'none'; script-src 'sha256-"));
  EXPECT_THAT(reply, HasSubstr("connect-src 'self'"));
  EXPECT_THAT(reply, testing::Not(HasSubstr("unsafe")));
  EXPECT_THAT(reply, testing::Not(HasSubstr("@page.js@")));
  client.Feed("POST / HTTP/1.1\r\nContent-Length: 0\r\n\r\n");
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 405 "));
}

TEST(HttpDoor, StatusIsJsonWhateverTheNames) {
  wire::NodeStatus status = ExampleStatus();
  status.members[0].zone = "\xff\xfe";
  const auto json =
      nlohmann::json::parse(StatusJson(status, LayoutOf({Seed{"n1", "h", 1, ""}})), nullptr, false);
  ASSERT_FALSE(json.is_discarded());
  EXPECT_EQ(json["cluster"], "te\"st");
  EXPECT_EQ(json["members"][0]["name"], "n2");
  EXPECT_EQ(json["counters"]["gets"], 7);
}

TEST(HttpDoor, StatusSaysWhatFollowsForTheCluster) {
  const ring::Layout layout =
      LayoutOf({Seed{"n1", "h", 1, ""}, Seed{"n2", "h", 2, ""}, Seed{"n3", "h", 3, ""}});
  wire::NodeStatus status{.node = IdOf("n1"), .name = "n1", .ready = true};
  for (const ring::Member& member : layout.members()) {
    status.members.push_back({.id = member.id, .name = member.name, .reachable = true});
  }
  const auto health = [&] { return nlohmann::json::parse(StatusJson(status, layout))["health"]; };
  EXPECT_EQ(health()["verdict"], "safe");
  EXPECT_EQ(health()["failures_tolerated"], 1);
  for (wire::MemberStatus& member : status.members) member.reachable = member.name == "n1";
  EXPECT_EQ(health()["verdict"], "impaired");
  EXPECT_THAT(health()["advice"].dump(), HasSubstr("n1 does not reach it"));
}

// --- admin calls

std::string BodyOf(std::string_view reply) {
  return std::string(reply.substr(reply.find("\r\n\r\n") + 4));
}

std::string Post(std::string_view target, std::string_view body,
                 std::string_view type = "application/json") {
  return fmt::format(
      "POST {} HTTP/1.1\r\nHost: n1\r\nContent-Type: {}\r\nContent-Length: {}\r\n\r\n{}", target,
      type, body.size(), body);
}

TEST(HttpAdmin, ACallIsItsNameWithItsArgumentsBehindTheQuestionMarkOrInTheBody) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/admin/v1/cluster.ring?partition=3&replicas=2"));
  std::string reply = client.Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"));
  EXPECT_EQ(BodyOf(reply), "cluster.ring({\"partition\":3,\"replicas\":2})\n");
  client.Feed(Post("/admin/v1/repair.start", "{\"partition\": 7}"));
  EXPECT_EQ(BodyOf(client.Sent()), "repair.start({\"partition\":7})\n");
  client.Feed(Post("/admin/v1/repair.start", ""));
  EXPECT_EQ(BodyOf(client.Sent()), "repair.start({})\n");
  for (const char* type : {"application/json; charset=utf-8", "Application/JSON",
                           "application/json ; charset=utf-8"}) {
    client.Feed(Post("/admin/v1/cluster.show", "{}", type));
    EXPECT_EQ(BodyOf(client.Sent()), "cluster.show({})\n") << type;
  }
  EXPECT_FALSE(client.closed);
}

TEST(HttpAdmin, BytesMayStandAsTheyAreAndTextsAreNeverNumbers) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/admin/v1/key.show?bucket=shop&key=%FF%00"));
  EXPECT_EQ(BodyOf(client.Sent()),
            "key.show({\"bucket_base64\":\"c2hvcA==\",\"key_base64\":\"/wA=\"})\n");
  client.Feed(Get("/admin/v1/key.show?bucket_base64=1234&key_base64=5678"));
  EXPECT_EQ(BodyOf(client.Sent()),
            "key.show({\"bucket_base64\":\"1234\",\"key_base64\":\"5678\"})\n");
}

TEST(HttpAdmin, OneConnectionsCallsAreAnsweredInTheirOrder) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/admin/v1/hints.show") + Get("/livez") + Get("/admin/v1/process.show"));
  const std::string sent = client.Sent();
  const size_t first = sent.find("hints.show({})");
  const size_t second = sent.find("\r\n\r\nlive\n");
  const size_t third = sent.find("process.show({})");
  EXPECT_LT(first, second);
  EXPECT_LT(second, third);
  EXPECT_NE(third, std::string::npos);
}

TEST(HttpAdmin, WhatMayChangeSomethingTakesAPostThatSaysItIsJson) {
  FakeFront front;
  Client client(&front);
  for (const char* call :
       {"repair.start", "cluster.order", "cluster.force", "fault.set", "log.level"}) {
    client.Feed(Get(fmt::format("/admin/v1/{}", call)));
    const std::string reply = client.Sent();
    EXPECT_THAT(reply, StartsWith("HTTP/1.1 405 ")) << call;
    EXPECT_THAT(reply, HasSubstr("Allow: POST\r\n"));
  }
  // What a page in a browser can send to another site without asking.
  for (const char* type :
       {"text/plain", "application/x-www-form-urlencoded", "application/jsonx"}) {
    client.Feed(Post("/admin/v1/repair.start", "{}", type));
    EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 415 ")) << type;
  }
  client.Feed("OPTIONS /admin/v1/repair.start HTTP/1.1\r\nHost: n1\r\n\r\n");
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 405 "));
  client.Feed("PUT /admin/v1/cluster.show HTTP/1.1\r\nHost: n1\r\nContent-Length: 0\r\n\r\n");
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 405 "));
}

TEST(HttpAdmin, RefusesWhatMakesNoSenseAndSaysWhatWould) {
  FakeFront front;
  Client client(&front);
  const std::pair<std::string, const char*> cases[] = {
      {Get("/admin/v1/cluster.shwo"), "404"},
      {Get("/admin/v1/cluster.ring?partition=x"), "400"},
      {Get("/admin/v1/cluster.ring?partition=1&partition=2"), "400"},
      {Get("/admin/v1/cluster.ring?partition=%zz"), "400"},
      {Post("/admin/v1/repair.start?partition=1", "{}"), "400"},
      {Post("/admin/v1/repair.start", "[1]"), "400"},
      {Post("/admin/v1/repair.start", "{\"partition\":"), "400"},
      {Get("/admin/v1/keys.page?cursor=$"), "400"},
      {Get("/admin/v1/keys.page?what=1"), "400"},
  };
  for (const auto& [request, status] : cases) {
    client.Feed(request);
    const std::string reply = client.Sent();
    EXPECT_THAT(reply, StartsWith(fmt::format("HTTP/1.1 {} ", status))) << request;
    const auto json = nlohmann::json::parse(BodyOf(reply), nullptr, false);
    ASSERT_FALSE(json.is_discarded()) << reply;
    EXPECT_GT(json["error"]["text"].get<std::string>().size(), 10u) << reply;
  }
  client.Feed(Get("/admin/v1/cluster.shwo"));
  EXPECT_THAT(client.Sent(), HasSubstr("did you mean cluster.show?"));
  EXPECT_FALSE(client.closed);
  client.Feed(Post("/admin/v1/cluster.order", std::string(200'000, ' ')));
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 413 "));
}

TEST(HttpAdmin, ListsItsCallsWithTheirMethods) {
  FakeFront front;
  Client client(&front);
  for (const char* path : {"/admin/v1/", "/admin/v1"}) {
    client.Feed(Get(path));
    const auto json = nlohmann::json::parse(BodyOf(client.Sent()));
    std::map<std::string, std::string> methods;
    for (const auto& call : json["calls"]) methods[call["call"]] = call["method"];
    EXPECT_EQ(methods["status"], "GET");
    EXPECT_EQ(methods["keys.page"], "GET");
    EXPECT_EQ(methods["cluster.plan"], "GET");
    EXPECT_EQ(methods["cluster.order"], "POST");
    EXPECT_EQ(methods["process.show"], "GET");
    EXPECT_EQ(methods["fault.set"], "POST");
  }
}

TEST(HttpAdmin, KeysComeByPagesAndTheirBytesInBase64) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/admin/v1/keys.page?bucket=shop&cursor=Yw=="));
  EXPECT_TRUE(client.waits());
  auto& [request, listed] = front.listing.front();
  EXPECT_EQ(request.bucket, "shop");
  EXPECT_EQ(request.cursor, "c");
  listed({.keys = {{.bucket = "shop", .key = "\xff"}}, .cursor = "d"});
  EXPECT_EQ(BodyOf(client.Sent()),
            "{\"keys\":[{\"bucket_base64\":\"c2hvcA==\",\"key_base64\":\"/w==\"}],"
            "\"cursor\":\"ZA==\"}\n");
  // One that has left is not answered.
  client.Feed(Get("/admin/v1/keys.page"));
  client.Leave();
  front.listing.back().second({});
}

TEST(HttpAdmin, AnErrorsStatusSaysWhetherToTryAgain) {
  const std::pair<Code, int> cases[] = {
      {Code::kInvalidArgument, 400}, {Code::kConflict, 409}, {Code::kUnsupported, 501},
      {Code::kUnavailable, 503},     {Code::kBusy, 503},     {Code::kIo, 500}};
  for (const auto& [code, status] : cases) {
    const HttpReply reply = AdminHttpReply({.error = Error{code, "why"}});
    EXPECT_EQ(reply.status, status);
    const auto json = nlohmann::json::parse(reply.body);
    EXPECT_EQ(json["error"]["code"], CodeName(code));
    EXPECT_EQ(json["error"]["text"], "why");
  }
}

// --- keys

std::string Put(std::string_view target, std::string_view body, std::string_view headers = "") {
  return fmt::format("PUT {} HTTP/1.1\r\nHost: n1\r\n{}Content-Length: {}\r\n\r\n{}", target,
                     headers, body.size(), body);
}

wire::ShownSibling Shown(std::string value, uint64_t counter) {
  return {.dot = {.actor = {1, 1}, .counter = counter}, .value = std::move(value)};
}

TEST(HttpKeys, AGetBecomesARequestAndItsOneValueTheBody) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/shop/cart%2F7/%C3%A4%00?r=2&pr=1&sloppy=false&timeout=250ms"));
  ASSERT_EQ(front.waiting.size(), 1u);
  const wire::ClientRequest& request = front.waiting.front().first;
  EXPECT_EQ(request.bucket, "shop");
  EXPECT_EQ(request.key, std::string("cart/7/\xc3\xa4\0", 10));
  EXPECT_EQ(request.quorum, (wire::QuorumOptions{.r = 2, .pr = 1, .sloppy = false}));
  EXPECT_EQ(request.deadline, std::chrono::milliseconds(250));
  EXPECT_FALSE(std::get<wire::GetAction>(request.action).all_siblings);
  EXPECT_TRUE(client.waits());
  const std::string value("two\0apples", 10);
  front.Reply({.needed = 2, .answered = 2, .context = "token", .siblings = {Shown(value, 1)}});
  const std::string reply = client.Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(reply, HasSubstr("X-Eddy-Context: " + wire::ContextTokenToText("token")));
  EXPECT_EQ(BodyOf(reply), value);
}

TEST(HttpKeys, ALargeValueLeavesFromTheBufferInWhichItCame) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/shop/film") + Get("/livez"));
  const std::string value(size_t{2} << 20, 'v');
  wire::ClientReply reply{.siblings = {Shown(value, 1)}};
  const void* const buffer = reply.siblings.front().value.data();
  front.Reply(std::move(reply));
  ASSERT_NE(client.shared, nullptr);
  EXPECT_EQ(client.shared->bytes.data(), buffer);
  EXPECT_TRUE(client.sent.contains("Content-Length: 2097152\r\n"));
  EXPECT_TRUE(client.sent.contains("\r\n\r\n" + value + "HTTP/1.1 200 OK\r\n"));
}

TEST(HttpKeys, SiblingsAreAConflictForWhoWantsOneValueAndAListForWhoWantsAll) {
  FakeFront front;
  Client client(&front);
  for (const bool all : {false, true}) {
    client.Feed(Get(all ? "/kv/b/k?all=true" : "/kv/b/k"));
    EXPECT_EQ(std::get<wire::GetAction>(front.waiting.front().first.action).all_siblings, all);
    front.Reply({.needed = 2,
                 .answered = 2,
                 .context = "token",
                 .siblings = {Shown("apples", 1), Shown("\xff\x01", 2), Shown("\x01", 3)}});
    const std::string reply = client.Sent();
    EXPECT_THAT(reply, StartsWith(all ? "HTTP/1.1 200 " : "HTTP/1.1 409 "));
    EXPECT_THAT(reply, HasSubstr("X-Eddy-Context: "));
    const auto json = nlohmann::json::parse(BodyOf(reply));
    EXPECT_EQ(json.contains("error"), !all);
    EXPECT_EQ(json["context"], wire::ContextTokenToText("token"));
    ASSERT_EQ(json["siblings"].size(), 3u);
    EXPECT_EQ(json["siblings"][0]["value"], "apples");
    EXPECT_EQ(json["siblings"][0]["dot"], NodeId({1, 1}).ToHex() + ":1");
    EXPECT_EQ(json["siblings"][1]["value_base64"], "/wE=");
    // Text that JSON would blow up goes the other way, too.
    EXPECT_EQ(json["siblings"][2]["value_base64"], "AQ==");
  }
}

TEST(HttpKeys, AReadNamesItsVersionAndSaysNoMoreToWhoHasIt) {
  FakeFront front;
  Client client(&front);
  const auto ask = [&](const std::string& headers) {
    client.Feed("GET /kv/b/k HTTP/1.1\r\n" + headers + "\r\n");
    front.Answer("value");
    return client.Sent();
  };
  const std::string reply = ask("");
  const size_t at = reply.find("ETag: ");
  ASSERT_NE(at, std::string::npos) << reply;
  const std::string tag = reply.substr(at + 6, 18);
  const std::string other = "\"0123456789abcdef\"";
  const struct {
    std::string headers;
    int status;
  } asked[] = {{"If-None-Match: " + tag, 304},
               {"If-None-Match: W/" + tag, 304},
               {"If-None-Match: " + other + ", " + tag, 304},
               {"If-None-Match: " + other + "\r\nIf-None-Match: " + tag, 304},
               {"If-None-Match: *", 304},
               {"If-None-Match: " + other + ", \"not, ours\"", 200},
               {"If-Match: " + other + "," + tag, 200},
               {"If-Match: *", 200},
               {"If-Match: " + other, 412},
               {"If-Match: W/" + tag, 200}};
  for (const auto& [headers, status] : asked) {
    const std::string said = ask(headers + "\r\n");
    EXPECT_THAT(said, StartsWith(fmt::format("HTTP/1.1 {} ", status))) << headers;
    EXPECT_THAT(said, HasSubstr("ETag: " + tag)) << headers;
    EXPECT_EQ(BodyOf(said).empty(), status == 304) << headers;
  }
  client.Feed("GET /kv/b/k HTTP/1.1\r\nIf-None-Match: *\r\n\r\n");
  front.Reply({.needed = 2, .answered = 2});
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 404 "));
}

TEST(HttpKeys, AWriteWithAConditionIsAnEditOfTheKey) {
  FakeFront front;
  Client client(&front);
  const auto words = [&] {
    const auto& edit = std::get<wire::EditAction>(front.waiting.front().first.action);
    const auto unpacked = *UnpackWords(edit.words);
    return std::vector<std::string>(unpacked.begin(), unpacked.end());
  };
  const auto answer = [&](void (types::ReplyWriter::*say)(std::string_view),
                          std::string_view version) {
    wire::ClientReply reply{.needed = 2, .answered = 2};
    types::ReplyWriter writer(&reply.result);
    (writer.*say)(version);
    front.Reply(std::move(reply));
    return client.Sent();
  };
  client.Feed(Put("/kv/b/k?ttl=90s", "v", "If-Match: \"0123456789abcdef\"\r\n"));
  EXPECT_THAT(words(), testing::ElementsAre("EDDY.PUTIF", "v", "90000", "=0123456789abcdef", "!dot",
                                            "!+90000"));
  EXPECT_THAT(
      answer(&types::ReplyWriter::Status, "00000000000000aa"),
      testing::AllOf(StartsWith("HTTP/1.1 204 "), HasSubstr("\r\nETag: \"00000000000000aa\"\r\n")));
  client.Feed(Put("/kv/b/k", "v", "If-None-Match: *\r\n"));
  EXPECT_THAT(words(), testing::ElementsAre("EDDY.PUTIF", "v", "", "!*", "!dot"));
  EXPECT_THAT(answer(&types::ReplyWriter::Bulk, "00000000000000aa"),
              testing::AllOf(StartsWith("HTTP/1.1 412 "), HasSubstr("ETag: "),
                             HasSubstr("has the version 00000000000000aa")));
  client.Feed("DELETE /kv/b/k HTTP/1.1\r\nIf-Match: W/\"0123456789abcdef\"\r\n\r\n");
  EXPECT_THAT(words(), testing::ElementsAre("EDDY.DELIF", "=0123456789abcdef"));
  EXPECT_THAT(answer(&types::ReplyWriter::Bulk, ""),
              testing::AllOf(StartsWith("HTTP/1.1 412 "), HasSubstr("no such key")));
}

TEST(HttpKeys, WhoAsksForARangeGetsTheWholeValueAndIsToldSo) {
  FakeFront front;
  Client client(&front);
  client.Feed(
      "GET /kv/b/k HTTP/1.1\r\nRange: bytes=0-0\r\nIf-Range: \"a\"\r\n"
      "If-Modified-Since: Thu, 01 Jan 1970 00:00:00 GMT\r\n\r\n");
  ASSERT_EQ(front.waiting.size(), 1u);
  front.Answer("value");
  EXPECT_THAT(client.sent, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(client.sent, HasSubstr("\r\nAccept-Ranges: none\r\n"));
  EXPECT_EQ(BodyOf(client.sent), "value");
}

TEST(HttpKeys, NothingIsNotFoundAndStillHasAContext) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/b/k"));
  front.Reply({.needed = 2, .answered = 2, .context = "deleted"});
  const std::string reply = client.Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 404 "));
  EXPECT_THAT(reply, HasSubstr("X-Eddy-Context: " + wire::ContextTokenToText("deleted")));
  EXPECT_THAT(nlohmann::json::parse(BodyOf(reply))["siblings"], testing::SizeIs(0));
}

TEST(HttpKeys, APutCarriesItsBodyContextAndExpiry) {
  FakeFront front;
  Client client(&front);
  const std::string value("\r\n\r\n\0", 5);
  client.Feed(Put("/kv/b/k?w=3&pw=2&ttl=90s", value,
                  "X-EDDY-CONTEXT: " + wire::ContextTokenToText("seen") + "\r\n"));
  const wire::ClientRequest& request = front.waiting.front().first;
  EXPECT_EQ(request.quorum, (wire::QuorumOptions{.w = 3, .pw = 2}));
  const auto& put = std::get<wire::PutAction>(request.action);
  EXPECT_EQ(put.value, value);
  EXPECT_EQ(put.context, "seen");
  EXPECT_EQ(put.expires_at, WallTime(std::chrono::seconds(90)));
  front.Reply({.needed = 3, .answered = 3, .context = "mine"});
  EXPECT_EQ(client.Sent(),
            "HTTP/1.1 204 No Content\r\nX-Eddy-Context: " + wire::ContextTokenToText("mine") +
                "\r\nX-Eddy-Reply: node\r\nConnection: keep-alive\r\n\r\n");
  client.Feed("DELETE /kv/b/k HTTP/1.1\r\n\r\n");
  EXPECT_EQ(std::get<wire::DeleteAction>(front.waiting.front().first.action).context, "");
  front.Reply({.needed = 2, .answered = 2});
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 204 "));
}

TEST(HttpKeys, ASessionIsTakenUpAndGivenBackWithWhatItHasSeenSince) {
  const auto header = [](std::string_view session) {
    return fmt::format("X-Eddy-Session: {}\r\n", session);
  };
  FakeFront front;
  Client client(&front);
  client.Feed(Put("/kv/b/k", "v", header("new")));
  EXPECT_EQ(front.waiting.front().first.seen, lattice::Seen().Encode());
  front.Reply({.needed = 1, .answered = 1, .seen = "more"});
  wire::SessionToken session;
  session.Note("b", "k", "more");
  EXPECT_THAT(client.Sent(), HasSubstr(header(session.ToText())));

  client.Feed("GET /kv/b/k HTTP/1.1\r\n" + header(session.ToText()) + "\r\n");
  EXPECT_EQ(front.waiting.front().first.seen, "more");
  front.Reply({.error = Error{Code::kUnavailable, "away"}});
  EXPECT_THAT(client.Sent(), HasSubstr(header(session.ToText()))) << "it has seen that still";

  client.Feed(Get("/kv/b/k"));
  EXPECT_EQ(front.waiting.front().first.seen, "");
  front.Reply({.needed = 1, .answered = 1});
  EXPECT_THAT(client.Sent(), testing::Not(HasSubstr("X-Eddy-Session")));
}

TEST(HttpKeys, ABodyMayComeInChunks) {
  FakeFront front;
  Client client(&front);
  client.Feed("PUT /kv/b/k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\ntwo\r\n");
  EXPECT_TRUE(front.waiting.empty());
  // A trailer is no header.
  client.Feed("7\r\n apples\r\n0\r\nX-Eddy-Context: !!\r\n\r\n");
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_EQ(std::get<wire::PutAction>(front.waiting.front().first.action).value, "two apples");
}

TEST(HttpKeys, OneConnectionsRequestsAreAnsweredInTheirOrder) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/b/k") + Get("/livez") + Put("/kv/b/k", "v"));
  EXPECT_EQ(client.sent, "");
  ASSERT_EQ(front.waiting.size(), 1u);
  front.Answer("first");
  const std::string reply = client.Sent();
  EXPECT_THAT(reply, HasSubstr("first"));
  EXPECT_THAT(BodyOf(reply), HasSubstr("live\n"));
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_EQ(std::get<wire::PutAction>(front.waiting.front().first.action).value, "v");
}

TEST(HttpKeys, SayTheSameWhereverTheBytesAreSplit) {
  const std::string bytes = Put("/kv/b/k?w=1", "value", "X-Eddy-Context: \r\n") + Get("/kv/b/k");
  for (size_t split = 0; split <= bytes.size(); ++split) {
    FakeFront front;
    Client client(&front);
    client.Feed(std::string_view(bytes).substr(0, split));
    client.Feed(std::string_view(bytes).substr(split));
    ASSERT_EQ(front.waiting.size(), 1u) << split;
    ASSERT_EQ(std::get<wire::PutAction>(front.waiting.front().first.action).value, "value");
    front.Reply({.needed = 1, .answered = 1});
    ASSERT_EQ(front.waiting.size(), 1u) << split;
    front.Answer("value");
    ASSERT_THAT(client.sent, testing::EndsWith("\r\n\r\nvalue")) << split;
  }
}

TEST(HttpKeys, AClientThatWaitsForAWordBeforeTheBodyGetsIt) {
  FakeFront front;
  Client client(&front, {.value_bytes_max = 10});
  client.Feed("PUT /kv/b/k HTTP/1.1\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\n");
  EXPECT_EQ(client.Sent(), "HTTP/1.1 100 Continue\r\n\r\n");
  client.Wake();
  EXPECT_EQ(client.Sent(), "");
  client.Feed("value");
  front.Reply({.needed = 2, .answered = 2});
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 204 "));
  client.Feed("PUT /kv/b/k HTTP/1.1\r\nContent-Length: 11\r\nExpect: 100-continue\r\n\r\n");
  EXPECT_THAT(client.Sent(), StartsWith("HTTP/1.1 413 "));
  EXPECT_TRUE(client.closed);
}

TEST(HttpKeys, AValueOverTheLimitIsRefusedHoweverItComes) {
  FakeFront front;
  for (const std::string& bytes :
       {Put("/kv/b/k", std::string(11, 'v')),
        std::string("PUT /kv/b/k HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
                    "6\r\nvvvvvv\r\n6\r\nvvvvvv\r\n")}) {
    Client client(&front, {.value_bytes_max = 10});
    client.Feed(bytes);
    EXPECT_THAT(client.sent, StartsWith("HTTP/1.1 413 "));
    EXPECT_TRUE(client.closed);
    EXPECT_TRUE(front.waiting.empty());
  }
}

TEST(HttpKeys, EveryContextThatIsGivenOutIsTaken) {
  FakeFront front;
  Client client(&front);
  const std::string token(wire::kContextTokenBytesMax, '\xff');
  client.Feed(Put("/kv/b/k", "v", "X-Eddy-Context: " + wire::ContextTokenToText(token) + "\r\n"));
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_EQ(std::get<wire::PutAction>(front.waiting.front().first.action).context, token);
}

TEST(HttpKeys, WhatIsWrongIsSaidAndReachesNoNode) {
  FakeFront front;
  Client client(&front);
  const std::string context = "X-Eddy-Context: AAAA\r\n";
  const auto get = [](std::string_view target, std::string_view headers) {
    return fmt::format("GET {} HTTP/1.1\r\n{}\r\n", target, headers);
  };
  const struct {
    std::string bytes;
    int status;
    std::string text;
  } wrong[] = {
      {Get("/kv"), 400, "/kv/BUCKET/KEY"},
      {Get("/kv/b"), 400, "/kv/BUCKET/KEY"},
      {Put("/kv/b/", "v"), 400, "key"},
      {Get("/kv//"), 400, "bucket"},
      {Get("/kv/%zz/"), 400, "hex"},
      {Get("/kv/b/?limit=0"), 400, "1 to 1000"},
      {Get("/kv/b/?limit=1001"), 400, "1 to 1000"},
      {Get("/kv/b/?after=cart"), 400, "next"},
      {Get("/kv/b/?w=1"), 400, "it takes prefix, after, limit"},
      {Get("/kv//k"), 400, "bucket"},
      {Get("/kv/b/%zz"), 400, "hex"},
      {Get("/kv/b/k%2"), 400, "hex"},
      {Get("/kv/b/k?r=x"), 400, "r=x"},
      {Get("/kv/b/k?r=256"), 400, "0 to 255"},
      {Get("/kv/b/k?r="), 400, "number"},
      {Get("/kv/b/k?w=1"), 400, "it takes r, pr"},
      {Get("/kv/b/k?timout=1s"), 400, "did you mean timeout?"},
      {Get("/kv/b/k?timeout=1"), 400, "not a duration"},
      {Get("/kv/b/k?timeout=25h"), 400, "24 hours"},
      {Get("/kv/b/k?r=1&r=2"), 400, "twice"},
      {Get("/kv/b/k?all=yes"), 400, "true or false"},
      {Get("/kv/b/k?r=%4"), 400, "hex"},
      {Get("/kv/" + std::string(256, 'b') + "/k"), 413, "bucket"},
      {Get("/kv/b/" + std::string(64 * 1024 + 1, 'k')), 413, "key"},
      {get("/kv/b/k", context), 400, "for PUT and DELETE"},
      {get("/kv/b/k", "If-None-Match: version\r\n"), 400, "if-none-match takes *"},
      {Put("/kv/b/k?r=1", "v"), 400, "it takes w, pw"},
      {Put("/kv/b/k?ttl=0s", "v"), 400, "ttl"},
      {Put("/kv/b/k", "v", "X-Eddy-Context: a context\r\n"), 400, "context"},
      {Put("/kv/b/k", "v", context + context), 400, "2 times"},
      {Put("/kv/b/k", "v", "X-Eddy-Session: old\r\n"), 400, "begin another one"},
      {Put("/kv/b/k", "v", "If-Match: \"a\r\n"), 400, "if-match takes *"},
      {Put("/kv/b/k", "v", "If-Match: *\r\n" + context), 400, "give one of them"},
      {Put("/kv/b/k", "v", "Content-Range: bytes 0-0/9\r\n"), 501, "content-range"},
      {Put("/kv/b/k", "v", "Content-Encoding: gzip\r\n"), 415, "Content-Encoding"},
      {"DELETE /kv/b/k?ttl=1s HTTP/1.1\r\n\r\n", 400, "ttl"},
      {"POST /kv/b/k HTTP/1.1\r\nContent-Length: 1\r\n\r\nv", 415, "PUT"},
      {"PATCH /kv/b/k HTTP/1.1\r\nContent-Length: 1\r\n\r\nv", 405, "PUT"},
  };
  for (const auto& [bytes, status, text] : wrong) {
    client.Feed(bytes);
    const std::string reply = client.Sent();
    EXPECT_THAT(reply, StartsWith(fmt::format("HTTP/1.1 {} ", status))) << bytes.substr(0, 200);
    const auto json = nlohmann::json::parse(BodyOf(reply), nullptr, false);
    ASSERT_TRUE(json.is_object()) << reply;
    EXPECT_THAT(std::string(json["error"]["text"]), HasSubstr(text));
    EXPECT_TRUE(front.waiting.empty()) << bytes.substr(0, 200);
    ASSERT_FALSE(client.closed) << bytes.substr(0, 200);
  }
}

TEST(HttpKeys, ErrorsHaveAStatusForProgramsAndAWordForPeople) {
  FakeFront front;
  Client client(&front);
  const struct {
    Code code;
    int status;
  } errors[] = {{Code::kInvalidArgument, 400}, {Code::kTooLarge, 413}, {Code::kUnsupported, 501},
                {Code::kUnavailable, 503},     {Code::kBusy, 503},     {Code::kTimeout, 504},
                {Code::kUnknownOutcome, 504},  {Code::kIo, 500},       {Code::kConflict, 409}};
  for (const auto& [code, status] : errors) {
    client.Feed(Put("/kv/b/k", "v"));
    front.Reply({.error = Error{code, "such and such"}, .needed = 2, .answered = 1});
    const std::string reply = client.Sent();
    EXPECT_THAT(reply, StartsWith(fmt::format("HTTP/1.1 {} ", status)));
    EXPECT_EQ(reply.contains("Retry-After"), status == 503) << reply;
    const auto json = nlohmann::json::parse(BodyOf(reply));
    EXPECT_EQ(json["error"]["code"], CodeName(code));
    EXPECT_EQ(json["error"]["text"], "such and such");
    EXPECT_EQ(json["answered"], 1);
  }
}

wire::ClientReply ListedPage(uint64_t next, const std::vector<std::string>& keys) {
  wire::ClientReply reply{.needed = 2, .answered = 2};
  types::ReplyWriter writer(&reply.result);
  writer.Array(keys.size() + 1);
  writer.Integer(static_cast<int64_t>(next));
  for (const std::string& key : keys) writer.Bulk(key);
  return reply;
}

TEST(HttpKeyList, HasTheKeysWithThePrefixAndNoneThatAreGone) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/shop/?prefix=c&limit=2"));
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_EQ(front.waiting.front().first.bucket, "shop");
  EXPECT_EQ(std::get<wire::ListAction>(front.waiting.front().first.action).cursor, 0u);
  front.Reply(ListedPage(7, {"cart", "other", "c-gone", "c\xff"}));
  ASSERT_EQ(front.waiting.size(), 2u) << "no more are read than are wanted";
  EXPECT_FALSE(std::get<wire::GetAction>(front.waiting.front().first.action).values);
  front.Answer("apples");
  EXPECT_EQ(front.waiting.front().first.key, "c-gone");
  front.Reply({.needed = 2, .answered = 2});
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_TRUE(client.waits());
  front.Answer("pears");
  const std::string reply = client.Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"));
  EXPECT_EQ(BodyOf(reply),
            "{\"keys\":[{\"key\":\"cart\",\"siblings\":1,\"bytes\":6},"
            "{\"key_base64\":\"Y/8=\",\"siblings\":1,\"bytes\":5}],\"next\":\"7\"}\n");
  EXPECT_TRUE(front.waiting.empty());
}

TEST(HttpKeyList, GoesOnBehindTheLastKeyOfThePageBefore) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/b/?limit=1"));
  front.Reply(ListedPage(0, {"first", "second"}));
  front.Answer("v");
  const auto page = nlohmann::json::parse(BodyOf(client.Sent()));
  const uint64_t next = (ring::TokenOf("b", "second").value >> 12) + 1;
  EXPECT_EQ(page["next"], std::to_string(next));
  client.Feed(Get("/kv/b/?after=" + std::to_string(next)));
  EXPECT_EQ(std::get<wire::ListAction>(front.waiting.front().first.action).cursor, next);
  front.Reply(ListedPage(0, {"second"}));
  front.Answer("v");
  EXPECT_EQ(BodyOf(client.Sent()), "{\"keys\":[{\"key\":\"second\",\"siblings\":1,\"bytes\":1}]}\n")
      << "no next: that was all";
}

TEST(HttpKeyList, PartsOfTheRingAreListedSideBySideAndNoneIsPassedOver) {
  FakeFront front;
  Client client(&front);
  const auto part = [](uint64_t number) { return (number << 44) + 1; };
  client.Feed(Get("/kv/b/"));
  front.Reply(ListedPage(part(1), {}));
  ASSERT_EQ(front.waiting.size(), 2u);
  EXPECT_EQ(std::get<wire::ListAction>(front.waiting[0].first.action).cursor, part(1));
  EXPECT_EQ(std::get<wire::ListAction>(front.waiting[1].first.action).cursor, part(2));
  // The first has more than a page; the page of the second waits for its turn.
  front.Reply(ListedPage(part(1) + 5, {"a"}));
  front.Reply(ListedPage(part(3), {"b"}));
  ASSERT_EQ(front.waiting.size(), 1u);
  EXPECT_EQ(std::get<wire::ListAction>(front.waiting[0].first.action).cursor, part(1) + 5);
  front.Reply(ListedPage(part(2), {}));
  ASSERT_EQ(front.waiting.size(), 4u);
  EXPECT_EQ(std::get<wire::ListAction>(front.waiting[0].first.action).cursor, part(3));
}

TEST(HttpKeyList, APageEndsAfterASecondAndAlwaysComesFurther) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/b/?prefix=k"));
  front.monotonic += std::chrono::seconds(2);
  front.Reply(ListedPage(9, {"k"}));
  ASSERT_EQ(front.waiting.size(), 1u) << "it is read all the same";
  front.Answer("v");
  EXPECT_EQ(nlohmann::json::parse(BodyOf(client.Sent()))["next"], "9");
  client.Feed(Get("/kv/b/?prefix=k&after=9"));
  front.monotonic += std::chrono::seconds(2);
  front.Reply(ListedPage(12, {"other"}));
  EXPECT_EQ(BodyOf(client.Sent()), "{\"keys\":[],\"next\":\"12\"}\n");
}

TEST(HttpKeyList, AnOwnerThatIsMissingIsAnErrorAndNoShorterList) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/b/") + Get("/livez"));
  front.Reply({.error = Error{Code::kUnavailable, "start the others"}, .needed = 2, .answered = 1});
  const std::string reply = client.Sent();
  EXPECT_THAT(reply, StartsWith("HTTP/1.1 503 "));
  EXPECT_THAT(reply, HasSubstr("\r\n\r\nlive\n")) << "the connection goes on";
}

TEST(HttpKeys, AReplyToAClientThatHasLeftIsDropped) {
  FakeFront front;
  Client client(&front);
  client.Feed(Get("/kv/b/k"));
  client.Leave();
  front.Answer("too late");
  EXPECT_EQ(client.sent, "");
}

TEST(HttpKeys, HeadHasTheSameHeadAndNoBody) {
  FakeFront front;
  Client get(&front);
  get.Feed(Get("/kv/b/k"));
  front.Answer("value");
  Client head(&front);
  head.Feed("HEAD /kv/b/k HTTP/1.1\r\nHost: n1\r\n\r\n");
  front.Answer("value");
  EXPECT_EQ(head.sent + "value", get.sent);
}

TEST(HttpKeys, OldClientsGetTheirReplyAndTheEnd) {
  FakeFront front;
  Client client(&front);
  client.Feed("GET /kv/b/k HTTP/1.0\r\n\r\n");
  EXPECT_FALSE(client.closed);
  front.Answer("value");
  EXPECT_TRUE(client.closed);
  EXPECT_THAT(client.sent, HasSubstr("Connection: close"));
}

class HttpTurnsTest : public testing::Test {
 protected:
  static constexpr size_t kKeys = 40;

  HttpTurnsTest() { turns_.limits = {.light = 4, .burst = 8, .turn = 16}; }

  static void SendBatch(Client* client) {
    nlohmann::json batch = {{"bucket", "b"}};
    for (size_t key = 0; key < kKeys; ++key) {
      batch["operations"].push_back({{"op", "get"}, {"key", std::to_string(key)}});
    }
    const std::string body = batch.dump();
    client->Feed(fmt::format(
        "POST /batch HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{}",
        body.size(), body));
  }
  // Returns the most requests that were in flight.
  size_t AnswerAll() {
    size_t most = 0;
    for (; !front_.waiting.empty(); front_.Answer("v")) {
      most = std::max(most, front_.waiting.size());
    }
    return most;
  }
  void MakeLoadersBusy() {
    for (Client* const loader : {&first_, &second_}) SendBatch(loader);
    EXPECT_EQ(AnswerAll(), 2 * kKeys);
    for (Client* const loader : {&first_, &second_}) loader->Sent();
  }
  void ReadQuietly() {
    quiet_.Feed("GET /kv/b/k HTTP/1.1\r\n\r\n");
    AnswerAll();
  }

  FakeFront front_;
  ClientTurns turns_;
  Client first_{&front_, {.turns = &turns_}};
  Client second_{&front_, {.turns = &turns_}};
  Client quiet_{&front_, {.turns = &turns_}};
};

TEST_F(HttpTurnsTest, BatchesTakeTurnsOnlyBesideAQuietClient) {
  MakeLoadersBusy();
  MakeLoadersBusy();
  ReadQuietly();
  for (Client* const loader : {&first_, &second_}) SendBatch(loader);
  EXPECT_EQ(front_.waiting.size(), 8U);
  EXPECT_LT(AnswerAll(), kKeys);
  for (Client* const loader : {&first_, &second_}) {
    const std::string reply = loader->Sent();
    EXPECT_EQ(nlohmann::json::parse(reply.substr(reply.find('{')))["results"].size(), kKeys);
  }
}

TEST_F(HttpTurnsTest, ABatchEndsWithoutTheClientsThatHaveLeft) {
  MakeLoadersBusy();
  ReadQuietly();
  for (Client* const loader : {&first_, &second_}) SendBatch(loader);
  second_.Leave();
  AnswerAll();
  EXPECT_THAT(first_.Sent(), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(second_.Sent(), "");
}

}  // namespace
}  // namespace eddy::server

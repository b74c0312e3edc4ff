#include "server/insight/keys/trace.h"

#include <string>

#include <gtest/gtest.h>

namespace eddy::insight {
namespace {

using Json = nlohmann::ordered_json;

// n1 has asked n2, which has answered, and n3, which says nothing.
TraceNotes Notes() {
  TraceNotes notes;
  notes["n1"] = Json::parse(R"({"requests": [
    {"what": "request", "ago_us": 900, "command": "GET", "door": "redis", "queued_us": 0,
      "us": 80, "ending": "ok", "steps": []},
    {"what": "request", "ago_us": 5000, "command": "GET", "door": "native", "request": "aa",
      "queued_us": 100, "us": 1500, "ending": "ok",
     "steps": [
      {"node": "", "what": "read", "op": "7", "at_us": 110, "taken_us": 20, "us": 20,
        "waited_for_disk": false, "error": ""},
      {"node": "n2", "what": "read", "op": "7", "at_us": 120, "taken_us": null, "us": 1370,
        "waited_for_disk": false, "error": ""},
      {"node": "n3", "what": "read", "op": "7", "at_us": 130, "taken_us": null, "us": null,
        "waited_for_disk": false, "error": ""}]}]})");
  notes["n2"] = Json::parse(R"({"requests": [
    {"what": "read", "ago_us": 4000, "from": "n3", "op": "7", "queued_us": 0, "us": 1,
      "ending": "ok", "steps": []},
    {"what": "read", "ago_us": 4000, "from": "n1", "op": "7", "queued_us": 0, "us": 1000,
      "ending": "ok", "steps": [
      {"node": "", "what": "read", "op": "9", "at_us": 0, "taken_us": 990, "us": 990,
        "waited_for_disk": true, "error": ""}]}]})");
  return notes;
}

TEST(Trace, TellsWhatARequestWaitedForAndWhereThatTimeWent) {
  const Json requests = PutTogether(Notes(), "aa");
  ASSERT_EQ(requests.size(), 1u);
  const Json& steps = requests[0]["steps"];
  ASSERT_EQ(steps.size(), 3u);
  EXPECT_EQ(steps[0]["awaited"], false);
  EXPECT_EQ(steps[1]["awaited"], true);
  EXPECT_EQ(steps[1]["there_us"], 1000);
  EXPECT_EQ(steps[1]["way_us"], 370);
  EXPECT_EQ(steps[1]["steps"][0]["waited_for_disk"], true);
  EXPECT_TRUE(steps[2]["us"].is_null());
  EXPECT_TRUE(IsUnderWay(requests));

  const auto rows = SayTrace(requests[0]);
  ASSERT_EQ(rows.size(), 6u);
  EXPECT_EQ(rows[1][3], "queued");
  EXPECT_EQ(rows[3][3],
            "read: 1.00 ms on the node, 0.37 ms in the network; the reply waited for this");
  EXPECT_EQ(rows[4][3], "  read: waited for its disk; the reply waited for this");
  EXPECT_EQ(rows[5][2], "n3");
  EXPECT_EQ(rows[5][3], "read: no answer yet");
}

TEST(Trace, TakesTheFirstRequestOfAnybodyWhereNoneIsNamed) {
  const Json requests = PutTogether(Notes(), "");
  ASSERT_EQ(requests.size(), 1u);
  EXPECT_EQ(requests[0]["door"], "native");
  EXPECT_TRUE(PutTogether(Notes(), "bb").empty());
}

// n2 has none of the key's replicas, and hands the request on.
TEST(Trace, FollowsARequestThatWasHandedOn) {
  TraceNotes notes = Notes();
  notes["n4"] = Json::parse(R"({"requests": [
    {"what": "request", "ago_us": 9000, "command": "GET", "door": "http", "request": "cc",
      "queued_us": 0, "us": 2500, "ending": "ok", "steps": [
      {"node": "n5", "what": "request", "op": "1f", "at_us": 10, "taken_us": null, "us": 2400,
        "waited_for_disk": false, "error": ""}]}]})");
  notes["n5"] = Json::parse(R"({"requests": [
    {"what": "request", "ago_us": 8000, "from": "n4", "op": "1f", "request": "cc", "queued_us": 0,
      "us": 2000, "ending": "ok", "steps": [
      {"node": "n6", "what": "read", "op": "3", "at_us": 5, "taken_us": null, "us": 1800,
        "waited_for_disk": false, "error": ""}]}]})");
  const Json requests = PutTogether(notes, "cc");
  ASSERT_EQ(requests.size(), 1u);
  EXPECT_EQ(requests[0]["steps"][0]["steps"][0]["node"], "n6");
  EXPECT_FALSE(IsUnderWay(requests));
}

// n1 knows that n3 is away, and keeps the write for it.
TEST(Trace, NamesTheOwnerThatAHintIsForAndWaitsForNobody) {
  TraceNotes notes;
  notes["n1"] = Json::parse(R"({"requests": [
    {"what": "request", "ago_us": 9000, "command": "PUT", "door": "http", "request": "dd",
      "queued_us": 0, "us": 2500, "ending": "ok", "steps": [
      {"node": "", "what": "hint", "hint_for": "n3", "op": "", "at_us": 10, "taken_us": null,
        "us": null, "waited_for_disk": false, "error": ""}]}]})");
  const Json requests = PutTogether(notes, "dd");
  ASSERT_EQ(requests.size(), 1u);
  EXPECT_EQ(requests[0]["steps"][0]["hint_for"], "n3");
  EXPECT_FALSE(IsUnderWay(requests));
  EXPECT_EQ(SayTrace(requests[0]).at(1).at(3),
            "hint for n3, which does not answer: in the background");
}

}  // namespace
}  // namespace eddy::insight

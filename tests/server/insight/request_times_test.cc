#include "server/insight/request_times.h"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace eddy::insight {
namespace {

TEST(RequestTimes, AreOfWhatCameBetweenTwoLooks) {
  const RequestTimes before = {{"get", {{100, 1'000}, {200, 5}}}};
  const RequestTimes after = ReadRequestTimes(nlohmann::ordered_json::parse(
      R"({"get": {"took_below_us": [[100, 1090], [200, 14], [8000, 1]], "not_ok": {}}})"));
  EXPECT_EQ(TookLess(before, after, "get", 5'000), 100u);
  EXPECT_EQ(TookLess(before, after, "get", 9'900), 200u);
  EXPECT_EQ(TookLess(before, after, "get", 10'000), 8'000u);
  EXPECT_EQ(TookLess(after, after, "get", 5'000), std::nullopt) << "nobody asked";
  EXPECT_EQ(TookLess(after, before, "get", 5'000), std::nullopt) << "it was started in between";
  EXPECT_EQ(TookLess(before, after, "put", 5'000), std::nullopt);
}

}  // namespace
}  // namespace eddy::insight

// The main function of the unit tests. After GoogleTest's options it takes a path, and then runs
// only the tests that are defined there: `core_test tests/ring/`. A run without any test fails.

#include <cstdio>
#include <string>
#include <string_view>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace {

void ExcludeTestsOutside(std::string_view path) {
  std::string filter = GTEST_FLAG_GET(filter);
  if (!filter.contains('-')) filter += '-';
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int k = 0; k < suite.total_test_count(); ++k) {
      const testing::TestInfo& test = *suite.GetTestInfo(k);
      if (std::string_view(test.file()).contains(path)) continue;
      filter.append(":").append(suite.name()).append(".").append(test.name());
    }
  }
  GTEST_FLAG_SET(filter, filter);
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  if (argc > 1) ExcludeTestsOutside(argv[1]);
  const int failed = RUN_ALL_TESTS();
  if (testing::UnitTest::GetInstance()->test_to_run_count() > 0) return failed;
  std::fputs("no test matches; --gtest_list_tests lists them\n", stderr);
  return 1;
}

#include "base/text/short_less.h"

#include <cstddef>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy {
namespace {

TEST(ShortLess, AgreesWithTheUsualOrderForEveryLengthAndDifferingByte) {
  std::vector<std::string> names;
  for (size_t size = 0; size <= 18; ++size) {
    names.emplace_back(size, 'm');
    for (size_t at = 0; at < size; ++at) {
      for (const char other : {'\0', 'n', '\xff'}) names.emplace_back(size, 'm')[at] = other;
    }
  }
  for (const std::string& a : names) {
    for (const std::string& b : names) ASSERT_EQ(ShortLess()(a, b), a < b) << a << " and " << b;
  }
}

}  // namespace
}  // namespace eddy

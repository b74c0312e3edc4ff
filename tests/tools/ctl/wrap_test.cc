#include "tools/ctl/wrap.h"

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

TEST(WrapTest, WhatFitsStaysAsItIs) {
  EXPECT_EQ(Wrapped("a  b \n\n  c\n", 5), "a  b \n\n  c\n");
  EXPECT_EQ(Wrapped("\x1b[32mgrün\x1b[0m ist", 8), "\x1b[32mgrün\x1b[0m ist");
}

TEST(WrapTest, ARowGoesOnUnderItsLastColumn) {
  EXPECT_EQ(Wrapped("kept  any one node may fail", 20), "kept  any one node\n      may fail");
}

TEST(WrapTest, ACommandStaysOnOneLine) {
  EXPECT_EQ(Wrapped("try 'eddyctl repair --all', then", 12), "try\n'eddyctl repair --all',\nthen");
  EXPECT_EQ(Wrapped("try: eddyctl repair --all", 12), "try:\neddyctl repair --all");
}

}  // namespace
}  // namespace eddy::tools

// Passwords as they are kept, Redis's own hashes among them.
#include "server/auth/acl/hashed/password.h"

#include <string>

#include <gtest/gtest.h>

namespace eddy::access {
namespace {

TEST(Password, IsHashedAsRedisDoesWhereItWasDrawn) {
  // redis-cli ACL SETUSER a >foo; ACL GETUSER a
  const std::string foo = "2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae";
  EXPECT_EQ(HashDrawn("foo"), foo);
  EXPECT_TRUE(PasswordIs("foo", foo));
  EXPECT_FALSE(PasswordIs("Foo", foo));
  EXPECT_EQ(NewPassword().size(), 64u);
  EXPECT_NE(NewPassword(), NewPassword());
}

TEST(Password, ThatSomebodyChoseIsSaltedAndSlow) {
  const std::string hash = HashChosen("horse");
  EXPECT_TRUE(IsSlow(hash));
  EXPECT_NE(hash, HashChosen("horse"));
  EXPECT_TRUE(PasswordIs("horse", hash));
  EXPECT_FALSE(PasswordIs("mule", hash));
  EXPECT_FALSE(PasswordIs(std::string("horse\0", 6), hash)) << "a NUL is a byte like others";
}

TEST(Password, AHashThatMakesNoSenseIsNobodys) {
  const std::string good = HashChosen("a");
  for (const std::string& hash :
       {std::string(), std::string("$scrypt$"), std::string("$scrypt$1024$ab"),
        std::string("$scrypt$99999999999$ab$cd"), std::string("$bcrypt$x"),
        std::string("$scrypt$1024$xx$yy"), good.substr(0, good.size() - 1)}) {
    EXPECT_FALSE(PasswordIs("a", hash)) << hash;
  }
}

}  // namespace
}  // namespace eddy::access

#include "server/api/native/announcement.h"

#include <string>
#include <vector>

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/config/cores.h"
#include "server/net/socket_address.h"

namespace eddy::server {
namespace {

class AnnouncementTest : public testing::Test {
 protected:
  static sockaddr_storage Address(const std::string& host) {
    sockaddr_storage address{};
    EXPECT_TRUE(NumericAddress(host, 0, &address));
    return address;
  }

  // The errors in the configuration.
  std::string Configure(std::string_view toml) {
    config_ = {};
    const auto errors = ReadConfig(toml, "eddy.toml", &config_);
    return FormatErrors(errors.empty() ? CompleteConfig(&config_) : errors);
  }

  // The Redis address that this node names for itself.
  std::string ToldTo(std::string_view client) const {
    const ring::Doors own{.host = config_.host, .resp = config_.resp};
    const auto announced = AnnouncedPorts(config_, own);
    wire::NodeStatus status;
    status.members.emplace_back().doors = own;
    AnnounceMembers(
        config_, [&](NodeId) { return announced ? &*announced : nullptr; },
        [&] { return OriginOfClient(client, container_); }, &status);
    return fmt::format("{}:{}", status.members[0].doors.host, status.members[0].doors.resp);
  }

  const LocalNetwork container_{
      .interfaces = {{Address("172.18.0.5"), Address("255.255.0.0")},
                     {Address("fd00::5"), Address("ffff:ffff:ffff:ffff::")}},
      .gateways = {Address("172.18.0.1"), Address("fd00::1")}};
  Config config_;
};

TEST_F(AnnouncementTest, AllClientsGetTheAnnouncedAddressByDefault) {
  ASSERT_EQ(Configure("node.host = 'n1'\nannounce = { host = 'db.example', resp = 6379 }"), "");
  for (const char* client : {"127.0.0.1:1", "172.18.0.9:1", "172.18.0.1:1", "10.0.0.1:1"}) {
    EXPECT_EQ(ToldTo(client), "db.example:6379") << client;
  }
}

TEST_F(AnnouncementTest, ClientsOnTheSameSubnetCanKeepTheInternalAddress) {
  ASSERT_EQ(Configure("node.host = 'n1'\nlisteners.listen = '::'\n"
                      "announce = { host = '127.0.0.1', resp = 17371, to = 'external' }"),
            "");
  for (const char* client :
       {"127.0.0.1:1", "[::1]:1", "172.18.3.9:1", "[::ffff:172.18.3.9]:1", "[fd00::9]:1", ""}) {
    EXPECT_EQ(ToldTo(client), "n1:7379") << client;
  }
  for (const char* client :
       {"172.18.0.1:1", "[::ffff:172.18.0.1]:1", "172.19.0.9:1", "[fd00::1]:1", "[fd01::9]:1"}) {
    EXPECT_EQ(ToldTo(client), "127.0.0.1:17371") << client;
  }
}

TEST_F(AnnouncementTest, ASingleNodeNamesAnAddressThatTheClientReaches) {
  ASSERT_EQ(Configure("listeners.listen = '172.18.0.5'"), "");
  EXPECT_EQ(ToldTo("172.18.0.9:1"), "172.18.0.5:7379");
  for (const char* everywhere : {"listeners.listen = '0.0.0.0'", "node.host = '0.0.0.0'"}) {
    ASSERT_EQ(Configure(everywhere), "");
    EXPECT_EQ(ToldTo("127.0.0.1:1"), "127.0.0.1:7379");
    EXPECT_EQ(ToldTo("172.18.0.1:1"), "127.0.0.1:7379");
    EXPECT_EQ(ToldTo("172.18.0.9:1"), "172.18.0.5:7379");
    EXPECT_EQ(ToldTo("10.0.0.1:1"), "172.18.0.5:7379");
  }
}

TEST_F(AnnouncementTest, RefusesToAnnounceWhatNoClientCanReach) {
  using testing::HasSubstr;
  EXPECT_THAT(Configure("announce.host = '0.0.0.0'"), HasSubstr("clients cannot connect"));
  EXPECT_THAT(Configure("announce.host = 'db.example:6379'"), HasSubstr("without a port"));
  EXPECT_THAT(Configure("announce.host = 'two words'"), HasSubstr("host name or address"));
  EXPECT_THAT(Configure("listeners.resp = 0\nannounce.resp = 6379"), HasSubstr("is disabled"));
  EXPECT_EQ(Configure("announce.host = 'fd00::5'"), "");
}

TEST_F(AnnouncementTest, EachCoreAnnouncesItsOwnPorts) {
  const std::string cores =
      "seeds = ['n1@a:7401/z1', 'n2@b:7401/z2', 'n3@c:7401/z3']\n"
      "node = { name = 'n1', cores = 2 }\nstorage.memory_limit = '1GiB'\n";
  ASSERT_EQ(Configure(cores + "announce = { resp = 6379, http = 0 }"), "");
  EXPECT_EQ(ConfigOfCore(config_, 2).announce.resp, 6479);
  EXPECT_EQ(ConfigOfCore(config_, 2).announce.http, 0);
  EXPECT_THAT(Configure(cores + "announce.resp = 65500"), testing::HasSubstr("pass 65535"));
}

}  // namespace
}  // namespace eddy::server

// Two ends of a TLS connection that talk through strings: certificates of an authority of their
// own, and every kind of certificate that must not be let in.
#include "wire/tls/session.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include <gmock/gmock.h>

#include "base/random.h"
#include "wire/tls/context.h"
#include "wire/tls/issue.h"

namespace eddy::tls {
namespace {

using ::testing::HasSubstr;

class TlsTest : public ::testing::Test {
 protected:
  TlsTest() {
    std::string name = std::filesystem::temp_directory_path() / "eddy_tls_XXXXXX";
    folder_ = mkdtemp(name.data());
  }
  ~TlsTest() override { std::filesystem::remove_all(folder_); }

  std::string Write(const std::string& name, const std::string& text) {
    const std::string path = folder_ / name;
    std::ofstream(path) << text;
    return path;
  }
  Files FilesOf(const std::string& name, const Issued& authority, const Issued& issued) {
    return {.authority = Write(name + ".ca", authority.certificate),
            .certificate = Write(name + ".crt", issued.certificate),
            .key = Write(name + ".key", issued.key)};
  }
  Files Node(const std::string& name, const Issued& authority, int days = 30) {
    const auto issued = Issue(
        authority,
        {.name = name, .uri = NodeUri("eddy", name), .hosts = {name, "127.0.0.1"}, .serves = true},
        days);
    EXPECT_TRUE(issued.has_value());
    return FilesOf(name, authority, *issued);
  }
  std::unique_ptr<Context> Load(const Files& files, Trust trust) {
    auto context = Context::Load(files, trust);
    EXPECT_TRUE(context.has_value()) << context.error().text;
    return *std::move(context);
  }

  // Until neither has anything to say; what the first one to complain says.
  std::string Talk(Session* a, Session* b) {
    for (bool moved = true; moved;) {
      moved = false;
      for (auto [from, to, heard] : {std::tuple(a, b, &heard_by_b_), {b, a, &heard_by_a_}}) {
        std::string sealed;
        from->TakeOutput(&sealed);
        while (!sealed.empty()) {
          moved = true;
          // In pieces of any length.
          const size_t size = 1 + random_.Below(sealed.size());
          const Status ok =
              to->Receive(sealed.substr(0, size), [&](std::string_view said) { *heard += said; });
          sealed.erase(0, size);
          if (!ok) return ok.error().text;
        }
      }
    }
    return {};
  }

  std::filesystem::path folder_;
  const Issued authority_ = *NewAuthority("eddy", 30);
  Random random_{4};
  std::string heard_by_a_;
  std::string heard_by_b_;
};

TEST_F(TlsTest, TwoNodesOfOneAuthorityKnowEachOtherAndTalk) {
  const auto one = Load(Node("n1", authority_), Trust::kPeers);
  const auto two = Load(Node("n2", authority_), Trust::kPeers);
  Session a(*one, Session::Side::kDials);
  Session b(*two, Session::Side::kAccepts);
  EXPECT_EQ(Talk(&a, &b), "");
  ASSERT_TRUE(a.ready() && b.ready());
  EXPECT_EQ(a.PeerUri(), "eddy://eddy/n2");
  EXPECT_EQ(b.PeerUri(), "eddy://eddy/n1");
  std::string large(3'000'000, 'x');
  for (char& c : large) c = static_cast<char>(random_.Below(256));
  a.Seal(large);
  b.Seal("short");
  std::string sealed;
  a.TakeOutput(&sealed);
  EXPECT_EQ(sealed.find(large.substr(0, 16)), std::string::npos);
  EXPECT_TRUE(b.Receive(sealed, [&](std::string_view said) { heard_by_b_ += said; }).has_value());
  EXPECT_EQ(Talk(&a, &b), "");
  EXPECT_EQ(heard_by_b_, large);
  EXPECT_EQ(heard_by_a_, "short");
  a.SayGoodbye();
  EXPECT_THAT(Talk(&a, &b), HasSubstr("has ended"));
}

TEST_F(TlsTest, NobodyElseIsLetIn) {
  const Issued foreign = *NewAuthority("eddy", 30);
  const auto good = Load(Node("n1", authority_), Trust::kPeers);
  const auto expect = [&](const Files& files, const std::string& text) {
    const auto context = Load(files, Trust::kPeers);
    Session a(*context, Session::Side::kDials);
    Session b(*good, Session::Side::kAccepts);
    EXPECT_THAT(Talk(&a, &b), HasSubstr(text));
  };
  expect(Node("n2", foreign), "was rejected");
  expect(Node("n3", authority_, -1), "expired");
  // A client's may not serve.
  const auto client = Issue(authority_, {.name = "ann"}, 30);
  const auto context = Load(FilesOf("ann", authority_, *client), Trust::kPeers);
  Session a(*good, Session::Side::kDials);
  Session b(*context, Session::Side::kAccepts);
  EXPECT_THAT(Talk(&a, &b), HasSubstr("unsuitable certificate purpose"));
}

TEST_F(TlsTest, AnotherAuthorityOfTheSameNameTakesOverStepByStep) {
  const Issued next = *NextAuthority(authority_.certificate, 60);
  const Issued both{.certificate = authority_.certificate + next.certificate, .key = {}};
  const auto with = [&](const Files& node, const std::string& trusted) {
    return Load({.authority = Write("trusted" + std::to_string(random_.Next()), trusted),
                 .certificate = node.certificate,
                 .key = node.key},
                Trust::kPeers);
  };
  const Files before = Node("n1", authority_);
  const Files after = Node("n2", next);
  const auto talk = [&](const Context& one, const Context& two) {
    Session a(one, Session::Side::kDials);
    Session b(two, Session::Side::kAccepts);
    return Talk(&a, &b);
  };
  EXPECT_EQ(talk(*with(before, both.certificate), *with(after, both.certificate)), "");
  EXPECT_EQ(talk(*with(after, both.certificate), *with(before, both.certificate)), "");
  EXPECT_EQ(talk(*with(after, next.certificate), *with(after, both.certificate)), "");
  EXPECT_NE(talk(*with(before, both.certificate), *with(after, next.certificate)), "");
  EXPECT_GE(with(after, both.certificate)->authority_days_left(), 59);
  EXPECT_LE(with(before, both.certificate)->authority_days_left(), 30);
}

TEST_F(TlsTest, ACertificateSaysWhatIsNeededToMakeItAnew) {
  const Subject node{.name = "n1",
                     .uri = NodeUri("eddy", "n1"),
                     .hosts = {"n1.example", "10.0.0.1", "fd00::1"},
                     .serves = true};
  const Issued issued = *Issue(authority_, node, 30);
  const Issued other = *NextAuthority(authority_.certificate, 30);
  const auto read = SubjectOf(issued.certificate, {other.certificate, authority_.certificate});
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(*read, node);
  EXPECT_GE(DaysLeftOf(issued.certificate), 29);
  const auto client =
      SubjectOf(Issue(authority_, {.name = "ann"}, 30)->certificate, {authority_.certificate});
  EXPECT_EQ(client.value_or(node), (Subject{.name = "ann"}));
  EXPECT_EQ(SubjectOf(issued.certificate, {other.certificate}).error().code, Code::kDenied);
  EXPECT_EQ(SubjectOf("none", {}).error().code, Code::kInvalidArgument);
  EXPECT_EQ(SplitCertificates("# two\n" + issued.certificate + other.certificate),
            (std::vector<std::string>{issued.certificate, other.certificate}));
}

TEST_F(TlsTest, AClientChecksWhomItHasReached) {
  const Files node = Node("n1", authority_);
  const auto server =
      Load({.authority = {}, .certificate = node.certificate, .key = node.key}, Trust::kClients);
  const auto client = Load({.authority = node.authority}, Trust::kServer);
  for (const auto& [host, good] :
       {std::pair("n1", true), {"127.0.0.1", true}, {"n2", false}, {"127.0.0.2", false}}) {
    Session a(*client, Session::Side::kDials, host);
    Session b(*server, Session::Side::kAccepts);
    EXPECT_EQ(Talk(&a, &b).empty(), good) << host;
  }
}

TEST_F(TlsTest, FilesThatDoNotBelongTogetherAreNamedAndLeaveAllAsItWas) {
  Files files = Node("n1", authority_);
  const auto context = Load(files, Trust::kPeers);
  EXPECT_GE(context->days_left(), 29);
  const Files other = Node("n2", authority_);
  std::filesystem::copy_file(other.key, files.key,
                             std::filesystem::copy_options::overwrite_existing);
  const Status refused = context->Reload();
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error().text, HasSubstr(files.key));
  EXPECT_GE(context->days_left(), 29);
  std::filesystem::copy_file(other.certificate, files.certificate,
                             std::filesystem::copy_options::overwrite_existing);
  EXPECT_TRUE(context->Reload().has_value());
  files.certificate = folder_ / "nothing";
  EXPECT_FALSE(Context::Load(files, Trust::kPeers).has_value());
}

TEST_F(TlsTest, KnowsItsFirstByte) {
  EXPECT_TRUE(BeginsWithTls("\x16\x03\x01"));
  EXPECT_TRUE(BeginsWithTls("\x16"));
  for (const std::string first : {"*1\r\n", "GET /", "PING", "", "\x16\x10"}) {
    EXPECT_FALSE(BeginsWithTls(first));
  }
}

}  // namespace
}  // namespace eddy::tls

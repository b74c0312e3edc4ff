// Certificate renewals on a running node: each kind of bad file, and the good ones that look odd.
#include "wire/tls/node_certificates.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>

#include <gmock/gmock.h>

#include "wire/tls/issue.h"

namespace eddy::tls {
namespace {

using ::testing::HasSubstr;

class RenewalTest : public ::testing::Test, public LogSink {
 protected:
  RenewalTest() {
    std::string name = std::filesystem::temp_directory_path() / "eddy_renewal_XXXXXX";
    folder_ = mkdtemp(name.data());
    files_ = {.authority = folder_ / "ca.crt",
              .certificate = folder_ / "n.crt",
              .key = folder_ / "n.key"};
    Install(authority_.certificate, good_);
  }
  ~RenewalTest() override { std::filesystem::remove_all(folder_); }

  void Log(LogLevel, std::string_view text) override { (log_ += text) += '\n'; }

  static Subject Node(const std::string& name = "n1", const std::string& cluster = "eddy") {
    return {.name = name,
            .uri = NodeUri(cluster, name),
            .hosts = {"10.0.0.1", "db.example"},
            .serves = true};
  }
  void Install(const std::string& authorities, const Issued& node) const {
    if (!files_.authority.empty()) std::ofstream(files_.authority) << authorities;
    std::ofstream(files_.certificate) << node.certificate;
    std::ofstream(files_.key) << node.key;
  }
  void Start(bool for_peers, const std::string& host = "10.0.0.1") {
    auto loaded = NodeCertificates::Load(
        {.files = files_,
         .node = {.uris = {NodeUri("eddy", "n1")}, .host = host, .for_peers = for_peers},
         .for_clients = true},
        this, now_);
    ASSERT_TRUE(loaded.has_value()) << loaded.error().text;
    node_ = *std::move(loaded);
  }
  // What the node logs after these files were installed.
  std::string Renew(const std::string& authorities, const Issued& node) {
    Install(authorities, node);
    log_.clear();
    node_->Apply(node_->Reader(now_, /*is_asked_for=*/false)());
    return log_;
  }
  void ExpectRefused(const std::string& authorities, const Issued& node, const std::string& why) {
    const SSL_CTX* const before = node_->clients()->get();
    EXPECT_THAT(Renew(authorities, node), ::testing::AllOf(HasSubstr("refused"), HasSubstr(why)));
    EXPECT_EQ(node_->clients()->get(), before) << why;
    EXPECT_EQ(Refused(), 1U) << why;
    EXPECT_THAT(Renew(authorities, node), ::testing::IsEmpty()) << "logged once";
    EXPECT_THAT(Renew(authority_.certificate, good_), HasSubstr("match the ones in use"));
    EXPECT_EQ(Refused(), 0U);
  }
  uint64_t Refused() const {
    const auto gauges = node_->Gauges();
    return std::map(gauges.begin(), gauges.end()).at("now_certificate_renewal_refused");
  }

  const std::time_t now_ = std::time(nullptr);
  const Issued authority_ = *NewAuthority("eddy", 90);
  const Issued other_authority_ = *NextAuthority(authority_.certificate, 90);
  const Issued good_ = *Issue(authority_, Node(), 30);
  std::filesystem::path folder_;
  Files files_;
  std::string log_;
  std::unique_ptr<NodeCertificates> node_;
};

TEST_F(RenewalTest, ACertificateWithoutOurUriNeedsANameFromTheConfiguration) {
  const auto is_accepted = [&](const Subject& subject) {
    Install(authority_.certificate, *Issue(authority_, subject, 30));
    const auto context = Context::Load(files_, Trust::kPeers);
    return CheckIsOfNode(SSL_CTX_get0_certificate((*context)->get()),
                         {.uris = {NodeUri("eddy", "n1")},
                          .seed_host = "n1.example.org",
                          .peer_names = {"eddy-*.db.example.org"}})
        .has_value();
  };
  const auto named = [](const std::string& host, const std::string& uri = "") {
    return Subject{.name = "n1.example.org", .uri = uri, .hosts = {"other", host}, .serves = true};
  };
  EXPECT_TRUE(is_accepted(named("N1.example.org")));
  EXPECT_TRUE(is_accepted(named("n1.example.org", "spiffe://example.org/eddy")));
  EXPECT_TRUE(is_accepted(named("Eddy-7.db.example.org")));
  for (const char* host : {"n2.example.org", "*.example.org", "*.db.example.org",
                           "eddy-7.web.db.example.org", "eddy-7.db.example.org.test"}) {
    EXPECT_FALSE(is_accepted(named(host))) << host;
  }
  EXPECT_FALSE(is_accepted(named("n1.example.org", NodeUri("test", "n1"))));
  EXPECT_FALSE(is_accepted({.name = "n1.example.org", .uri = "", .hosts = {}}));
}

TEST_F(RenewalTest, BadFilesNeverReplaceGoodOnes) {
  const std::string& ca = authority_.certificate;
  const Issued next = *Issue(authority_, Node(), 60);
  Subject elsewhere = Node();
  elsewhere.hosts = {"10.0.0.2", "db.example"};
  Subject client = Node();
  client.serves = false;
  for (const bool for_peers : {true, false}) {
    SCOPED_TRACE(for_peers);
    Start(for_peers);
    ExpectRefused(ca, {next.certificate, good_.key}, "key that matches");
    ExpectRefused(ca, *Issue(authority_, Node(), -1), "expired on");
    ExpectRefused(ca, *Issue(other_authority_, Node(), 30), "not signed by a CA in");
    ExpectRefused(ca, *Issue(authority_, Node("n2"), 30), "is for 'eddy://eddy/n2'");
    ExpectRefused(ca, *Issue(authority_, Node("n1", "test"), 30), "is for 'eddy://test/n1'");
    ExpectRefused(ca, *Issue(authority_, elsewhere, 30), "does not cover 10.0.0.1");
    ExpectRefused(ca, *Issue(authority_, client, 30), "serverAuth");
    ExpectRefused(ca, {next.certificate.substr(0, 300), next.key}, "cannot read a certificate");
    ExpectRefused(ca, {next.certificate, next.key.substr(0, 100)}, "cannot read a private key");
    ExpectRefused("", good_, "cannot read a CA certificate");
    ExpectRefused(ca + other_authority_.certificate.substr(0, 300), good_, "cannot read a CA");
    ExpectRefused(next.certificate, good_, "no CA certificate that is valid");
    ExpectRefused(other_authority_.certificate, good_, "not signed by a CA in");
  }
}

TEST_F(RenewalTest, ACertificateIsLoadedOnceItIsValid) {
  Start(true);
  Install(authority_.certificate, *Issue(authority_, Node(), 60));
  node_->Apply(node_->Reader(now_ - 7200, /*is_asked_for=*/false)());
  EXPECT_THAT(log_, HasSubstr("refused"));
  EXPECT_LE(node_->peers()->days_left(), 30);
  node_->Apply(node_->Reader(now_, /*is_asked_for=*/false)());
  EXPECT_GE(node_->peers()->days_left(), 59);
  EXPECT_GE(node_->clients()->days_left(), 59);
  EXPECT_EQ(Refused(), 0U);
}

TEST_F(RenewalTest, EachStepOfACaRotationIsLoaded) {
  Start(true);
  const std::string both = authority_.certificate + other_authority_.certificate;
  const Issued next = *Issue(other_authority_, Node(), 30);
  EXPECT_THAT(Renew(both, good_), HasSubstr("loaded new"));
  EXPECT_THAT(Renew(both, next), HasSubstr("loaded new"));
  EXPECT_THAT(Renew(other_authority_.certificate, next), HasSubstr("loaded new"));
}

TEST_F(RenewalTest, TheCaFileMayHoldOnlyTheCaOfClients) {
  const std::string& clients_ca = other_authority_.certificate;
  Install(clients_ca, good_);
  Start(false);
  EXPECT_EQ(log_, "");
  EXPECT_THAT(Renew(clients_ca, *Issue(authority_, Node(), 60)), HasSubstr("loaded new"));
  EXPECT_THAT(Renew(clients_ca, *Issue(authority_, Node(), -1)), HasSubstr("expired on"));
}

TEST_F(RenewalTest, OtherHostNamesMayChangeButNotAllOfThem) {
  Start(true, "10.9.9.9");
  Subject subject = Node();
  subject.hosts = {"other.example"};
  ExpectRefused(authority_.certificate, *Issue(authority_, subject, 30), "10.0.0.1 or db.example");
  subject.hosts = {"db.example"};
  EXPECT_THAT(Renew(authority_.certificate, *Issue(authority_, subject, 30)),
              HasSubstr("no longer covers 10.0.0.1"));
}

TEST_F(RenewalTest, AReloadOnRequestRepeatsTheReason) {
  Start(true);
  Renew(authority_.certificate, *Issue(authority_, Node(), -1));
  log_.clear();
  node_->Apply(node_->Reader(now_, /*is_asked_for=*/true)());
  EXPECT_THAT(log_, HasSubstr("expired on"));
  EXPECT_EQ(Refused(), 1U);
}

}  // namespace
}  // namespace eddy::tls

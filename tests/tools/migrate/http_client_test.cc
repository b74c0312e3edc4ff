#include "tools/migrate/http_client.h"

#include <netinet/in.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "tools/descriptor.h"
#include "wire/tls/issue.h"

namespace eddy::tools {
namespace {

class HttpClientTest : public ::testing::Test {
 protected:
  static constexpr std::chrono::seconds kSilenceMax{60};

  HttpClientTest() {
    std::signal(SIGPIPE, SIG_IGN);
    sockaddr_in local{};
    local.sin_family = AF_INET;
    local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(local);
    CHECK(::bind(listener_.get(), reinterpret_cast<sockaddr*>(&local), size) == 0);
    CHECK(::listen(listener_.get(), 4) == 0);
    CHECK(::getsockname(listener_.get(), reinterpret_cast<sockaddr*>(&local), &size) == 0);
    address_ = {.host = "127.0.0.1", .port = ntohs(local.sin_port)};
  }

  const client::Address& address() const { return address_; }
  Descriptor Accept() const { return Descriptor(::accept(listener_.get(), nullptr, nullptr)); }

  static void WriteAll(const Descriptor& to, std::string_view text) {
    CHECK(::write(to.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size()));
  }

  std::string FileWith(std::string_view text) {
    WriteAll(files_.emplace_back(::memfd_create("pem", 0)), text);
    return "/proc/self/fd/" + std::to_string(files_.back().get());
  }

  void ExpectFailure(HttpClient* http, Code code, const std::string& why) const {
    const auto answer = http->Take();
    ASSERT_FALSE(answer.has_value());
    EXPECT_EQ(answer.error().code, code);
    EXPECT_EQ(answer.error().text, client::ToString(address_) + ": " + why);
  }

  void ExpectRejected(const tls::Issued& trusted, const tls::Issued& issuer,
                      const std::string& host, const std::string& why) {
    const auto issued =
        tls::Issue(issuer, {.name = "n1", .uri = "", .hosts = {host}, .serves = true}, 2).value();
    const auto serving =
        tls::Context::Load({"", FileWith(issued.certificate), FileWith(issued.key)},
                           tls::Trust::kClients)
            .value();
    const auto dialling =
        tls::Context::Load({FileWith(trusted.certificate), "", ""}, tls::Trust::kServer).value();
    const std::jthread node([&] {
      const Descriptor connection = Accept();
      SSL* const ssl = SSL_new(serving->get());
      SSL_set_fd(ssl, connection.get());
      EXPECT_NE(SSL_accept(ssl), 1);
      SSL_free(ssl);
    });
    HttpClient http(address_, dialling.get(), kSilenceMax);
    http.Post("/", {}, "{}");
    ExpectFailure(&http, Code::kDenied, "the certificate of the other side was rejected: " + why);
  }

 private:
  Descriptor listener_{::socket(AF_INET, SOCK_STREAM, 0)};
  client::Address address_;
  std::vector<Descriptor> files_;
};

TEST_F(HttpClientTest, KeepsTheConnectionAndDoesNotRepeatAPostWhenItCloses) {
  HttpClient http(address(), nullptr, kSilenceMax);
  http.Post("/", {}, "first");
  const Descriptor connection = Accept();
  WriteAll(connection, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
  EXPECT_EQ(http.Take().value().body, "ok");
  http.Post("/", {}, "second");
  ::shutdown(connection.get(), SHUT_WR);
  // On any other connection, the request would wait for an answer.
  ExpectFailure(&http, Code::kUnavailable, "closed the connection");
}

TEST_F(HttpClientTest, GivesUpOnASilentNode) {
  HttpClient http(address(), nullptr, std::chrono::milliseconds(1));
  http.Post("/", {}, "{}");
  ExpectFailure(&http, Code::kUnavailable, "does not answer");
}

TEST_F(HttpClientTest, RejectsACertificateOfAnotherHostOrAuthority) {
  const tls::Issued ours = tls::NewAuthority("ours", 2).value();
  const tls::Issued theirs = tls::NewAuthority("theirs", 2).value();
  ExpectRejected(ours, ours, "127.0.0.2", "IP address mismatch");
  ExpectRejected(ours, theirs, "127.0.0.1", "unable to get local issuer certificate");
}

}  // namespace
}  // namespace eddy::tools

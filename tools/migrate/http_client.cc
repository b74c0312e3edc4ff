#include "tools/migrate/http_client.h"

#include <poll.h>
#include <sys/select.h>

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <openssl/x509.h>

#include "base/check.h"
#include "base/text/figures.h"
#include "base/text/text.h"
#include "tools/migrate/socket.h"

namespace eddy::tools {

namespace {

// Tells a refusal, which a retry would meet again, from a broken connection.
Error NodeTransferError(CURL* easy, CURLcode code, std::string_view text, std::string_view node) {
  const auto failed = [&](Code kind, std::string_view why) {
    return Error{kind, fmt::format("{}: {}", node, why)};
  };
  // libcurl passes OpenSSL's reason on only within its text.
  constexpr std::string_view kBeforeReason = "SSL routines::";
  long detail = 0;
  if (code == CURLE_PEER_FAILED_VERIFICATION) {
    curl_easy_getinfo(easy, CURLINFO_SSL_VERIFYRESULT, &detail);
    return failed(Code::kDenied, fmt::format("the certificate of the other side was rejected: {}",
                                             X509_verify_cert_error_string(detail)));
  }
  if (text.contains(kBeforeReason) && !text.contains("unexpected eof")) {
    text.remove_prefix(text.find(kBeforeReason) + kBeforeReason.size());
    return failed(Code::kDenied,
                  fmt::format("no TLS connection: {}", text.substr(0, text.find(','))));
  }
  curl_easy_getinfo(easy, CURLINFO_OS_ERRNO, &detail);
  const std::string cause = detail != 0 ? std::generic_category().message(static_cast<int>(detail))
                                        : curl_easy_strerror(code);
  switch (code) {
    case CURLE_COULDNT_CONNECT:
      return {Code::kUnavailable, fmt::format("cannot connect to {}: {}", node, cause)};
    case CURLE_OPERATION_TIMEDOUT:
      return failed(Code::kUnavailable, "does not answer");
    case CURLE_SSL_CONNECT_ERROR:
      return failed(Code::kUnavailable,
                    "the connection was closed at once: does the server speak TLS?");
    case CURLE_GOT_NOTHING:
    case CURLE_ABORTED_BY_CALLBACK:
      return failed(Code::kUnavailable, "closed the connection");
    case CURLE_PARTIAL_FILE:
      return failed(Code::kUnavailable, "closed the connection in the middle of an answer");
    default:
      return failed(Code::kUnavailable, cause);
  }
}

}  // namespace

bool TakeHeader(std::string_view line, std::map<std::string, std::string>* headers) {
  const size_t colon = line.find(':');
  if (colon == std::string_view::npos) return false;
  std::string_view value = line.substr(colon + 1);
  while (value.starts_with(' ')) value.remove_prefix(1);
  while (value.ends_with(' ')) value.remove_suffix(1);
  // HTTP lets a list come as several headers, and Riak sends a sibling's index terms like that.
  std::string& list = (*headers)[LowerCase(line.substr(0, colon))];
  list.append(list.empty() ? "" : ", ").append(value);
  return true;
}

HttpClient::HttpClient(const client::Address& address, Wait wait)
    : name_(client::ToString(address)), address_(address), wait_(std::move(wait)) {
  CHECK(multi_ != nullptr && easy_ != nullptr);
  curl_easy_setopt(easy_, CURLOPT_PROXY, "");
  curl_easy_setopt(easy_, CURLOPT_PATH_AS_IS, 1L);  // ".." is a legal key
  curl_easy_setopt(easy_, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy_, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(easy_, CURLOPT_CONNECTTIMEOUT, 5L);
  curl_easy_setopt(easy_, CURLOPT_LOW_SPEED_TIME, 120L);
  curl_easy_setopt(easy_, CURLOPT_HEADERFUNCTION, &OnHeader);
  curl_easy_setopt(easy_, CURLOPT_HEADERDATA, this);
  curl_easy_setopt(easy_, CURLOPT_WRITEFUNCTION, &OnBody);
  curl_easy_setopt(easy_, CURLOPT_WRITEDATA, this);
  curl_easy_setopt(easy_, CURLOPT_PREREQFUNCTION, &OnAttempt);
  curl_easy_setopt(easy_, CURLOPT_PREREQDATA, this);
  curl_easy_setopt(easy_, CURLOPT_ERRORBUFFER, error_text_.data());
  curl_easy_setopt(easy_, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
}

HttpClient::HttpClient(const client::Address& address, const tls::Context* tls,
                       Duration silence_max, std::string preamble)
    : HttpClient(address, Wait()) {
  tls_ = tls;
  silence_max_ = silence_max;
  preamble_ = std::move(preamble);
  if (!preamble_.empty()) {
    const curl_sockopt_callback is_connected = [](void*, curl_socket_t, curlsocktype) {
      return CURL_SOCKOPT_ALREADY_CONNECTED;
    };
    curl_easy_setopt(easy_, CURLOPT_OPENSOCKETFUNCTION, &OnOpenSocket);
    curl_easy_setopt(easy_, CURLOPT_OPENSOCKETDATA, this);
    curl_easy_setopt(easy_, CURLOPT_SOCKOPTFUNCTION, is_connected);
  }
  if (tls_ == nullptr) return;
  // Fails if the program was linked with a libcurl that does not use OpenSSL.
  const CURLcode hooked = curl_easy_setopt(easy_, CURLOPT_SSL_CTX_FUNCTION, &OnTlsContext);
  CHECK(hooked == CURLE_OK);
  curl_easy_setopt(easy_, CURLOPT_SSL_CTX_DATA, this);
  // OnTlsContext supplies the CAs and the check of the name, so all ports follow the same rules.
  curl_easy_setopt(easy_, CURLOPT_CAINFO, nullptr);
  curl_easy_setopt(easy_, CURLOPT_CAPATH, nullptr);
  curl_easy_setopt(easy_, CURLOPT_SSL_VERIFYHOST, 0L);
}

HttpClient::~HttpClient() {
  curl_multi_remove_handle(multi_, easy_);
  curl_easy_cleanup(easy_);
  curl_multi_cleanup(multi_);
  curl_slist_free_all(headers_);
}

Status HttpClient::Send(std::string_view path, std::string_view accept, BodySink sink) {
  curl_multi_remove_handle(multi_, easy_);
  sink_ = std::move(sink);
  posted_.reset();
  curl_easy_setopt(easy_, CURLOPT_HTTPGET, 1L);
  Start(path, {fmt::format("Accept: {}", accept)});
  // Later failures are the answer's.
  return answer_ || IsSent() ? Status() : std::unexpected(answer_.error());
}

void HttpClient::Post(std::string_view path, std::vector<std::string> headers, std::string body) {
  curl_multi_remove_handle(multi_, easy_);
  sink_ = nullptr;
  posted_ = std::move(body);
  curl_easy_setopt(easy_, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(posted_->size()));
  curl_easy_setopt(easy_, CURLOPT_POSTFIELDS, posted_->c_str());
  headers.emplace_back("Expect:");  // or libcurl asks for permission to send a large body
  Start(path, headers);
}

void HttpClient::Start(std::string_view path, const std::vector<std::string>& headers) {
  answer_ = HttpAnswer();
  ended_ = false;
  attempts_ = 0;
  curl_slist_free_all(std::exchange(headers_, nullptr));
  for (const std::string& line : headers) headers_ = curl_slist_append(headers_, line.c_str());
  // The node need not know the name of a tunnel.
  if (!preamble_.empty()) headers_ = curl_slist_append(headers_, "Host: localhost");
  curl_easy_setopt(easy_, CURLOPT_HTTPHEADER, headers_);
  const std::string url = fmt::format("{}://{}{}", tls_ != nullptr ? "https" : "http", name_, path);
  curl_easy_setopt(easy_, CURLOPT_URL, url.c_str());
  curl_easy_setopt(easy_, CURLOPT_LOW_SPEED_LIMIT, sink_ || !wait_ ? 0L : 1L);
  curl_multi_add_handle(multi_, easy_);
  Run(/*until_sent=*/true);
}

Result<HttpAnswer> HttpClient::Take() {
  Run(/*until_sent=*/false);
  // A body without a length cannot be told from a truncated one.
  if (answer_ && !answer_->headers.contains("content-length") &&
      !answer_->headers.contains("transfer-encoding")) {
    return Fail(Code::kUnsupported, fmt::format("{} sent a body without a length", name_));
  }
  return std::move(answer_);
}

bool HttpClient::IsSent() const {
  long bytes = 0;
  curl_easy_getinfo(easy_, CURLINFO_REQUEST_SIZE, &bytes);
  curl_off_t body_bytes = 0;
  curl_easy_getinfo(easy_, CURLINFO_SIZE_UPLOAD_T, &body_bytes);
  return bytes > 0 && (!posted_ || static_cast<size_t>(body_bytes) >= posted_->size());
}

void HttpClient::Run(bool until_sent) {
  // libcurl's own timeouts would also count the time between Post and Take.
  auto heard = std::chrono::steady_clock::now();
  while (!ended_ && answer_) {
    int count = 0;
    curl_multi_perform(multi_, &count);
    if (const CURLMsg* const end = curl_multi_info_read(multi_, &count)) {
      ended_ = true;
      const CURLcode code = end->data.result;
      if (answer_ && code != CURLE_OK) answer_ = std::unexpected(ErrorOf(code));
      return;
    }
    if (until_sent && IsSent()) return;
    if (Poll()) {
      heard = std::chrono::steady_clock::now();
    } else if (!wait_ && std::chrono::steady_clock::now() - heard >= silence_max_) {
      answer_ = std::unexpected(ErrorOf(CURLE_OPERATION_TIMEDOUT));
    }
  }
}

bool HttpClient::Poll() {
  // libcurl checks its timeouts and its other sockets at least this often.
  constexpr std::chrono::milliseconds kSlice{20};
  if (!wait_) {
    int count = 0;
    curl_multi_poll(multi_, nullptr, 0, static_cast<int>(kSlice.count()), &count);
    return count > 0;
  }
  fd_set reads{}, writes{}, others{};
  int fd = -1;
  curl_multi_fdset(multi_, &reads, &writes, &others, &fd);
  const Status ready = wait_(fd, fd >= 0 && FD_ISSET(fd, &writes) ? POLLOUT : POLLIN, kSlice);
  if (!ready && ready.error().code != Code::kTimeout) answer_ = std::unexpected(ready.error());
  return ready.has_value();
}

Error HttpClient::ErrorOf(CURLcode code) const {
  if (code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_WEIRD_SERVER_REPLY) {
    return {Code::kUnsupported, fmt::format("{} did not answer with HTTP", name_)};
  }
  if (!wait_ && code == CURLE_COULDNT_RESOLVE_HOST) {
    return {Code::kUnavailable, fmt::format("cannot find the host '{}'", address_.host)};
  }
  if (!wait_) return NodeTransferError(easy_, code, error_text_.data(), name_);
  return {Code::kUnavailable, fmt::format("{}: {}", name_, curl_easy_strerror(code))};
}

CURLcode HttpClient::OnTlsContext(CURL*, void* context, HttpClient* self) {
  return self->tls_->ConfigureClient(static_cast<SSL_CTX*>(context),
                                     self->address_.certified_host())
             ? CURLE_OK
             : CURLE_SSL_CERTPROBLEM;
}

Result<int> HttpClient::OpenSwitchedSocket() const {
  const auto wait = [this](int fd, short events, Duration most) -> Status {
    pollfd polled{.fd = fd, .events = events, .revents = 0};
    const auto ms = std::min(most, silence_max_) / std::chrono::milliseconds(1);
    if (poll(&polled, 1, static_cast<int>(ms)) == 1) return {};
    return Fail(Code::kUnavailable, "does not answer");
  };
  const auto socket = Socket::Connect(address_, wait);
  if (!socket) return std::unexpected(socket.error());
  const Status switched = (*socket)->SwitchPort(preamble_);
  if (!switched) return std::unexpected(switched.error());
  return (*socket)->Release();
}

curl_socket_t HttpClient::OnOpenSocket(HttpClient* self, curlsocktype, curl_sockaddr*) {
  // libcurl asks again for each address of the host, all of which have been tried.
  if (!self->answer_) return CURL_SOCKET_BAD;
  const Result<int> socket = self->OpenSwitchedSocket();
  if (!socket) self->answer_ = std::unexpected(socket.error());
  return socket.value_or(CURL_SOCKET_BAD);
}

// libcurl repeats any request whose reused connection closes before the answer begins.
int HttpClient::OnAttempt(HttpClient* self, char*, char*, int, int) {
  ++self->attempts_;
  return self->posted_ && self->attempts_ > 1 ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

size_t HttpClient::OnHeader(char* bytes, size_t, size_t count, HttpClient* self) {
  long status = 0;
  curl_easy_getinfo(self->easy_, CURLINFO_RESPONSE_CODE, &status);
  self->answer_->status = static_cast<int>(status);
  const std::string_view line(bytes, count);
  TakeHeader(line.substr(0, line.find_first_of("\r\n")), &self->answer_->headers);
  return count;
}

size_t HttpClient::OnBody(char* bytes, size_t, size_t count, HttpClient* self) {
  constexpr int kOk = 200;
  Status taken;
  if (self->sink_ && self->answer_->status == kOk) {
    taken = self->sink_({bytes, count});
  } else if (self->answer_->body.append(bytes, count).size() > kBodyBytesMax) {
    taken = Fail(Code::kTooLarge,
                 fmt::format("the answer has more than {}", FormatBytes(kBodyBytesMax)));
  }
  if (taken) return count;
  self->answer_ = std::unexpected(taken.error());
  return 0;
}

}  // namespace eddy::tools

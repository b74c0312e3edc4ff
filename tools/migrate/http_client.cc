#include "tools/migrate/http_client.h"

#include <poll.h>
#include <sys/select.h>

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/figures.h"
#include "base/text.h"

namespace eddy::tools {

bool TakeHeader(std::string_view line, std::map<std::string, std::string>* headers) {
  const size_t colon = line.find(':');
  if (colon == std::string_view::npos) return false;
  std::string_view value = line.substr(colon + 1);
  while (value.starts_with(' ')) value.remove_prefix(1);
  while (value.ends_with(' ')) value.remove_suffix(1);
  (*headers)[LowerCase(line.substr(0, colon))] = value;
  return true;
}

HttpClient::HttpClient(const client::Address& address, Wait wait)
    : name_(client::ToString(address)), wait_(std::move(wait)) {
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
  answer_ = HttpAnswer();
  ended_ = false;
  curl_slist_free_all(headers_);
  headers_ = curl_slist_append(nullptr, fmt::format("Accept: {}", accept).c_str());
  curl_easy_setopt(easy_, CURLOPT_HTTPHEADER, headers_);
  curl_easy_setopt(easy_, CURLOPT_URL, fmt::format("http://{}{}", name_, path).c_str());
  curl_easy_setopt(easy_, CURLOPT_LOW_SPEED_LIMIT, sink_ ? 0L : 1L);
  curl_multi_add_handle(multi_, easy_);
  Run(/*until_sent=*/true);
  // Later failures are the answer's.
  return answer_ || IsSent() ? Status() : std::unexpected(answer_.error());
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
  return bytes > 0;
}

void HttpClient::Run(bool until_sent) {
  // libcurl checks its timeouts and its other sockets at least this often.
  constexpr std::chrono::milliseconds kSlice{20};
  while (!ended_ && answer_) {
    int count = 0;
    curl_multi_perform(multi_, &count);
    if (const CURLMsg* const end = curl_multi_info_read(multi_, &count)) {
      ended_ = true;
      const CURLcode code = end->data.result;
      if (!answer_ || code == CURLE_OK) return;
      answer_ =
          code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_WEIRD_SERVER_REPLY
              ? Fail(Code::kUnsupported, fmt::format("{} did not answer with HTTP", name_))
              : Fail(Code::kUnavailable, fmt::format("{}: {}", name_, curl_easy_strerror(code)));
      return;
    }
    if (until_sent && IsSent()) return;
    fd_set reads{}, writes{}, others{};
    int fd = -1;
    curl_multi_fdset(multi_, &reads, &writes, &others, &fd);
    const Status ready = wait_(fd, fd >= 0 && FD_ISSET(fd, &writes) ? POLLOUT : POLLIN, kSlice);
    if (!ready && ready.error().code != Code::kTimeout) answer_ = std::unexpected(ready.error());
  }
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

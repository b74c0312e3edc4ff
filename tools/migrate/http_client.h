// Sends one request after the other with libcurl, which keeps the connection. It uses no proxy.
// Sending and receiving are separate steps, so that one thread can keep several clients busy.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <curl/curl.h>

#include "base/limits.h"
#include "base/status.h"
#include "base/time.h"
#include "client/address.h"
#include "tools/migrate/source.h"
#include "wire/tls/context.h"

namespace eddy::tools {

struct HttpAnswer {
  int status = 0;
  std::map<std::string, std::string> headers;  // names in lower case
  std::string body;
};

// "Name: value" as a header; the name in lower case. False: it is none.
bool TakeHeader(std::string_view line, std::map<std::string, std::string>* headers);

class HttpClient {
 public:
  // Of an answer that is held in memory.
  static constexpr size_t kBodyBytesMax = kRecordBytesMax;
  // Receives a body piece by piece; an error ends the reading.
  using BodySink = std::function<Status(std::string_view)>;

  // For the source of an import. It waits only through `wait`, so that writes continue meanwhile.
  HttpClient(const client::Address& address, Wait wait);
  // For a node. It blocks, and gives up when the node is silent for `silence_max`. Borrows `tls`,
  // which may be null. Each connection begins with `preamble` (wire/port_switch.h), if given.
  HttpClient(const client::Address& address, const tls::Context* tls, Duration silence_max,
             std::string preamble = {});
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // `path` begins with a slash, and is escaped. `accept` lists the media types that are understood.
  // With a `sink`, which gets the body of a 200 answer, the server may take as long as it needs.
  [[nodiscard]] Status Send(std::string_view path, std::string_view accept, BodySink sink = {});
  // Unlike a GET, it is never sent again when the connection breaks. Take reports its errors.
  void Post(std::string_view path, std::vector<std::string> headers, std::string body);
  // The answer to what was sent. kTooLarge: its body exceeds the limit. kUnsupported: it is not
  // HTTP. kDenied: either side has refused TLS. kUnavailable: the connection has failed.
  [[nodiscard]] Result<HttpAnswer> Take();

 private:
  void Start(std::string_view path, const std::vector<std::string>& headers);
  // Runs the transfer until it has ended or, with `until_sent`, until the request is sent.
  void Run(bool until_sent);
  bool IsSent() const;
  // Waits for a moment. True if the socket has become ready.
  bool Poll();
  Error ErrorOf(CURLcode code) const;
  static CURLcode OnTlsContext(CURL*, void* context, HttpClient* self);
  Result<int> OpenSwitchedSocket() const;
  static curl_socket_t OnOpenSocket(HttpClient* self, curlsocktype, curl_sockaddr*);
  static int OnAttempt(HttpClient* self, char*, char*, int, int);
  static size_t OnHeader(char* bytes, size_t, size_t count, HttpClient* self);
  static size_t OnBody(char* bytes, size_t, size_t count, HttpClient* self);

  const std::string name_;
  const client::Address address_;
  std::string preamble_;
  const Wait wait_;  // empty for a node
  const tls::Context* tls_ = nullptr;
  Duration silence_max_ = {};  // of a node
  CURLM* const multi_ = curl_multi_init();
  CURL* const easy_ = curl_easy_init();
  curl_slist* headers_ = nullptr;
  // Of the current request.
  std::optional<std::string> posted_;
  int attempts_ = 0;
  std::array<char, CURL_ERROR_SIZE> error_text_ = {};
  BodySink sink_;
  Result<HttpAnswer> answer_;
  bool ended_ = true;
};

}  // namespace eddy::tools

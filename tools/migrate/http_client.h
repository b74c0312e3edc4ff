// Sends one GET after the other with libcurl, which keeps the connection. It waits only through
// `Wait`, so that the writes of an import continue meanwhile. One thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <curl/curl.h>

#include "base/limits.h"
#include "base/status.h"
#include "client/address.h"
#include "tools/migrate/source.h"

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

  HttpClient(const client::Address& address, Wait wait);
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // `path` begins with a slash, and is escaped. `accept` lists the media types that are understood.
  // With a `sink`, which gets the body of a 200 answer, the server may take as long as it needs.
  [[nodiscard]] Status Send(std::string_view path, std::string_view accept, BodySink sink = {});
  // The answer to what was sent; kTooLarge if its body exceeds the limit.
  [[nodiscard]] Result<HttpAnswer> Take();

 private:
  // Runs the transfer until it has ended or, with `until_sent`, until the request is sent.
  void Run(bool until_sent);
  bool IsSent() const;
  static size_t OnHeader(char* bytes, size_t, size_t count, HttpClient* self);
  static size_t OnBody(char* bytes, size_t, size_t count, HttpClient* self);

  const std::string name_;
  const Wait wait_;
  CURLM* const multi_ = curl_multi_init();
  CURL* const easy_ = curl_easy_init();
  curl_slist* headers_ = nullptr;
  // Of the current request.
  BodySink sink_;
  Result<HttpAnswer> answer_;
  bool ended_ = true;
};

}  // namespace eddy::tools

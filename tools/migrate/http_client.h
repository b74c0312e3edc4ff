// Asks an HTTP server for one thing after the other, on a connection that is kept as long as the
// server keeps it. One thread.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/limits.h"
#include "base/status.h"
#include "client/address.h"
#include "tools/migrate/socket.h"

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

  HttpClient(client::Address address, Wait wait)
      : address_(std::move(address)), wait_(std::move(wait)) {}

  // `path` begins with a slash, and is escaped. `accept`: what kinds of body are understood.
  [[nodiscard]] Status Send(std::string_view path, std::string_view accept);
  // The answer to what was sent; kTooLarge if its body exceeds the limit. After any error the next
  // Send opens a new connection.
  [[nodiscard]] Result<HttpAnswer> Take();
  // For a listing: waits as long as the server takes, and passes the body of a 200 answer to
  // `sink`.
  [[nodiscard]] Result<HttpAnswer> Stream(const BodySink& sink);

 private:
  [[nodiscard]] Result<HttpAnswer> TakeAnswer(const BodySink& sink);
  [[nodiscard]] Result<HttpAnswer> TakeHead();
  [[nodiscard]] Status TakeChunks(const BodySink& sink);
  [[nodiscard]] Status TakeBytes(size_t bytes, const BodySink& sink);
  std::unexpected<Error> Strange() const;

  const client::Address address_;
  const Wait wait_;
  std::unique_ptr<Socket> socket_;  // null: to be connected
};

}  // namespace eddy::tools

// The library that parses HTTP: llhttp, or its predecessor http_parser where the system has only
// that. They have the same callbacks, fields and method names; this file covers the differences.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#ifdef EDDY_LLHTTP
#include <llhttp.h>
#else
#include <http_parser.h>
#endif

namespace eddy::server {

struct HttpParsed {
  size_t bytes = 0;
  const char* error = nullptr;  // null if all was consumed, or the message ended
};

#ifdef EDDY_LLHTTP

using HttpMethod = llhttp_method_t;
using HttpParser = llhttp_t;
using HttpCallbacks = llhttp_settings_t;

inline const char* HttpMethodName(HttpMethod method) { return llhttp_method_name(method); }
inline bool HttpKeepsAlive(const HttpParser* parser) {
  return llhttp_should_keep_alive(parser) != 0;
}
inline bool HttpHasLength(const HttpParser& parser) {
  return (parser.flags & F_CONTENT_LENGTH) != 0;
}
// What on_message_complete returns, so that the parser leaves the next request alone.
inline int StopHttpParser(HttpParser* /*parser*/) { return HPE_PAUSED; }

// Before each request. `callbacks` is borrowed.
inline void StartHttpParser(HttpParser* parser, const HttpCallbacks* callbacks) {
  llhttp_init(parser, HTTP_REQUEST, callbacks);
}

inline HttpParsed RunHttpParser(HttpParser* parser, const HttpCallbacks* /*callbacks*/,
                                std::string_view bytes) {
  const llhttp_errno_t error = llhttp_execute(parser, bytes.data(), bytes.size());
  if (error == HPE_OK) return {.bytes = bytes.size()};
  if (error != HPE_PAUSED) return {.error = llhttp_get_error_reason(parser)};
  return {.bytes = static_cast<size_t>(llhttp_get_error_pos(parser) - bytes.data())};
}

#else

using HttpMethod = http_method;
using HttpParser = http_parser;
using HttpCallbacks = http_parser_settings;

inline const char* HttpMethodName(HttpMethod method) { return http_method_str(method); }
inline bool HttpKeepsAlive(const HttpParser* parser) { return http_should_keep_alive(parser) != 0; }
inline bool HttpHasLength(const HttpParser& parser) {
  return (parser.flags & F_CONTENTLENGTH) != 0;
}
inline int StopHttpParser(HttpParser* parser) {
  http_parser_pause(parser, 1);
  return 0;
}

inline void StartHttpParser(HttpParser* parser, const HttpCallbacks* /*callbacks*/) {
  // llhttp has no such limit, so the caller keeps its own.
  http_parser_set_max_header_size(UINT32_MAX);
  http_parser_init(parser, HTTP_REQUEST);
}

inline HttpParsed RunHttpParser(HttpParser* parser, const HttpCallbacks* callbacks,
                                std::string_view bytes) {
  const size_t taken = http_parser_execute(parser, callbacks, bytes.data(), bytes.size());
  const http_errno error = HTTP_PARSER_ERRNO(parser);
  const bool is_good = error == HPE_PAUSED || (error == HPE_OK && taken == bytes.size());
  return {.bytes = taken, .error = is_good ? nullptr : http_errno_description(error)};
}

#endif

}  // namespace eddy::server

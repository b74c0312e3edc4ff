// The page for people at '/': one HTML file, put together from server/api/http/page/ when eddyd is
// built (tools/cmake/page.cmake). It has no data in it, so it needs no login: its script asks for
// what it shows, as whoever logs in there. Pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/api/http/http_message.h"

namespace eddy::server {

struct DoorPage {
  std::string_view style_sha256;  // of what stands between the tags, in hexadecimal digits
  std::string_view script_sha256;
  std::string_view html;
};
const DoorPage& PageOfDoor();

inline bool IsPagePath(std::string_view path) { return path == "/"; }
// With a policy that lets the browser run its own script alone, and reach only this port and
// `other_addresses`, each HOST:PORT.
HttpReply PageReply(const HttpRequest& request, std::span<const std::string> other_addresses);

}  // namespace eddy::server

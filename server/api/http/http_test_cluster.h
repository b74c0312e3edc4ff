// In a test cluster, which runs with --enable-fault-injection, the web console of one member may
// call the HTTP ports of the others. The browser then reaches both sides of a partition, as a
// client can, and heals links that its own node is cut off from. No other origin gets that right,
// and without fault injection none does. Pure functions.
#pragma once

#include <string>
#include <vector>

#include "ring/layout.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

// HOST:PORT of each member's HTTP port, except those that a content security policy cannot name.
std::vector<std::string> ConsoleAddresses(const ring::Layout& layout);

// The request's Origin if that is the console of a member; otherwise empty.
std::string MemberOrigin(const HttpRequest& request, const ring::Layout& layout);

// Agrees to the methods and headers that the console uses. Requires a member's origin.
HttpReply ConsolePreflight();

}  // namespace eddy::server

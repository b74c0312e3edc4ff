// What a browser says of the page for which it sends a request, and the orders that are refused for
// it. Programs say nothing of the kind, and are not concerned.
//
// A page can have its visitor's browser send requests elsewhere. Those with a JSON body, which
// orders must have, a browser sends only where the other side has agreed; this door does so only
// for DynamoDB's API and the origins that the operator lists, and in a test cluster for the
// members' consoles (server/api/http/http_test_cluster.h). It refuses the others as well, by
// what the browser says of the page. Pure functions.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "server/api/http/http_hosts.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

// Of an order, a POST of an admin call. `own`: the names by which the door is known. `logged_in`:
// the request says who sends it. Where it does not, a page whose name was made to point to this
// door could give orders as if it came from here, so that the name must be known.
std::optional<HttpReply> RefuseForeignPage(const HttpRequest& request, const HttpHosts* own,
                                           bool logged_in);

// The request's Origin if it is among `listed`; otherwise empty.
std::string ListedOrigin(const HttpRequest& request, std::span<const std::string> listed);
// Answers a browser that asks whether its page may use DynamoDB's API. nullopt: another request.
std::optional<HttpReply> AnswerPreflight(const HttpRequest& request,
                                         std::span<const std::string> listed);
// Lets the pages of that origin read the reply.
HttpReply SharedWith(const std::string& origin, HttpReply reply);

// The page at '/' has a login of its own: to it the browser's is not to be proposed.
bool IsFromPage(const HttpRequest& request);

}  // namespace eddy::server

// The metadata of a value (model/record/metadata.h) as HTTP headers: Content-Type, and
// X-Eddy-Meta-NAME for each entry. Pure.
#pragma once

#include "model/record/metadata.h"
#include "server/api/http/http_message.h"

namespace eddy::server {

// Unchecked. Headers of one name are joined with commas, as RFC 9110 has it.
lattice::Metadata::Fields MetadataIn(const HttpRequest& request);

// Adds Content-Type and the entries to a reply without a `type`, with the headers that keep a
// browser from running the value at the console's origin.
void AddValueHeaders(const lattice::Metadata& metadata, HttpReply* reply);

}  // namespace eddy::server

// What a bucket allows of requests for rows and indexes. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <variant>

#include "base/rows/row_key.h"
#include "base/status.h"
#include "model/record/metadata.h"
#include "node/routing/bucket.h"
#include "wire/client_message.h"

namespace eddy::node {

// The encoded metadata that a put or a conditional put writes; empty for other requests.
std::string_view MetadataWrittenBy(const wire::ClientRequest& request);

// False for nearly all requests that have nothing to do with rows, and cheap for those.
bool UsesRows(const wire::ClientRequest& request);

enum class UseOfRows : uint8_t {
  kOfClient,  // before server/api/rows/row_service.h
  kAtNode,    // after it, where only the parts of a range's work arrive
};

// The error says what to change.
[[nodiscard]] Status CheckUseOfRows(const BucketProperties& bucket, uint32_t common_format,
                                    const wire::ClientRequest& request, UseOfRows use);

}  // namespace eddy::node

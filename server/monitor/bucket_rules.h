// The rules that this node applies to the requests of each bucket
// (server/insight/verdict/bucket_rules.h).
#pragma once

#include <cstdint>
#include <optional>

#include <nlohmann/json_fwd.hpp>

#include "node/node.h"
#include "node/routing/bucket.h"
#include "ring/layout_history.h"
#include "server/insight/verdict/bucket_rules.h"

namespace eddy::server {

enum class BucketNaming : uint8_t { kShown, kHidden };
// By the argument `bucket_names`, which the port sets for a user who may not see them.
BucketNaming BucketNamingOf(const nlohmann::ordered_json& arguments);

// nullopt without `layouts`. The rules name the leaders that `router` uses, if it is given.
std::optional<insight::BucketRules> BucketRulesOf(const ring::LayoutHistory* layouts,
                                                  const node::BucketTable& table,
                                                  BucketNaming naming,
                                                  const node::Node* router = nullptr);

// The rules if this layout were the only live one, for plans.
insight::BucketRules BucketRulesIn(const ring::Layout& layout, const node::BucketTable& table);

}  // namespace eddy::server

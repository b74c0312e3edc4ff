// What a node asks each member for those who follow a bucket through it: which keys have changed
// there after a place. The question and its answer travel as an admin call between nodes
// (wire/admin.h), so that a member of an older version refuses it and nothing else.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time.h"
#include "storage/features/change_log.h"
#include "wire/admin.h"

namespace eddy::server {

inline constexpr std::string_view kChangesQuestion = "changes";

struct ChangeQuestion {
  storage::ChangesWanted wanted;
  std::optional<storage::ChangePlace> after;  // nullopt: now
  // Without news the answer comes after so long.
  std::chrono::milliseconds wait{0};

  friend bool operator==(const ChangeQuestion&, const ChangeQuestion&) = default;
};

wire::AdminRequest ChangeQuestionToAdmin(const ChangeQuestion& question);
[[nodiscard]] Result<ChangeQuestion> ChangeQuestionFromAdmin(const wire::AdminRequest& request);

struct ChangeAnswer {
  storage::ChangeLog::Page page;
  // So long ago, at most, all that the member held was found to be on the other owners, too;
  // nullopt: it does not know.
  std::optional<std::chrono::milliseconds> equal_ago = {};
};
wire::AdminReply ChangeAnswerToAdmin(const ChangeAnswer& answer);
// The reply's own error, too.
[[nodiscard]] Result<ChangeAnswer> ChangeAnswerFromAdmin(const wire::AdminReply& reply);

// What admin calls say of a choice of keys: bucket_base64, key_base64, prefix_base64.
[[nodiscard]] Result<storage::ChangesWanted> ChangesWantedIn(const wire::AdminRequest& request);

}  // namespace eddy::server

// Transactions that have waited for the same item, joined into one list of steps so that they share
// one commit. Each sees the writes of those before it. A group only ever commits: a member that
// would be canceled leaves and runs alone, because the writes that it has seen did not happen.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "model/tables/item_command.h"
#include "model/types/key_steps.h"
#include "server/api/dynamodb/tables/item_part.h"

namespace eddy::server {

struct TableTransaction {
  std::vector<ItemPart> parts;
  std::optional<types::KeyStep> token;
  MonotonicTime until;
  uint64_t stalls = 0;  // TableContext::Stalls at its arrival

  bool has_joined_group = false;  // it joins at most one
  // Set once a group may have committed it.
  std::optional<Result<std::vector<tables::ItemResult>>> group_result;
};

class TransactionGroup {
 public:
  struct Member {
    std::shared_ptr<TableTransaction> transaction;
    // Of the last reply.
    std::vector<tables::ItemReply> replies = {};  // by part
    bool is_refused = false;                      // by an item or by its token
  };

  // False: it does not fit, and the group must admit no more.
  bool Admit(const std::shared_ptr<TableTransaction>& transaction);
  // The parts of all members in order, and then their tokens.
  std::vector<types::KeyStep> Steps() const;
  // Hands the reply to those steps out to the members. True: they have committed.
  [[nodiscard]] Result<bool> TakeReply(std::string_view packed);

  std::vector<Member>& members() { return members_; }

 private:
  struct LastStep {
    uint64_t known_id = 0;
    bool deletes = false;
  };

  std::vector<Member> members_;
  std::map<std::string, LastStep> last_steps_;  // by item
  size_t steps_ = 0;
  size_t bytes_ = 0;  // of the steps and of the items that they may return
};

}  // namespace eddy::server

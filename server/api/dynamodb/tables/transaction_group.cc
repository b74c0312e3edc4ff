#include "server/api/dynamodb/tables/transaction_group.h"

#include <utility>

#include "base/text/words.h"
#include "model/tables/value.h"
#include "model/types/reply.h"
#include "server/api/dynamodb/tables/item_requests.h"

namespace eddy::server {

bool TransactionGroup::Admit(const std::shared_ptr<TableTransaction>& transaction) {
  // A group is no larger than one transaction may be.
  constexpr size_t kGroupStepsMax = 100;
  constexpr size_t kGroupBytesMax = size_t{4} << 20;
  if (transaction->has_joined_group) return false;
  for (const ItemPart& part : transaction->parts) {
    const tables::ItemWrite& write = part.command.write;
    const LastStep step{.known_id = part.command.header.known_id,
                        .deletes = write.kind == tables::ItemWrite::Kind::kDelete};
    const auto [last, is_first] = last_steps_.try_emplace(part.table->Bucket() + part.key, step);
    // A key leader checks only the definition of an item's last write. The epoch of a deleted item
    // depends on its dots, which the coordinator does not know yet.
    if (!is_first && (last->second.known_id != step.known_id || last->second.deletes)) return false;
    last->second = step;
    bytes_ += part.command.EncodeBody().size();
    if (write.returns_images) bytes_ += tables::kItemBytesMax;
    if (write.returns_images || write.returns_old_on_failure) bytes_ += tables::kItemBytesMax;
  }
  steps_ += transaction->parts.size() + 1;
  if (steps_ > kGroupStepsMax || bytes_ > kGroupBytesMax) return false;
  transaction->has_joined_group = true;
  members_.push_back({.transaction = transaction});
  return true;
}

std::vector<types::KeyStep> TransactionGroup::Steps() const {
  std::vector<types::KeyStep> steps;
  for (const Member& member : members_) {
    for (const ItemPart& part : member.transaction->parts) {
      steps.push_back({part.table->Bucket(), part.key, WordsOf(part.command)});
    }
  }
  for (const Member& member : members_) {
    if (member.transaction->token) steps.push_back(*member.transaction->token);
  }
  return steps;
}

Result<bool> TransactionGroup::TakeReply(std::string_view packed) {
  const auto words = UnpackWords(packed);
  size_t next = 1;
  for (Member& member : members_) {
    member.replies.clear();
    while (member.replies.size() < member.transaction->parts.size()) {
      if (!words || next >= words->size()) {
        return Fail(Code::kUnknownOutcome, "the transaction's reply is malformed");
      }
      Result<tables::ItemReply> reply = ItemReplyIn((*words)[next++]);
      if (!reply) return std::unexpected(reply.error());
      if (reply->result.outcome != tables::ItemResult::Outcome::kDone) member.is_refused = true;
      member.replies.push_back(*std::move(reply));
    }
  }
  // After a failure, the reply ends with the next token.
  for (Member& member : members_) {
    if (!member.transaction->token || next >= words->size()) continue;
    const auto value = types::ReplyReader((*words)[next++]).Next();
    if (!value || value->kind == types::ReplyKind::kError) member.is_refused = true;
  }
  return words->front() == "done";
}

}  // namespace eddy::server

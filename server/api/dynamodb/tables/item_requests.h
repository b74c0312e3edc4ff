// Requests to the node about items, and what their replies say. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "model/tables/item_command.h"
#include "model/tables/stored_item.h"
#include "model/types/key_steps.h"
#include "server/insight/settings/table_definition.h"
#include "wire/client_message.h"

namespace eddy::server {

// Gives the command the table's indexes and stream, so that its leader keeps them all.
void UseDefinition(const insight::Table& table, bool is_linearizable, tables::ItemCommand* command);
std::vector<std::string> WordsOf(const tables::ItemCommand& command);

wire::ClientRequest EditRequest(std::string bucket, std::string key,
                                const std::vector<std::string>& words);
// Requires at least one step.
// The leader of the key of `steps[anchor]` coordinates it, and queues it by that key.
wire::ClientRequest StepsRequest(const std::vector<types::KeyStep>& steps, size_t anchor = 0);
wire::ClientRequest GetRequest(std::string bucket, std::string_view key);
// These two require a linearizable table. The second is as tables::ItemCommand::Kind::kTrim.
wire::ClientRequest VoteRequest(const insight::Table& table, std::string key);
wire::ClientRequest TrimRequest(const insight::Table& table, std::string key, uint64_t stream,
                                uint64_t through);

// `result`: of the command, as types::ReplyWriter has written it.
Result<tables::ItemReply> ItemReplyIn(std::string_view result);
Result<tables::ItemReply> ItemReplyIn(const wire::ClientReply& reply);
// Of the reply to a GetRequest, from which it borrows.
tables::StoredItem StoredItemIn(const wire::ClientReply& reply);

// Of an item of insight::Table::SystemBucket.
std::string SystemKeyOf(std::string_view name);

}  // namespace eddy::server

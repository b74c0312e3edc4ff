// What the store and the node see of the commands on items (model/tables/item_command.h), without
// the types of values and expressions. Pure.
//
//   words  = name header body
//   header = known_id(varint) invocation(two u64) attempt(1 byte) sent_at(varint) [archive(u64)]
//
// `attempt` is 0 for the first, 1 for a retry without a number, and otherwise the number.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "model/record/record.h"

namespace eddy::tables {

// The names of all commands on items begin with the first, which may need room on the disk.
inline constexpr std::string_view kItemCommand = "EDDY.ITEM";
inline constexpr std::string_view kItemShrinkCommand = "EDDY.ITEMSHRINK";
inline constexpr std::string_view kItemCheckCommand = "EDDY.ITEMCHECK";
// These are in model/types/commands/items.cc.
inline constexpr std::string_view kTokenCommand = "EDDY.TOKEN";
inline constexpr std::string_view kAddRowCommand = "EDDY.ROWADD";
inline constexpr std::string_view kAddLastRowCommand = "EDDY.ROWLAST";
inline constexpr std::string_view kRaiseRowCommand = "EDDY.ROWRAISE";

struct ItemHeader {
  uint64_t known_id = UINT64_MAX;  // the newest id of the table's definition at the sender
  RequestId invocation = {};       // of an SDK, which takes effect once; none: there is none
  uint8_t attempt = 1;             // as in model/tables/attempt.h
  WallTime sent_at = {};           // of this attempt, at the earliest
  uint64_t archive = 0;            // that the sender has stored (model/tables/receipts.h)

  std::string Encode() const;
};
// Of packed words; the default for any other command.
ItemHeader HeaderIn(std::string_view words);

// "UpdateItem" or the like, of packed words; `otherwise` unless they write an item.
std::string_view OperationIn(std::string_view words, std::string_view otherwise);

// The command has not been done, and will be sent again.
bool AsksForEntries(std::string_view reply);
// Likewise, after an archive has been stored or the item's events have been trimmed.
bool AsksToWait(std::string_view reply);
bool CarriesAttributes(std::string_view reply);
// The encoded item; empty if it is absent.
std::string ItemIn(const lattice::Record& record);

struct ItemEffect {
  enum class Change : uint8_t {
    kNone,
    kSet,
    kClear,
    kMark,  // the value is stored as expired: it gives an absent item an epoch
  };
  Change change = Change::kNone;
  std::string value = {};
  std::string reply = {};  // an encoded ItemReply
  bool is_done = false;    // false cancels a transaction
};

struct ItemTerms {
  uint64_t random = 0;
  bool is_provisional = false;  // it runs in a transaction, which may store nothing of it
  WallTime now = {};
};
ItemEffect RunItemCommand(std::string_view body, const lattice::Record& record,
                          const ItemTerms& terms);

}  // namespace eddy::tables

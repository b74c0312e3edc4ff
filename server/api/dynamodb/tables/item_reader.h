// Reads items: one, several at one moment, or a page of a query or scan. In a linearizable table
// each item, or its absence, is read linearizably at some moment during the call. Items are encoded
// (model/tables/value.h); an empty one is absent. Errors are those of the node, and
// kConflict if the table or index has been deleted. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "base/status.h"
#include "model/tables/item_key.h"
#include "node/features/listing/item_list.h"
#include "server/api/dynamodb/tables/catalogue.h"
#include "server/api/dynamodb/tables/index_entries.h"
#include "server/api/dynamodb/tables/index_page.h"
#include "server/api/dynamodb/tables/row_range.h"
#include "server/api/dynamodb/tables/skipped_rows.h"

namespace eddy::server {

struct ItemName {
  TableRef table;
  std::string key;  // tables::KeyOf
};

struct PageRequest {
  TableRef table;
  const insight::TableIndex* index = nullptr;  // of `table`, with an id; null: the table itself
  // The page begins after the item with these attributes: valid keys of the table and of the index.
  std::string start = {};
  uint32_t limit = UINT32_MAX;  // of the items
  // What a page of an index keeps of each item, and is measured by. Null: all of it.
  std::function<std::string(tables::Value)> project = {};
  RequestScope scope = {};
  // Of a page that continues a reply: the reply's charge, and the bytes of its earlier items, which
  // count towards ItemPage::kBytesMax and must be fewer.
  ReplyMemory::Charge* charge = nullptr;
  size_t bytes_before = 0;
};

struct ItemPage {
  static constexpr size_t kBytesMax = 1024 * 1024;  // the item that reaches it is the last

  std::vector<std::string> items;
  std::string last_key = {};  // the `start` of the next page; empty: the end was reached
  size_t skipped = 0;         // rows without an item; only Walk sets it
};

struct ScanSegment {
  uint32_t segment = 0;
  uint32_t total = 1;

  // Whether a key of the table's or index's bucket lies in it.
  bool Contains(std::string_view bucket, std::string_view key) const;
};

struct TableSize {
  uint64_t items = 0;
  uint64_t bytes = 0;
};

class ItemReader {
 public:
  ItemReader(TableContext* context, Catalogue* catalogue, IndexEntries* entries)
      : context_(*context), catalogue_(*catalogue), entries_(*entries) {}

  Task<Result<std::string>> Get(ItemName item, RequestScope scope = {});
  // kInvalidArgument unless the tables are linearizable and in the same regions.
  Task<Result<std::vector<std::string>>> GetAtomically(std::vector<ItemName> items);
  // `range`: tables::RangeOf.
  Task<Result<ItemPage>> Query(PageRequest request, tables::KeyRange range, bool reverse);
  Task<Result<ItemPage>> Scan(PageRequest request, ScanSegment segment);
  // Of a table's or an index's bucket. It lags by a second, and is zero while nodes cannot tell.
  Task<TableSize> Measure(std::string bucket);

  // A page of one partition, for background work. `range` moves on, and is empty at the end.
  Task<Result<ItemPage>> Walk(PageRequest request, RowRange* range);

  const SkippedRows& skipped_rows() const { return skipped_rows_; }

 private:
  // A page that is being filled.
  struct Filling {
    PageRequest request;
    IndexPage index_page;
    ReplyMemory::Charge* charge = nullptr;  // null in background work
    ItemPage page = {};
    size_t bytes = 0;
    size_t skipped = 0;  // rows without an item
    // Keys without stamps: the last one of which all rows have been added, and the one after it.
    std::string last_row = {};
    std::string open_row = {};
    bool is_full = false;
    size_t read_bytes_max = 0;  // of the items that were read one by one
    // Of an index: the keys of the items that have been asked for, and the entries that they name.
    std::map<std::string, std::optional<tables::Entry>, std::less<>> named = {};
    std::vector<std::string> item_rows = {};  // the key, without a stamp, of each item of the page
    // For FindMovedItems: the ranges after which a further listing began, hashes of the tombstones
    // that were skipped, and hashes of the keys of their items, unless those have been read.
    std::vector<RowRange> passed = {};
    std::unordered_set<uint64_t> tombstones = {};
    std::unordered_set<uint64_t> unread = {};

    // As many as are likely to fill it.
    uint32_t RowsWanted() const;
    size_t ReadsWanted() const;
    size_t PartitionsWanted(size_t listed) const;
    ItemPage Finish();
    // Requires that it is not full. `item` is empty for a row without one.
    void Add(std::string_view key, std::string_view item);
    // Adds the items that IndexPage::Take gives, until it is full.
    void AddIndexed(std::string_view reached);
    // Likewise, but they displace the last items of a full page.
    void AddMoved(std::string_view reached);
    // Gives the item to `index_page`, if it is in the index.
    void Hold(std::string_view item_key, const wire::ClientReply& item);
    void Place(IndexPage::Placed placed);
    void Insert(size_t rank, std::string item);
    // A listing has reduced the range from `before` to `rest`.
    void NotePassed(RowRange before, const RowRange& rest);
    // The key of the item that has to be read for this row, or nothing. Call it once for each row.
    std::string_view PlanRead(const node::ItemList::Row& row);
  };

  using Rows = std::function<RowRange(const std::string& bucket)>;

  // Returns the error, unless it calls for another try with the table's present definition.
  Task<Result<TableRef>> Refresh(TableRef table, Error error, MonotonicTime until);
  // Begins anew if the index has been rebuilt meanwhile.
  Task<Result<ItemPage>> Read(PageRequest request, Rows rows);
  Task<Result<ItemPage>> Fill(PageRequest request, RowRange rest, ReplyMemory::Charge* charge);
  // An item may have moved from a tombstone to a part of the range that was listed earlier. Lists
  // those parts again, which is much cheaper than reading the item of every tombstone.
  Task<Status> FindMovedItems(Filling* filling);
  // Adds the rows of a listing, as far as the page takes them, and moves the range on.
  Task<Status> TakeRows(Filling* filling, RowRange* range, Future<wire::ClientReply> listing);
  // Returns how many of them the page has taken.
  Task<Result<size_t>> ReadRows(Filling* filling, const std::vector<node::ItemList::Row>* rows);
  // `item` is null unless it was read for this row.
  void TakeEntry(Filling* filling, const node::ItemList::Row& row, const wire::ClientReply* item);

  TableContext& context_;
  Catalogue& catalogue_;
  IndexEntries& entries_;
  SkippedRows skipped_rows_;
};

}  // namespace eddy::server

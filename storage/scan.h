// A page of rows, read in key order (storage/store.h, ScanVerb). Touches the disk, and may run on
// any thread beside the store: eddyd gives it to its readers.
#pragma once

#include <string_view>
#include <vector>

#include "storage/engine.h"
#include "storage/store.h"

namespace eddy::storage {

// Requires a ScanVerb. A row that cannot be trusted is part of the page, with its error; an error
// of the engine is the result's.
StoreResult ScanPage(Engine* engine, const StoreVerb& verb);

// Whether it is a page of SCAN or KEYS, which reads values but does not return them.
bool IsKeyListing(const ScanVerb& scan);

// Those that the rows of a scan of Space::kData can have.
TokenSpan TokensOfScan(const StoreVerb& verb);
TokenSpan SpanOfPartition(size_t partition, unsigned partition_bits);
// Where a table's bucket can have rows among these tokens: its share of each hash slot.
std::vector<TokenSpan> SpansOfTable(std::string_view bucket, TokenSpan within);

}  // namespace eddy::storage

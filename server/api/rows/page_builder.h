// Collects the rows of one page from listings, and reads the rows that a listing cannot show.
// Loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

#include "base/time.h"
#include "server/api/rows/row_host.h"
#include "server/runtime/task.h"
#include "wire/client_message.h"
#include "wire/rows/row_page.h"

namespace eddy::server {

class PageBuilder {
 public:
  // A page ends after so long, or with the row that reaches so many bytes.
  static constexpr Duration kTimeMax = std::chrono::seconds(1);
  static constexpr size_t kBytesMax = size_t{4} << 20;

  using Row = wire::RowPage::Row;

  // Borrows both. `request` has a wire::RangeAction.
  PageBuilder(RowHost* host, const wire::ClientRequest* request);

  // Asks the node for a listing of one owner.
  Future<wire::ClientReply> List(wire::RangeAction::Kind kind, const std::string& owner,
                                 const SortRange& range, size_t limit);
  // nullopt: it has failed, and so has the page.
  std::optional<wire::RowPage> TakeListing(wire::ClientReply reply);

  // Adds the rows that `belongs` accepts once they are read, in their order, until the page is
  // full. Returns how many of them it has looked at: at least one, unless the page has failed.
  Task<size_t> Add(std::vector<Row>* rows, bool (*belongs)(const Row&));

  bool has_failed() const { return reply_.error.has_value(); }
  // Whether the page should end where it is now.
  bool IsOver() const;
  size_t rows_wanted() const { return action_.limit - page_.rows.size(); }

  wire::RowPage& page() { return page_; }
  // Encodes the page, unless it has failed.
  wire::ClientReply Finish();

 private:
  bool IsFull() const { return rows_wanted() == 0 || bytes_ >= kBytesMax; }

  RowHost& host_;
  const wire::ClientRequest& request_;
  const wire::RangeAction& action_;
  const MonotonicTime until_;
  wire::RowPage page_;
  size_t bytes_ = 0;
  wire::ClientReply reply_;  // has the quorum of the weakest listing, or the first error
};

}  // namespace eddy::server

// A view of an engine for listing the keys of some buckets. Its scans of records leave out the
// tokens at which the census (storage/census/census.h) knows of none of their rows, so an empty
// bucket costs no read. It cannot write. Any one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/census/token_schedule.h"
#include "storage/engine.h"
#include "storage/records/key.h"

namespace eddy::server {

class NarrowedEngine final : public storage::Engine {
 public:
  // `engine` must outlive it. `spans`: ascending and disjoint.
  NarrowedEngine(storage::Engine* engine, std::vector<storage::TokenSpan> spans)
      : engine_(engine), spans_(std::move(spans)) {}

  Status Scan(storage::Space space, std::string_view from, std::string_view to,
              const Visitor& visit) override {
    if (space != storage::Space::kData) return engine_->Scan(space, from, to, visit);
    bool continues = true;
    const Visitor visit_span = [&](std::string_view key, std::string_view row) {
      bytes_scanned_ += key.size() + row.size();
      return continues = visit(key, row);
    };
    for (const storage::TokenSpan& span : spans_) {
      const std::string first = std::max(std::string(from), storage::FirstKeyOf(span.first));
      std::string end = storage::FirstKeyAfter(span.last);
      if (!to.empty() && (end.empty() || to < end)) end = to;
      if (!end.empty() && first >= end) continue;
      Status scanned = engine_->Scan(space, first, end, visit_span);
      if (!scanned || !continues) return scanned;
    }
    return {};
  }

  Result<storage::Presence> Get(storage::Space space, std::string_view key, storage::Tier tier,
                                std::string* value) override {
    return engine_->Get(space, key, tier, value);
  }
  Status Write(const storage::WriteBatch& /*batch*/, storage::Logging /*logging*/) override {
    return Fail(Code::kUnsupported, "a listing cannot write");
  }
  Status Sync() override { return engine_->Sync(); }
  Status Flush() override { return engine_->Flush(); }
  storage::EngineEstimate Estimate() override { return engine_->Estimate(); }
  uint64_t Revision() override { return engine_->Revision(); }

  // Of the records that its scans have visited.
  uint64_t bytes_scanned() const { return bytes_scanned_; }

 private:
  storage::Engine* const engine_;
  const std::vector<storage::TokenSpan> spans_;
  uint64_t bytes_scanned_ = 0;
};

}  // namespace eddy::server

// When the answers about a stored object are asked for again.
#include "tools/backup/transfer/object_reuse.h"

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace eddy::tools {
namespace {

struct UpkeepStore final : ObjectStore {
  std::string PathOf(const std::string& name) const override { return name; }
  bool local() const override { return false; }
  Result<std::vector<StoredObject>> List(const std::string&) override { return {}; }
  Result<std::string> Read(const std::string&, uint64_t, size_t) override {
    ++reads;
    if (is_archived) return Fail(Code::kConflict, "archived");
    return "x";
  }
  Result<RetentionRenewal> RenewRetention(const std::string&) override {
    ++renewals;
    return renewal;
  }
  Status Remove(const std::string&) override { return {}; }
  void TryRemove(const std::string&) override {}
  Status RemoveUnfinished(const std::string&) override { return {}; }
  Result<std::unique_ptr<ObjectUpload>> BeginUpload(const std::string&, size_t) override {
    return Fail(Code::kIo, "read-only");
  }

  bool is_archived = false;
  RetentionRenewal renewal{.lasts = std::chrono::hours(6)};
  int reads = 0;
  int renewals = 0;
};

class ReusedObject : public testing::Test {
 protected:
  bool MayReuseAt(int hour, bool is_round = true) {
    const auto now = [hour] { return WallTime(std::chrono::hours(hour)); };
    return ObjectReuse(&store_, &memory_, now).MayReuse(object_, is_round).value();
  }

  UpkeepStore store_;
  PlaceMemory memory_;
  StoredObject object_{.name = "object", .bytes = 1, .modified = WallTime(std::chrono::hours(1))};
};

TEST_F(ReusedObject, IsRenewedAgainOnlyWhenTheMarginIsUsedUp) {
  EXPECT_TRUE(MayReuseAt(2) && MayReuseAt(7));
  EXPECT_EQ(store_.renewals, 1);
  EXPECT_TRUE(MayReuseAt(8));
  EXPECT_EQ(store_.renewals, 2);
  EXPECT_EQ(store_.reads, 0);
}

TEST_F(ReusedObject, ThatCannotBeRenewedIsUploadedByEveryCreateButNotInEveryRound) {
  store_.renewal.needs_upload = true;
  EXPECT_FALSE(MayReuseAt(2, /*is_round=*/false));
  EXPECT_TRUE(MayReuseAt(6));
  EXPECT_FALSE(MayReuseAt(7));
}

TEST_F(ReusedObject, OfAnUnknownClassIsProbedDaily) {
  object_.tier = StoredObject::Tier::kUnknown;
  EXPECT_TRUE(MayReuseAt(2) && MayReuseAt(25));
  EXPECT_EQ(store_.reads, 1);
  store_.is_archived = true;
  EXPECT_FALSE(MayReuseAt(26));
}

}  // namespace
}  // namespace eddy::tools

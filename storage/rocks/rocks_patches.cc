#include "storage/rocks/rocks_patches.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "storage/records/record_patch.h"

namespace eddy::storage {

namespace {

class PatchOperator final : public rocksdb::MergeOperator {
 public:
  bool FullMergeV2(const MergeOperationInput& input, MergeOperationOutput* output) const override {
    std::string_view row;
    if (input.existing_value != nullptr) row = input.existing_value->ToStringView();
    for (const rocksdb::Slice& patch : input.operand_list) {
      row = output->new_value = ApplyStoredPatch(patch.ToStringView(), row);
    }
    return true;
  }
  const char* Name() const override { return "eddy.PatchOperator"; }
};

}  // namespace

std::shared_ptr<rocksdb::MergeOperator> MakePatchOperator() {
  return std::make_shared<PatchOperator>();
}

bool IsBaseOfPatches(rocksdb::DB* db, const rocksdb::ReadOptions& options,
                     rocksdb::ColumnFamilyHandle* family, const rocksdb::Slice& key,
                     const rocksdb::Slice& row) {
  constexpr int kPartsMax = 64;                          // the store writes fewer
  std::vector<rocksdb::PinnableSlice> parts(kPartsMax);  // the whole row, and then its patches
  rocksdb::GetMergeOperandsOptions limit;
  limit.expected_max_number_of_operands = kPartsMax;
  int count = 0;
  const rocksdb::Status read =
      db->GetMergeOperands(options, family, key, parts.data(), &limit, &count);
  if (!read.ok()) return !read.IsNotFound();
  // One table may hold the whole row and the first patches, which its iterator shows as one row.
  std::string version = parts.front().ToString();
  for (size_t next = 1; version != row.ToStringView(); ++next) {
    if (next >= static_cast<size_t>(count)) return false;
    version = ApplyStoredPatch(parts[next].ToStringView(), version);
  }
  return true;
}

}  // namespace eddy::storage

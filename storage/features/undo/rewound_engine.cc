#include "storage/features/undo/rewound_engine.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/hints/hint_key.h"
#include "storage/memory_engine.h"
#include "storage/records/apply.h"
#include "storage/records/record_codec.h"

namespace eddy::storage {

namespace {

// Stands for an absent row among the images. Every real row is longer, because it has a checksum.
constexpr std::string_view kAbsentImage = "-";

// Reads a range of images a few at a time, so that it can keep pace with another engine's scan.
class ImageCursor {
 public:
  ImageCursor(Engine* images, Space space, Engine::Range range)
      : images_(*images), space_(space), rest_(std::move(range)) {
    Fill();
  }

  bool has_image() const { return !rows_.empty(); }
  std::string_view key() const { return rows_.front().first; }
  const Status& status() const { return status_; }

  // Passes the current image. Returns whether the scan continues.
  bool Visit(const Engine::Visitor& visit) {
    const std::string& row = rows_.front().second;
    if (row != kAbsentImage && !visit(key(), row)) return false;
    rows_.pop_front();
    if (rows_.empty() && has_more_) Fill();
    return status_.has_value();
  }

 private:
  void Fill() {
    constexpr size_t kReadAheadBytes = 16'384;
    const std::string from = rest_.from;
    size_t bytes = 0;
    status_ =
        images_.Scan(space_, from, rest_.to, [&](std::string_view name, std::string_view row) {
          rows_.emplace_back(name, row);
          bytes += name.size() + row.size();
          return bytes < kReadAheadBytes;
        });
    has_more_ = bytes >= kReadAheadBytes;
    if (has_more_) rest_.from = rows_.back().first + '\0';
  }

  Engine& images_;
  const Space space_;
  Engine::Range rest_;
  std::deque<std::pair<std::string, std::string>> rows_;
  bool has_more_ = false;
  Status status_;
};

class RewoundEngine final : public Engine {
 public:
  RewoundEngine(std::unique_ptr<Engine> checkpoint, std::unique_ptr<Engine> images)
      : checkpoint_(std::move(checkpoint)), images_(std::move(images)) {}

  Result<Presence> Get(Space space, std::string_view key, Tier tier, std::string* value) override {
    std::string image;
    const Result<Presence> found = images_->Get(space, key, Tier::kDisk, &image);
    if (!found) return std::unexpected(found.error());
    if (*found == Presence::kAbsent) return checkpoint_->Get(space, key, tier, value);
    if (image == kAbsentImage) return Presence::kAbsent;
    if (value != nullptr) *value = std::move(image);
    return Presence::kFound;
  }

  Status Scan(Space space, std::string_view from, std::string_view to,
              const Visitor& visit) override {
    ImageCursor images(images_.get(), space, {std::string(from), std::string(to)});
    bool continues = images.status().has_value();
    Status scanned =
        checkpoint_->Scan(space, from, to, [&](std::string_view key, std::string_view row) {
          while (continues && images.has_image() && images.key() < key) {
            continues = images.Visit(visit);
          }
          if (!continues) return false;
          const bool has_changed = images.has_image() && images.key() == key;
          continues = has_changed ? images.Visit(visit) : visit(key, row);
          return continues;
        });
    if (!scanned) return scanned;
    while (continues && images.has_image()) continues = images.Visit(visit);
    return images.status();
  }

  Status Write(const WriteBatch& /*batch*/, Logging /*logging*/) override {
    return Fail(Code::kUnsupported, "a rewound checkpoint is read-only");
  }
  Status Sync() override { return {}; }
  Status Flush() override { return {}; }
  EngineEstimate Estimate() override { return checkpoint_->Estimate(); }
  uint64_t Revision() override { return checkpoint_->Revision(); }

 private:
  const std::unique_ptr<Engine> checkpoint_;
  const std::unique_ptr<Engine> images_;
};

// `visit` also receives the size of the page.
Status VisitUndoRange(Engine* engine, const Engine::Range& range,
                      const std::function<bool(const UndoPage&, size_t)>& visit) {
  Status decoded;
  std::string bytes;
  const Status scanned = engine->Scan(Space::kUndo, range.from, range.to,
                                      [&](std::string_view key, std::string_view value) {
                                        bytes = value;
                                        const Result<UndoPage> page = DecodeUndoPage(key, &bytes);
                                        if (!page) decoded = std::unexpected(page.error());
                                        return page && visit(*page, value.size());
                                      });
  return scanned ? decoded : scanned;
}

Result<std::vector<Engine::Range>> FindUndoSegments(Engine* checkpoint,
                                                    const RewindOptions& options) {
  std::vector<Engine::Range> segments;
  size_t bytes = 0;
  bool continues = true;
  const auto visit = [&](std::string_view key, std::string_view value) {
    if (segments.empty() || bytes >= options.segment_bytes) {
      if (!segments.empty()) segments.back().to = key;
      segments.push_back({.from = std::string(key), .to = {}});
      bytes = 0;
    }
    bytes += value.size();
    continues = !options.progress || options.progress(value.size());
    return continues;
  };
  const Status scanned = checkpoint->Scan(Space::kUndo, FirstUndoKeyAfter(options.tick), {}, visit);
  if (!scanned) return std::unexpected(scanned.error());
  if (!continues) return Fail(Code::kUnavailable, "interrupted");
  return segments;
}

// Hides every state of a row that a rollback has revoked, because those commands ran again
// elsewhere. Older states stay, or several rollbacks of one key could hide all its copies.
class RevokedImages {
 public:
  // Requires the images newest first. `replacement`: as in UndoImage.
  void HideIfRevoked(Write* image, std::optional<std::string> replacement) {
    if (replacement) {
      replacements_[{image->space, image->key}] = *std::move(replacement);
      return;
    }
    if (replacements_.empty()) return;
    const auto rollback = replacements_.find({image->space, image->key});
    if (rollback == replacements_.end()) return;
    if (AddsTo(*image, rollback->second)) {
      image->value = std::string(kAbsentImage);
    } else {
      replacements_.erase(rollback);
    }
  }

 private:
  static bool AddsTo(const Write& image, const std::string& record) {
    if (!image.value || *image.value == kAbsentImage) return false;
    JoinVerb join{.record = *image.value};
    if (!UnsealRecord(image.key, &join.record).has_value()) return false;
    const Result<std::string> joined = ApplyJoin(&join, record, {});
    return joined.has_value() && *joined != record;
  }

  std::map<std::pair<Space, std::string>, std::string> replacements_;
};

bool IsWantedImage(const UndoImage& image, const RewindOptions& options) {
  if (!options.is_wanted || image.space == Space::kMeta) return true;
  const size_t owner_bytes = image.space == Space::kHints ? kHintOwnerBytes : 0;
  return image.key.size() <= owner_bytes || options.is_wanted(image.key.substr(owner_bytes));
}

Result<WriteBatch> ImagesNewestFirst(Engine* checkpoint, const Engine::Range& segment,
                                     const RewindOptions& options, RevokedImages* revoked) {
  WriteBatch batch;
  std::vector<std::optional<std::string>> replacements;  // of each image
  bool continues = true;
  const Status read = VisitUndoRange(checkpoint, segment, [&](const UndoPage& page, size_t bytes) {
    for (const UndoImage& image : page.images) {
      if (!IsWantedImage(image, options)) continue;
      replacements.emplace_back(image.replacement);
      batch.push_back({.space = image.space,
                       .key = std::string(image.key),
                       .value = image.Row().value_or(std::string(kAbsentImage))});
    }
    continues = !options.progress || options.progress(bytes);
    return continues;
  });
  if (!read) return std::unexpected(read.error());
  if (!continues) return Fail(Code::kUnavailable, "interrupted");
  for (size_t i = batch.size(); i > 0; --i) {
    revoked->HideIfRevoked(&batch[i - 1], std::move(replacements[i - 1]));
  }
  // Within a batch, the last write of a row wins.
  std::ranges::reverse(batch);
  return batch;
}

}  // namespace

Result<std::unique_ptr<Engine>> Rewind(std::unique_ptr<Engine> checkpoint,
                                       const RewindOptions& options) {
  auto segments = FindUndoSegments(checkpoint.get(), options);
  if (!segments) return std::unexpected(segments.error());
  if (segments->empty()) return checkpoint;
  std::unique_ptr<Engine> images = std::make_unique<MemoryEngine>();
  bool uses_scratch = false;
  WriteBatch unwritten;
  size_t bytes = 0;
  RevokedImages revoked;
  // Newest first, so that older images overwrite newer ones, and no row has to be looked up.
  for (; !segments->empty(); segments->pop_back()) {
    auto batch = ImagesNewestFirst(checkpoint.get(), segments->back(), options, &revoked);
    if (!batch) return std::unexpected(batch.error());
    for (Write& image : *batch) {
      bytes += image.key.size() + (image.value ? image.value->size() : 0);
      unwritten.push_back(std::move(image));
    }
    const bool is_large = bytes > options.segment_bytes;
    if (!is_large && segments->size() > 1) continue;
    if (is_large && options.make_scratch && !std::exchange(uses_scratch, true)) {
      auto scratch = options.make_scratch();
      if (!scratch) return std::unexpected(scratch.error());
      images = std::move(*scratch);
    }
    if (unwritten.empty()) continue;
    const Status written = images->Write(std::exchange(unwritten, {}), Logging::kUnlogged);
    if (!written) return Fail(Code::kIo, written.error().text);
  }
  // This frees its memory, because a restore keeps the engines of all nodes open.
  if (const Status flushed = uses_scratch ? images->Flush() : Status(); !flushed) {
    return Fail(Code::kIo, flushed.error().text);
  }
  return std::make_unique<RewoundEngine>(std::move(checkpoint), std::move(images));
}

Status VisitUndoPagesAfter(Engine* engine, uint64_t tick,
                           const std::function<bool(const UndoPage&)>& visit) {
  return VisitUndoRange(engine, {.from = FirstUndoKeyAfter(tick), .to = {}},
                        [&](const UndoPage& page, size_t /*bytes*/) { return visit(page); });
}

}  // namespace eddy::storage

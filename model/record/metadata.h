// What a sibling keeps beside its bytes in a bucket with the property `metadata`: a content type
// and the user's named entries, which HTTP shows as X-Eddy-Meta-NAME. It belongs to one write, and
// is replaced, repaired and copied with it. A value.
//
//   metadata = content-type(bytes) (name(bytes) value(bytes))*    names ascending, in lower case
#pragma once

#include <compare>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::lattice {

class Metadata {
 public:
  // These keep the headers of a reply within the 4 KB that proxies allow.
  static constexpr size_t kContentTypeBytesMax = 255;
  static constexpr size_t kEntriesBytesMax = 2048;  // of all names and values
  static constexpr size_t kEntriesMax = 64;

  struct Fields {
    std::string content_type = {};
    std::map<std::string, std::string> entries = {};

    friend bool operator==(const Fields&, const Fields&) = default;
  };

  Metadata() = default;
  // Neither checks anything. Names are converted to lower case.
  explicit Metadata(const Fields& fields);
  explicit Metadata(std::string_view encoded)
      : encoded_(encoded.empty() ? nullptr : std::make_unique<const std::string>(encoded)) {}

  Metadata(const Metadata& other) : Metadata(other.encoded()) {}
  Metadata& operator=(const Metadata& other) { return *this = Metadata(other); }
  Metadata(Metadata&&) noexcept = default;
  Metadata& operator=(Metadata&&) noexcept = default;
  ~Metadata() = default;

  bool empty() const { return encoded_ == nullptr; }
  std::string_view encoded() const { return empty() ? std::string_view() : *encoded_; }

  // The only way to the fields, so that whatever is shown is safe in an HTTP header and in JSON,
  // even if it came from a forged record. kTooLarge or kInvalidArgument says what to change.
  [[nodiscard]] Result<Fields> Read() const;
  // No fields if Read fails.
  Fields Shown() const { return empty() ? Fields() : Read().value_or(Fields()); }
  [[nodiscard]] Status Check() const;

  friend bool operator==(const Metadata& a, const Metadata& b) {
    return a.encoded() == b.encoded();
  }
  friend std::strong_ordering operator<=>(const Metadata& a, const Metadata& b) {
    return a.encoded() <=> b.encoded();
  }

 private:
  // A pointer, because every element of a collection is a sibling too, and has none.
  std::unique_ptr<const std::string> encoded_;
};

}  // namespace eddy::lattice

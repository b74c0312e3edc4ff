// What a sibling keeps beside its bytes: a content type, the user's named entries, which HTTP shows
// as X-Eddy-Meta-NAME, and its terms in the bucket's indexes. It belongs to one write, and is
// replaced, repaired and copied with it. A value.
//
//   metadata = content-type(bytes) (name(bytes) value(bytes))*    names ascending, in lower case
//   terms    = (index(bytes) term(bytes) is-ordered(1 byte))+ stamp(16 bytes)
//
// The terms are the value of a last entry, whose name is the byte 7F, which no user can give.
// An empty first entry named 01 marks a blind update (model/types/structures/blind_update.h).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/status.h"

namespace eddy::lattice {

inline constexpr std::string_view kIndexNameRule =
    "use up to 64 small letters, digits, '_', '-' and '.'";
bool IsIndexName(std::string_view name);

class Metadata {
 public:
  // These keep the headers of a reply within the 4 KB that proxies allow.
  static constexpr size_t kContentTypeBytesMax = 255;
  static constexpr size_t kEntriesBytesMax = 2048;  // of all names and values
  static constexpr size_t kEntriesMax = 64;

  static constexpr size_t kTermsMax = 64;
  static constexpr size_t kTermBytesMax = 512;

  struct Term {
    std::string index;
    std::string term;
    bool is_ordered = false;  // as the index was when the value was written

    friend auto operator<=>(const Term&, const Term&) = default;
  };
  // Tells the index entries of one write from those of all others (wire/rows/index_entry.h).
  struct Stamp {
    uint64_t written_ms = 0;
    uint64_t random = 0;

    friend bool operator==(const Stamp&, const Stamp&) = default;
  };
  struct Fields {
    std::string content_type = {};
    std::map<std::string, std::string> entries = {};
    std::set<Term> terms = {};
    Stamp stamp = {};  // only with terms
    bool is_of_blind_update = false;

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

  bool has_terms() const;
  bool is_of_blind_update() const { return !empty() && HasBlindMark(encoded()); }
  static bool HasBlindMark(std::string_view encoded);
  Metadata WithBlindMark(bool is_marked) const;
  // Equal for two writes that a user has given the same metadata.
  std::string_view WithoutStamp() const;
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

// Whether two siblings with equal bytes and this metadata are the same value.
// `only_terms_count`: content types and entries make no difference.
bool ReadAsOne(const Metadata& a, const Metadata& b, bool only_terms_count);

}  // namespace eddy::lattice

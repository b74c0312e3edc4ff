#include "model/record/metadata.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/text/text.h"

namespace eddy::lattice {

namespace {

constexpr std::string_view kTermsEntry = "\x7f";
constexpr std::string_view kBlindUpdateEntry = "\x01";
constexpr size_t kMetadataStampBytes = 16;

std::string EncodeTerms(const Metadata::Fields& fields) {
  std::string encoded;
  for (const Metadata::Term& term : fields.terms) {
    AppendBytes(&encoded, term.index);
    AppendBytes(&encoded, term.term);
    AppendU8(&encoded, term.is_ordered ? 1 : 0);
  }
  AppendU64(&encoded, fields.stamp.written_ms);
  AppendU64(&encoded, fields.stamp.random);
  return encoded;
}

void DecodeTerms(std::string_view encoded, Metadata::Fields* fields) {
  ByteReader reader(encoded);
  while (reader.ok() && reader.rest().size() > kMetadataStampBytes) {
    fields->terms.insert(
        {std::string(reader.Bytes()), std::string(reader.Bytes()), reader.U8() != 0});
  }
  fields->stamp = {reader.U64(), reader.U64()};
}

Status CheckTerms(const std::set<Metadata::Term>& terms) {
  if (terms.size() > Metadata::kTermsMax) {
    return Fail(Code::kTooLarge, "the value has " + std::to_string(terms.size()) +
                                     " index terms, and may have " +
                                     std::to_string(Metadata::kTermsMax));
  }
  for (const Metadata::Term& term : terms) {
    if (!IsIndexName(term.index)) {
      return Fail(Code::kInvalidArgument,
                  Quoted(term.index) + " cannot name an index: " + std::string(kIndexNameRule));
    }
    if (!IsUtf8(term.term)) {
      return Fail(Code::kInvalidArgument,
                  "the term for the index " + Quoted(term.index) + " must be UTF-8 text");
    }
    if (term.term.empty() || term.term.size() > Metadata::kTermBytesMax) {
      return Fail(term.term.empty() ? Code::kInvalidArgument : Code::kTooLarge,
                  "the term for the index " + Quoted(term.index) + " has " +
                      std::to_string(term.term.size()) + " bytes, and must have 1 to " +
                      std::to_string(Metadata::kTermBytesMax));
    }
  }
  return {};
}

// A token of RFC 9110, in lower case.
bool IsMetadataName(std::string_view name) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~";
  return !name.empty() && name.find_first_not_of(kAllowed) == std::string_view::npos;
}

// HTTP would drop the outer spaces, and a line break would begin another header.
bool IsMetadataText(std::string_view text) {
  const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7f; };
  return IsUtf8(text) && std::ranges::none_of(text, is_control) && !text.starts_with(' ') &&
         !text.ends_with(' ');
}

std::unexpected<Error> NotMetadataText(const std::string& what) {
  return Fail(Code::kInvalidArgument,
              what +
                  " must be UTF-8, without control characters or spaces at its ends: "
                  "percent-encode it");
}

std::unexpected<Error> TooMuchMetadata(std::string_view what, size_t count, size_t most) {
  return Fail(Code::kTooLarge, "the metadata has " + std::to_string(count) + " " +
                                   std::string(what) + ", and may have " + std::to_string(most) +
                                   ": move the rest into the value");
}

Status CheckMetadataFields(const Metadata::Fields& fields) {
  if (fields.content_type.size() > Metadata::kContentTypeBytesMax) {
    return TooMuchMetadata("bytes of content type", fields.content_type.size(),
                           Metadata::kContentTypeBytesMax);
  }
  if (!IsMetadataText(fields.content_type)) return NotMetadataText("the content type");
  size_t bytes = 0;
  for (const auto& [name, value] : fields.entries) bytes += name.size() + value.size();
  if (bytes > Metadata::kEntriesBytesMax) {
    return TooMuchMetadata("bytes of names and values", bytes, Metadata::kEntriesBytesMax);
  }
  if (fields.entries.size() > Metadata::kEntriesMax) {
    return TooMuchMetadata("entries", fields.entries.size(), Metadata::kEntriesMax);
  }
  for (const auto& [name, value] : fields.entries) {
    if (!IsMetadataName(name)) {
      return Fail(Code::kInvalidArgument,
                  Quoted(name) + " cannot be a name in metadata: use letters, digits and '-'");
    }
    if (!IsMetadataText(value)) return NotMetadataText("the metadata " + Quoted(name));
  }
  return CheckTerms(fields.terms);
}

}  // namespace

Metadata::Metadata(const Fields& fields) {
  std::map<std::string, std::string_view> entries;
  if (fields.is_of_blind_update) entries.emplace(kBlindUpdateEntry, "");
  for (const auto& [name, value] : fields.entries) entries[LowerCase(name)] = value;
  if (fields.content_type.empty() && entries.empty() && fields.terms.empty()) return;
  std::string encoded;
  AppendBytes(&encoded, fields.content_type);
  for (const auto& [name, value] : entries) {
    AppendBytes(&encoded, name);
    AppendBytes(&encoded, value);
  }
  if (!fields.terms.empty()) {
    AppendBytes(&encoded, kTermsEntry);
    AppendBytes(&encoded, EncodeTerms(fields));
  }
  encoded_ = std::make_unique<const std::string>(std::move(encoded));
}

bool IsIndexName(std::string_view name) {
  constexpr size_t kNameBytesMax = 64;
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyz0123456789_-.";
  return !name.empty() && name.size() <= kNameBytesMax && name.front() != '.' &&
         name.find_first_not_of(kAllowed) == std::string_view::npos;
}

bool Metadata::has_terms() const {
  ByteReader reader(encoded());
  reader.Bytes();
  while (reader.ok() && !reader.AtEnd()) {
    const bool is_terms = reader.Bytes() == kTermsEntry;
    if (reader.Bytes().size() > kMetadataStampBytes && is_terms) return true;
  }
  return false;
}

bool Metadata::HasBlindMark(std::string_view encoded) {
  ByteReader reader(encoded);
  reader.Bytes();
  return reader.Bytes() == kBlindUpdateEntry;
}

Metadata Metadata::WithBlindMark(bool is_marked) const {
  if (is_of_blind_update() == is_marked) return *this;
  Fields fields = Shown();
  fields.is_of_blind_update = is_marked;
  return Metadata(fields);
}

std::string_view Metadata::WithoutStamp() const {
  return encoded().substr(0, encoded().size() - (has_terms() ? kMetadataStampBytes : 0));
}

Result<Metadata::Fields> Metadata::Read() const {
  Fields fields;
  if (empty()) return fields;
  ByteReader reader(encoded());
  fields.content_type = reader.Bytes();
  while (reader.ok() && !reader.AtEnd()) {
    const std::string name(reader.Bytes());
    if (name == kTermsEntry) {
      DecodeTerms(reader.Bytes(), &fields);
    } else if (name == kBlindUpdateEntry) {
      fields.is_of_blind_update = reader.Bytes().empty();
    } else {
      fields.entries[name] = reader.Bytes();
    }
  }
  // Equal fields must have equal bytes.
  if (Metadata(fields) != *this) return Fail(Code::kInvalidArgument, "the metadata is damaged");
  if (Status ok = CheckMetadataFields(fields); !ok) return std::unexpected(ok.error());
  return fields;
}

bool ReadAsOne(const Metadata& a, const Metadata& b, bool only_terms_count) {
  return a.WithoutStamp() == b.WithoutStamp() ||
         (only_terms_count && a.Shown().terms == b.Shown().terms);
}

Status Metadata::Check() const {
  const Result<Fields> fields = Read();
  if (!fields) return std::unexpected(fields.error());
  return {};
}

}  // namespace eddy::lattice

#include "model/record/metadata.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/text/text.h"

namespace eddy::lattice {

namespace {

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
  return {};
}

}  // namespace

Metadata::Metadata(const Fields& fields) {
  if (fields == Fields()) return;
  std::map<std::string, std::string_view> entries;
  for (const auto& [name, value] : fields.entries) entries[LowerCase(name)] = value;
  std::string encoded;
  AppendBytes(&encoded, fields.content_type);
  for (const auto& [name, value] : entries) {
    AppendBytes(&encoded, name);
    AppendBytes(&encoded, value);
  }
  encoded_ = std::make_unique<const std::string>(std::move(encoded));
}

Result<Metadata::Fields> Metadata::Read() const {
  Fields fields;
  if (empty()) return fields;
  ByteReader reader(encoded());
  fields.content_type = reader.Bytes();
  while (reader.ok() && !reader.AtEnd()) {
    const std::string name(reader.Bytes());
    fields.entries[name] = reader.Bytes();
  }
  // Equal fields must have equal bytes.
  if (Metadata(fields) != *this) return Fail(Code::kInvalidArgument, "the metadata is damaged");
  if (Status ok = CheckMetadataFields(fields); !ok) return std::unexpected(ok.error());
  return fields;
}

Status Metadata::Check() const {
  const Result<Fields> fields = Read();
  if (!fields) return std::unexpected(fields.error());
  return {};
}

}  // namespace eddy::lattice

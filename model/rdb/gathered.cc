#include "model/rdb/gathered.h"

#include <utility>

#include <fmt/format.h>

#include "base/limits.h"
#include "base/text/figures.h"

namespace eddy::rdb {

void Gathered::Refuse(std::string text) {
  if (refused()) return;
  value_ = {.refused = Error{Code::kTooLarge, std::move(text)}};
}

size_t Gathered::bytes_max() const {
  // A stream comes as one record (tools/backup/export/load_commands.h).
  return type_ == types::Type::kStream ? kWrittenRecordBytesMax : kRecordBytesMax;
}

void Gathered::Count(size_t bytes) {
  // What a node keeps with each element, about.
  constexpr size_t kElementBytes = 16;
  bytes_ += bytes + kElementBytes;
  if (bytes_ <= bytes_max()) return;
  Refuse(fmt::format("the {} has more than {}: spread it over several keys", types::NameOf(type_),
                     FormatBytes(bytes_max())));
}

std::string Gathered::Checked(Input::String string) {
  if (string.size > kValueBytesMax) {
    Refuse(fmt::format("an element of the {} has {}: the limit is {}", types::NameOf(type_),
                       FormatBytes(string.size), FormatBytes(kValueBytesMax)));
  }
  return std::move(string.bytes);
}

void Gathered::Add(types::Collection::Element element) {
  Count(element.name.size() + element.value.size() + sizeof(element.score));
  if (!refused()) value_.collection.elements.push_back(std::move(element));
}

}  // namespace eddy::rdb

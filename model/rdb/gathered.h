// The elements of a collection, as long as Eddy takes them: of a larger one nothing is kept, so
// that it costs no memory. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "base/limits.h"
#include "model/rdb/input.h"
#include "model/rdb/value.h"
#include "model/types/collection.h"

namespace eddy::rdb {

class Gathered {
 public:
  explicit Gathered(types::Type type) : type_(type) { value_.collection.type = type; }

  void Add(types::Collection::Element element);
  // A string that may have been left out where it was read.
  std::string Checked(Input::String string);
  // An element of so many bytes that is kept elsewhere, but belongs to it.
  void Count(size_t bytes);
  // Whether it is not taken: then nothing that is added matters.
  bool refused() const { return value_.refused.has_value(); }

  Value Take() { return std::move(value_); }

 private:
  // Of those that are one record, what a write may leave; of others, what a reader is shown.
  size_t bytes_max() const;
  void Refuse(std::string text);

  const types::Type type_;
  Value value_;
  size_t bytes_ = 0;
};

}  // namespace eddy::rdb

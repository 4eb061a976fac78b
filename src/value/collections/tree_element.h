// An element of a tree as a ram::View shows it. Pure functions.
#pragma once

#include "ram/view.h"
#include "tree/deadlines.h"
#include "tree/element.h"
#include "value/collections/hash_fields.h"

namespace ram::value {

[[gnu::always_inline]] inline Element element_of(Kind kind, const tree::Element& element) {
  if (tree::has_deadline(element) && kind == Kind::kHash) [[unlikely]] {
    return {.key = element.key, .value = element.value.substr(sizeof(End))};
  }
  return {.key = element.key,
          .value = element.value,
          .score = kind == Kind::kSortedSet ? element.score() : 0};
}

HashField hash_field_of(const tree::Element& element);

}  // namespace ram::value

// An element of a tree as a ram::View shows it. Pure functions.
#pragma once

#include "ram/view.h"
#include "tree/element.h"

namespace ram::value {

inline Element element_of(Kind kind, const tree::Element& element) {
  return {.key = element.key,
          .value = element.value,
          .score = kind == Kind::kSortedSet ? element.score() : 0};
}

}  // namespace ram::value

// Which reads gain from a prefetch of their collection's elements.
//
// A pure function.
#pragma once

#include "resp/registry/command.h"

namespace ram::resp {

// False for LLEN and its relatives, which need only the root.
inline bool reads_elements(const Command& read) {
  return (read.group == Group::kHash || read.group == Group::kList || read.group == Group::kSet ||
          read.group == Group::kSortedSet) &&
         read.keys.first == 1 && (read.arity != 2 || read.keys.begin()->use != use::kMetadata);
}

}  // namespace ram::resp

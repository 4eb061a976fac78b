// A write that has emptied tables of clients: FLUSHALL, FLUSHDB, RAM.DROP, or their forms in C++
// and Erlang.
//
// A value.
#pragma once

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "base/ids.h"

namespace ram::machine {

struct Flush {
  Revision revision;
  std::string table;  // the first of them
  uint64_t tables = 0;
  uint64_t keys = 0;
  WallMs time{0};  // by the leader's clock
};

}  // namespace ram::machine

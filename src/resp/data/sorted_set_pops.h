// Pops from the first of several sorted sets that has a member: ZMPOP and the blocking pops.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/batch.h"
#include "ram/score_range.h"
#include "resp/protocol/args.h"
#include "resp/protocol/reply.h"

namespace ram::resp {

struct ZmpopOptions {
  ScoreEnd end = ScoreEnd::kLowest;
  int64_t count = 1;
};
// Takes "MIN|MAX [COUNT count]".
ZmpopOptions take_zmpop_options(Args& args);

// Adds one operation for each key.
void add_sorted_set_pop(Batch& batch, std::string_view table, Words keys, ScoreEnd end,
                        int64_t count);

// What those operations have popped. It refers to `result`, and has no members if all keys were
// absent.
struct PoppedMembers {
  std::string_view key;
  std::vector<std::pair<std::string_view, double>> members;
};
PoppedMembers popped_members(const BatchResult& result);

// The key, and an array with a pair for each member. A null array if nothing was popped.
void answer_zmpop(const BatchResult& result, Reply& reply);
// The key, the member and its score. A null array if nothing was popped.
void answer_bzpop(const BatchResult& result, Reply& reply);

}  // namespace ram::resp

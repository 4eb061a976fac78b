// The pops and moves of lists, as their plain and their blocking commands share them.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "ram/batch.h"
#include "ram/list.h"
#include "resp/protocol/args.h"
#include "resp/protocol/reply.h"

namespace ram::resp {

// Takes LEFT or RIGHT.
ListEnd parse_list_end(Args& args);

// The keys that follow the numkeys at `words[position]`. Requires: numkeys has been checked.
Words keys_after_numkeys(Words words, size_t position);
// Takes the `[COUNT count]` of LMPOP.
int64_t parse_pop_count(Args& args);

// Pops up to `count` elements from the first of `keys` that exists.
void pop_first_list(Batch& batch, std::string_view table, Words keys, ListEnd end, int64_t count);
// The answer of that pop: a list of the key and its elements. Null: no key existed.
const Answer* popped_list(const BatchResult& result);

// The replies of LMPOP and LMOVE.
void answer_lmpop(const BatchResult& result, Reply& reply);
void answer_moved_element(const BatchResult& result, Reply& reply);

}  // namespace ram::resp

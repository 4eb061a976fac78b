// The basic operations on string values.
//
// Each function implements one row of operation_table.h. It reads the key's value from the cell,
// writes the result to the cell, and gives one answer. A function that fails leaves the cell
// unchanged. A put replaces a collection; the other operations fail on one with kWrongKind.
//
// Deterministic; not thread-safe.
#pragma once

#include "value/answer.h"
#include "value/cell.h"
#include "value/forecast.h"
#include "value/operation.h"

namespace ram::value::string {

Outcome put(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
// Like put(), but sets a TTL.
Outcome put_until(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
// Like put(), but keeps the key's TTL.
Outcome put_keeping(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome exchange(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome append(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome add(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome get(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome take(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);

// ---- forecasts ----

WorkRule read_work;  // it returns the value
WorkRule append_work;

}  // namespace ram::value::string

// Operations on a key of any kind. They follow the conventions of string.h.
#pragma once

#include <optional>
#include "value/answer.h"
#include "value/cell.h"
#include "value/forecast.h"
#include "value/operation.h"

namespace ram::value::key {

Outcome erase(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
// Erases the key if it has not been written since it was read, and records the reason.
Outcome remove(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
// Makes the key ephemeral: it is removed with that owner, unless it is overwritten first.
Outcome own(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);

// ---- expiry ----

// Whether the rule of `operation` lets `next` replace the deadline `old`.
bool allows(const Operation& operation, const std::optional<End>& old, const End& next);
// An expiry time in the past erases the key.
Outcome set_end(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome drop_end(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
// Erases the key if it has expired by the record's own timestamp. So the key stays if its TTL was
// renewed after this operation was proposed, or if it has expired only by another leader's clock.
Outcome expire(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome time_left(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome end_time(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);

// ---- conditions of a step ----

Outcome if_absent(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome if_present(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);
Outcome if_revision(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work);

// ---- forecasts ----

WorkRule own_work;
WorkRule set_end_work;
WorkRule drop_end_work;
ElementRule set_end_effect;

}  // namespace ram::value::key

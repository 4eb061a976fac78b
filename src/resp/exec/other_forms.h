// What commands that are not writes become in a transaction.
//
// Immutable.
#pragma once

#include "resp/registry/command.h"

namespace ram::resp {

// As a step of one: what writes are anyway, and reads of some keys can be. Null: it has no such
// form.
WriteHandler step_form(const Command& command);

// As a read of a Moment: what reads are anyway, and DBSIZE can be. Null: as above.
ReadHandler reading_form(const Command& command);

}  // namespace ram::resp

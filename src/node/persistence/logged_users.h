// Finds the changes of users in the part of a restarted node's log that it has not applied yet
// (store/logged_users.h).
#pragma once

#include "consensus/entry_log.h"
#include "machine/machine.h"
#include "store/logged_users.h"

namespace ram::node {

// Requires: `log` has valid entries from the one after machine.applied() on, and the store of
// `users` has no reader yet.
void note_logged_users(const consensus::EntryLog& log, const machine::Machine& machine,
                       store::LoggedUsers& users);

}  // namespace ram::node

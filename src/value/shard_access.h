// How the server reads the shard state of its node. The api layer defines these functions.
//
// As thread-safe as the arguments.
#pragma once

#include "base/served_slots.h"
#include "base/shard_rows.h"
#include "ram/export.h"

namespace ram {

class Attempt;
class Moment;

// One atomic load. It is never wider than the slots whose keys `moment` has, so a reader calls it
// after the read gate, on the Moment that it reads. An attempt keeps the value that it began with.
RAM_EXPORT ServedSlots served_slots(const Moment& moment);

// Decodes the table as of `moment`, and adds nothing to an attempt's read set. Around a change, it
// may be one record ahead of served_slots() or behind it.
RAM_EXPORT ShardTable read_shard_table(const Moment& moment);

// Whether the attempt has read or written a key, or used a shard channel, outside the served range.
// It must not be committed then. Attempt::undo() clears this.
RAM_EXPORT bool has_unserved_key(const Attempt& attempt);

}  // namespace ram

// How RAM.WATCH and RAM.CHANGES write a change, and a failure.
//
// Pure functions.
#pragma once

#include "ram/change.h"
#include "ram/status.h"
#include "resp/protocol/reply.h"

namespace ram::resp {

// A key that is gone, or holds a collection, has no value.
inline void write_change(const Change& change, Reply& reply) {
  reply.array(change.value ? 5 : 4);
  reply.bulk(change.place.text());
  reply.bulk(cause_name(change.cause));
  reply.bulk(change.table);
  reply.bulk(change.key);
  if (change.value) reply.bulk(*change.value);
}

inline void write_watch_error(const Status& why, Reply& reply) {
  if (why.code() == Code::kInvalid) return reply.error("GONE " + why.message());
  // Not TRYAGAIN: the node has too many watches, and waiting does not help.
  why.code() == Code::kOverloaded ? reply.error("ERR " + why.message()) : reply.error(why);
}

}  // namespace ram::resp

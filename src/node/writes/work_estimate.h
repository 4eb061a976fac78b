// The origin's estimate of how much of a record's work limit (kRecordWorkBytesMax) a transaction
// will use. It closes records and bounds those in flight, so that a pipeline of searches or large
// removals neither fails with kOverloaded nor stalls the nodes that apply it.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "store/store.h"

namespace ram::node {

struct WriteSurvey {
  // Only the work that grows with the size of a collection or a string, by the sizes in the store;
  // or with the rows of a range guard.
  size_t work = 0;
  // The rest is noted here to save other passes over the transaction.
  // growth_bound_of() less the transaction's size; 0: unknown, or it depends on the store.
  int64_t growth_overhead = 0;
  bool names_owner = false;

  bool operator==(const WriteSurvey&) const = default;
};
WriteSurvey survey_write(const store::Store& store, std::string_view transaction);

}  // namespace ram::node

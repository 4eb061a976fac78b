// The server's access to the portions of an attempt.
//
// The thread of the attempt.
#pragma once

#include "ram/attempt.h"

namespace ram {

class AttemptPortions {
 public:
  // Leaves the edits since begin_portion() out of the attempt's batch. Their keys keep the edited
  // values in the attempt, so no later edit or reply may depend on those keys. Returns false, and
  // changes nothing, if only Attempt::undo() can take the edits back.
  static bool withdraw_last(Attempt& attempt) { return attempt.withdraw_portion(); }
};

}  // namespace ram

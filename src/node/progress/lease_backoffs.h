// For how long members that have delayed writes get no lease (docs/internals/read-leases.md R6.5).
// Back-offs are kept by name and copied to all members, so neither a restart nor an election ends
// one.
//
// A value.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "lease/times.h"
#include "node/peer/progress_messages.h"

namespace ram::node {

class LeaseBackoffs {
 public:
  // Starts a back-off of twice the previous length. False: one is running already.
  bool begin(const std::string& name, const lease::Times& times);
  // The member is present, and has kept up for a further `elapsed`. Returns the remaining time.
  Duration credit(const std::string& name, Duration elapsed);
  // Halves the back-offs that are over, or whose member is absent, and in the end forgets them.
  void age(Duration elapsed, const lease::Times& times);

  std::vector<LeaseBackoff> all() const;
  void adopt(const std::vector<LeaseBackoff>& backoffs, const lease::Times& times);

 private:
  struct Entry {
    Duration length{};
    Duration remaining{};
    Duration age{};
  };

  std::map<std::string, Entry> entries_;
};

}  // namespace ram::node

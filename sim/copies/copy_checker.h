// Decides what the cluster can know about each copy, and checks that the copy then stays out.
//
// A copy is *exposed* once it has had contact for some seconds with a member that hears its
// original. If the original falls silent before that, the copy looks like a restart or a move, and
// the run is excused. A barred copy needs no witness (docs/internals/identity.md).
//
// One thread.
#pragma once

#include <chrono>

#include "sim/copies/site.h"
#include "sim/copies/verdict.h"

namespace ram::sim::copies {

// For the question to the original, a refusal, and a sync.
inline constexpr Duration kExposureTime = std::chrono::seconds(2);
// A copy at a new address reports that only after four more election timeouts.
inline constexpr Duration kReportTime = std::chrono::seconds(5);

class CopyChecker {
 public:
  // Both outlive this object.
  CopyChecker(Site& site, Verdict& verdict);

  // Call it before the generator harms anything, and after each start of a copy.
  void look();

 private:
  void tick();
  bool is_witness(const Host& witness, const Host& host) const;
  // For how long the same original has been a witness.
  Duration watch(Host& host) const;
  void look_at_barred(Host& host);
  void look_at_claimant(Host& host);
  void check_report(Host& host);
  void check_membership(Host& host);

  Site& site_;
  Verdict& verdict_;
};

// A barred copy has been described at its new address, so its next start bars nothing. It would
// then call a member that it has not evicted.
bool has_lost_its_bars(const Host& host);

}  // namespace ram::sim::copies

// The faults of one run, and the excuse for them if there is one.
//
// A run goes on after a fault, so that a batch can tell how many histories lose a write.
//
// One thread.
#pragma once

#include <map>
#include <string>

#include "sim/copies/counters.h"
#include "sim/world.h"

namespace ram::sim::copies {

class Verdict {
 public:
  // Both outlive this object.
  Verdict(World& world, Counters& counters) : world_(world), counters_(counters) {}

  void count(Event event) { ++counters_[event]; }
  // Something has happened that no cluster can detect (docs/internals/identity.md). From now on,
  // writes may be lost, copies may get in, and originals may stay out.
  void excuse(const std::string& why) {
    if (is_excused()) return;
    world_.line("UNDETECTABLE: ", why);
    counters_.undetectable = 1;
  }
  bool is_excused() const { return counters_.undetectable != 0; }

  void report(Fault fault, const std::string& what) {
    if (is_excused() && fault != Fault::kMixedHistories && fault != Fault::kUnreportedHistories) {
      if (fault == Fault::kLostWrite && !has(fault) && counters_.excused_losses == 0) {
        world_.line("EXCUSED: ", what);
        counters_.excused_losses = 1;
      }
    } else if (faults_.try_emplace(fault, what).second) {
      world_.line("FAULT: ", what);
      counters_.faults[static_cast<size_t>(fault)] = 1;
    }
  }
  bool has(Fault fault) const { return faults_.contains(fault); }

  // Fails the run if it has had a fault.
  void close() {
    std::string all;
    for (const auto& [fault, what] : faults_) all += (all.empty() ? "" : "\n  ") + what;
    if (!all.empty()) world_.fail(all);
  }

 private:
  World& world_;
  Counters& counters_;
  std::map<Fault, std::string> faults_;  // the first of each kind
};

}  // namespace ram::sim::copies

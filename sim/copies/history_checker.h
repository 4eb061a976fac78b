// The clients of a run with copies, and the checks of what becomes of their writes.
//
// Clients call every node that has data, copies too. Each write has a key of its own, so the keys
// of a replica show which history it has.
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "sim/copies/site.h"
#include "sim/copies/verdict.h"
#include "sim/run.h"

namespace ram::sim::copies {

class HistoryChecker {
 public:
  // All three outlive this object.
  HistoryChecker(Site& site, Verdict& verdict, RunCounters& counters);

  // After each pass: all replicas that have applied the same record must have the same data.
  void on_pass(Host& host);
  // Stops the clients, and compares the originals. Requires: the network is sound.
  void finish();

 private:
  struct Write {
    std::string key;
    const Host* at;
  };

  void think();
  void write(Host& host);
  // `known`: how many writes the originals had acknowledged when this one began.
  void on_acknowledged(const Write& write, size_t known);
  void check_kept(const Write& write, const Host& host);
  void check_absent(const Write& write);
  void check_replicas();

  Site& site_;
  Verdict& verdict_;
  RunCounters& counters_;
  Random random_;
  bool has_clients_ = true;
  std::vector<Write> acknowledged_;                 // by originals
  std::vector<Write> of_copies_;                    // which must stay out; whatever their outcome
  std::map<size_t, LogIndex> applied_;              // by host
  std::unordered_map<uint64_t, uint64_t> digests_;  // by the hash of the last record
};

}  // namespace ram::sim::copies

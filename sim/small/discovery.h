// Gives each process its join list, as beam/src/ram_discovery.erl does.
//
// A process sees the others only some time after its start. It joins those that have a cluster. If
// none has, the first `expect` fresh ones bootstrap one, after `bootstrap_delay`.
//
// One thread.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "sim/small/site.h"

namespace ram::sim::small {

class Discovery {
 public:
  // `site` outlives this object.
  explicit Discovery(Site& site);

 private:
  struct Founders {
    std::vector<std::string> list;
    WorldTime from;
  };

  void survey_all();
  void survey(Process& process);
  bool is_discovered(const Process& process);

  Site& site_;
  Random random_;
  std::map<size_t, WorldTime> discovered_at_;  // by process
  std::map<size_t, Founders> founders_;        // the same
};

}  // namespace ram::sim::small

// Bugs that the simulator injects into the persistence of a node, to show that it catches them.
// Those of the lower layers are in disk::Faults, consensus::SafeguardSet and lease::Faults.
#pragma once

namespace ram::node {

struct PersistenceFaults {
  bool keepid = false;           // a node with a wiped or damaged directory keeps its id
  bool demotedisk = false;       // the leader demotes a voter that durability needs
  bool keeptail = false;         // the old log survives a peer's snapshot
  bool freshwithdata = false;    // a node with data answers a bootstrap as fresh
  bool founderreplaced = false;  // a resumed initial member counts as replaced
  bool recoverearly = false;     // a recovered node serves before its snapshot is saved
  bool forgetheir = false;       // a node that is told of a recovery does not record it
  bool raisegap = false;         // a voter saves only the entries that follow the raise
  bool fullvote = false;         // entries are queued although the disk has no room for them
};

}  // namespace ram::node
